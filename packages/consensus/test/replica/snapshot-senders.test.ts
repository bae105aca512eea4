/** Which members continue to send a snapshot, which file each receiver gets, and how a sender reads the answers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect } from '../../src/core/effects.ts';
import type { ImageStreams, PartialImages, StateImage } from '../../src/core/ports.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { DiskRoom } from '../../src/replica/disk-room.ts';
import {
  SNAPSHOT_BYTES_PER_TURN,
  SNAPSHOT_KEPT_ELECTION_TIMEOUTS,
  SNAPSHOT_MESSAGE_BYTES,
  SNAPSHOT_WINDOW_BYTES,
  STREAM_HELD_BYTES_MAX,
} from '../../src/replica/limits.ts';
import { snapshotPath } from '../../src/replica/snapshot-files.ts';
import {
  decodeSnapshotMessage,
  GROWING,
  type ReceiverState,
  type SnapshotMessage,
} from '../../src/replica/snapshot-messages.ts';
import { SnapshotSender, type SnapshotSenderPorts } from '../../src/replica/snapshot-sender.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, GROUP_ZERO, logIndex, type MemberId, memberId } from '../../src/vocabulary/numbers.ts';
import { entries, PEER, ReplicaBench, textMessage } from './scripted-core.ts';
import { AMPLE_ROOM } from './toy-machine.ts';

const SEND_SNAPSHOT: Effect = {
  kind: 'sendSnapshot',
  to: PEER,
  atLeast: logIndex(1),
  install: () => textMessage('install'),
};
const FOLLOWS: Effect = { kind: 'role', role: 'follower', epoch: epoch(2), leader: PEER };

/** A replica that holds three entries, after these effects of one step. */
function offersAfter(effects: readonly Effect[]): SnapshotMessage[] {
  const bench = ReplicaBench.opened();
  bench.core.answer = (input) => (input.kind === 'tick' ? [{ kind: 'apply', entries: entries(1, 3) }] : []);
  bench.replica.tick();
  bench.settle();
  bench.core.answer = (input) => (input.kind === 'tick' ? effects : []);
  bench.replica.tick();
  bench.core.answer = () => [];
  bench.settle();
  bench.replica.tick();
  bench.settle();
  return bench.sent
    .filter(({ lane }) => lane === 'snapshot')
    .map(({ bytes }) => decodeSnapshotMessage(bytes))
    .filter(({ kind }) => kind === 'offer');
}

test('R21 a change of leader ends no transfer in Paxos, where any member may send a snapshot', () => {
  assert.equal(offersAfter([SEND_SNAPSHOT, FOLLOWS]).length, 1);
});

test('the core can end all transfers', () => {
  assert.equal(offersAfter([SEND_SNAPSHOT, { kind: 'abandonSnapshots' }, FOLLOWS]).length, 0);
});

const OTHER = memberId('00000000000000b1');
const THIRD = memberId('00000000000000b2');
const TIMEOUT_TICKS = 10;
const KEPT_TICKS = SNAPSHOT_KEPT_ELECTION_TIMEOUTS * TIMEOUT_TICKS;
const STREAMS: ImageStreams = {
  areAgreed: () => true,
  receive: () => assert.fail('a sender receives nothing'),
  kept: () => undefined,
  discard() {},
};

/** A sender whose state is at `index`, and has `pieces` pieces of the size of a message. */
class Bench {
  readonly jobs: (() => void)[] = [];
  readonly disk = new MemoryDisk({ schedule: (job) => this.jobs.push(job) });
  nowMs = 0;
  index = 9;
  pieces = 0;
  heldBytes = 0;
  isSettled = true;
  /** Thrown by every image. */
  error: Error | undefined;
  captures = 0;
  openImages = 0;
  produced = 0;
  expired = 0;
  readonly failures: string[] = [];
  readonly sent: { to: MemberId; message: SnapshotMessage }[] = [];
  readonly finished: { to: MemberId; index: number; bytes: number; milliseconds: number }[] = [];
  readonly sender: SnapshotSender;

  constructor(ports: Partial<SnapshotSenderPorts> = {}) {
    this.sender = new SnapshotSender({
      disk: this.disk,
      clock: { nowMs: () => this.nowMs, defer: (job) => this.jobs.push(job) },
      group: GROUP_ZERO,
      patience: { electionTimeoutTicks: TIMEOUT_TICKS },
      room: AMPLE_ROOM,
      isBacklogged: () => false,
      incarnation: 1,
      send: (to, message) => this.sent.push({ to, message }),
      capture: (partial) => {
        if (!this.isSettled) return undefined;
        const membership = simpleMembership({ voters: [PEER], learners: [] });
        this.captures++;
        return {
          image: partial?.() ?? this.image(),
          meta: { index: logIndex(this.index), epoch: epoch(2), membership },
        };
      },
      finished: (to, index, bytes, milliseconds) => this.finished.push({ to, index, bytes, milliseconds }),
      produced: () => this.produced++,
      expired: () => this.expired++,
      gaveUp: ({ kind }) => this.failures.push(kind),
      ...ports,
    });
  }

