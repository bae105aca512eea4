/** The Watch service: the same response bytes as etcd 3.4.23, and the requests to the hub. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type TableMessage, tableDecode, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { ALL_AFTER, type KeyRecord, key, NO_LEASE, revision } from '@synod/coordination';
import { SYSTEM_CLOCK } from '@synod/network/timers/timer-clock.ts';
import {
  BATCHING_WATCHES_MIN,
  WATCH_BATCHED_BYTES_MAX,
  WATCH_PAUSE_MS_MAX,
  WATCH_RESPONSES_A_MS,
  WATCHES_PER_STREAM_MAX,
} from '../../../src/capabilities/keys/calls/limits.ts';
import { open, setUp } from './fake-calls.ts';
import type { FakeWatchStream } from './fake-service.ts';

const bytes = (text: string) => Buffer.from(text, 'latin1');
const IDS = '08dfabe2a6a79cc4842c10e19a9c81aea4dd8c22';
/** The header at revision 7 and without a revision. */
const HEADER = `0a18${IDS}18072002`;
const HEADER_WITHOUT_REVISION = `0a16${IDS}2002`;
const NO_WATCH = '10ffffffffffffffffff01';

const create = (fields: TableMessage) => ['etcdserverpb.WatchRequest', { create_request: fields }] as const;
const cancel = (watch_id: bigint) => ['etcdserverpb.WatchRequest', { cancel_request: { watch_id } }] as const;
const W: TableMessage = { key: bytes('w') };

function openWatch(headers: Readonly<Record<string, string>> = {}, clock = SYSTEM_CLOCK) {
  const setup = setUp({ clock });
  setup.service.revision = revision(7);
  const stream = open(setup, 'Watch/Watch', headers);
  return { ...setup, stream, hub: setup.service.streams[0]! };
}

function record(value: string, create: number, mod: number, version: number): KeyRecord {
  return {
    key: key('w'),
    value: bytes(value),
    createRevision: revision(create),
    modRevision: revision(mod),
    version,
    lease: NO_LEASE,
  };
}

test('a watch gets an id from the stream, or the one that the client chose', () => {
  const { stream } = openWatch();
  assert.deepEqual(stream.say(create(W)), [`${HEADER}1801`]);
  assert.deepEqual(stream.say(create({ ...W, watch_id: 5n })), [`${HEADER}10051801`]);
  assert.deepEqual(stream.say(create({ ...W, watch_id: -3n })), [`${HEADER}10fdffffffffffffffff011801`]);
});

test('a watch that cannot be created is reported as created and canceled, with etcd’s reason and no id', () => {
  const { stream, hub } = openWatch();
  hub.refusal = 'duplicateWatchId';
  assert.deepEqual(stream.say(create({ ...W, watch_id: 5n })), [
    `${HEADER}${NO_WATCH}180120013234${bytes('mvcc: duplicate watch ID provided on the WatchStream').toString('hex')}`,
  ]);
  hub.refusal = 'emptySpan';
  assert.deepEqual(stream.say(create({ ...W, range_end: bytes('a') })), [
    `${HEADER}${NO_WATCH}18012001321c${bytes('mvcc: watcher range is empty').toString('hex')}`,
  ]);
  const asked = hub.specs.length;
  assert.deepEqual(stream.say(create({ ...W, start_revision: -2n })), [
    `${HEADER}${NO_WATCH}180120013234${bytes('etcdserver: mvcc: required revision has been compacted').toString('hex')}`.replace(
      '3234',
      '3236',
    ),
  ]);
  assert.equal(hub.specs.length, asked, 'a negative revision does not reach the hub');
});

test('requests to the hub: spans, start, filters, previous records', () => {
  const { stream, hub } = openWatch();
  const all = { id: undefined, startRevision: 0, puts: true, deletes: true, previous: false };
  const specs: readonly (readonly [TableMessage, object])[] = [
    [W, { ...all, span: { from: 'w', to: undefined } }],
    [{}, { ...all, span: { from: '\0', to: undefined } }],
    [{ range_end: bytes('z') }, { ...all, span: { from: '\0', to: 'z' } }],
    [{ range_end: bytes('\0') }, { ...all, span: { from: '\0', to: ALL_AFTER } }],
    [
      { ...W, start_revision: 6n, prev_kv: true },
      { ...all, span: { from: 'w', to: undefined }, startRevision: 6, previous: true },
    ],
    [
      { ...W, filters: [0n] },
      { ...all, span: { from: 'w', to: undefined }, puts: false },
    ],
    [
      { ...W, filters: [1n] },
      { ...all, span: { from: 'w', to: undefined }, deletes: false },
    ],
    [
      { ...W, filters: [1n, 0n, 7n] },
      { ...all, span: { from: 'w', to: undefined }, puts: false, deletes: false },
    ],
    [
      { ...W, watch_id: 9n },
      { ...all, id: 9, span: { from: 'w', to: undefined } },
    ],
  ];
  for (const [request, spec] of specs) {
    stream.say(create(request));
    assert.deepEqual(hub.specs.at(-1), spec);
  }
});

