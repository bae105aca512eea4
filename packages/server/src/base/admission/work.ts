/** One request of a client, from its arrival to its end. Whatever it costs in time or memory goes through here. */

import type { PartSink } from '@synod/network/sockets/part-sink.ts';
import type { TurnClock } from '@synod/runtime/time/spare-time.ts';
import { SPARE_TIME } from '@synod/runtime/time/spare-time.ts';
import type { ByteBudget, ByteHolding, LimitedWait } from './byte-budget.ts';
import type { Lanes, RequestKind, RequestLane, RequestOrigin } from './lanes.ts';
import { OPERATION_WEIGHT, REQUEST_BYTES, SMALL_BYTES, TRANSFER_BYTES_A_MS } from './limits.ts';
import type { AnswerPlan, AnswerReader, Build, LongAnswer, LongAnswers } from './long-answers.ts';
import type { Turns } from './turns.ts';
import { BUSY, CLIENT_GONE, WorkRefusal } from './work-refusal.ts';
import type { WindowedWrite, WriteWindows } from './write-windows.ts';

/** What all requests of a thread share. */
export interface WorkParts {
  readonly clock: TurnClock;
  readonly lanes: Lanes;
  readonly turns: Turns;
  readonly budget: ByteBudget;
  readonly answers: LongAnswers;
  readonly windows: WriteWindows;
  /** For metrics. */
  readonly refusals: Record<'busy' | 'tooLarge' | 'stalled', number>;
}

const NOW = Promise.resolve();

export class Work {
  /** It was answered, or its client has left. Monotonic. */
  isOver = false;
  private readonly parts: WorkParts;
  private requester: RequestOrigin;
  private knownLane: RequestLane | undefined = undefined;
  private holding: ByteHolding | undefined = undefined;
  private windowed: WindowedWrite | undefined = undefined;
  private isWriteKept = false;
  /** Set while it waits for its turn, or in its client's window. */
  private waitsSinceMs: number | undefined = undefined;
  private stall: LimitedWait | undefined = undefined;
  private reading: { readonly build: Build; readonly reader: AnswerReader } | undefined = undefined;
  /** They end its waits. There may be several, because a long answer may wait for a turn. */
  private interrupts: Set<(refusal: WorkRefusal) => void> | undefined = undefined;

  constructor(parts: WorkParts, requester: RequestOrigin) {
    this.parts = parts;
    this.requester = requester;
  }

  /** For a protocol that learns the user or the kind later. */
  identify(user: string | undefined, kind: RequestKind = this.requester.kind): void {
    this.requester = { ...this.requester, user: user ?? '', kind };
    if (this.knownLane !== undefined && this.knownLane.requests > 0) this.knownLane.requests--;
    this.knownLane = undefined;
  }

  get user(): string {
    return this.requester.user;
  }

  get isUrgent(): boolean {
    return this.requester.kind.isUrgent === true;
  }

  /** Whether the last turn has left jobs waiting, and this request's lane has some. */
  get isBehind(): boolean {
    return this.parts.turns.leftCount > 0 && this.lane.hasJobs;
  }

  /** Whether its client has more than its share of the memory. */
  get lacksMemory(): boolean {
    return !this.parts.budget.take(this.owner, 0);
  }

  /** Runs the job now, or when its turn comes. It is dropped if the request is over by then. */
  run(job: () => void): void {
    if (!this.runNow(job)) this.later(job);
  }

  /** @returns false if the job has not run, because it must wait */
  runNow(job: () => void): boolean {
    return this.parts.turns.runNow(this.lane, job);
  }

  /** As `run`, but never before the end of this turn. For the next piece of long work, and for a job that uses promises. */
  later(job: () => void): void {
    this.queue(() => this.isOver || job());
  }

  /** As `turn`, for a write: see `mayWrite`. */
  async writeTurn(bytes: number, operations: number, groups?: readonly number[]): Promise<void> {
    await this.turn();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    if (this.mayWrite(bytes, operations, resolve, () => reject(this.refuse()), groups)) return;
    this.once(reject);
    await promise;
  }

  /** Resolves when its turn comes. What follows counts as its time, until it waits again. Rejects with a WorkRefusal. */
  turn(): Promise<void> {
    if (!this.isOver && this.parts.turns.goesOnNow(this.lane, this)) return NOW;
    return new Promise((resolve, reject) =>
      this.queue(() => (this.isOver ? reject(CLIENT_GONE) : resolve())),
    );
  }

  /** Inside a job: counts the time that sockets take for these bytes. */
  countTransfer(bytes: number): void {
    this.parts.turns.spend(bytes / TRANSFER_BYTES_A_MS);
  }

