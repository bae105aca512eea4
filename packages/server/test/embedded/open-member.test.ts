/** Members inside an application: a single one, and a cluster of three in one process. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { connect, InvalidError } from '@synod/sdk';
import { type EmbeddedMember, type MemberOptions, openMember } from '../../src/embedded/open-member.ts';
import { run } from '../cli/client/recorded-terminal.ts';

function directory(context: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'synod-embedded-'));
  context.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

test('a single member needs no port and keeps its data over a restart', async (context) => {
  const dataDirectory = directory(context);
  const first = await openMember({ dataDirectory });
  await first.synod.put('greeting', 'hello');
  await first.synod.withLock('l', async ({ isHeld }) => assert.ok(isHeld));
  await first.close();
  const second = await openMember({ dataDirectory });
  context.after(() => second.close());
  assert.equal((await second.synod.get('greeting'))?.value, 'hello');
});

test('one member grows to three by a backup, and keeps its messages', async (context) => {
  const parent = directory(context);
  const [port, ...ports] = await freePorts(4);
  const synod = async (line: string) =>
    assert.partialDeepStrictEqual(await run(line.split(' ')), { code: 0 });
  const single = await openMember({
    dataDirectory: join(parent, 'old'),
    clientUrls: `http://127.0.0.1:${port}`,
  });
  context.after(() => single.close());
  for (let number = 0; number < 5; number++) await single.synod.queue('mail').send(number);
  await synod(`backup create ${parent}/backups --endpoints 127.0.0.1:${port}`);
  const peers = Object.entries({ a: 0, b: 1, c: 2 }).map(
    ([name, at]) => [name, `http://127.0.0.1:${ports[at]}`] as const,
  );
  const cluster = `--initial-cluster ${peers.map((peer) => peer.join('='))}`;
  for (const [name, url] of peers)
    await synod(
      `backup restore ${parent}/backups --name ${name} --data-dir ${parent}/${name} ${cluster} --initial-advertise-peer-urls ${url}`,
    );
  const members = await Promise.all(
    peers.map(([name]) =>
      openMember({
        dataDirectory: join(parent, name),
        name,
        peers: Object.fromEntries(peers),
        timeoutMs: 60_000,
      }),
    ),
  );
  try {
    assert.equal((await members[2]!.synod.queue('mail').counts()).ready, 5);
  } finally {
    await Promise.all([single, ...members].map((member) => member.close()));
  }
});

for (const protocol of PROTOCOLS)
  test(`${protocol}: three members in one process continue without one of them and lose no acknowledged write`, async (context) => {
    const parent = directory(context);
    const [a, b, c] = await freePorts(3);
    const peers = { a: `http://127.0.0.1:${a}`, b: `http://127.0.0.1:${b}`, c: `http://127.0.0.1:${c}` };
    const open = (name: string): Promise<EmbeddedMember> =>
      openMember({ dataDirectory: join(parent, name), name, peers, protocol });
    const members = await Promise.all(Object.keys(peers).map(open));
    context.after(() => Promise.all(members.map((member) => member.close())));
    for (let i = 0; i < 30; i++) await members[i % 3]!.synod.put(`k${i}`, String(i));
    // If this member leads, it first hands over the leadership.
    await members.shift()!.close();
    await members[0]!.synod.put('after', '1');
    assert.equal(await members[1]!.synod.count({ prefix: 'k' }), 30);
  });

/** Asserts that the options are refused with this message. */
function refuses(options: MemberOptions, message: RegExp): Promise<void> {
  return assert.rejects(openMember(options), (error: unknown) => {
    assert.ok(error instanceof InvalidError, String(error));
    assert.match(error.message, message);
    return true;
  });
}

test('`peers` that cannot be one cluster with this member are refused with the reason', async (context) => {
  const dataDirectory = directory(context);
  const a = 'http://127.0.0.1:1';
  await refuses({} as MemberOptions, /^`dataDirectory` is missing\./);
  await refuses({ dataDirectory, name: 'x', peers: { a } }, /no address for this member, 'x'.* a\.$/);
  await refuses(
    { dataDirectory, name: 'a', peers: { a, b: a } },
    /^`peers` gives 'a' and 'b' the same address, http:\/\/127\.0\.0\.1:1\. Each member/,
  );
  await refuses(
    { dataDirectory, name: 'a', peers: { a, b: '10.0.0.2:2380' } },
    /^`peers` has no usable address for 'b': .*\. Write it as http:\/\/host:port\.$/,
  );
  await refuses(
    { dataDirectory, name: 'a', peers: { a: 'http://192.0.2.1:2380' } },
    /^The member could not start: cannot listen for peers on http:\/\/192\.0\.2\.1:2380: this machine has no such address\./,
  );
  assert.deepEqual(readdirSync(dataDirectory), [], 'nothing was written');
});

