/** Lists that take many steps, in each protocol: they are whole, of one moment, and in their protocol's order. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type TableMessage, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { Keyspace } from '@synod/coordination/keyspace/keyspace.ts';
import { KeyspaceStore } from '@synod/coordination/keyspace/store.ts';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { connectGrpc } from '@synod/network/grpc/client.ts';
import { until } from '@synod/network/test/until.ts';
import { connect } from '@synod/sdk';
import type { Admission } from '../../src/base/admission/admission.ts';
import { Work } from '../../src/base/admission/work.ts';
import { BUSY } from '../../src/base/admission/work-refusal.ts';
import { EventPace } from '../../src/capabilities/keys/services/event-pace.ts';
import { OPCODE } from '../../src/capabilities/zookeeper/records/opcodes.ts';
import { MULTI_HEADER, REPLIES, REQUESTS } from '../../src/capabilities/zookeeper/records/records.ts';
import { CHILDREN_A_STEP } from '../../src/capabilities/zookeeper/requests/children.ts';
import { type ConsulClient, clientOf, SETTINGS } from '../capabilities/consul/consul-client.ts';
import { FrameClient, multiOf } from '../capabilities/zookeeper/frame-client.ts';
import { servedCluster, zookeeperPort } from '../capabilities/zookeeper/served-cluster.ts';
import { AuthClient, callAsRoot, enableUsers, tokenOf } from '../member/auth-client.ts';
import type { TestMember } from '../member/test-cluster.ts';

const COUNT = 3_000;
const NAMES = Array.from({ length: COUNT }, (_, at) => `${at}`.padStart(4, '0'));
const KEYS = NAMES.map((name) => `long/${name}`);
const ALL = { key: Buffer.from('long/'), range_end: Buffer.from('long0') };

let member: TestMember;
let admission: Admission;
let consul: ConsulClient;
const ending: (() => unknown)[] = [];

async function transact(operations: readonly object[]): Promise<void> {
  for (let from = 0; from < operations.length; from += 100)
    await consul.json('PUT /v1/txn', { body: JSON.stringify(operations.slice(from, from + 100)) });
}

before(async () => {
  const onHost = (host: { admission: Admission }): void => {
    admission = host.admission;
  };
  member = (await servedCluster({ after: (job) => void ending.push(job) }, {}, { consul: SETTINGS, onHost }))
    .members[0]!;
  consul = clientOf(member);
  await transact(KEYS.map((Key) => ({ KV: { Verb: 'set', Key, Value: 'AAAA'.repeat(50) } })));
});
after(async () => {
  for (const job of ending) await job();
});

test("Consul's lists of keys are whole, also as pretty JSON and in a transaction", async () => {
  assert.deepEqual(await consul.json('/v1/kv/long/?keys'), KEYS);
  assert.deepEqual(await consul.json('/v1/kv/?keys&separator=/'), ['long/']);
  const pairs = (await consul.json('/v1/kv/long/?recurse')) as { Key: string }[];
  assert.deepEqual(
    pairs.map(({ Key }) => Key),
    KEYS,
  );
  assert.equal(
    (await consul.send('/v1/kv/long/?recurse&pretty')).text,
    `${JSON.stringify(pairs, undefined, 4)}\n`,
  );
  const body = JSON.stringify([
    { KV: { Verb: 'get-tree', Key: 'long/' } },
    { KV: { Verb: 'get', Key: KEYS[7] } },
  ]);
  assert.deepEqual(await consul.json('PUT /v1/txn', { body }), {
    Results: [...pairs, pairs[7]].map((KV) => ({ KV })),
    Errors: null,
  });
});

test('AD15 a transaction of Consul that reads large values is answered in steps, also if it writes', async (t) => {
  await consul.json('PUT /v1/kv/wide', { body: 'w'.repeat(100_000) });
  const [KV] = (await consul.json('/v1/kv/wide')) as unknown[];
  const gets = Array(3).fill({ KV: { Verb: 'get', Key: 'wide' } });
  const [reading, writing] = [gets, [...gets, { KV: { Verb: 'delete', Key: 'none' } }]].map((all) => ({
    body: JSON.stringify(all),
  }));
  for (const request of [reading, writing])
    assert.deepEqual(await consul.json('PUT /v1/txn', request), {
      Results: Array(3).fill({ KV }),
      Errors: null,
    });
  t.mock.method(Work.prototype, 'built', () => Promise.reject(BUSY));
  assert.equal((await consul.send('PUT /v1/txn', reading)).status, 429);
  assert.match((await consul.send('PUT /v1/txn', writing)).text, /has taken effect/);
});

test('watchers of a long service all get the change that woke them', async () => {
  const instance = (ID: string) => ({ Service: { Verb: 'set', Node: 'n', Service: { ID, Service: 'web' } } });
  await transact([
    { Node: { Verb: 'set', Node: { Node: 'n', Address: '10.0.0.1' } } },
    ...NAMES.slice(0, 999).map(instance),
  ]);
  const { index } = await consul.send('/v1/health/service/web');
  const watchers = Array.from({ length: 20 }, () => consul.send(`/v1/health/service/web?index=${index}`));
  await transact([instance(NAMES[999]!)]);
  for (const answer of await Promise.all(watchers)) {
    assert.ok(answer.index > index);
    const entries = JSON.parse(answer.text) as { Service: { ID: string } }[];
    assert.deepEqual(
      entries.map(({ Service }) => Service.ID),
      NAMES.slice(0, 1_000),
    );
  }
});

test('a long range in a transaction shows the writes before it, and not those behind it', async () => {
  const range = { request_range: { ...ALL, keys_only: true } };
  const put = (key: string) => ({ request_put: { key: Buffer.from(key) } });
  type Found = { kvs: { key: Uint8Array }[]; count: bigint; more?: boolean };
  const rangesOf = async (...success: TableMessage[]): Promise<Found[]> => {
    const { responses } = await member.client.call('KV', 'Txn', { success });
    return (responses as unknown as { response_range?: Found }[]).flatMap((one) => one.response_range ?? []);
  };
  const found = [
    ...(await rangesOf(range)),
    ...(await rangesOf(range, put('long/a'), range, put('long/b'), range)),
  ];
  assert.deepEqual(
    found.map(({ kvs, count }) => [kvs.length, Number(count)]),
    [0, 0, 1, 2].map((more) => [COUNT + more, COUNT + more]),
  );
  const [newest] = await rangesOf(put('long/0005'), {
    request_range: { ...ALL, limit: 1n, sort_order: 2n, sort_target: 3n },
  });
  assert.deepEqual(
    [newest!.kvs.map(({ key }) => `${Buffer.from(key)}`), newest!.more],
    [['long/0005'], true],
  );
});

test("ZooKeeper's long list of children comes before the event of a change that it lacks, and before later answers", async (t) => {
  const [lister, writer] = [new FrameClient(zookeeperPort(member)), new FrameClient(zookeeperPort(member))];
  t.after(() => [lister.socket.destroy(), writer.socket.destroy()]);
  await Promise.all([lister.begin(), writer.begin()]);
  const znode = (path: string) => ({ path, data: null, acl: OPEN_ACL, flags: 0 });
  await writer.ask(OPCODE.create, REQUESTS.create, znode('/d'));
  const steps = 6;
  for (let step = 0; step < steps; step++) {
    const children = Array.from({ length: CHILDREN_A_STEP }, (_, at) => znode(`/d/${step}-${at}`));
    assert.equal((await writer.ask(OPCODE.multi, multiOf(OPCODE.create, REQUESTS.create), children)).err, 0);
  }
  // Each list sets a watch. So behind it, and only behind it, one event is due.
  let isListing = true;
  const creating = (async () => {
    for (let at = 0; isListing; at++) await writer.ask(OPCODE.create, REQUESTS.create, znode(`/d/new-${at}`));
  })();
  for (let round = 1; round <= 5; round++) {
    const heardBefore = lister.heard.all.length;
    const listed = lister.send(OPCODE.getChildren2, REQUESTS.watch, { path: '/d', watch: true });
    const later = lister.send(OPCODE.exists, REQUESTS.watch, { path: '/d', watch: false });
    const { children, stat } = REPLIES.childrenAndStat.read((await lister.reply(listed)).body);
    assert.ok(children.length >= steps * CHILDREN_A_STEP && children.includes('0-0'));
    assert.equal(new Set(children).size, stat.childCount);
    await lister.reply(later);
    await lister.heard.until(
      () => lister.heard.all.filter((line) => line.startsWith('event')).length === round,
    );
    assert.equal(lister.heard.all[heardBefore], `xid ${listed}`);
  }
  isListing = false;
  await creating;

  const readAll = (paths: readonly string[]) =>
    lister.ask(
      OPCODE.multiRead,
      multiOf(OPCODE.getChildren, REQUESTS.watch),
      paths.map((path) => ({ path, watch: false })),
    );
  const { body } = await readAll(['/d', '/none', '/d/0-0', '/d']);
  const { stat } = REPLIES.stat.read(
    (await writer.ask(OPCODE.exists, REQUESTS.watch, { path: '/d', watch: false })).body,
  );
  const outcomes: unknown[] = [];
  for (let head = MULTI_HEADER.read(body); !head.done; head = MULTI_HEADER.read(body))
    outcomes.push(head.err === 0 ? REPLIES.children.read(body).children.length : REPLIES.error.read(body));
  assert.deepEqual(outcomes, [stat.childCount, { err: -101 }, 0, stat.childCount]);
  assert.equal((await readAll(Array(1_000).fill('/d'))).err, -5);
});

test('a large deletion gives all previous records, and does not read them in the log', async (t) => {
  const span = { key: Buffer.from('gone/'), range_end: Buffer.from('gone0') };
  const request = { ...span, prev_kv: true };
  const alone = () => member.client.call('KV', 'DeleteRange', request);
  const inTransaction = async () => {
    const success = [{ request_delete_range: request }, { request_put: { key: Buffer.from('after') } }];
    const { responses } = await member.client.call('KV', 'Txn', { success });
    return (responses as TableMessage[])[0]!['response_delete_range'] as TableMessage;
  };
  for (const remove of [alone, inTransaction]) {
    await transact(NAMES.map((name) => ({ KV: { Verb: 'set', Key: `gone/${name}`, Value: btoa(name) } })));
    const { kvs } = await member.client.call('KV', 'Range', span);
    const reads = t.mock.method(KeyspaceStore.prototype, 'liveRow');
    const { prev_kvs, deleted } = await remove();
    assert.deepEqual([prev_kvs, deleted, reads.mock.callCount()], [kvs, BigInt(COUNT), 0]);
    reads.mock.restore();
  }
});

test('a deletion whose records are refused names the revision before which they can be read', async (t) => {
  const span = { key: Buffer.from('gone/'), range_end: Buffer.from('gone0') };
  await transact(NAMES.map((name) => ({ KV: { Verb: 'set', Key: `gone/${name}` } })));
  t.mock.method(Work.prototype, 'build', (_: unknown, done: (error: Error) => void) => done(BUSY), {
    times: 1,
  });
  const error = await member.client.call('KV', 'DeleteRange', { ...span, prev_kv: true }).catch(String);
  const revision = BigInt(/taken effect at revision (\d+)/.exec(`${error}`)![1]!);
  const countAt = async (revision: bigint) =>
    Number((await member.client.call('KV', 'Range', { ...span, revision, count_only: true }))['count'] ?? 0);
  assert.deepEqual([await countAt(revision - 1n), await countAt(revision)], [COUNT, 0]);
});

test('AD14 many watchers all get large values, over gRPC and JSON, and their memory is free afterwards', async (t) => {
  const port = member.running!.clientPorts[0]!;
  const grpc = connectGrpc({ host: '127.0.0.1', port });
  t.after(() => grpc.destroy());
  const [streams, puts, valueBytes] = [20, 4, 600_000];
  const heard = new Array<number>(streams + 1).fill(0);
  for (let at = 0; at < streams; at++)
    grpc
      .stream('/etcdserverpb.Watch/Watch', { onMessage: ({ length }) => (heard[at]! += length), onEnd() {} })
      .send(tableEncode('etcdserverpb.WatchRequest', { create_request: { key: Buffer.from('large') } }));
  const body = JSON.stringify({ create_request: { key: btoa('large') } });
  const json = await fetch(`http://127.0.0.1:${port}/v3/watch`, { method: 'POST', body, signal: t.signal });
  const write = ({ length }: Uint8Array): void => {
    heard[streams]! += (3 / 4) * length;
  };
  json.body!.pipeTo(new WritableStream({ write })).catch(() => {});
  await until(() => heard.every((bytes) => bytes > 0));
  for (let put = 0; put < puts; put++) await member.client.put('large', 'x'.repeat(valueBytes));
  await until(() => heard.every((bytes) => Math.floor(bytes / valueBytes) === puts));
  await until(() => admission.figures.heldBytes === 0);
});

test('AD14 our client misses no change when its stream is reset', async (t) => {
  await using client = await connect(`127.0.0.1:${member.running!.clientPorts[0]}`);
  const sent = t.mock.method(EventPace.prototype, 'sent');
  const { revision } = await client.put('reset', '0');
  const [written, heard] = [[revision], [] as number[]];
  for await (const change of client.watch('reset', { from: revision })) {
    if (heard.push(change.revision) === 3) break;
    (sent.mock.calls.at(-1)!.this as EventPace)['call'].breakOff!();
    written.push((await client.put('reset', '')).revision);
  }
  assert.deepEqual(heard, written);
  assert.equal(new Set(sent.mock.calls.map((call) => call.this)).size, 3);
});

test('readers of a large value of Consul share its answer, and keep none while they block', async (t) => {
  const [first, second] = ['a', 'b'].map((letter) => letter.repeat(300_000)) as [string, string];
  await consul.json('PUT /v1/kv/big', { body: first });
  const { index, text } = await consul.send('/v1/kv/big?raw');
  assert.equal(text, first);
  const toText = t.mock.method(Buffer.prototype, 'toString');
  const encodings = () =>
    toText.mock.calls.filter((call: { this: unknown }) => (call.this as Buffer).length === first.length)
      .length;
  const looks = t.mock.method(Keyspace.prototype, 'recordOf');
  const readers = Array.from({ length: 20 }, () => consul.json(`/v1/kv/big?index=${index}`));
  await until(() => looks.mock.callCount() >= readers.length);
  assert.equal(encodings(), 0);
  await consul.json('PUT /v1/kv/big', { body: second });
  for (const pairs of await Promise.all(readers))
    assert.equal((pairs as { Value: string }[])[0]!.Value, btoa(second));
  assert.ok(encodings() > 0 && encodings() < readers.length, `${encodings()} encodings`);
  const pretty = (await consul.send('/v1/kv/big?pretty')).text;
  assert.equal(pretty, `${JSON.stringify(await readers[0], undefined, 4)}\n`);
});

// It enables authentication, so it comes last.
test('A8 a large deletion that wants its records deletes nothing without the right to read', async (t) => {
  await enableUsers(member);
  await callAsRoot(member, ['Auth/RoleGrantPermission', { name: 'shop', perm: { permType: 1n, ...ALL } }]);
  const writer = new AuthClient(member, await tokenOf(member, 'u', 'u'));
  t.after(() => writer.close());
  assert.match((await writer.call('KV/DeleteRange', { ...ALL, prev_kv: true })).text, /permission denied/);
  assert.ok(Number((await writer.call('KV/DeleteRange', ALL)).answer['deleted']) >= COUNT);
});