  /** For bytes that have been read. @returns false if no more may be read before `go` */
  mayReadOn(bytes: number, go: () => void): boolean {
    if (this.runNow(() => this.countTransfer(bytes))) return true;
    this.later(() => {
      this.countTransfer(bytes);
      go();
    });
    return false;
  }

  /** Takes the first step now, and each further one in a turn. Rejects as `turn`, or with what a step throws. */
  async steps<Result>(steps: Generator<unknown, Result, void>): Promise<Result> {
    try {
      for (let step = steps.next(); ; step = steps.next()) {
        if (step.done === true) return step.value;
        await this.turn();
      }
    } finally {
      steps.return(undefined as never);
    }
  }

  /**
   * Before a write enters the log. It is under way until the request's next write, its answer or its end. An urgent write never waits.
   * @param operations the keys, copies and events that it causes
   * @param refuse is called instead of `submit` after too long a wait. By default, the write then passes the window
   * @param groups the groups of queues that may get the write. Undefined: it goes to the log of its namespace
   * @returns false if it must wait. Then `submit` is called in a later turn, unless the request is over by then
   */
  mayWrite(
    bytes: number,
    operations: number,
    submit: () => void,
    refuse = submit,
    groups?: readonly number[],
  ): boolean {
    if (this.isOver || this.isUrgent || this.windowed?.state === 'waiting') return true;
    this.endWrite();
    const { lane } = this;
    const weight = bytes + Math.max(1, Math.ceil(operations)) * OPERATION_WEIGHT;
    this.windowed = this.parts.windows
      .of(lane, groups)
      .enter(lane, weight, (hasRoom) => this.later(hasRoom ? submit : refuse));
    if (this.windowed.state === 'underWay') return true;
    this.waitsSinceMs = this.parts.clock.nowMs();
    return false;
  }

  /**
   * Keeps the request's write in its window, also if the client leaves, because the log still has the write.
   * @returns the function to call when the log has answered
   */
  keepWrite(): () => void {
    this.isWriteKept = true;
    return () => {
      this.isWriteKept = false;
      this.endWrite();
    };
  }

  /** For a protocol whose clients can send any number of requests. @returns false if there is no memory for one more that waits */
  mayWait(): boolean {
    this.hold(REQUEST_BYTES);
    return this.holding === undefined || this.parts.budget.hasRoom(this.holding);
  }

  /** Counts memory until the request is over. @returns false if it must take no more before `whenRoom` calls back */
  hold(bytes: number): boolean {
    if (this.isOver) return true;
    const { budget } = this.parts;
    this.holding ??= { owner: this.owner, bytes: 0 };
    budget.grow(this.holding, bytes);
    return this.holding.bytes <= SMALL_BYTES || budget.hasRoom(this.holding);
  }

  /** After `hold` has returned false. Calls back once, with a refusal if there will be no room. */
  whenRoom(done: (refusal?: WorkRefusal) => void): void {
    const end = this.once<WorkRefusal | undefined>(done);
    this.parts.budget.wait(
      this.holding!,
      () => end(undefined),
      () => end(BUSY),
    );
  }