  /** A sender that makes a partial image, which is empty, for OTHER. The whole state has one piece. */
  static withPartialImages(): Bench {
    const plan: PartialImages['plan'] = (to, done) => done(to === OTHER ? () => bench.image(0) : undefined);
    const bench: Bench = new Bench({ partialImages: { plan, fits: () => true } });
    return bench.with({ pieces: 1 });
  }

  with(changes: Partial<Bench>): this {
    return Object.assign(this, changes);
  }

  image(pieces = this.pieces): StateImage {
    let taken = 0;
    this.openImages++;
    return {
      index: logIndex(this.index),
      next: () => {
        if (this.error !== undefined) throw this.error;
        return taken++ < pieces ? new Uint8Array(SNAPSHOT_MESSAGE_BYTES) : undefined;
      },
      heldBytes: () => this.heldBytes,
      close: () => void this.openImages--,
    };
  }

  start(to = PEER, atLeast = this.index): this {
    this.sender.start(to, logIndex(atLeast), () => new Uint8Array(1));
    return this;
  }

  settle(isEnough = () => false): this {
    while (this.jobs.length > 0 && !isEnough()) this.jobs.shift()!();
    return this;
  }

  tick(ticks = 1): this {
    for (let tick = 0; tick < ticks; tick++) this.settle().sender.tick();
    return this.settle();
  }

  messages<Kind extends SnapshotMessage['kind']>(kind: Kind, to = PEER) {
    return this.sent
      .filter((sent) => sent.to === to)
      .map(({ message }) => message)
      .filter((message): message is Extract<SnapshotMessage, { kind: Kind }> => message.kind === kind);
  }

  lastOffer(to = PEER) {
    return this.messages('offer', to).at(-1) ?? assert.fail('nothing was offered');
  }

  /** Answers the last offer. */
  answer(state: ReceiverState, offset = 0, from = PEER): this {
    this.sender.acknowledged(from, {
      kind: 'acknowledgement',
      file: this.lastOffer(from).file,
      state,
      offset,
    });
    return this;
  }

  /** Begins a large file, and runs until it is offered unfinished. */
  offerEarly(): this {
    this.with({ pieces: 12 })
      .start()
      .settle(() => this.sent.length > 0);
    this.sender.ready(PEER, this.messages('probe')[0]!.file);
    assert.equal(this.lastOffer().sizeBytes, GROWING);
    return this;
  }

  get sentBytes(): number {
    return this.messages('chunk').reduce((sum, { bytes }) => sum + bytes.length, 0);
  }
}

test('a sender reports its receivers, and the size of each transfer and its time since the first offer', () => {
  const bench = new Bench().with({ nowMs: 1_000 }).start();
  assert.deepEqual(bench.sender.recipients, [], 'there is no file yet');
  bench.with({ nowMs: 1_500 }).settle();
  assert.deepEqual([bench.sender.recipients, bench.messages('offer').length], [[PEER], 1]);
  bench.with({ nowMs: 1_570 }).answer('installed');
  assert.deepEqual(bench.finished, [{ to: PEER, index: 9, bytes: bench.disk.usedBytes, milliseconds: 70 }]);
  assert.deepEqual(bench.sender.recipients, []);
});

test('a receiver that needs none of a stream counts for no bytes', () => {
  const bench = new Bench({ streams: STREAMS }).start().answer('installed');
  assert.equal(bench.finished[0]?.bytes, 0);
});

test('a large file is sent whole before it is verified, and its time counts from the early offer', () => {
  const bench = new Bench().offerEarly().with({ nowMs: 70 }).answer('receiving');
  bench.settle(() => bench.produced > 0);
  assert.equal(bench.sentBytes, bench.disk.usedBytes);
  assert.equal(bench.answer('installed').finished[0]?.milliseconds, 70);
});

test('a transfer goes on when the core asks for the same snapshot again', () => {
  const bench = new Bench().start().settle().start().settle();
  assert.equal(bench.messages('offer').length, 1);
});

