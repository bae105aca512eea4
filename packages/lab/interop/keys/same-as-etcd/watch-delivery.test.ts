/**
 * Compares with a real etcd how watches split large answers into fragments, and their periodic progress notifications.
 * watch.test.ts compares the events.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from '../../../harness/cluster.ts';
import { SeededRandom } from '../../../harness/seeded-random.ts';
import { sharedCluster } from '../../../harness/shared-cluster.ts';
import { targetNamed } from '../../../harness/target.ts';
import { GrpcChannel } from '../grpc/channel.ts';
import { plainWatchResponse } from '../grpc/message-shapes.ts';
import {
  bytesField,
  decodeFields,
  encodeFields,
  messagesField,
  numberField,
} from '../grpc/protobuf-fields.ts';
import type { GrpcStream } from '../grpc/stream.ts';
import { type WatchCreation, watchRequest } from './random/watch-steps.ts';

const SEED = Number(process.env['SYNOD_INTEROP_SEED'] ?? 20_240_229);
const ROUNDS = Number(process.env['SYNOD_INTEROP_FRAGMENT_ROUNDS'] ?? 8);
const FLAGS = ['--watch-progress-notify-interval=400ms'];
/** The largest size of a value, which leaves room for the other fields of the request. */
const VALUE_BYTES_MAX = 1_500_000;
const KEYS_A_ROUND_MAX = 7;
const PROGRESS_ROUNDS = 3;

let reference: Cluster;
const cluster = sharedCluster(
  { extraFlags: FLAGS },
  {
    started: async () => {
      reference = await Cluster.start({ target: targetNamed('etcd'), memberCount: 1, extraFlags: FLAGS });
    },
    stopping: () => reference?.destroy(),
  },
);

const WATCH: WatchCreation = {
  key: 'f/',
  rangeEnd: 'f0',
  startRevision: 0,
  filters: [],
  previous: true,
  fragment: true,
  progressNotify: false,
  watchId: 0,
};

function openWatch(channel: GrpcChannel, creation: WatchCreation): GrpcStream {
  const stream = channel.open('/etcdserverpb.Watch/Watch');
  stream.send(watchRequest({ kind: 'create', creation }));
  return stream;
}

interface Piece {
  readonly watchId: number;
  readonly fragment: boolean;
  readonly revision: number;
  /** For each event: its key and the lengths of its value and the previous one. */
  readonly events: readonly string[];
}

/** Returns the next answer as a list of its fragments. */
async function pieces(stream: GrpcStream): Promise<Piece[]> {
  const all: Piece[] = [];
  do {
    const message = await stream.next();
    assert.ok(message !== undefined, 'the stream ended');
    const fields = decodeFields(message);
    all.push({
      watchId: numberField(fields, 2),
      fragment: numberField(fields, 7) === 1,
      revision: numberField(messagesField(fields, 1)[0]!, 3),
      events: messagesField(fields, 11).map((event) => {
        const [now] = messagesField(event, 2);
        const [before] = messagesField(event, 3);
        const length = (record: typeof now) => (record === undefined ? 'none' : bytesField(record, 5).length);
        return `${bytesField(now!, 1)} ${length(now)} ${length(before)}`;
      }),
    });
  } while (all.at(-1)!.fragment);
  return all;
}