  /** As `hold` and `whenRoom`, for memory that the request is about to take. Rejects with a WorkRefusal. */
  reserve(bytes: number): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.hold(bytes)) return resolve();
      // A request that waits has taken nothing yet. If its bytes counted, a crowd would leave no room for anybody.
      this.hold(-bytes);
      this.whenRoom((refusal) => {
        if (refusal !== undefined) return reject(refusal);
        this.hold(bytes);
        resolve();
      });
    });
  }

  /**
   * Says that the request holds memory and waits for its client to read or send. If that lasts while others need the memory,
   * `giveUp` must end the request. Undefined: the client has made progress.
   * @param progress the wait begins again if this number has changed
   */
  awaitClient(giveUp: (() => void) | undefined, progress?: () => number): void {
    const { budget, clock, refusals } = this.parts;
    if (this.stall !== undefined) budget.stalls.delete(this.stall);
    this.stall = undefined;
    if (giveUp === undefined || this.isOver) return;
    const before = progress?.();
    this.stall = {
      owner: this.holding?.owner ?? this.lane.client.owner,
      sinceMs: clock.nowMs(),
      giveUp: () => {
        if (progress?.() !== before) return this.awaitClient(giveUp, progress);
        refusals.stalled++;
        giveUp();
      },
    };
    budget.stalls.add(this.stall);
  }

  /** For an answer that is complete, and waits in the output of its connection. It counts until the request is over. */
  awaitReading(bytes: number, giveUp: () => void, progress: () => number): void {
    if (this.isOver) return;
    this.endWrite();
    // A built answer counts already, and only once for all its readers.
    if (this.mayKeep(this.reading === undefined ? bytes : 0)) this.awaitClient(giveUp, progress);
    else giveUp();
  }

  /** As `hold`, for an answer that could not wait for memory. @returns false if it must be dropped */
  mayKeep(bytes: number): boolean {
    this.hold(bytes);
    if (!this.parts.budget.isExhaustedBy(this.owner)) return true;
    this.parts.refusals.stalled++;
    return false;
  }

  /** Calls back once, perhaps before it returns. The answer's memory counts until the request is over, or builds another. */
  build<Head>(plan: AnswerPlan<Head>, done: (outcome: LongAnswer<Head> | Error) => void): void {
    this.endWrite();
    this.stopReading();
    if (this.isOver) {
      done(CLIENT_GONE);
      return;
    }
    const reader: AnswerReader = {
      lane: this.lane,
      queue: (job) => this.parts.turns.later(this.lane, job),
      settle: this.once(done as AnswerReader['settle']),
    };
    const key = plan.key && `${this.requester.namespace} ${plan.key}`;
    this.parts.answers.join({ ...plan, key }, reader, (build) => {
      this.reading = { build, reader };
    });
  }

  /** As `build`. */
  built<Head>(plan: AnswerPlan<Head>): Promise<LongAnswer<Head>> {
    return new Promise((resolve, reject) =>
      this.build(plan, (outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome))),
    );
  }

  /** Sends the first part now, and the others in turns, no faster than the client reads. */
  send(parts: Iterable<Uint8Array>, sink: PartSink): void {
    this.endWrite();
    const iterator = parts[Symbol.iterator]();
    let next = iterator.next();
    const sendNext = (): void => {
      const hasRoom = next.done === true || sink.write(next.value);
      next = iterator.next();
      if (next.done === true) sink.end();
      else if (hasRoom) this.later(sendNext);
      else {
        this.awaitClient(() => sink.abort(), sink.progress);
        sink.whenDrained(() => {
          this.awaitClient(undefined);
          this.later(sendNext);
        });
      }
    };
    sendNext();
  }

  /** Counts a refusal that the protocol has decided on. */
  refuse(): WorkRefusal {
    this.parts.refusals.busy++;
    return BUSY;
  }

  /** Call it when the request is answered, or its client has left. Drops its jobs and frees its memory. */
  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    // The steps of a backup are urgent, as are all commands of an operator.
    if (!this.isUrgent) SPARE_TIME.noteDemand();
    if (this.waitsSinceMs !== undefined) this.lane.leftWaiting(this.waitsSinceMs, this.parts.clock.nowMs());
    if (this.stall !== undefined) this.awaitClient(undefined);
    if (this.holding !== undefined) this.parts.budget.release(this.holding);
    this.endWrite();
    this.stopReading();
    if (this.interrupts !== undefined) for (const interrupt of this.interrupts) interrupt(CLIENT_GONE);
  }

  private get owner(): string {
    const { kind, address } = this.requester;
    if (kind.hasOwnShare === true) return `${kind.name} ${this.lane.client.owner}`;
    return this.knownLane?.client.owner ?? this.parts.lanes.sourceOf(address);
  }

  private get lane(): RequestLane {
    if (this.knownLane?.isForgotten === false) return this.knownLane;
    const lane = this.parts.lanes.of(this.requester);
    if (this.knownLane === undefined) lane.requests++;
    this.knownLane = lane;
    return lane;
  }

  private queue(job: () => void): void {
    this.waitsSinceMs = this.parts.clock.nowMs();
    const run = (): void => {
      this.waitsSinceMs = undefined;
      job();
    };
    this.parts.turns.later(this.lane, run, this);
  }

  /** The result calls `done` at most once. So does the end of the request. */
  private once<Outcome>(
    done: (outcome: Outcome | WorkRefusal) => void,
  ): (outcome: Outcome | WorkRefusal) => void {
    this.interrupts ??= new Set();
    const { interrupts } = this;
    const end = (outcome: Outcome | WorkRefusal): void => {
      if (!interrupts.delete(end)) return;
      if (outcome instanceof WorkRefusal && outcome.kind !== 'gone') this.parts.refusals[outcome.kind]++;
      done(outcome);
    };
    interrupts.add(end);
    return end;
  }

  private endWrite(): void {
    const { windowed, isOver } = this;
    if (windowed === undefined) return;
    const stays = windowed.state === 'waiting' ? !isOver : isOver && this.isWriteKept;
    if (!stays) windowed.window.leave(windowed);
  }

  private stopReading(): void {
    const { reading } = this;
    this.reading = undefined;
    reading?.build.leave(reading.reader);
  }
}
