/** RangeStream on a real state machine: its messages joined are the response of Range. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type TableMessage, tableDecode, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { etcdCalls } from '../../../src/capabilities/keys/etcd-calls.ts';
import { call, NO_ACCOUNTS, OPTIONS, type OpenStream, open, type Setup } from './fake-calls.ts';
import { LocalService } from './local-service.ts';

const KEYS = 2_500;

function setUpWithKeys(count = KEYS, valueLength = 3): Setup & { readonly service: LocalService } {
  const service = new LocalService();
  const setup = { service, protocol: etcdCalls(service, OPTIONS, NO_ACCOUNTS) };
  for (let at = 0; at < count; at++) put(setup, `k${String(at).padStart(5, '0')}`, valueLength);
  return setup;
}

function put(setup: Setup, name: string, valueLength: number): void {
  const fields = { key: Buffer.from(name), value: Buffer.alloc(valueLength, 1) };
  call(setup, 'KV/Put', ['etcdserverpb.PutRequest', fields]);
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const ALL = { key: Buffer.from('k'), range_end: Buffer.from('l') };

const request = (fields: TableMessage): Uint8Array => tableEncode('etcdserverpb.RangeRequest', fields);

function begin(setup: Setup, fields: TableMessage): OpenStream {
  const stream = open(setup, 'KV/RangeStream');
  stream.listener.onMessage(request(fields));
  return stream;
}

const pieces = ({ call: { messages } }: OpenStream): TableMessage[] =>
  messages.map(
    (bytes) => tableDecode('etcdserverpb.RangeStreamResponse', bytes)['range_response'] as TableMessage,
  );

async function whole(setup: Setup, fields: TableMessage): Promise<TableMessage[]> {
  const stream = begin(setup, fields);
  while (stream.call.status === undefined) await settled();
  assert.equal(stream.call.status, 'OK');
  return pieces(stream);
}

/** Merges messages as protobuf does: lists are joined, other fields replaced. */
function merged(all: readonly TableMessage[]): TableMessage {
  const kvs = all.flatMap((piece) => (piece['kvs'] as readonly TableMessage[] | undefined) ?? []);
  const joined: Record<string, TableMessage[string]> = Object.assign({}, ...all);
  if (kvs.length > 0) joined['kvs'] = kvs;
  return joined;
}

async function rangeOf(setup: Setup, fields: TableMessage): Promise<TableMessage> {
  const answer = call(setup, 'KV/Range', ['etcdserverpb.RangeRequest', fields]);
  while (answer.answers.length === 0) await settled();
  return answer.decoded('etcdserverpb.RangeResponse');
}

test('the messages joined are the response of Range, with every supported option', async () => {
  const setup = setUpWithKeys();
  call(setup, 'KV/DeleteRange', [
    'etcdserverpb.DeleteRangeRequest',
    { key: Buffer.from('k01000'), range_end: Buffer.from('k01200') },
  ]);
  const requests: readonly TableMessage[] = [
    ALL,
    { ...ALL, limit: 7n },
    { ...ALL, limit: 2300n },
    { ...ALL, limit: 5000n },
    { ...ALL, revision: 500n },
    { ...ALL, revision: 500n, limit: 100n },
    { ...ALL, keys_only: true },
    { ...ALL, count_only: true },
    { ...ALL, sort_order: 1n },
    { key: Buffer.from('k00007') },
    { key: Buffer.from('nobody') },
    { key: Buffer.from('k02000'), range_end: Buffer.from('\0') },
    { ...ALL, serializable: true },
  ];
  for (const fields of requests)
    assert.deepEqual(
      merged(await whole(setup, fields)),
      await rangeOf(setup, fields),
      JSON.stringify(Object.keys(fields)),
    );
});

/** For each message, the number of its records and its other fields. */
const shapes = (all: readonly TableMessage[]): unknown[] =>
  all.map(({ kvs = [], header, ...rest }) => [
    (kvs as readonly unknown[]).length,
    header !== undefined,
    rest,
  ]);

