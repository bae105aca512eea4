/**
 * Takes the same random steps with watch streams at a member and at a real etcd. All fields of all answers and events must be equal,
 * including watch ids and header revisions. The events must also match the history of all keys.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from '../../../harness/cluster.ts';
import { sharedCluster } from '../../../harness/shared-cluster.ts';
import { targetNamed } from '../../../harness/target.ts';
import { GrpcChannel } from '../grpc/channel.ts';
import { plainAnswer } from '../grpc/message-shapes.ts';
import { encodeFields } from '../grpc/protobuf-fields.ts';
import { ExpectedWatches, type HistoryEvent } from './comparison/expected-watches.ts';
import { WatchSide } from './comparison/watch-side.ts';
import { RandomWatchSteps, type WatchCreation, type WatchStep } from './random/watch-steps.ts';

const SEED = Number(process.env['SYNOD_INTEROP_SEED'] ?? 20_240_229);
const STEPS = Number(process.env['SYNOD_INTEROP_WATCH_STEPS'] ?? 2_400);
const STEPS_A_STREAM = 80;
const EVERYTHING: WatchCreation = {
  key: '\0',
  rangeEnd: '\0',
  startRevision: 0,
  filters: [],
  previous: true,
  fragment: false,
  progressNotify: false,
  watchId: 0,
};
/** Id of a final watch. Its creation shows that the server has sent no unexpected answers before. */
const LAST_WATCH_ID = 1_000;

let reference: Cluster;
const cluster = sharedCluster(
  {},
  {
    started: async () => {
      reference = await Cluster.start({ target: targetNamed('etcd'), memberCount: 1 });
    },
    stopping: () => reference?.destroy(),
  },
);

/** One stream to each cluster, and the expected state of both. */
class Session {
  private readonly sides: readonly WatchSide[];
  private readonly expected = new ExpectedWatches();
  private readonly steps: RandomWatchSteps;
  private readonly history: History;
  private readonly seen: Map<string, number>;

  constructor(
    sides: readonly WatchSide[],
    history: History,
    steps: RandomWatchSteps,
    seen: Map<string, number>,
  ) {
    this.sides = sides;
    this.history = history;
    this.steps = steps;
    this.seen = seen;
  }

  async take(step: WatchStep): Promise<void> {
    if (step.kind === 'call') return this.call(step);
    // etcd drops a progress request while it still reads past events for a watch. Synod answers it later.
    if (step.kind === 'progress') await this.history.settled(this.steps);
    for (const side of this.sides) side.send(step);
    if (step.kind === 'create') await this.created(step.creation);
    if (step.kind === 'progress') {
      if (this.expected.haveProgress(this.steps.revision)) await this.sameAnswer('progress');
      // The next step fails if an answer arrives nevertheless.
      else this.count('no progress');
    }
    if (step.kind === 'cancel' && this.expected.has(step.watchId)) {
      this.expected.ended(step.watchId);
      await this.sameAnswer('canceled');
    }
  }

  /** Checks that no unexpected answers have arrived, then closes the streams. */
  async end(): Promise<void> {
    await this.take({ kind: 'create', creation: { ...EVERYTHING, watchId: LAST_WATCH_ID } });
    for (const side of this.sides) side.close();
  }

  private async created(creation: WatchCreation): Promise<void> {
    const { revision, compacted } = this.steps;
    const answer = await this.sameAnswer(creation.watchId === 0 ? 'created' : 'created with an id');
    if (answer['canceled'] !== undefined) {
      this.count(`refused: ${String(answer['cancelReason'])}`);
      return;
    }
    const id = Number(answer['watchId'] ?? 0);
    this.expected.created(id, creation, revision);
    if (creation.startRevision > 0 && creation.startRevision < compacted) {
      const ended = await this.sameAnswer('compacted');
      assert.equal(ended['compactRevision'], compacted);
      this.expected.ended(id);
      await this.freeInEtcd(id);
      return;
    }
    const past = this.expected.ofOne(id, this.history.events, compacted);
    if (past.length === 0) return;
    this.count('past events');
    for (const side of this.sides) assert.deepEqual(await side.eventsOf(id, past.length), past);
  }

  /** After a compaction has ended a watch, etcd reserves its id until the client cancels it. In Synod the id is free at once. */
  private async freeInEtcd(watchId: number): Promise<void> {
    const theirs = this.sides[1]!;
    theirs.send({ kind: 'cancel', watchId });
    const { canceled } = await theirs.answer();
    assert.equal(canceled, 1);
  }