test('events: puts, deletes, previous records', () => {
  const { stream, hub } = openWatch();
  stream.say(create({ ...W, watch_id: 4n }));
  hub.sink.events(4, revision(7), [
    { kind: 'put', record: record('v4', 2, 6, 5), previous: record('v3', 2, 5, 4) },
    { kind: 'put', record: record('v5', 2, 7, 6), previous: record('v4', 2, 6, 5) },
  ]);
  assert.deepEqual(stream.heard(), [
    `${HEADER}1004` +
      '5a1e120d0a01771002180620052a0276341a0d0a01771002180520042a027633' +
      '5a1e120d0a01771002180720062a0276351a0d0a01771002180620052a027634',
  ]);
  const deleted: KeyRecord = { ...record('', 0, 9, 0) };
  hub.sink.events(4, revision(9), [{ kind: 'delete', record: deleted, previous: record('new', 2, 8, 7) }]);
  hub.sink.events(4, revision(9), [{ kind: 'delete', record: deleted }]);
  assert.deepEqual(stream.heard(), [
    `0a18${IDS}1809200210045a19080112050a017718091a0e0a01771002180820072a036e6577`,
    `0a18${IDS}1809200210045a09080112050a01771809`,
  ]);
});

test('cancel: answered once, not at all for unknown ids, and no events follow', () => {
  const { stream, hub } = openWatch();
  stream.say(create({ ...W, watch_id: 5n }));
  assert.deepEqual(stream.say(cancel(5n)), [`${HEADER}10052001`]);
  assert.deepEqual(stream.say(cancel(5n)), []);
  assert.deepEqual(stream.say(cancel(77n)), []);
  hub.sink.events(5, revision(8), [{ kind: 'put', record: record('x', 2, 8, 7) }]);
  assert.deepEqual(stream.heard(), []);
});

test('C6 a watch from a compacted revision is canceled once, with the compact revision and no revision in the header', () => {
  const { stream, hub } = openWatch();
  stream.say(create({ ...W, watch_id: 2n, start_revision: 2n }));
  hub.sink.compacted(2, revision(5), revision(7));
  hub.sink.compacted(2, revision(5), revision(7));
  assert.deepEqual(stream.heard(), [`${HEADER_WITHOUT_REVISION}100220012805`]);
});

test('C12 requested progress is answered for the whole stream, without a watch id', () => {
  const { stream, hub } = openWatch();
  stream.say(create(W));
  assert.deepEqual(stream.say(['etcdserverpb.WatchRequest', { progress_request: {} }]), []);
  assert.deepEqual(hub.calls, ['progress of all']);
  hub.sink.progress(undefined, revision(7));
  hub.sink.progress(3, revision(7));
  assert.deepEqual(stream.heard(), [`${HEADER}${NO_WATCH}`, `${HEADER}1003`]);
});

test('C12 bookmarks go only to watches that want them and had no events', (context) => {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const { stream, hub, protocol } = openWatch();
  stream.say(create({ ...W, watch_id: 1n }));
  stream.say(create({ ...W, watch_id: 2n, progress_notify: true }));
  stream.say(create({ ...W, watch_id: 3n, progress_notify: true }));
  hub.sink.events(3, revision(8), [{ kind: 'put', record: record('x', 2, 8, 7) }]);
  context.mock.timers.tick(600_000);
  assert.deepEqual(hub.calls, ['progress 2']);
  context.mock.timers.tick(600_000);
  assert.deepEqual(hub.calls, ['progress 2', 'progress 2', 'progress 3']);
  stream.listener.onCancel();
  context.mock.timers.tick(600_000);
  assert.deepEqual(
    hub.calls.filter((call) => call.startsWith('progress')),
    ['progress 2', 'progress 2', 'progress 3'],
  );
  protocol.stop();
});

/** Waits until a long response was sent completely, and the hub is resumed. */
async function sent(hub: FakeWatchStream): Promise<void> {
  while (hub.calls.pop() !== 'resume') await new Promise((resolve) => setImmediate(resolve));
}

