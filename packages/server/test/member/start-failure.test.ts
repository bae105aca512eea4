/** Each reason why a member cannot start has a clear error, and a failed start leaves nothing behind (M1, M2). */

import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { rebuild } from '../../src/cli/rebuild.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { startMember } from '../../src/member/start-member.ts';
import { logInto, TEST_TUNING, TestCluster } from './test-cluster.ts';

const LIMIT = { timeout: 300_000 };

async function oneMember(test: TestContext) {
  const cluster = await TestCluster.create(test, { size: 1 });
  return { cluster, member: cluster.members[0]! };
}

/** The text with which a start fails, which must be a StartFailure. */
async function failureOf(config: MemberConfig): Promise<string> {
  try {
    const running = await startMember(CAPABILITIES, config, logInto(new RecordedEvents()), TEST_TUNING);
    await running.stop();
  } catch (error) {
    assert.ok(error instanceof StartFailure, `not a StartFailure: ${error}`);
    return error.message;
  }
  throw new Error('the member started');
}

/** Listens on this port, or on one that the system chooses. Rejects if it is taken. */
async function listener(port = 0): Promise<{ url: string; close(): Promise<void> }> {
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, '127.0.0.1', resolve);
  });
  const chosen = (server.address() as AddressInfo).port;
  return {
    url: `http://127.0.0.1:${chosen}`,
    close: () => new Promise((resolve) => server.close(() => resolve())),
  };
}

test('M1 a data directory in use', LIMIT, async (t) => {
  const { cluster, member } = await oneMember(t);
  await (await cluster.start(member)).ready;
  assert.match(
    await failureOf(member.config),
    new RegExp(
      `is in use by process ${process.pid}\\. Stop that member, or give this one its own --data-dir`,
    ),
  );
  await member.client.put('still', 'running');
});

test('M1 a data directory of etcd is refused, and nothing is written there', LIMIT, async (t) => {
  const { member } = await oneMember(t);
  const { dataDirectory } = member.config;
  mkdirSync(join(dataDirectory, 'member', 'snap'), { recursive: true });
  assert.match(await failureOf(member.config), /holds data of etcd.*migration-from-etcd/);
  assert.deepEqual(readdirSync(dataDirectory), ['member']);
});

test(
  'M1 the journal of another cluster or member, in a directory without an identity file',
  LIMIT,
  async (t) => {
    const { cluster, member } = await oneMember(t);
    await (await cluster.start(member)).ready;
    await cluster.stop(member);
    // As early releases created it.
    rmSync(join(member.config.dataDirectory, 'member.json'));
    const other = 'c0ffee0000000001';
    assert.match(await failureOf({ ...member.config, clusterId: other }), /cluster/);
    assert.match(
      await failureOf({
        ...member.config,
        memberId: other,
        founders: [{ id: other, name: 'x', peerUrls: ['http://127.0.0.1:1'] }],
      }),
      /member/,
    );
    // Neither start changed the data.
    await (await cluster.start(member)).ready;
  },
);

test(
  'M1 M2 a taken port, for peers or for clients; the next start finds everything free',
  LIMIT,
  async (t) => {
    const { cluster, member } = await oneMember(t);
    await (await cluster.start(member)).ready;
    await member.client.put('key', 'value');
    await cluster.stop(member);
    const { url, close } = await listener();
    t.after(close);
    assert.equal(
      await failureOf({ ...member.config, listenPeerUrls: [url] }),
      `the address for peers is taken (${url}). Stop what listens there, or choose another.`,
    );
    // The first address is opened before the second one fails.
    const [freePort] = await freePorts(1);
    assert.equal(
      await failureOf({ ...member.config, listenClientUrls: [`http://127.0.0.1:${freePort}`, url] }),
      `the address for clients is taken (${url}). Stop what listens there, or choose another.`,
    );
    await (await listener(freePort)).close();
    await (await cluster.start(member)).ready;
    assert.equal(await member.client.get('key'), 'value');
  },
);

