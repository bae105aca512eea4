/** Which offers and chunks a receiver takes, what it answers, and what it leaves behind. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedBytes } from '../../src/bytes/malformed.ts';
import type { DiskCallback, DiskError, ImageArrival, ImageStreams } from '../../src/core/ports.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { SnapshotFileEncoder } from '../../src/journal/snapshot-file.ts';
import { SNAPSHOT_BYTES_PER_SYNC } from '../../src/replica/limits.ts';
import { snapshotPath } from '../../src/replica/snapshot-files.ts';
import { GROWING, type SnapshotMessage } from '../../src/replica/snapshot-messages.ts';
import {
  type ReceptionFacts,
  SnapshotReceiver,
  type SnapshotReceiverPorts,
} from '../../src/replica/snapshot-receiver.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, GROUP_ZERO, logIndex, type MemberId, memberId } from '../../src/vocabulary/numbers.ts';

type Offer = Extract<SnapshotMessage, { kind: 'offer' }>;

const SENDER = memberId('00000000000000a2');
const RIVAL = memberId('00000000000000a3');
const ID = { incarnation: 1, number: 1 };
const INDEX = logIndex(9);
const PATH = snapshotPath(INDEX, GROUP_ZERO);
const FULL: DiskError = { kind: 'full', path: 'store', detail: 'no space left' };
const STREAM = { isStream: true, sizeBytes: GROWING } as const;

const encoder = new SnapshotFileEncoder();
const FILE = Uint8Array.from([
  ...encoder.header({
    index: INDEX,
    epoch: epoch(2),
    membership: simpleMembership({ voters: [SENDER], learners: [] }),
  }),
  ...encoder.piece(new Uint8Array(100)),
  ...encoder.footer(),
]);

class Bench {
  readonly jobs: (() => void)[] = [];
  readonly disk = new MemoryDisk({ schedule: (job) => this.jobs.push(job) });
  nowMs = 0;
  /** Each is the state and the offset. */
  readonly answers: string[] = [];
  lastAnswered: MemberId | undefined;
  /** The messages that the core got. */
  readonly installs: number[][] = [];
  readonly states: number[] = [];
  readonly ended: ReceptionFacts[] = [];
  readonly failures: DiskError[] = [];
  readonly receiver: SnapshotReceiver;

  constructor(ports: Partial<SnapshotReceiverPorts> = {}) {
    this.receiver = new SnapshotReceiver({
      room: { refusalOfArrival: () => undefined },
      disk: this.disk,
      clock: { nowMs: () => this.nowMs, defer: (job) => this.jobs.push(job) },
      group: GROUP_ZERO,
      send: (to, message) => {
        assert(message.kind === 'acknowledgement');
        this.lastAnswered = to;
        this.answers.push(`${message.state} ${message.offset}`);
      },
      appliedIndex: () => 0,
      wantsState: () => false,
      stateArrived: (index) => this.states.push(index),
      install: (_from, message) => this.installs.push([...message]),
      ended: (facts) => this.ended.push(facts),
      failed: (error) => this.failures.push(error),
      ...ports,
    });
  }

  offer(changes: Partial<Offer> = {}, from = SENDER): this {
    const offer = { file: ID, index: INDEX, sizeBytes: FILE.length, install: Uint8Array.of(1) };
    this.receiver.offered(from, { kind: 'offer', ...offer, ...changes });
    return this;
  }

  chunk(offset: number, bytes: Uint8Array = new Uint8Array(10), from = SENDER, file = ID): this {
    this.receiver.received(from, { kind: 'chunk', file, offset, bytes });
    return this;
  }

  settle(jobs = Number.POSITIVE_INFINITY): this {
    for (let job = 0; job < jobs && this.jobs.length > 0; job++) this.jobs.shift()!();
    return this;
  }

  transfer(changes: Partial<Offer> = {}): this {
    return this.offer(changes).settle().chunk(0, FILE).settle();
  }
}

function streamsWith(arrival: Partial<ImageArrival>): ImageStreams {
  return {
    areAgreed: () => true,
    receive: () => ({
      write() {},
      waits: () => false,
      keep: (done) => done(undefined),
      abort() {},
      ...arrival,
    }),
    kept: () => undefined,
    discard() {},
  };
}

