/**
 * The time of a simulated cluster: a queue of planned events. It stands still while the test does other things, and goes on as far
 * as calls of the SDK need it, or as far as the test lets it pass. After an event that reaches the test's code, that code reacts
 * before the next event. So the same calls always come at the same simulated time.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { nextTick } from 'node:process';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import type { Timer, TimerClock } from '@synod/network/timers/timer-clock.ts';
import { EventQueue } from '@synod/simulator/world/event-queue.ts';

/** Code may pass through the queue of ticks so often, as streams do, before simulated time goes on. */
const REACTION_ROUNDS = 4;
/** After so many events the event loop gets a turn, so that time limits of the test runner work. */
const EVENTS_A_TURN = 5_000;
/** After something was sent, time goes on so far by itself. Two heartbeats bring a change to every member and its watches. */
const DELIVERY_MS = 250;
/** Time goes on so far for calls that only fail, since clients may repeat them for ever. */
const PATIENCE_MS = 3_600_000;
/** After so much real time, a test that has stopped simulated time probably waits for it. */
const STANDSTILL_MS = 5_000;
/** The longest step if nothing is planned. */
const STEP_MS = 1_000;

/** Fake timers of a test runner, which replace the global, must not stop this time. */
const { queueMicrotask } = globalThis;

class SimulatedTimer implements Timer {
  isCleared = false;
  unref(): void {
    // Simulated timers never keep the process alive.
  }
}

export class SimulatedTime {
  readonly queue = new EventQueue();
  readonly clientClock: TimerClock = this.clockFor('client');
  readonly memberClock: TimerClock = this.clockFor('member');
  private readonly startMs: number;
  /** Whether a watch or a worker waits, which may have to hear of what happened. */
  private readonly isWatched: () => boolean;
  /** Calls and passes that have not ended. */
  private waiting = 0;
  /** Time does not go on for them beyond this. */
  private patientUntilMs = PATIENCE_MS;
  /** Clients that will try again. */
  private pausing = 0;
  /** By then, what was sent has had its effect. */
  private deliveredAtMs = 0;
  /** By then, the consequences of the last fault have reached every watch. */
  private settledAtMs = 0;
  private isRunning = false;
  /** The last event has reached the test's code. */
  private hasReached = false;
  /** Members run code that waits for promises, so every event may have reactions. */
  private followsPromises = false;
  private eventsThisTurn = 0;
  /** Runs while time stands still and a watch waits. */
  private standstill: NodeJS.Timeout | undefined = undefined;
  private mayWarn = true;
  /** Time runs in the async context in which the cluster was made, not in that of the call that woke it up. */
  private readonly inOwnContext = AsyncLocalStorage.snapshot();

  constructor(startMs: number, isWatched: () => boolean) {
    this.startMs = startMs;
    this.isWatched = isWatched;
  }

  get dateMs(): number {
    return this.startMs + this.queue.nowMs;
  }

  /** Everything that follows from the faults so far has happened. */
  get isSettled(): boolean {
    return this.queue.nowMs >= this.settledAtMs;
  }

  /** Called by an event that reaches the test's code, or a stream of Node, which does part of its work later. */
  reached(): void {
    this.hasReached = true;
  }

  /** From now on, promises settle after each event. That takes longer, so only clusters whose capabilities are called do it. */
  followPromises(): void {
    this.followsPromises = true;
    this.reached();
  }

  private reach(delayMs: number, job: () => void): void {
    this.queue.after(delayMs, () => {
      this.reached();
      job();
    });
  }

  /** Resolves when so much time has passed. */
  pass(milliseconds: number): Promise<void> {
    this.patientUntilMs = this.queue.nowMs + milliseconds + PATIENCE_MS;
    return this.awaited(new Promise((resolve) => this.reach(milliseconds, resolve)));
  }

  /** Lets time go on until the work settles. */
  awaited<Result>(work: Promise<Result>): Promise<Result> {
    this.waiting++;
    work.then(
      () => {
        this.waiting--;
        this.patientUntilMs = Math.max(this.patientUntilMs, this.queue.nowMs + PATIENCE_MS);
      },
      () => {
        this.waiting--;
      },
    );
    this.wake();
    return work;
  }