test(`${ROUNDS} rounds of large events are split into the same fragments as in etcd, seed ${SEED}`, async (t) => {
  const etcd = new GrpcChannel(reference.members[0]!);
  const ours = new GrpcChannel(cluster().members[0]!);
  t.after(() => [etcd, ours].map((channel) => channel.close()));
  const random = new SeededRandom(SEED);
  const streams = [ours, etcd].flatMap((channel) =>
    [true, false].map((fragment) => openWatch(channel, { ...WATCH, fragment })),
  );
  for (const stream of streams) await stream.next();
  let cut = 0;
  for (let round = 0; round < ROUNDS; round++) {
    // Several puts, then one delete of all keys, whose events contain all values as previous ones.
    const sizes = Array.from({ length: 1 + random.below(KEYS_A_ROUND_MAX) }, () =>
      random.below(VALUE_BYTES_MAX),
    );
    const requests = [
      ...sizes.map((size, at) => ({
        path: '/etcdserverpb.KV/Put',
        message: encodeFields([
          [1, `f/${at}`],
          [2, Buffer.alloc(size, 0x61)],
        ]),
      })),
      {
        path: '/etcdserverpb.KV/DeleteRange',
        message: encodeFields([
          [1, 'f/'],
          [2, 'f0'],
        ]),
      },
    ];
    for (const { path, message } of requests) {
      const answers = await Promise.all([ours, etcd].map((channel) => channel.unary(path, message)));
      for (const { status, text } of answers) assert.equal(status, 0, text);
      const [cutHere, wholeHere, cutThere, wholeThere] = await Promise.all(streams.map(pieces));
      const what = `round ${round} of seed ${SEED}: ${path} with values of ${sizes.join(', ')}`;
      assert.deepEqual(cutHere, cutThere, what);
      assert.deepEqual(wholeHere, wholeThere, what);
      assert.equal(wholeThere!.length, 1, what);
      if (cutThere!.length > 1) cut++;
    }
  }
  t.diagnostic(`${cut} answers came in fragments`);
  assert.ok(cut >= ROUNDS / 3, `${cut} answers in fragments`);
});

test('periodic progress notifications go to watches that asked for them and have begun', async (t) => {
  const etcd = new GrpcChannel(reference.members[0]!);
  const channels = [etcd, ...cluster().members.map((member) => new GrpcChannel(member))];
  t.after(() => channels.map((channel) => channel.close()));
  const put = encodeFields([[1, 'p/a']]);
  const write = async (): Promise<number> => {
    const answers = [];
    for (const channel of channels.slice(0, 2))
      answers.push(await channel.unary('/etcdserverpb.KV/Put', put));
    // Wait until every member has applied the put.
    for (const channel of channels) await channel.unary('/etcdserverpb.KV/Range', put);
    return numberField(messagesField(decodeFields(answers[0]!.message!), 1)[0]!, 3);
  };
  const startRevision = (await write()) + 2;
  const streams = channels.map((channel) => openWatches(channel, startRevision));
  const received = await Promise.all(streams.map(progressNotifications));
  for (const one of received.slice(1)) assert.deepEqual(one, received[0]);
  await write();
  await write();
  const begun = await Promise.all(streams.map(firstOfLateWatch));
  for (const answer of begun)
    assert.deepEqual(answer, { header: { revision: startRevision }, watchId: LATE_WATCH_ID });
  for (const stream of streams) stream.cancel();
});

const LATE_WATCH_ID = 10;

/** Opens four watches on one stream. The second does not ask for progress, and the last begins at a future revision. */
function openWatches(channel: GrpcChannel, startRevision: number): GrpcStream {
  const watch = { ...WATCH, key: 'q', rangeEnd: '', fragment: false, progressNotify: true };
  const stream = openWatch(channel, { ...watch, watchId: 7 });
  for (const other of [
    { watchId: 8, progressNotify: false },
    { watchId: 9 },
    { watchId: LATE_WATCH_ID, startRevision },
  ])
    stream.send(watchRequest({ kind: 'create', creation: { ...watch, ...other } }));
  return stream;
}

/** Returns the answers to the four requests and the first notifications, of which each round has two: for the first and third watch. */
async function progressNotifications(stream: GrpcStream): Promise<unknown> {
  const created = [];
  while (created.length < 4) created.push(plainWatchResponse((await stream.next())!));
  const rounds = [];
  for (let round = 0; round < PROGRESS_ROUNDS; round++) {
    const pair = [plainWatchResponse((await stream.next())!), plainWatchResponse((await stream.next())!)];
    rounds.push(pair.sort((left, right) => Number(left['watchId']) - Number(right['watchId'])));
  }
  return { created, rounds };
}

async function firstOfLateWatch(stream: GrpcStream): Promise<unknown> {
  for (;;) {
    const answer = plainWatchResponse((await stream.next())!);
    if (answer['watchId'] === LATE_WATCH_ID) return answer;
  }
}
