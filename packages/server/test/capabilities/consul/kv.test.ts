/** Consul's KV and transactions on the keyspace that etcd's clients use, with the answers that Consul's clients depend on. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Admission } from '../../../src/base/admission/admission.ts';
import { AuthClient } from '../../member/auth-client.ts';
import type { TestMember } from '../../member/test-cluster.ts';
import { type ConsulClient, clientOf, consulCluster } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };

let member: TestMember;
let consul: ConsulClient;
const ending: (() => unknown)[] = [];

before(async () => {
  const cluster = await consulCluster({ after: (job) => void ending.push(job) });
  member = cluster.members[0]!;
  consul = clientOf(member);
});
after(async () => {
  for (const job of ending) await job();
});

test('flags of 64 bits keep all digits, and a free key has no Session', LIMIT, async () => {
  const put = await consul.send('PUT /v1/kv/flags/a?flags=3304740253564472344', { body: 'x' });
  assert.deepEqual([put.status, put.text, put.headers['content-type']], [200, 'true', 'application/json']);
  const { text, index, headers } = await consul.send('/v1/kv/flags/a');
  assert.equal(
    text,
    `[{"LockIndex":0,"Key":"flags/a","Flags":3304740253564472344,"Value":"eA==","CreateIndex":${index},"ModifyIndex":${index}}]`,
  );
  assert.equal(headers['x-consul-knownleader'], 'true');
  assert.equal(headers['x-consul-lastcontact'], '0');
  await consul.send('PUT /v1/kv/flags/a');
  assert.match((await consul.send('/v1/kv/flags/a')).text, /"Flags":0,"Value":null/);
});

test('absent keys, folders and names', LIMIT, async () => {
  const absent = await consul.send('/v1/kv/names/none');
  assert.deepEqual([absent.status, absent.text], [404, '']);
  assert.ok(absent.index > 0);
  assert.equal((await consul.send('/v1/kv/names/?keys')).status, 404);
  assert.equal((await consul.send('/v1/kv/names/?recurse')).status, 404);
  for (const name of ['a', 'b/c', 'b/d', 'b%2Fe', 'é f'])
    await consul.send(`PUT /v1/kv/names/${name.replace('é f', encodeURI)}`);
  assert.deepEqual(await consul.json('/v1/kv/names/?keys'), [
    'names/a',
    'names/b/c',
    'names/b/d',
    'names/b/e',
    'names/é f',
  ]);
  assert.deepEqual(await consul.json('/v1/kv/names/?keys&separator=/'), ['names/a', 'names/b/', 'names/é f']);
  assert.deepEqual(await consul.json('/v1/kv/names/b?keys&seperator=/'), ['names/b/']);
  const found = (await consul.json('/v1/kv/names/b/?recurse')) as { Key: string }[];
  assert.deepEqual(
    found.map(({ Key }) => Key),
    ['names/b/c', 'names/b/d', 'names/b/e'],
  );
  const raw = await consul.send('/v1/kv/names/a?raw');
  assert.deepEqual([raw.status, raw.text, raw.headers['content-security-policy']], [200, '', 'sandbox']);
});

test('check-and-set, and writes that change nothing', LIMIT, async () => {
  const put = async (query: string, body = '1'): Promise<unknown> =>
    (await consul.send(`PUT /v1/kv/cas${query}`, { body })).text;
  assert.equal(await put('?cas=7'), 'false');
  assert.equal(await put('?cas=0'), 'true');
  assert.equal(await put('?cas=0'), 'false');
  const { index } = await consul.send('/v1/kv/cas');
  assert.equal(await put(''), 'true');
  assert.equal((await consul.send('/v1/kv/cas')).index, index, 'the same value keeps its index');
  assert.equal(await put(`?cas=${index}`, '2'), 'true');
  assert.equal((await consul.send(`DELETE /v1/kv/cas?cas=${index}`)).text, 'false');
  assert.equal((await consul.send('DELETE /v1/kv/cas')).text, 'true');
  assert.equal((await consul.send('DELETE /v1/kv/cas?cas=3')).text, 'true');
});

test(
  'etcd and Consul see each other’s keys; those that Consul cannot name are not deleted with its own',
  LIMIT,
  async () => {
    await member.client.put('/registry/pod', 'theirs');
    await member.client.put('both/k', 'from etcd');
    assert.equal((await consul.send('/v1/kv/both/k?raw')).text, 'from etcd');
    await consul.send('PUT /v1/kv/both/k', { body: 'from Consul' });
    assert.equal(await member.client.get('both/k'), 'from Consul');
    const names = (await consul.json('/v1/kv/?keys')) as string[];
    assert.ok(names.includes('both/k'));
    assert.ok(names.every((name) => !name.startsWith('/')));
    assert.equal((await consul.send('DELETE /v1/kv/?recurse')).text, 'true');
    assert.equal(await member.client.get('/registry/pod'), 'theirs');
    assert.deepEqual(await consul.json('/v1/kv/?keys'), []);
  },
);

test('a blocking read answers after a change of what it reads, or when its time is over', LIMIT, async () => {
  await consul.send('PUT /v1/kv/wait/a', { body: '1' });
  const { index } = await consul.send('/v1/kv/wait/a');
  const key = consul.send(`/v1/kv/wait/a?index=${index}&wait=1m`);
  const folder = consul.send(`/v1/kv/wait/?recurse&index=${index}&wait=1m`);
  const none = consul.send(`/v1/kv/wait/none?index=${index + 100}&wait=1m`);
  await consul.send('PUT /v1/kv/elsewhere', { body: '1' });
  await consul.send('PUT /v1/kv/wait/b', { body: '1' });
  assert.ok((await folder).index > index);
  await consul.send('PUT /v1/kv/wait/a', { body: '2' });
  assert.ok((await key).index > index);
  assert.match((await key).text, /"Value":"Mg=="/);
  const late = await consul.send(`/v1/kv/wait/a?index=${(await key).index}&wait=10ms`);
  assert.deepEqual([late.status, late.index], [200, (await key).index]);
  const deleted = consul.send(`/v1/kv/wait/a?index=${late.index}&wait=1m`);
  await consul.send('DELETE /v1/kv/wait/a');
  assert.equal((await deleted).status, 404);
  void none.catch(() => undefined);
});

test('AD12 a blocking read above its owner’s share of the memory is refused', LIMIT, async (t) => {
  t.mock.method(Admission.prototype, 'standing', () => ({ take: () => false }));
  const refused = await consul.send('/v1/kv/share?index=999999&wait=10ms');
  assert.equal(refused.status, 429);
  assert.match(refused.text, /--memory-limit/);
  assert.equal((await consul.send('/v1/kv/share')).status, 404);
});

test('a blocking read learns of a deletion that was compacted before it asked', LIMIT, async () => {
  for (const name of ['gone', 'stays']) await consul.send(`PUT /v1/kv/compacted/${name}`);
  const { index } = await consul.send('/v1/kv/compacted/?keys');
  await consul.send('DELETE /v1/kv/compacted/gone');
  await consul.send('PUT /v1/kv/later');
  const etcd = new AuthClient(member);
  assert.deepEqual(await etcd.texts(['KV/Compact', { revision: BigInt(index + 2) }]), ['OK']);
  etcd.close();
  assert.ok((await consul.send(`/v1/kv/compacted/?keys&index=${index}&wait=1ms`)).index > index);
});

test('a transaction has all effects or none, and names every error', LIMIT, async () => {
  const run = (operations: readonly unknown[]): ReturnType<ConsulClient['send']> =>
    consul.send('PUT /v1/txn', { body: JSON.stringify(operations.map((KV) => ({ KV }))) });
  const done = await run([
    { Verb: 'set', Key: 'txn/a', Value: 'eA==', Flags: 1 },
    { Verb: 'cas', Key: 'txn/b', Value: null, Index: 0 },
    { Verb: 'get', Key: 'txn/a' },
    { Verb: 'delete', Key: 'txn/b' },
    { Verb: 'get-or-empty', Key: 'txn/b' },
    { Verb: 'check-not-exists', Key: 'txn/b' },
  ]);
  assert.equal(done.status, 200);
  const { Results } = JSON.parse(done.text) as { Results: { KV: { Key: string; Value: unknown } }[] };
  assert.deepEqual(
    Results.map(({ KV: { Key, Value } }) => [Key, Value]),
    [
      ['txn/a', null],
      ['txn/b', null],
      ['txn/a', 'eA=='],
      ['txn/b', null],
    ],
  );
  const failed = await run([
    { Verb: 'set', Key: 'txn/c', Value: 'eA==' },
    { Verb: 'get', Key: 'txn/none' },
    { Verb: 'check-index', Key: 'txn/a', Index: 1 },
    { Verb: 'lock', Key: 'txn/a', Session: 'x' },
  ]);
  assert.equal(failed.status, 409);
  assert.equal((await consul.send('/v1/kv/txn/c')).status, 404);
  const stopped = await run([
    { Verb: 'get', Key: 'txn/none' },
    { Verb: 'dance', Key: 'a' },
  ]);
  assert.match(stopped.text, /^\{"Results":null,"Errors":\[\{"OpIndex":1,"What":"unknown KV verb/);
});

test('only the holder unlocks, and an unknown session is nobody', LIMIT, async () => {
  const ID = await consul.session();
  assert.equal((await consul.send(`PUT /v1/kv/held?acquire=${ID}`)).text, 'true');
  assert.equal((await consul.send('PUT /v1/kv/held?release=foo')).text, 'false');
  assert.equal((await consul.send('PUT /v1/kv/held?release=')).text, 'missing session');
  assert.equal((await consul.send(`PUT /v1/kv/held?release=${ID}`)).text, 'true');
});

/** Bad requests and what Consul answers. */
const REFUSED: readonly (readonly [line: string, status: number, text: RegExp | string, body?: string])[] = [
  ['/v1/kv/', 400, 'Missing key name'],
  ['PUT /v1/kv/', 400, 'Missing key name'],
  ['DELETE /v1/kv/', 400, 'Missing key name'],
  ['PUT /v1/kv/a?cas=1&acquire=x', 400, /^Conflicting flags: /],
  ['DELETE /v1/kv/a?cas=1&recurse', 400, /^Conflicting flags: /],
  ['PUT /v1/kv/a?flags=x', 500, 'strconv.ParseUint: parsing "x": invalid syntax'],
  ['PUT /v1/kv/a?cas=18446744073709551616', 500, /value out of range$/],
  ['PUT /v1/kv/a?acquire=x', 500, 'invalid session "x"'],
  ['PUT /v1/kv/a?acquire=00000000-0000-0000-0000-000000000000', 500, /^invalid session "0/],
  ['PUT /v1/kv/a/..%2Fb', 400, /\.\./],
  ['PUT /v1/kv/%20a', 400, /space/],
  ['/v1/kv/a%00', 400, /printed/],
  ['/v1/kv/a%ff', 400, /UTF-8/],
  ['/v1/kv/a?index=x', 400, 'Invalid index'],
  ['/v1/kv/a?wait=x', 400, 'Invalid wait time'],
  ['/v1/kv/a?stale&consistent', 400, 'Cannot specify ?stale with ?consistent, conflicting semantics.'],
  ['/v1/kv/a?dc=other', 500, 'No path to datacenter'],
  ['/v1/kv/a?ns=other', 400, /Enterprise/],
  ['POST /v1/kv/a', 405, 'method POST not allowed'],
  ['/v1/nothing', 404, 'Invalid URL path: not a recognized HTTP API endpoint\n'],
  ['/elsewhere', 404, /not found/],
  ['PUT /v1/txn', 400, /^Failed to parse body: /, '{'],
  ['PUT /v1/txn', 400, /^Failed to parse body: /, '{}'],
  ['PUT /v1/txn', 400, /needs one of KV/, '[{"Other":{"Verb":"get"}}]'],
  ['PUT /v1/txn', 400, /base64/, '[{"KV":{"Verb":"set","Key":"a","Value":"?"}}]'],
  [
    'PUT /v1/txn',
    413,
    'Transaction contains too many operations (129 > 128)',
    JSON.stringify(Array.from({ length: 129 }, () => ({ KV: { Verb: 'get', Key: 'a' } }))),
  ],
  [
    'PUT /v1/kv/a',
    413,
    /^Request body\(524289 bytes\) too large, max size: 524288 bytes\. Raise --consul-kv-max-value-size /,
    'x'.repeat(524_289),
  ],
  ['PUT /v1/txn', 413, /^Request body too large, max size: 524288 bytes\. Raise /, ' '.repeat(524_289)],
];

test('bad requests get Consul’s status and text', LIMIT, async () => {
  for (const [line, status, expected, body = ''] of REFUSED) {
    const reply = await consul.send(line, { body });
    assert.equal(reply.status, status, `${line}: ${reply.text}`);
    if (typeof expected === 'string') assert.equal(reply.text, expected, line);
    else assert.match(reply.text, expected, line);
  }
  assert.equal((await consul.send('PUT /v1/kv/largest', { body: 'x'.repeat(524_288) })).text, 'true');
});

test('all paths answer OPTIONS, and a doubled slash leads to the clean path', LIMIT, async () => {
  const options = await consul.send('OPTIONS /v1/kv/a');
  assert.deepEqual([options.status, options.headers['allow']], [200, 'OPTIONS,GET,PUT,DELETE']);
  assert.equal(options.headers['access-control-allow-origin'], undefined);
  const doubled = await consul.send('/v1/kv//a?raw');
  assert.deepEqual([doubled.status, doubled.headers['location']], [301, '/v1/kv/a?raw']);
});