test("R21 two senders do not keep restarting each other's transfer", () => {
  const bench = new Bench().offer().settle().chunk(0).settle();
  bench.offer({}, RIVAL).settle().chunk(10).settle();
  assert.deepEqual([bench.lastAnswered, bench.answers.at(-1)], [SENDER, 'receiving 20']);
  bench.offer({}, RIVAL).settle();
  assert.equal(bench.lastAnswered, SENDER, 'the first transfer has made progress since the last offer');
  bench.offer({}, RIVAL).settle();
  assert.equal(bench.lastAnswered, RIVAL, 'the first transfer stalls');
});

test('a receiver reports the sender of an arriving file, and how long a damaged one took', () => {
  const bench = new Bench();
  bench.nowMs = 1_000;
  bench.offer({ sizeBytes: 1_000 }).settle();
  assert.equal(bench.receiver.sender, SENDER);
  for (let offset = 0; offset < 1_000; offset += 10) {
    bench.nowMs++;
    bench.chunk(offset).settle();
  }
  assert.deepEqual(bench.ended, [
    { from: SENDER, index: 9, bytes: 1_000, ok: false, milliseconds: 100, syncMs: undefined },
  ]);
  assert.equal(bench.receiver.sender, undefined);
});

test('a late chunk of another transfer does not get into the file', () => {
  const junk = new Uint8Array(10);
  const bench = new Bench().chunk(0).offer().settle();
  bench.chunk(0, junk, RIVAL);
  bench.chunk(0, junk, SENDER, { ...ID, number: 2 });
  bench.chunk(0, junk, SENDER, { ...ID, incarnation: 2 });
  bench.chunk(0, FILE).settle();
  assert.deepEqual(bench.disk.read(PATH, 0, FILE.length), FILE);
});

test('a chunk that reaches beyond the offered size is dropped', () => {
  const bench = new Bench()
    .offer()
    .settle()
    .chunk(0, new Uint8Array(FILE.length + 1));
  assert.deepEqual(bench.chunk(0, FILE).settle().installs, [[1]]);
});

test('a snapshot that the state already holds is not transferred, but the core hears of it', () => {
  for (const appliedIndex of [INDEX, INDEX + 1]) {
    const bench = new Bench({ appliedIndex: () => appliedIndex }).offer().settle();
    assert.deepEqual(
      [bench.answers, bench.installs, bench.disk.paths()],
      [[`installed ${FILE.length}`], [[1]], []],
    );
  }
});

test('a file that has arrived is not transferred again, and the core gets the message of the newer offer', () => {
  const bench = new Bench()
    .transfer()
    .offer({ install: Uint8Array.of(2) })
    .settle();
  assert.deepEqual([bench.answers.at(-1), bench.installs], [`installed ${FILE.length}`, [[1], [2]]]);
});

test('a file that is being verified does not give way to another offer', () => {
  const bench = new Bench().offer().settle().chunk(0, FILE).settle(1);
  bench.offer({ file: { ...ID, number: 2 }, install: Uint8Array.of(2) }).settle();
  assert.deepEqual([bench.installs, bench.disk.paths()], [[[1]], [PATH]]);
});

test('a transfer advances while chunks arrive and while its file is verified', () => {
  const bench = new Bench().offer().settle();
  const advances = () => [bench.receiver.takeProgress(), bench.receiver.takeProgress()];
  bench.chunk(0, FILE.subarray(0, 10)).settle();
  assert.deepEqual(advances(), [true, false]);
  bench.chunk(10, FILE.subarray(10)).settle(1);
  assert.deepEqual(advances(), [true, true]);
});

test('a requested state goes to the state machine only, and a snapshot to the core only', () => {
  const requested = new Bench({ wantsState: () => true }).transfer({ install: new Uint8Array(0) });
  assert.deepEqual([requested.states, requested.installs], [[9], []]);
  const sent = new Bench().transfer();
  assert.deepEqual([sent.states, sent.installs], [[], [[1]]]);
});

