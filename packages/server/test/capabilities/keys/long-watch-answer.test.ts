/** A watch response with very many events is encoded over many turns, and has the same bytes as if encoded at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type TableMessage, tableDecode, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { type KeyRecord, key, NO_LEASE, revision, type WatchEvent } from '@synod/coordination';
import type { EtcdOptions } from '../../../src/capabilities/keys/calls/etcd-context.ts';
import {
  WATCH_ANSWERS_WAITING_BYTES_MAX,
  WATCH_BYTES_AT_ONCE_MAX,
  WATCH_EVENTS_AT_ONCE_MAX,
  WATCH_PIECE_BYTES_MAX,
} from '../../../src/capabilities/keys/calls/limits.ts';
import { type OpenStream, open, setUp } from './fake-calls.ts';
import type { FakeWatchStream } from './fake-service.ts';

const COUNT = 20_000;

function record(i: number, version: number): KeyRecord {
  return {
    key: key(`key-${String(i).padStart(6, '0')}`),
    value: Buffer.alloc(version === 0 ? 0 : i % 150, 0x61),
    createRevision: revision(version === 0 ? 0 : 3),
    modRevision: revision(version === 0 ? 7 : 5),
    version,
    lease: NO_LEASE,
  };
}

const DELETIONS: readonly WatchEvent[] = Array.from({ length: COUNT }, (_, i) => ({
  kind: 'delete',
  record: record(i, 0),
  previous: record(i, 2),
}));

interface Watching {
  readonly stream: OpenStream;
  readonly hub: FakeWatchStream;
}

function openWatch(watch: TableMessage, options: Partial<EtcdOptions> = {}): Watching {
  const setup = setUp(options);
  setup.service.revision = revision(7);
  const stream = open(setup, 'Watch/Watch');
  stream.say(['etcdserverpb.WatchRequest', { create_request: { key: Buffer.from('k'), ...watch } }]);
  return { stream, hub: setup.service.streams[0]! };
}

const turn = () => new Promise((resolve) => setImmediate(resolve));

/** Waits until the hub is resumed. */
async function sent({ stream, hub }: Watching): Promise<TableMessage[]> {
  while (hub.calls.at(-1) !== 'resume') await turn();
  return stream.heard().map((hex) => tableDecode('etcdserverpb.WatchResponse', Buffer.from(hex, 'hex')));
}

/** Encodes each event as a response of its own. Joined, they are the whole response, because `events` is a list. */
function atOnce(events: readonly WatchEvent[]): Buffer[] {
  const { stream, hub } = openWatch({ watch_id: 1n });
  return events.map((event) => {
    hub.sink.events(1, revision(7), [event]);
    return Buffer.from(stream.heard()[0]!, 'hex');
  });
}

const HEAD_BYTES = 28;
const headOf = (answer: Buffer): Buffer => answer.subarray(0, HEAD_BYTES);
const eventsOf = (answer: Buffer): Buffer => answer.subarray(HEAD_BYTES);

test('C10 it is one message with the same bytes as if encoded at once', async () => {
  const watching = openWatch({ watch_id: 1n, prev_kv: true });
  watching.hub.sink.events(1, revision(7), DELETIONS);
  assert.deepEqual(watching.hub.calls, ['pause'], 'the hub is paused from the beginning');
  while (watching.hub.calls.at(-1) !== 'resume') await turn();
  assert.deepEqual(watching.hub.calls, ['pause', 'resume']);
  const [message, ...more] = watching.stream.heard();
  assert.deepEqual(more, []);
  assert.equal(watching.stream.call.bytesToCome, 0);
  const alone = atOnce(DELETIONS);
  assert.equal(message, Buffer.concat([headOf(alone[0]!), ...alone.map(eventsOf)]).toString('hex'));
});