test('a setting that does not exist, a directory in use and a taken port are refused with the reason', async (context) => {
  const dataDirectory = directory(context);
  await refuses({ dataDirectory, settings: { 'quota-backend-byte': 1 } }, /quota-backend-bytes/);
  const [port] = await freePorts(1);
  const clientUrls = `http://127.0.0.1:${port}`;
  const held = await openMember({ dataDirectory, clientUrls });
  context.after(() => held.close());
  await refuses(
    { dataDirectory },
    /is in use by process \d+\. Stop that member, .* its own `dataDirectory`\.$/,
  );
  await refuses(
    { dataDirectory: directory(context), name: 'a', peers: { a: clientUrls } },
    /the address for peers is taken \(http:\/\/127\.0\.0\.1:\d+\)\. Stop what listens there/,
  );
});

test('the data directory of another member is refused', async (context) => {
  const [a, b] = await freePorts(2);
  const peers = { a: `http://127.0.0.1:${a}`, b: `http://127.0.0.1:${b}` };
  const options = { a: directory(context), b: directory(context) };
  const open = (name: 'a' | 'b') => openMember({ dataDirectory: options[name], name, peers });
  for (const member of await Promise.all([open('a'), open('b')])) await member.close();
  await refuses(
    { dataDirectory: options.a, name: 'b', peers },
    /the data directory .* belongs to member a, not b\. Each member needs a data directory of its own\.$/,
  );
});

test('a member whose `peers` differ from those of the others is refused, and the others go on', async (context) => {
  const [a, b, c] = await freePorts(3);
  const peers = { a: `http://127.0.0.1:${a}`, b: `http://127.0.0.1:${b}`, c: `http://127.0.0.1:${c}` };
  const others = ['a', 'b'].map((name) => openMember({ dataDirectory: directory(context), name, peers }));
  const { b: _b, ...fewer } = peers;
  await refuses(
    { dataDirectory: directory(context), name: 'c', peers: fewer },
    /^This member cannot reach a majority: a refused this member: cluster ID mismatch: .*; check `peers` of both.*\. Give every member/,
  ).finally(async () => {
    for (const member of await Promise.all(others)) await member.close();
  });
});

test('a member with data that was alone is not taken for one of several', async (context) => {
  const dataDirectory = directory(context);
  await (await openMember({ dataDirectory, name: 'a' })).close();
  const [a, b] = await freePorts(2);
  const peers = { a: `http://127.0.0.1:${a}`, b: `http://127.0.0.1:${b}` };
  await refuses(
    { dataDirectory, name: 'a', peers },
    /has only this member, but `peers` names a, b\. To found/,
  );
});

test('a signal ends the wait for the other members', async (context) => {
  const [a, b] = await freePorts(2);
  const peers = { a: `http://127.0.0.1:${a}`, b: `http://127.0.0.1:${b}` };
  const dataDirectory = directory(context);
  const signal = AbortSignal.timeout(500);
  await assert.rejects(openMember({ dataDirectory, name: 'a', peers, signal }), { name: 'TimeoutError' });
  // The directory and the port are free again.
  await assert.rejects(openMember({ dataDirectory, name: 'a', peers, signal: AbortSignal.timeout(500) }), {
    name: 'TimeoutError',
  });
});

test('a signal that fires while the member opens its files ends the wait too', async (context) => {
  const [a, b] = await freePorts(2);
  const peers = { a: `http://127.0.0.1:${a}`, b: `http://127.0.0.1:${b}` };
  const stop = new AbortController();
  const opening = openMember({ dataDirectory: directory(context), name: 'a', peers, signal: stop.signal });
  stop.abort();
  await assert.rejects(opening, { name: 'AbortError' });
});

test('`peers` that are misspelt or undefined do not make a cluster of one', async (context) => {
  const dataDirectory = directory(context);
  await refuses({ dataDirectory, peer: {} } as MemberOptions, /no option `peer`/);
  await refuses({ dataDirectory, peers: undefined as never }, /^`peers` is missing/);
});

test('`peers` may have host names', async (context) => {
  const [port] = await freePorts(1);
  // Node takes 127.1 for a name, and the system resolves it to 127.0.0.1 without DNS.
  const peers = { a: `http://127.1:${port}` };
  await using member = await openMember({ dataDirectory: directory(context), name: 'a', peers });
  assert.equal(await member.synod.get('a'), undefined);
});

test('with authentication, a member and a client need the right password', async (context) => {
  const [port] = await freePorts(1);
  const endpoints = `http://127.0.0.1:${port}`;
  const user = { name: 'root', password: 'secret' };
  const options = {
    dataDirectory: directory(context),
    clientUrls: endpoints,
    settings: { 'bcrypt-cost': 4 },
  };
  await using member = await openMember({ ...options, user, timeoutMs: 60_000 });
  const steps = {
    'user/add': user,
    'role/add': { name: 'root' },
    'user/grant': { user: 'root', role: 'root' },
    enable: {},
  };
  for (const [path, body] of Object.entries(steps)) {
    const answer = await fetch(`${endpoints}/v3/auth/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    assert.ok(answer.ok, await answer.text());
  }
  await member.synod.put('greeting', 'hello');
  await assert.rejects(connect({ endpoints, user: { ...user, password: 'wrong' }, timeoutMs: 60_000 }), {
    code: 'ACCESS_DENIED',
    message: /invalid user ID or password\. Check the user/,
  });
});