test('C10 a response of more than 2 MiB is split only for a watch that takes fragments', async () => {
  const { stream, hub } = openWatch();
  stream.say(create({ ...W, watch_id: 1n, fragment: true }));
  stream.say(create({ ...W, watch_id: 2n }));
  const event = (mod: number) => ({
    kind: 'put' as const,
    record: { ...record('', 2, mod, mod), value: Buffer.alloc(900_000) },
  });
  const events = [event(3), event(4), event(5)];
  const decoded = () =>
    stream.heard().map((hex) => tableDecode('etcdserverpb.WatchResponse', Buffer.from(hex, 'hex')));
  hub.sink.events(1, revision(7), events);
  await sent(hub);
  const [first, second, ...more] = decoded();
  assert.deepEqual(more, []);
  // etcd 3.4.23 split the same three events into two and one.
  assert.equal((first!['events'] as TableMessage[]).length, 2);
  assert.equal(first!['fragment'], true);
  assert.equal((second!['events'] as TableMessage[]).length, 1);
  assert.equal(second!['fragment'], undefined);
  hub.sink.events(2, revision(7), events);
  await sent(hub);
  assert.equal(decoded().length, 1);
  hub.sink.events(1, revision(7), [
    { ...event(3), record: { ...event(3).record, value: Buffer.alloc(3e6) } },
    event(4),
  ]);
  await sent(hub);
  assert.deepEqual(
    decoded().map((answer) => (answer['events'] as TableMessage[]).length),
    [1, 1],
    'one event is never split',
  );
});

test('C18 a slow client pauses the hub until it has caught up', () => {
  const { stream, hub } = openWatch();
  stream.say(create({ ...W, watch_id: 1n }));
  stream.call.flowing = false;
  hub.sink.events(1, revision(8), [{ kind: 'put', record: record('x', 2, 8, 7) }]);
  assert.deepEqual(hub.calls, ['pause']);
  assert.equal(stream.heard().length, 1, 'the message was sent all the same');
  stream.call.flowing = true;
  stream.listener.onDrain();
  assert.deepEqual(hub.calls, ['pause', 'resume']);
});

test('a half-closed stream still gets events, and a disconnected client’s watches are closed', () => {
  const { stream, hub } = openWatch();
  stream.say(create({ ...W, watch_id: 1n }));
  stream.listener.onHalfClose();
  hub.sink.events(1, revision(8), [{ kind: 'put', record: record('x', 2, 8, 7) }]);
  assert.equal(stream.heard().length, 1);
  assert.equal(stream.call.status, undefined);
  stream.listener.onCancel();
  stream.listener.onCancel();
  assert.equal(hub.calls.at(-1), 'close');
  hub.sink.events(1, revision(9), [{ kind: 'put', record: record('x', 2, 9, 8) }]);
  assert.deepEqual(stream.heard(), []);
});

test('a malformed message ends the stream and closes it at the hub, and an empty one is ignored', () => {
  const { stream, hub } = openWatch();
  assert.deepEqual(stream.say(Buffer.alloc(0)), []);
  stream.say(Buffer.from([10, 5, 1]));
  assert.match(
    stream.call.status!,
    /^13 grpc: failed to unmarshal the received message: proto: cannot parse invalid wire-format data$/,
  );
  assert.equal(hub.calls.at(-1), 'close');
  assert.deepEqual(stream.say(create(W)), []);
});

test('without a leader for three election timeouts, only streams that require one are ended', (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const setup = setUp();
  const bound = open(setup, 'Watch/Watch', { hasleader: 'true' });
  const free = open(setup, 'Watch/Watch');
  const tell = (known: boolean) => {
    for (const listener of setup.service.listeners) listener.leaderKnown(known);
  };
  tell(false);
  context.mock.timers.tick(2999);
  tell(true);
  tell(false);
  context.mock.timers.tick(2999);
  assert.equal(bound.call.status, undefined);
  context.mock.timers.tick(1);
  assert.equal(bound.call.status, '14 etcdserver: no leader');
  assert.equal(setup.service.streams[0]!.calls.at(-1), 'close');
  assert.equal(free.call.status, undefined);
  setup.protocol.stop();
  assert.equal(setup.service.listeners.size, 0);
});

test('a new stream that requires a leader is refused if there is none, and every stream on a learner is', () => {
  const setup = setUp();
  setup.service.hasLeader = false;
  const refused = open(setup, 'Watch/Watch', { hasleader: 'true' });
  assert.equal(refused.call.status, '14 etcdserver: no leader');
  assert.deepEqual(refused.say(create(W)), []);
  setup.service.hasLeader = true;
  setup.service.isLearner = true;
  assert.equal(open(setup, 'Watch/Watch').call.status, '9 etcdserver: rpc not supported for learner');
  assert.ok(setup.service.streams.every((stream) => stream.calls.at(-1) === 'close'));
});