test('each turn encodes one piece at most, and other work is done in between', async () => {
  const watching = openWatch({ watch_id: 1n });
  watching.hub.sink.events(1, revision(7), DELETIONS);
  const { partBytes } = watching.stream.call;
  const growth: number[] = [];
  for (let before = 0; watching.hub.calls.at(-1) !== 'resume'; before = partBytes.length) {
    await turn();
    growth.push(partBytes.length - before);
  }
  assert.ok(growth.length > 20, `${growth.length} turns`);
  for (const parts of growth) assert.ok(parts <= 1);
  for (const bytes of partBytes) assert.ok(bytes < WATCH_PIECE_BYTES_MAX + 1_000);
});

test('short responses and single events are encoded at once, and large ones are not', async () => {
  const watching = openWatch({ watch_id: 1n });
  const { stream, hub } = watching;
  const large = (i: number): WatchEvent => ({
    kind: 'put',
    record: { ...record(i, 1), value: Buffer.alloc(WATCH_BYTES_AT_ONCE_MAX) },
  });
  hub.sink.events(1, revision(7), DELETIONS.slice(0, WATCH_EVENTS_AT_ONCE_MAX));
  hub.sink.events(1, revision(7), [large(1)]);
  assert.equal(stream.heard().length, 2);
  assert.deepEqual(hub.calls, []);
  for (const events of [DELETIONS.slice(0, WATCH_EVENTS_AT_ONCE_MAX + 1), [large(1), large(2)]]) {
    hub.sink.events(1, revision(7), events);
    assert.deepEqual(stream.heard(), []);
    const [answer, ...more] = await sent(watching);
    assert.deepEqual(more, []);
    assert.equal((answer!['events'] as TableMessage[]).length, events.length);
    hub.calls.length = 0;
  }
});

test('C10 with fragments it is split into as few messages as possible, and the last is marked', async () => {
  // Fragments of half a MiB and 10 kB.
  const options = { requestBytesMax: 10_000 };
  const watching = openWatch({ watch_id: 1n, fragment: true, prev_kv: true }, options);
  watching.hub.sink.events(1, revision(7), DELETIONS);
  while (watching.hub.calls.at(-1) !== 'resume') await turn();
  const messages = watching.stream.heard().map((hex) => Buffer.from(hex, 'hex'));
  const answers = messages.map((bytes) => tableDecode('etcdserverpb.WatchResponse', bytes));
  assert.ok(messages.length > 3);
  const bytesMax = 10_000 + 512 * 1024;
  for (const [i, { length }] of messages.entries()) {
    assert.ok(length < bytesMax);
    if (i < messages.length - 1) assert.ok(length > bytesMax - 600, 'as few as possible');
  }
  assert.deepEqual(
    answers.map((answer) => answer['fragment'] === true),
    answers.map((_, i) => i < answers.length - 1),
  );
  const keys = answers.flatMap((answer) =>
    (answer['events'] as TableMessage[]).map((event) => String((event['kv'] as TableMessage)['key'])),
  );
  assert.deepEqual(
    keys,
    DELETIONS.map((event) => event.record.key),
  );
});

test('C18 it is encoded no faster than its client reads it', async () => {
  const watching = openWatch({ watch_id: 1n });
  const { stream, hub } = watching;
  stream.call.flowing = false;
  hub.sink.events(1, revision(7), DELETIONS);
  const { partBytes } = stream.call;
  for (let drains = 1; drains <= 5; drains++) {
    // If it did not wait for the client, it would be complete after this number of turns.
    for (let i = 0; i < 100; i++) await turn();
    assert.equal(partBytes.length, drains);
    stream.listener.onDrain();
    // A repeated drain event must have no effect.
    stream.listener.onDrain();
  }
  stream.call.flowing = true;
  const [answer] = await sent(watching);
  assert.equal((answer!['events'] as TableMessage[]).length, COUNT);
  assert.deepEqual(hub.calls, ['pause', 'resume']);
});