test('no chunk is sent twice because of an acknowledgement', () => {
  const bench = new Bench().with({ pieces: 2 }).start().settle().answer('receiving').settle();
  bench.answer('receiving', SNAPSHOT_MESSAGE_BYTES).settle();
  assert.equal(bench.sentBytes, bench.disk.usedBytes);
});

test('many acknowledgements in one turn do not make the next turn longer', () => {
  const bench = new Bench({ streams: STREAMS }).with({ pieces: 20 }).start();
  for (let count = 0; count < 10; count++) bench.answer('receiving');
  for (const job of bench.jobs.splice(0)) job();
  assert(bench.sentBytes < 2 * SNAPSHOT_BYTES_PER_TURN);
});

test('an acknowledgement beyond the end of the file is ignored', () => {
  const bench = new Bench().start().settle();
  bench
    .answer('receiving', bench.disk.usedBytes + 1)
    .answer('receiving')
    .settle();
  assert.equal(bench.sentBytes, bench.disk.usedBytes);
});

test('the answer to an earlier transfer does not end one that waits for its file', () => {
  const bench = new Bench().start().settle().with({ index: 12 }).start().answer('installed');
  assert.deepEqual([bench.finished, bench.settle().lastOffer().index], [[], 12]);
});

test('a late acknowledgement does not end a stream', () => {
  const bench = new Bench({ streams: STREAMS }).with({ pieces: 2 }).start().answer('receiving').settle();
  bench.answer('receiving', SNAPSHOT_MESSAGE_BYTES).answer('receiving', 0);
  assert.deepEqual(bench.finished, []);
});

test('the second offer of a stream tells its size, also if the last piece fills its message', () => {
  const bench = new Bench({ streams: STREAMS }).with({ pieces: 1 }).start().answer('receiving');
  bench.settle(() => bench.sent.length > 10);
  assert.equal(bench.lastOffer().sizeBytes, SNAPSHOT_MESSAGE_BYTES);
});

test('a file that is finished late does not replace the stream that has begun meanwhile', () => {
  for (const pieces of [1, 12]) {
    let areAgreed = false;
    const bench = new Bench({ streams: { ...STREAMS, areAgreed: () => areAgreed } }).with({ pieces }).start();
    areAgreed = true;
    bench.sender.tick();
    const stream = bench.lastOffer().file;
    bench.settle().answer('receiving').settle().answer('installed');
    assert.equal(bench.openImages, 0, 'an open image keeps the store from reusing pages, and from closing');
    for (const { message } of bench.sent) assert.deepEqual('file' in message && message.file, stream);
  }
});

test('a stream waits until the state can be captured', () => {
  const bench = new Bench({ streams: STREAMS }).with({ isSettled: false }).start().tick();
  assert.deepEqual(bench.sent, []);
  assert(bench.with({ isSettled: true }).tick().lastOffer().isStream);
});

test('a stream goes on while the store grows a little, or while a file would not fit', () => {
  const little = new Bench({ streams: STREAMS }).with({ heldBytes: SNAPSHOT_WINDOW_BYTES });
  const cramped = new Bench({ streams: STREAMS, hasRoomForSnapshot: () => false }).with({
    heldBytes: 2 * STREAM_HELD_BYTES_MAX,
  });
  for (const bench of [little, cramped]) assert.deepEqual(bench.start().tick().finished, []);
});

test('a sender without room for a file makes none, and can send only streams', () => {
  const hasRoomForSnapshot = () => false;
  const bench = new Bench({ hasRoomForSnapshot });
  const senders = [bench, new Bench({ hasRoomForSnapshot, streams: STREAMS }), new Bench()];
  assert.deepEqual(
    senders.map(({ sender }) => sender.canSend),
    [false, true, true],
  );
  bench.start().settle();
  assert.deepEqual([bench.captures, bench.failures, bench.finished[0]?.index], [0, ['disk'], 0]);
});

test('a small file is made on a disk that is short of room', () => {
  const room = new DiskRoom({ disk: { freeBytes: () => 2 ** 20 }, machine: {} }, { growthBytes: 2 ** 30 });
  const bench = new Bench({ room }).start();
  bench.sender.tick();
  assert.deepEqual([bench.settle().failures, bench.lastOffer().index], [[], 9]);
});

test('after a failure, a transfer waits for the end of the pause and then fails', () => {
  const bench = new Bench({ streams: STREAMS }).with({ pieces: 1, error: new Error('unreadable') });
  bench.start().answer('receiving').settle();
  bench.start(OTHER).tick(TIMEOUT_TICKS / 2);
  assert.deepEqual([bench.sender.canSend, bench.sender.isSendingTo(OTHER), bench.captures], [false, true, 1]);
  bench.tick(TIMEOUT_TICKS);
  assert.deepEqual([bench.sender.canSend, bench.sender.isSendingTo(OTHER), bench.captures], [true, false, 1]);
});

