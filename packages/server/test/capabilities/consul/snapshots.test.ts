/** The files of `consul snapshot`, and the limit of a value. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { RECORD_TYPE, snapshotArchive } from '../../../src/capabilities/consul/moving/snapshot-file.ts';
import { run } from '../../cli/synod-process.ts';
import { clientOf, consulCluster, SETTINGS } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };

/** Saved by Consul 1.7.3 with the external node `db`, the service `web` at its agent, and the keys that it listed as below. */
const CONSULS_FILE = readFileSync(join(import.meta.dirname, 'consul-1.7.3.snap'));
const CONSULS_KEYS =
  '[{"LockIndex":0,"Key":"a/é","Flags":18446744073709551615,"Value":"AP8=","CreateIndex":8,"ModifyIndex":8},{"LockIndex":0,"Key":"empty","Flags":0,"Value":null,"CreateIndex":6,"ModifyIndex":6}]';

test(
  'a snapshot has the form that Consul verifies, and restores a running cluster or a new one',
  LIMIT,
  async (t) => {
    const consul = clientOf((await consulCluster(t)).members[0]!);
    const register = (Node: string, Service: string) =>
      consul.send('PUT /v1/catalog/register', {
        body: JSON.stringify({ Node, Address: 'a', Service: { Service } }),
      });
    const contents = async (): Promise<string> => {
      const replies = await Promise.all(
        ['kv/?recurse', 'catalog/node/db', 'catalog/node/later'].map((path) => consul.send(`/v1/${path}`)),
      );
      return hash('sha256', replies.map(({ text }) => text.replace(/"ModifyIndex":\d+/g, '')).join());
    };
    for (const name of 'abc')
      await consul.send(`PUT /v1/kv/${name}?flags=7`, { body: Buffer.alloc(200_000, 0xfe) });
    await register('db', 'sql');
    const before = await contents();
    const body = Buffer.from(await (await fetch(`http://127.0.0.1:${consul.port}/v1/snapshot`)).bytes());
    const directory = scratchDirectory(t);
    const file = join(directory, 'saved');
    writeFileSync(file, body);
    const entry = (name: string): Buffer =>
      execFileSync('tar', ['-xzOf', file, name], { maxBuffer: 2 ** 24 });
    const sums = ['meta.json', 'state.bin'].map((name) => `${hash('sha256', entry(name))}  ${name}\n`);
    assert.equal(entry('SHA256SUMS').toString(), sums.join(''));
    assert.equal(JSON.parse(entry('meta.json').toString()).Size, entry('state.bin').length);

    for (const line of ['DELETE /v1/kv/a', 'PUT /v1/kv/b', 'PUT /v1/kv/later']) await consul.send(line);
    await register('db', 'later');
    await register('later', 'sql');
    assert.equal((await consul.send('PUT /v1/snapshot', { body })).status, 200);
    assert.equal(await contents(), before);

    const { code, stderr } = await run(t, [
      'snapshot',
      'restore',
      file,
      '--data-dir',
      join(directory, 'data'),
    ]);
    assert.equal(code, 0, stderr);
  },
);

test(
  'a snapshot of Consul is restored with its indexes, and a damaged one changes nothing',
  LIMIT,
  async (t) => {
    const consul = clientOf((await consulCluster(t)).members[0]!);
    await consul.send('PUT /v1/kv/own');
    const changed = gunzipSync(CONSULS_FILE);
    changed.write('E', changed.indexOf('empty'));
    for (const body of [gzipSync(changed), CONSULS_FILE.subarray(0, -50), gzipSync('x'.repeat(600)), 'x']) {
      const { status, text } = await consul.send('PUT /v1/snapshot', { body });
      assert.match(`${status} ${text}`, /^400 .*nothing was changed/);
    }
    assert.deepEqual(await consul.json('/v1/kv/?keys'), ['own']);

    assert.equal((await consul.send('PUT /v1/snapshot', { body: CONSULS_FILE })).status, 200);
    assert.equal((await consul.send('/v1/kv/?recurse')).text, CONSULS_KEYS);
    assert.match((await consul.send('/v1/health/service/sql')).text, /"Port":5432.*"Status":"warning"/);
    assert.deepEqual(await consul.json('/v1/catalog/service/web'), []);
  },
);

test('the limit of a value can be raised, and each refusal names its flag', LIMIT, async (t) => {
  const cluster = await consulCluster(t, { consul: { ...SETTINGS, valueBytesMax: 4_000_000 } });
  const consul = clientOf(cluster.members[0]!);
  const put = async (bytes: number) =>
    (await consul.send('PUT /v1/kv/a', { body: Buffer.alloc(bytes) })).text;
  assert.equal(await put(1_200_000), 'true');
  const body = JSON.stringify([{ KV: { Verb: 'set', Key: 'b', Value: 'AAAA'.repeat(400_000) } }]);
  assert.equal((await consul.send('PUT /v1/txn', { body })).status, 200);
  assert.match(await put(4_000_000), /too large.*--max-request-bytes/);
  assert.match(await put(4_000_001), /too large.*--consul-kv-max-value-size/);
});

