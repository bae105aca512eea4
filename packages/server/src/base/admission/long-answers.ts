/**
 * Builds answers whose size depends on the stored data. An answer is built in steps, as time and memory allow. Requests for the
 * same answer share one build and its bytes. A build that all its clients have left is dropped.
 */

import { lengthOfAll } from '@synod/consensus';
import { TextMap } from '@synod/coordination/state/text-map.ts';
import type { Timer, TimerClock } from '@synod/network/timers/timer-clock.ts';
import type { ByteBudget, ByteHolding } from './byte-budget.ts';
import type { RequestLane } from './lanes.ts';
import { BUILDS_A_LANE_MAX, SMALL_BYTES, WAIT_MS_MAX } from './limits.ts';
import { answerTooLarge, BUSY } from './work-refusal.ts';

/** Each step does about a millisecond of work, and may yield the next part, or a number of bytes that it keeps for later steps. */
export type AnswerSteps<Head> = Generator<Uint8Array | number | undefined, AnswerEnd<Head>, void>;

export interface AnswerEnd<Head> {
  /** What the protocol must know besides the bytes. */
  readonly head: Head;
  /** The last part. A short answer has no other, and so takes one step. */
  readonly last?: Uint8Array;
}

export interface AnswerPlan<Head> {
  /** Equal for requests of a namespace with the same answer, which includes the same rights. Undefined: the answer is not shared. */
  readonly key?: string | undefined;
  /** Changes when the answer may change. Ask for the answer after a read's quorum round, so that the version is current. */
  readonly version?: () => unknown;
  /** The steps must read one consistent view. If they are dropped, their `finally` blocks run. */
  readonly begin: () => AnswerSteps<Head> | Promise<AnswerSteps<Head>>;
}

export interface LongAnswer<Head> {
  readonly head: Head;
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
}

/** A request that waits for an answer, or sends it. */
export interface AnswerReader {
  readonly lane: RequestLane;
  /** Runs a step in the client's share of time, also if the client has left meanwhile. */
  queue(job: () => void): void;
  /** Called once. The error is a WorkRefusal, or what a step threw. */
  settle(outcome: LongAnswer<unknown> | Error): void;
}

interface Seats {
  readonly running: Set<Build>;
  /** Oldest first. Some may be over. */
  readonly waiting: Build[];
}

export class LongAnswers {
  readonly budget: ByteBudget;
  readonly bytesMax: number;
  private readonly clock: TimerClock;
  /** The newest build of each key. */
  private readonly byKey = new TextMap<string, Build>();
  /** Only lanes with an unfinished build. */
  private readonly seats = new Map<RequestLane, Seats>();
  waitingCount = 0;

  constructor(budget: ByteBudget, bytesMax: number, clock: TimerClock) {
    this.budget = budget;
    this.bytesMax = bytesMax;
    this.clock = clock;
  }

  /** Takes the first step now, if it can. The reader must `leave` the result in the end. */
  join(plan: AnswerPlan<unknown>, reader: AnswerReader, joined: (build: Build) => void): void {
    const known = plan.key === undefined ? undefined : this.byKey.get(plan.key);
    // A build that has not begun will read a state that is newer than this request.
    const fits = known?.hasBegun === false || (plan.version && known?.version === plan.version());
    if (known !== undefined && fits) {
      joined(known);
      known.add(reader);
      return;
    }
    const build = new Build(this, plan, reader);
    joined(build);
    if (plan.key !== undefined) this.byKey.set(plan.key, build);
    // While an older version is built, this build collects the requests that come meanwhile.
    if (known?.isOver === false) known.successor = build;
    else if (this.seat(build)) build.begin();
  }

  /** @returns whether the build may begin now */
  private seat(build: Build): boolean {
    const seats: Seats = this.seats.get(build.lane) ?? { running: new Set(), waiting: [] };
    this.seats.set(build.lane, seats);
    if (seats.running.size < BUILDS_A_LANE_MAX) {
      seats.running.add(build);
      return true;
    }
    while (seats.waiting[0]?.isOver) seats.waiting.shift();
    seats.waiting.push(build);
    this.waitingCount++;
    build.waitsSinceMs = this.clock.nowMs();
    build.patience = this.clock.setTimeout(() => build.finish(BUSY), WAIT_MS_MAX);
    return false;
  }

  /** The build takes no more steps. */
  ended(build: Build): void {
    const seats = this.seats.get(build.lane);
    if (seats?.running.delete(build)) this.seatNext(build.lane, seats);
    else if (build.patience !== undefined) {
      this.endWait(build);
      build.lane.leftWaiting(build.waitsSinceMs, this.clock.nowMs());
    }
    const { successor } = build;
    if (successor?.isOver === false && this.seat(successor)) successor.beginSoon();
  }

  /** No further request may share the build. */
  forget(key: string | undefined, build: Build): void {
    if (key !== undefined && this.byKey.get(key) === build) this.byKey.delete(key);
  }