  private async call(step: Extract<WatchStep, { readonly kind: 'call' }>): Promise<void> {
    if (step.path === '/etcdserverpb.KV/Compact') await this.history.settled(this.steps);
    const [ours, theirs] = await Promise.all(this.sides.map((side) => side.unary(step.path, step.message)));
    assert.deepEqual(ours, theirs);
    if (theirs!.status !== 0) return;
    if (step.path === '/etcdserverpb.KV/Compact') {
      this.steps.compacted = Number(/1="(\d+)"/.exec(step.description)![1]);
      return;
    }
    const { revision } = (theirs!.answer as { header: { revision: number } }).header;
    if (revision === this.steps.revision) return;
    this.steps.revision = revision;
    const events = await this.history.ofRevision(revision);
    const expected = this.expected.of(events);
    this.count('live events', expected.size);
    const [actual, reference] = await Promise.all(this.sides.map((side) => side.live(expected)));
    assert.deepEqual(actual, reference);
    for (const { headerRevision, events: list, watchId } of reference!) {
      assert.equal(headerRevision, revision);
      assert.deepEqual(list, expected.get(watchId));
    }
  }

  private async sameAnswer(what: string): Promise<Record<string, unknown>> {
    const [ours, theirs] = await Promise.all(this.sides.map((side) => side.answer()));
    assert.deepEqual(ours, theirs);
    this.count(what);
    return theirs!;
  }

  private count(what: string, times = 1): void {
    this.seen.set(what, (this.seen.get(what) ?? 0) + times);
  }
}

/** All events of the real etcd, received by a separate watch. */
class History {
  readonly events: HistoryEvent[] = [];
  private readonly channel: GrpcChannel;
  private readonly side: WatchSide;

  constructor(channel: GrpcChannel) {
    this.channel = channel;
    this.side = new WatchSide(channel);
  }

  /**
   * Waits until etcd has sent the past events of all existing watches. etcd reads them for all waiting watches together, ten times a
   * second, so they are done when a new watch has received its past events. A compaction would end a watch that still waits.
   */
  async settled({ revision, compacted }: RandomWatchSteps): Promise<void> {
    if (compacted >= revision) return;
    const side = new WatchSide(this.channel);
    side.send({ kind: 'create', creation: { ...EVERYTHING, startRevision: revision } });
    await side.answer();
    await side.live(new Map([[0, []]]));
    side.close();
  }

  async open(): Promise<void> {
    this.side.send({ kind: 'create', creation: EVERYTHING });
    await this.side.answer();
  }

  async ofRevision(revision: number): Promise<readonly HistoryEvent[]> {
    const [received] = await this.side.live(new Map([[0, ['some']]]));
    const events = received!.events as HistoryEvent[];
    assert.equal(received!.headerRevision, revision);
    this.events.push(...events);
    return events;
  }

  close(): void {
    this.side.close();
  }
}

test(`${STEPS} random steps with watch streams, seed ${SEED}`, async (t) => {
  const etcd = new GrpcChannel(reference.members[0]!);
  const members = cluster().members.map((member) => new GrpcChannel(member));
  t.after(() => [etcd, ...members].map((channel) => channel.close()));
  const history = new History(etcd);
  await history.open();
  const steps = new RandomWatchSteps(SEED);
  const seen = new Map<string, number>();
  for (let at = 0; at < STEPS; ) {
    const member = members[Math.floor(at / STEPS_A_STREAM) % members.length]!;
    await catchUp(member);
    const session = new Session([new WatchSide(member), new WatchSide(etcd)], history, steps, seen);
    for (const end = at + STEPS_A_STREAM; at < end; at++) {
      const step = steps.next();
      await withContext(`step ${at} of seed ${SEED}: ${described(step)}`, () => session.take(step));
    }
    await withContext(`the end of the stream at step ${at}`, () => session.end());
  }
  history.close();
  for (const [what, times] of [...seen].sort()) t.diagnostic(`${times} × ${what}`);
  // If one of these is rare, the steps did not test enough.
  for (const what of ['progress', 'no progress', 'canceled', 'compacted', 'past events', 'live events'])
    assert.ok((seen.get(what) ?? 0) >= STEPS / 100, `${what}: ${seen.get(what)}`);
  for (const what of ['duplicate watch ID provided on the WatchStream', 'watcher range is empty'])
    assert.ok((seen.get(`refused: mvcc: ${what}`) ?? 0) >= STEPS / 200, what);
});

/** Waits until the member has applied all writes made at other members. */
async function catchUp(member: GrpcChannel): Promise<void> {
  const { message } = await member.unary('/etcdserverpb.KV/Range', encodeFields([[1, 'a']]));
  assert.ok(plainAnswer('/etcdserverpb.KV/Range', message!));
}

const described = (step: WatchStep): string =>
  step.kind === 'call' ? `${step.path} ${step.description}` : JSON.stringify(step);

/** Runs the action. If it fails, puts `what` before the error message. */
async function withContext(what: string, action: () => Promise<void>): Promise<void> {
  try {
    await action();
  } catch (error) {
    throw new Error(`${what}: ${(error as Error).message}`, { cause: error });
  }
}