test('a restore leaves held keys, and brings none back that would have ended', LIMIT, async (t) => {
  const member = (await consulCluster(t)).members[0]!;
  const consul = clientOf(member);
  const lock = async (name: string, Behavior: string): Promise<string> => {
    const body = JSON.stringify({ Behavior, LockDelay: '1ms', Checks: [] });
    const { ID } = JSON.parse((await consul.send('PUT /v1/session/create', { body })).text);
    assert.equal((await consul.send(`PUT /v1/kv/${name}?acquire=${ID}`)).text.trim(), 'true');
    return ID;
  };
  const synod = async (line: string) =>
    (await run(t, [`--endpoints=127.0.0.1:${member.running!.clientPorts[0]}`, ...line.split(' ')])).stdout;
  const lease = (await synod('lease grant 600')).split(' ')[1];
  await synod(`put leased-before x --lease ${lease}`);
  const ended = await lock('ephemeral', 'delete');
  const body = Buffer.from(await (await fetch(`http://127.0.0.1:${consul.port}/v1/snapshot`)).bytes());
  await consul.send(`PUT /v1/session/destroy/${ended}`);
  await consul.send('DELETE /v1/kv/leased-before');
  await synod(`put leased-after x --lease ${lease}`);
  await lock('held', 'release');
  assert.equal((await consul.send('PUT /v1/snapshot', { body })).status, 200);
  assert.deepEqual(JSON.parse((await consul.send('/v1/kv/?keys')).text), ['held', 'leased-after']);

  // Consul's own files have sessions. A key that would end with its session is not restored.
  const behaviors = ['delete', 'release'];
  const records = [
    ...behaviors.map((ID) => ({ type: RECORD_TYPE.session, fields: { ID, Behavior: ID } })),
    ...behaviors.map((Key) => ({
      type: RECORD_TYPE.key,
      fields: { Key, Session: Key, CreateIndex: 1, ModifyIndex: 1 },
    })),
  ];
  const consuls = gzipSync(await buffer(snapshotArchive({ index: 1, records, backup: Readable.from([]) })));
  assert.equal((await consul.send('PUT /v1/snapshot', { body: consuls })).status, 200);
  assert.deepEqual(JSON.parse((await consul.send('/v1/kv/?keys')).text), ['held', 'leased-after', 'release']);
});

test('revisions and indexes pass 2^32, also through a compaction and a restart', LIMIT, async (t) => {
  const cluster = await consulCluster(t);
  const member = cluster.members[0]!;
  const first = 2 ** 32 - 2;
  const archive = snapshotArchive({ index: first, records: [], backup: Readable.from([]) });
  const body = gzipSync(await buffer(archive));
  let consul = clientOf(member);
  assert.equal((await consul.send('PUT /v1/snapshot', { body })).status, 200);
  const paths = ['/v1/kv/a?recurse', '/v1/catalog/service/web'];
  const indexes = () => Promise.all(paths.map(async (path) => (await consul.send(path)).index));
  for (const value of 'wxyz') {
    const before = await indexes();
    const woken = paths.map((path, at) => consul.send(`${path}${at === 0 ? '&' : '?'}index=${before[at]}`));
    await consul.send('PUT /v1/kv/a', { body: value });
    const Service = { Service: 'web', Tags: [value] };
    await consul.send('PUT /v1/catalog/register', {
      body: JSON.stringify({ Node: 'n', Address: 'a', Service }),
    });
    for (const [at, { index }] of (await Promise.all(woken)).entries()) assert.ok(index > before[at]!);
  }
  const last = await indexes();
  assert.ok(last.every((index) => index > 2 ** 32));
  const oldest = BigInt(last[0]! - 1);
  await member.client.call('KV', 'Compact', { revision: oldest, physical: true });
  await cluster.stop(member);
  await cluster.start(member);
  consul = clientOf(member);
  assert.deepEqual(await indexes(), last);
  const all = { key: Buffer.of(0), range_end: Buffer.of(0) };
  const { kvs } = await member.client.call('KV', 'Range', { ...all, revision: oldest });
  assert.deepEqual(
    (kvs as { value: Uint8Array; mod_revision: bigint }[]).map(
      (one) => `${Buffer.from(one.value)} ${one.mod_revision}`,
    ),
    [`y ${oldest}`],
  );
  await assert.rejects(member.client.call('KV', 'Range', { ...all, revision: oldest - 1n }), /compacted/);
});