  private seatNext(lane: RequestLane, { running, waiting }: Seats): void {
    const isNewestFirst = lane.isNewestFirst(this.clock.nowMs());
    while (running.size < BUILDS_A_LANE_MAX && waiting.length > 0) {
      const next = (isNewestFirst ? waiting.pop() : waiting.shift())!;
      if (next.isOver) continue;
      this.endWait(next);
      running.add(next);
      next.beginSoon();
    }
    if (running.size === 0) this.seats.delete(lane);
  }

  private endWait(build: Build): void {
    this.clock.clear(build.patience);
    build.patience = undefined;
    this.waitingCount--;
  }
}

export class Build {
  readonly lane: RequestLane;
  readonly plan: AnswerPlan<unknown>;
  readonly holding: ByteHolding;
  hasBegun = false;
  isOver = false;
  version: unknown;
  successor: Build | undefined;
  /** Runs while it waits for the client's earlier builds. */
  patience: Timer | undefined;
  waitsSinceMs = 0;
  private readonly answers: LongAnswers;
  private readonly readers = new Set<AnswerReader>();
  private readonly parts: Uint8Array[] = [];
  private steps: AnswerSteps<unknown> | undefined;
  private answer: LongAnswer<unknown> | undefined;
  /** The jobs that waited when its last reader left may still share it. */
  private lingers = false;

  constructor(answers: LongAnswers, plan: AnswerPlan<unknown>, first: AnswerReader) {
    this.answers = answers;
    this.plan = plan;
    this.lane = first.lane;
    this.holding = { owner: first.lane.client.owner, bytes: 0 };
    this.readers.add(first);
  }

  add(reader: AnswerReader): void {
    this.readers.add(reader);
    if (this.answer !== undefined) reader.settle(this.answer);
  }

  leave(reader: AnswerReader): void {
    if (!this.readers.delete(reader) || this.readers.size > 0) return;
    this.stop();
    this.answers.budget.release(this.holding);
    if (this.lingers) return;
    // One change can wake thousands of equal queries. A small answer is sent before the next query has its turn.
    this.lingers = this.answer !== undefined && this.answer.bytes <= SMALL_BYTES && reader.lane.hasJobs;
    const forget = (): void => this.answers.forget(this.plan.key, this);
    if (this.lingers) reader.queue(forget);
    else forget();
  }

  beginSoon(): void {
    this.soon(() => this.begin());
  }

  begin(): void {
    this.hasBegun = true;
    this.version = this.plan.version?.();
    const steps = this.attempt(this.plan.begin);
    if (steps instanceof Promise)
      steps.then(
        (ready) => this.start(ready),
        (error) => this.finish(error),
      );
    else if (steps !== undefined) this.start(steps);
  }

  finish(outcome: LongAnswer<unknown> | Error): void {
    if (this.isOver) return;
    this.stop();
    if (outcome instanceof Error) this.answers.forget(this.plan.key, this);
    else this.answer = outcome;
    // Each of the others sends in its own share of time.
    const [first, ...others] = this.readers;
    for (const reader of others) reader.queue(() => this.readers.has(reader) && reader.settle(outcome));
    first?.settle(outcome);
  }

  private start(steps: AnswerSteps<unknown>): void {
    this.steps = steps;
    // A generator that has not begun would skip its `finally`.
    this.step();
    if (this.isOver) steps.return(undefined as never);
  }

  private readonly step = (): void => {
    const { answers, holding, parts } = this;
    const step = this.attempt(() => this.steps!.next());
    if (step === undefined || this.isOver) return;
    const part = step.done === true ? step.value.last : step.value;
    if (typeof part === 'number') answers.budget.grow(holding, part);
    else if (part && part.length > 0) {
      parts.push(part);
      answers.budget.grow(holding, part.length);
    }
    // A complete answer waits for room too. It keeps its seat meanwhile, so its client cannot pile up answers of one step.
    const next = (): void =>
      step.done === true
        ? this.finish({ head: step.value.head, parts, bytes: lengthOfAll(parts) })
        : this.soon(this.step);
    if (step.done !== true && holding.bytes > answers.bytesMax) this.finish(answerTooLarge(answers.bytesMax));
    else if (holding.bytes <= SMALL_BYTES || answers.budget.hasRoom(holding)) next();
    else answers.budget.wait(holding, next, () => this.finish(BUSY));
  };

  private soon(job: () => void): void {
    const [payer] = this.readers;
    payer?.queue(() => this.isOver || job());
  }

  private attempt<Result>(work: () => Result): Result | undefined {
    try {
      return work();
    } catch (error) {
      this.finish(error as Error);
      return undefined;
    }
  }

  private stop(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.steps?.return(undefined as never);
    this.steps = undefined;
    this.answers.ended(this);
  }
}

/** For work in steps that is known to be short. */
export function atOnce<Result>(steps: Generator<unknown, Result, void>): Result {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}