test('R19 the number of watches on a stream is limited', () => {
  const { stream, hub } = openWatch();
  const request = tableEncode('etcdserverpb.WatchRequest', { create_request: W });
  for (let i = 0; i < WATCHES_PER_STREAM_MAX; i++) stream.listener.onMessage(request);
  assert.equal(hub.specs.length, WATCHES_PER_STREAM_MAX);
  stream.heard();
  const [refused] = stream.say(request);
  const answer = tableDecode('etcdserverpb.WatchResponse', Buffer.from(refused!, 'hex'));
  assert.equal(answer['cancel_reason'], 'etcdserver: too many requests');
  assert.equal(answer['watch_id'], -1n);
  assert.equal(hub.specs.length, WATCHES_PER_STREAM_MAX);
});

/** A stream with so many watches that it sends the events of a turn together. */
function openBatchingWatch(watches = BATCHING_WATCHES_MIN, clock = SYSTEM_CLOCK) {
  const { stream, hub } = openWatch({}, clock);
  for (let id = 1n; id <= watches; id++) stream.say(create({ ...W, watch_id: id }));
  const put = (id: number, at: number, value = 'v'): void =>
    hub.sink.events(id, revision(at), [{ kind: 'put', record: record(value, 2, at, 2) }]);
  /** Each response as `watch@header:revisions of its events`. */
  const brief = (responses = stream.heard()): string[] =>
    responses.map((hex) => {
      const {
        watch_id,
        header,
        events = [],
      } = tableDecode('etcdserverpb.WatchResponse', Buffer.from(hex, 'hex'));
      const revisions = (events as TableMessage[]).map(({ kv }) => (kv as TableMessage)['mod_revision']);
      return `${watch_id}@${(header as TableMessage)['revision'] ?? 0}:${revisions}`;
    });
  return { stream, hub, put, brief };
}

test('a stream with many watches sends the events of a turn in one response for each watch', async () => {
  const { put, brief } = openBatchingWatch();
  put(1, 8);
  put(2, 8);
  put(1, 9);
  assert.deepEqual(brief(), []);
  await new Promise(setImmediate);
  assert.deepEqual(brief(), ['1@9:8,9', '2@8:8']);
});

for (const [watches, pauseMs] of [
  [3 * WATCH_RESPONSES_A_MS, 3],
  [2 * WATCH_PAUSE_MS_MAX * WATCH_RESPONSES_A_MS, WATCH_PAUSE_MS_MAX],
] as const)
  test(`after ${watches} responses, a stream collects events for ${pauseMs} ms`, async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
    const { put, brief } = openBatchingWatch(watches, { ...SYSTEM_CLOCK, nowMs: () => Date.now() });
    const afterTurn = async (at: number): Promise<string[]> => {
      put(1, at);
      await new Promise(setImmediate);
      return brief();
    };
    for (let id = 2; id <= watches; id++) put(id, 8);
    assert.equal((await afterTurn(8)).length, watches);
    assert.deepEqual(await afterTurn(9), []);
    t.mock.timers.tick(pauseMs - 1);
    assert.deepEqual(await afterTurn(10), []);
    t.mock.timers.tick(1);
    assert.deepEqual(brief(), ['1@10:9,10']);
    assert.deepEqual(await afterTurn(11), ['1@11:11']);
  });

test('C7 C12 no response overtakes events that wait for the end of the turn', () => {
  const { stream, hub, put, brief } = openBatchingWatch();
  put(1, 8);
  hub.sink.progress(undefined, revision(8));
  put(1, 9);
  put(1, 10, 'large'.repeat(20_000));
  put(1, 11);
  hub.sink.compacted(1, revision(13), revision(14));
  assert.deepEqual(brief(), ['1@8:8', '-1@8:', '1@9:9', '1@10:10', '1@11:11', '1@0:']);
  stream.say(create({ ...W, watch_id: 1n }));
  put(2, 15);
  assert.deepEqual(brief(stream.say(cancel(2n))), ['2@15:15', '2@7:']);
});

test('C18 waiting events are limited, and are dropped when the stream ends', async () => {
  const { stream, put, brief } = openBatchingWatch();
  for (let at = 8; at < 8 + WATCH_BATCHED_BYTES_MAX / 1000; at++) put(1, at, 'v'.repeat(1000));
  assert.equal(brief().length, 1);
  stream.listener.onCancel();
  await new Promise(setImmediate);
  assert.deepEqual(brief(), []);
});