test('as in etcd, messages grow from ten records, and the last one also has the header, more and count', async () => {
  const setup = setUpWithKeys(100);
  const whole100 = [
    [10, false, {}],
    [20, false, {}],
    [40, false, {}],
    [30, true, { count: 100n }],
  ];
  assert.deepEqual(shapes(await whole(setup, ALL)), whole100);
  assert.deepEqual(shapes(await whole(setup, { ...ALL, limit: 100n })), whole100);
  assert.deepEqual(shapes(await whole(setup, { ...ALL, limit: 35n })), [
    [10, false, {}],
    [20, false, {}],
    [5, true, { more: true, count: 100n }],
  ]);
  assert.deepEqual(shapes(await whole(setup, { ...ALL, limit: 10n })), [
    [10, true, { more: true, count: 100n }],
  ]);
  assert.deepEqual(shapes(await whole(setup, { ...ALL, limit: -1n })), [[100, true, { count: 100n }]]);
  assert.deepEqual(shapes(await whole(setup, { ...ALL, count_only: true })), [[0, true, { count: 100n }]]);
  assert.deepEqual(shapes(await whole(setup, { key: Buffer.from('nothing') })), [[0, true, {}]]);
});

test('`more` is false if only deleted keys follow the limit', async () => {
  const setup = setUpWithKeys(20);
  const span = { key: Buffer.from('k00012'), range_end: Buffer.from('l') };
  call(setup, 'KV/DeleteRange', ['etcdserverpb.DeleteRangeRequest', span]);
  assert.deepEqual(shapes(await whole(setup, { ...ALL, limit: 12n })), [
    [10, false, {}],
    [2, true, { count: 12n }],
  ]);
});

test('no message is larger than twice the request limit, and large records make messages with fewer records', async () => {
  const setup = setUpWithKeys(40, 400_000);
  const all = await whole(setup, ALL);
  const counts = all.map((piece) => (piece['kvs'] as readonly unknown[]).length);
  // Seven fit. The next message may have half of ten, and five records are close to the target size.
  assert.deepEqual(counts.slice(0, 4), [7, 5, 5, 5]);
  assert.deepEqual(merged(all), await rangeOf(setup, ALL));
});

test('C6 all messages are of one revision, despite writes in between', async () => {
  const setup = setUpWithKeys();
  const before = await rangeOf(setup, ALL);
  const stream = begin(setup, ALL);
  put(setup, 'k00000', 9);
  put(setup, 'k02499', 9);
  put(setup, 'kk', 9);
  while (stream.call.status === undefined) await settled();
  assert.deepEqual(merged(pieces(stream)), before);
});

test('a compaction in between ends the stream with etcd’s error', async () => {
  const setup = setUpWithKeys();
  const stream = begin(setup, ALL);
  put(setup, 'k00000', 9);
  call(setup, 'KV/Compact', ['etcdserverpb.CompactionRequest', { revision: BigInt(KEYS + 2) }]);
  while (stream.call.status === undefined) await settled();
  assert.equal(stream.call.status, '11 etcdserver: mvcc: required revision has been compacted');
});

test('C18 while a client does not read, nothing more is read for it', async () => {
  const setup = setUpWithKeys();
  const stream = open(setup, 'KV/RangeStream');
  stream.call.flowing = false;
  stream.listener.onMessage(request(ALL));
  for (let turn = 0; turn < 20; turn++) await settled();
  assert.equal(stream.call.messages.length, 1);
  stream.call.flowing = true;
  stream.listener.onDrain();
  while (stream.call.status === undefined) await settled();
  assert.deepEqual(merged(pieces(stream)), await rangeOf(setup, ALL));
});

test('unsupported and invalid requests are refused', async () => {
  const setup = setUpWithKeys(3);
  const refusal = (fields: TableMessage): string | undefined => begin(setup, fields).call.status;
  const unsorted = '12 RangeStream does not support custom sort orders';
  const unbounded = '12 RangeStream does not support revision filters';
  assert.equal(refusal({ ...ALL, sort_order: 2n }), unsorted);
  assert.equal(refusal({ ...ALL, sort_target: 3n }), unsorted);
  for (const bound of ['min_mod_revision', 'max_mod_revision', 'min_create_revision', 'max_create_revision'])
    for (const revision of [2n, -1n]) assert.equal(refusal({ ...ALL, [bound]: revision }), unbounded);
  assert.equal(refusal({}), '3 etcdserver: key is not provided');
  assert.equal(refusal({ ...ALL, sort_order: 9n }), '3 etcdserver: invalid sort option');
  assert.equal(
    refusal({ ...ALL, revision: 99n }),
    '11 etcdserver: mvcc: required revision is a future revision',
  );
});