  /** A fault happened whose consequences take so long. Time goes on for them if a watch waits. */
  settle(milliseconds: number): void {
    this.settledAtMs = Math.max(this.settledAtMs, this.queue.nowMs + milliseconds);
    this.patientUntilMs = Math.max(this.patientUntilMs, this.queue.nowMs + PATIENCE_MS);
    this.wake();
  }

  /** The cluster is closed. */
  close(): void {
    this.mayWarn = false;
    clearTimeout(this.standstill);
  }

  private get mustGoOn(): boolean {
    const { nowMs } = this.queue;
    if (nowMs < this.deliveredAtMs || (this.waiting > 0 && nowMs < this.patientUntilMs)) return true;
    return nowMs < this.settledAtMs && (this.pausing > 0 || this.isWatched());
  }

  private wake(): void {
    if (this.isRunning) return;
    this.isRunning = true;
    clearTimeout(this.standstill);
    this.inOwnContext(() => afterReactions(this.run));
  }

  private readonly run = (): void => {
    let isOver = false;
    try {
      while (this.mustGoOn && !this.hasReached && this.eventsThisTurn++ < EVENTS_A_TURN) {
        this.queue.runNext(this.queue.nowMs + STEP_MS);
        this.hasReached ||= this.followsPromises;
      }
      isOver = !this.mustGoOn && !this.hasReached;
    } finally {
      // An error thrown by the test's code is uncaught, as it is without a simulation, and time goes on.
      this.hasReached = false;
      if (isOver) this.stop();
      else if (this.eventsThisTurn < EVENTS_A_TURN) afterReactions(this.run);
      else {
        this.eventsThisTurn = 0;
        setImmediate(this.run);
      }
    }
  };

  private stop(): void {
    this.isRunning = false;
    if (!this.mayWarn || !this.isWatched()) return;
    const warn = (): void => {
      this.mayWarn = false;
      process.emitWarning(
        'Simulated time stands still while a lock, an election, a watch or a worker waits. If your test waits for it, call pass() of the cluster.',
      );
    };
    this.standstill = setTimeout(warn, STANDSTILL_MS).unref();
  }

  private clockFor(whom: 'client' | 'member'): TimerClock {
    const setTimer = (job: () => void, delayMs: number, repeats: boolean): Timer => {
      const timer = new SimulatedTimer();
      const ring = (): void => {
        if (timer.isCleared) return;
        // The code of members never calls the test's.
        if (whom === 'client') this.reached();
        if (repeats) this.queue.after(delayMs, ring);
        job();
      };
      this.queue.after(delayMs, ring);
      return timer;
    };
    return {
      nowMs: () => this.queue.nowMs,
      dateMs: () => Math.floor(this.dateMs),
      setTimeout: (job, delayMs) => setTimer(job, delayMs, false),
      setInterval: (job, everyMs) => setTimer(job, everyMs, true),
      clear: (timer) => {
        if (timer instanceof SimulatedTimer) timer.isCleared = true;
      },
      defer: (job) => {
        this.queue.after(0, job);
        this.deliveredAtMs = this.queue.nowMs + DELIVERY_MS;
        this.wake();
      },
      pause: (delayMs, signal) => this.pause(delayMs, signal),
      awaited: (work) => this.awaited(work),
    };
  }

  private async pause(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted) return;
    this.pausing++;
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = (): void => resolve();
    signal?.addEventListener('abort', end, { once: true });
    this.reach(delayMs, end);
    await promise;
    signal?.removeEventListener('abort', end);
    this.pausing--;
  }
}

/** Calls the function when all promises and ticks that are due have run. No timer or socket of the process comes in between. */
function afterReactions(run: () => void): void {
  let rounds = REACTION_ROUNDS;
  const next = (): void => {
    if (rounds-- === 0) run();
    else queueMicrotask(() => nextTick(next));
  };
  next();
}