test('a file that is damaged or does not fit the state is refused, and leaves nothing on the disk', () => {
  const damaged = new Bench().offer().settle().chunk(0, new Uint8Array(FILE.length)).settle();
  const unfit = new Bench({ partialImages: { plan() {}, fits: () => false } }).transfer();
  for (const { answers, installs, disk } of [damaged, unfit])
    assert.deepEqual([answers.at(-1), installs, disk.paths()], ['refused 0', [], []]);
});

test('a large file is synced while it arrives, but not after each chunk', () => {
  const bench = new Bench().offer({ sizeBytes: GROWING }).settle();
  bench
    .chunk(0)
    .chunk(10, new Uint8Array(SNAPSHOT_BYTES_PER_SYNC))
    .chunk(10 + SNAPSHOT_BYTES_PER_SYNC)
    .settle();
  assert.equal(bench.disk.syncs, 1);
});

test('a chunk that the disk fails to write is reported, and not acknowledged', () => {
  const bench = new Bench();
  bench.disk.failOn('write', 'full');
  bench.transfer();
  assert.deepEqual([bench.answers, bench.failures.map(({ kind }) => kind)], [['receiving 0'], ['full']]);
});

test('a disk that fails for good during the verification is reported with its first error', () => {
  const bench = new Bench().offer().settle();
  bench.disk.failOn('sync', 'failed');
  bench.disk.failOn('remove', 'denied');
  bench.chunk(0, FILE).settle();
  assert.deepEqual([bench.installs, bench.failures.map(({ kind }) => kind)], [[], ['failed']]);
});

test('a receiver that stops during the verification of a file or a stream installs nothing', () => {
  const file = new Bench().offer().settle().chunk(0, FILE).settle(1);
  file.receiver.stop();
  assert.deepEqual(file.settle().installs, []);

  let kept: DiskCallback = () => assert.fail('the store is not being kept');
  const streams = streamsWith({
    keep: (done) => {
      kept = done;
    },
  });
  const stream = new Bench({ streams }).transfer({ isStream: true });
  stream.receiver.stop();
  kept(undefined);
  assert.deepEqual(stream.installs, []);
});

test('a receiver that stops between two transfers opens no store and reports no failure', (t) => {
  for (const failure of [undefined, 'failed'] as const) {
    const streams = streamsWith({});
    const receive = t.mock.method(streams, 'receive');
    const bench = new Bench({ streams }).offer().settle();
    bench.offer({ ...STREAM, file: { ...ID, number: 2 } });
    bench.disk.failOn('remove', failure);
    bench.receiver.stop();
    assert.deepEqual([bench.settle().failures, receive.mock.callCount()], [[], 0]);
  }
});

test('a machine without streams refuses one', () => {
  assert.deepEqual(new Bench().offer(STREAM).settle().answers, ['refused 0']);
});

test('a stream waits for a store that lags', () => {
  let resume: (() => void) | undefined;
  const waits = (go: () => void): boolean => {
    const lags = resume === undefined;
    resume = go;
    return lags;
  };
  const bench = new Bench({ streams: streamsWith({ waits }) }).offer(STREAM).chunk(0).settle();
  assert.equal(bench.answers.at(-1), 'receiving 0');
  resume!();
  assert.equal(bench.answers.at(-1), 'receiving 10');
});

test('a stream ends at the first chunk that its store refuses', (t) => {
  const write = t.mock.fn(() => {
    throw new MalformedBytes('not an image');
  });
  const bench = new Bench({ streams: streamsWith({ write }) }).offer(STREAM).chunk(0).chunk(10).settle();
  assert.deepEqual([bench.answers, write.mock.callCount()], [['receiving 0', 'refused 0'], 1]);
});

test('a stream without room, or whose store does not become durable, is removed and reported', (t) => {
  const abort = t.mock.fn();
  const cramped = new Bench({ streams: streamsWith({ abort }), room: { refusalOfArrival: () => FULL } });
  const failing = new Bench({ streams: streamsWith({ abort, keep: (done) => done(FULL) }) });
  for (const bench of [cramped, failing]) {
    bench.transfer({ isStream: true });
    assert.deepEqual([bench.failures, bench.installs], [[FULL], []]);
  }
  assert.equal(abort.mock.callCount(), 2);
});