test('the hub is resumed only after the client has read the last piece', async () => {
  const { stream, hub } = openWatch({ watch_id: 1n });
  hub.sink.events(1, revision(7), DELETIONS);
  // Wait until at most two pieces are left. After the last one, the stream has no room.
  while (stream.call.bytesToCome === 0 || stream.call.bytesToCome > WATCH_PIECE_BYTES_MAX) await turn();
  stream.call.flowing = false;
  while (stream.call.bytesToCome > 0) await turn();
  for (let i = 0; i < 10; i++) await turn();
  assert.deepEqual(hub.calls, ['pause']);
  stream.listener.onDrain();
  assert.deepEqual(hub.calls, ['pause', 'resume']);
});

test('C7 other responses wait behind it, and a cancelled watch sends nothing after its cancellation', async () => {
  const watching = openWatch({ watch_id: 1n });
  watching.hub.sink.events(1, revision(7), DELETIONS);
  const say = (request: TableMessage) =>
    watching.stream.listener.onMessage(tableEncode('etcdserverpb.WatchRequest', request));
  say({ create_request: { key: Buffer.from('a'), watch_id: 2n } });
  await turn();
  say({ cancel_request: { watch_id: 1n } });
  while (watching.hub.calls.at(-1) !== 'resume') await turn();
  const answers = await sent(watching);
  assert.deepEqual(
    answers.map((answer) => [
      answer['watch_id'],
      answer['created'],
      answer['canceled'],
      answer['events'] !== undefined,
    ]),
    [
      [1n, undefined, undefined, true],
      [2n, true, undefined, false],
      [1n, undefined, true, false],
    ],
  );
});

test('a stream that ends in the middle of it sends nothing more', async () => {
  const { stream, hub } = openWatch({ watch_id: 1n });
  hub.sink.events(1, revision(7), DELETIONS);
  while (stream.call.partBytes.length < 3) await turn();
  stream.listener.onCancel();
  const { length } = stream.call.partBytes;
  for (let i = 0; i < 10; i++) await turn();
  assert.equal(stream.call.partBytes.length, length);
  assert.deepEqual(hub.calls, ['pause', 'pause', 'cancel 1', 'close']);
});

for (const phase of ['measured', 'written'])
  test(`C9 the stream fails if a compaction takes its events while they are ${phase}`, async () => {
    const { stream, hub } = openWatch({ watch_id: 1n });
    const stored = Object.assign([...DELETIONS], { isCompacted: false });
    hub.sink.events(1, revision(7), stored);
    while (phase === 'written' && stream.call.partBytes.length < 3) await turn();
    stored.isCompacted = true;
    for (let i = 0; i < 10; i++) await turn();
    assert.match(stream.call.status!, /^14 .*compaction/);
    assert.equal(hub.calls.at(-1), 'close');
  });

test('it reads no events while a restore has dropped the state, and goes on afterwards', async () => {
  const watching = openWatch({ watch_id: 1n });
  const { partBytes } = watching.stream.call;
  const stored = Object.assign([...DELETIONS], { isUnloaded: false });
  watching.hub.sink.events(1, revision(7), stored);
  while (partBytes.length < 3) await turn();
  stored.isUnloaded = true;
  for (let i = 0; i < 10; i++) await turn();
  assert.equal(partBytes.length, 3);
  stored.isUnloaded = false;
  const [answer] = await sent(watching);
  assert.equal((answer!['events'] as TableMessage[]).length, COUNT);
});

test('R19 a client that keeps sending requests without reading is refused', async () => {
  const { stream, hub } = openWatch({ watch_id: 1n });
  stream.call.flowing = false;
  hub.sink.events(1, revision(7), DELETIONS);
  const request = tableEncode('etcdserverpb.WatchRequest', {
    create_request: { key: Buffer.from('a'), start_revision: -1n },
  });
  let asked = 0;
  for (; stream.call.status === undefined; asked++) {
    stream.listener.onMessage(request);
    if (asked % 100 === 0) await turn();
  }
  assert.equal(stream.call.status, '8 etcdserver: too many requests');
  assert.ok(asked > WATCH_ANSWERS_WAITING_BYTES_MAX / 200 && asked < WATCH_ANSWERS_WAITING_BYTES_MAX / 50);
  await turn();
  assert.equal(hub.calls.at(-1), 'close');
});