test('a file that fails ends the transfers that wait for it, and spares an older file and its transfer', () => {
  const bench = new Bench().start().settle();
  bench
    .with({ index: 12, error: new Error('unreadable') })
    .start(OTHER)
    .settle();
  assert.deepEqual(
    bench.finished.map(({ to, index }) => [to, index]),
    [[OTHER, 0]],
  );
  assert(bench.sender.keepsFile);
  assert.equal(bench.sender.served.size, 0, 'no log is kept for a member that got nothing');
});

test('an old file that has vanished fails its transfer, and the newer file is kept', () => {
  const bench = new Bench().start().settle().with({ index: 12 }).start(OTHER).settle();
  bench.disk.remove(snapshotPath(logIndex(9), GROUP_ZERO), () => {});
  bench.settle().answer('receiving').settle();
  assert.deepEqual([bench.finished[0]?.index, bench.sender.keepsFile], [0, true]);
});

test('a bug in the reading of a file is not taken for a failure of the disk', (t) => {
  const bench = new Bench().start().settle().answer('receiving');
  t.mock.method(bench.disk, 'read', () => assert.fail('a bug'));
  assert.throws(() => bench.settle(), /a bug/);
});

test('a refused file is made anew only if the receiver has seen all of it', () => {
  const bench = new Bench().start().settle().answer('refused').start().settle();
  assert.equal(bench.captures, 1);
  bench.answer('receiving').settle().answer('refused').start().settle();
  assert.equal(bench.captures, 2);
});

test('a file serves further receivers as long as the log has every entry after it', () => {
  const bench = new Bench().start().settle().answer('installed').with({ index: 12 });
  bench.sender.forgetBelow(logIndex(9));
  assert.equal(bench.start(OTHER, 9).settle().lastOffer(OTHER).index, 9);
  bench.sender.forgetBelow(logIndex(10));
  assert.equal(bench.start(THIRD, 9).settle().lastOffer(THIRD).index, 12);
});

test('a file expires once, and the time of a long transfer does not count', () => {
  const bench = new Bench({ isBacklogged: () => true }).start().tick(2 * KEPT_TICKS);
  assert.equal(bench.answer('installed').tick().expired, 0);
  assert.equal(bench.tick(2 * KEPT_TICKS).expired, 1);
});

test('a sender that has stopped offers nothing, and reports neither a file nor its failure', () => {
  for (const error of [undefined, new Error('unreadable')]) {
    const bench = new Bench().with({ error }).start();
    if (error !== undefined) bench.settle(() => bench.sender.isDiscarding);
    bench.sender.stop();
    bench.settle().start(OTHER).settle();
    assert.deepEqual([bench.sent, bench.produced, bench.failures, bench.captures], [[], 0, [], 1]);
  }
});

test('a stop does not wait for the file that is being made', () => {
  const bench = new Bench().offerEarly();
  bench.sender.stop();
  assert.equal(bench.openImages, 0);
  assert.equal(bench.settle().openImages, 0);
});

test('the plan of a partial image is wanted until its transfer ends', () => {
  let isWanted = (): boolean => assert.fail('nothing is planned');
  const plan: PartialImages['plan'] = (_to, _done, wanted) => {
    isWanted = wanted;
  };
  const { sender } = new Bench({ partialImages: { plan, fits: () => true } }).start();
  assert(isWanted());
  sender.cancel(PEER);
  assert(!isWanted());
});

test('a partial and a whole image of one index take turns, and neither is sent in place of the other', () => {
  const bench = Bench.withPartialImages().start().settle();
  const { sizeBytes } = bench.lastOffer();
  bench.start(OTHER).tick();
  assert.equal(bench.disk.usedBytes, sizeBytes, 'the file is in use');
  bench.answer('installed').tick();
  assert(bench.lastOffer(OTHER).sizeBytes < sizeBytes);
  bench.answer('installed', 0, OTHER).start(THIRD).settle();
  assert.deepEqual([bench.lastOffer(THIRD).sizeBytes, bench.disk.usedBytes], [sizeBytes, sizeBytes]);
});

test('the file of the whole state outlasts a partial image of a later index', () => {
  const bench = Bench.withPartialImages().start().settle().with({ index: 12 }).start(OTHER).settle();
  assert.equal(bench.start(THIRD, 5).settle().lastOffer(THIRD).index, 9);
});