test('M1 an address of another machine', LIMIT, async (t) => {
  const { member } = await oneMember(t);
  assert.match(
    await failureOf({ ...member.config, listenClientUrls: ['http://192.0.2.1:0'] }),
    /^cannot listen for clients on http:\/\/192\.0\.2\.1:0: this machine has no such address/,
  );
});

test('M1 a journal damaged in the middle is refused, not cut', LIMIT, async (t) => {
  const { cluster, member } = await oneMember(t);
  await (await cluster.start(member)).ready;
  for (let i = 0; i < 50; i++) await member.client.put(`key ${i}`, 'some value');
  await cluster.stop(member);
  const journal = join(member.config.dataDirectory, 'journal');
  const path = join(journal, readdirSync(journal).sort()[0]!);
  const bytes = readFileSync(path);
  const at = bytes.indexOf('key 10');
  assert.ok(at > 0);
  bytes[at]! ^= 0xff;
  writeFileSync(path, bytes);
  const message = await failureOf(member.config);
  assert.match(message, /damaged/);
  assert.ok(message.includes(readdirSync(journal).sort()[0]!), message);
});

/** Overwrites all pages of an LMDB file with zeros, except the meta pages and the roots of trees. */
function hollow(store: Buffer): Buffer {
  const pageBytes = store.readUInt32LE(48);
  const roots = [0, pageBytes].flatMap((meta) => [88, 136].map((at) => store.readBigInt64LE(meta + at)));
  const damaged = Buffer.from(store);
  for (let page = 2; page * pageBytes < store.length; page++)
    if (!roots.includes(BigInt(page))) damaged.fill(0, page * pageBytes, (page + 1) * pageBytes);
  return damaged;
}

test('M1 a truncated or damaged state is refused; a single member is repaired from its journal', {
  timeout: 300_000,
}, async (t) => {
  const { cluster, member } = await oneMember(t);
  const { dataDirectory } = member.config;
  const path = join(dataDirectory, 'state.lmdb');
  const value = 'x'.repeat(3_000);
  await (await cluster.start(member)).ready;
  await Promise.all(Array.from({ length: 50 }, (_, i) => member.client.put(`key ${i}`, value)));
  await cluster.stop(member);
  const whole = readFileSync(path);
  const damages: (readonly [Buffer, RegExp])[] = [
    [whole.subarray(0, whole.length / 4), /cut short: \d+ bytes of \d+\./],
    [hollow(whole), /a page of it is not sound.*it knows no other member/],
  ];
  for (const [damaged, words] of damages) {
    writeFileSync(path, damaged);
    const message = await failureOf(member.config);
    assert.match(message, words);
    assert.ok(message.includes(`"synod rebuild --data-dir ${dataDirectory}"`), message);
    assert.equal(await rebuild({ dataDir: dataDirectory, yes: true, fromJournal: true }), 0);
    await (await cluster.start(member)).ready;
    assert.equal(await member.client.get('key 49'), value);
    await cluster.stop(member);
  }
});

test('M1 a directory that cannot be created or written', LIMIT, async (t) => {
  const { member } = await oneMember(t);
  const file = `${member.config.dataDirectory}-file`;
  writeFileSync(file, '');
  assert.match(await failureOf({ ...member.config, dataDirectory: join(file, 'below') }), /file/);
  // Root may write everywhere.
  if (process.getuid?.() === 0) return;
  mkdirSync(member.config.dataDirectory, { mode: 0o500 });
  const message = await failureOf(member.config);
  chmodSync(member.config.dataDirectory, 0o700);
  assert.match(message, new RegExp(dirname(member.config.dataDirectory)));
});

test('an address without a port uses the port of HTTP', () => {
  assert.deepEqual(addressOf('http://10.0.0.1:80'), { host: '10.0.0.1', port: 80, isSecure: false });
  assert.deepEqual(addressOf('http://[::1]:2380'), { host: '::1', port: 2380, isSecure: false });
  assert.deepEqual(addressOf('https://m1'), { host: 'm1', port: 443, isSecure: true });
  assert.deepEqual(addressOf('unix://m1:80'), { path: 'm1:80', isSecure: false });
  assert.deepEqual(addressOf('unixs:///run/m1'), { path: '/run/m1', isSecure: true });
});
