/** The ways to wait: a pause, a timeout, a poll and a back-off. They run on a clock that a test can replace. */

export interface WaitClock {
  /** Monotonic. */
  nowMs(): number;
  /** Since 1970. It may be wrong, so it orders nothing. */
  wallClockMs(): number;
  /** Runs the job once. @returns a function that cancels it */
  after(delayMs: number, job: () => void): () => void;
  /** In [0, 1). */
  random(): number;
  /** For work that nobody awaits. If it rejects, the member stops. */
  inBackground(work: Promise<unknown>): void;
}

/** The part of an `AbortSignal` that a wait needs. */
export interface StopSignal {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/** Undefined or false: not yet. */
type Check<Result> = (waitedMs: () => number) => Polled<Result> | Promise<Polled<Result>>;
type Polled<Result> = Result | undefined | false;
type Pace = { readonly everyMs: number | (() => number) };
type Ending = { readonly timeoutMs?: number; readonly signal?: StopSignal };

export interface Waits {
  /** Resolves early when the signal fires. Never rejects. */
  sleep(milliseconds: number, signal?: StopSignal): Promise<void>;
  /** Rejects with `TimedOut` if the work takes longer. The work itself goes on. */
  withTimeout<Result>(work: Promise<Result>, timeoutMs: number, what: string): Promise<Result>;
  /** Checks now and after each pause, until the check has a result or throws. */
  pollUntil<Result>(check: Check<Result>, options: Pace): Promise<Result>;
  /** Undefined: the signal has fired, or a check has ended late without a result. No check is interrupted. */
  pollUntil<Result>(check: Check<Result>, options: Pace & Ending): Promise<Result | undefined>;
  backoff(firstMs: number, lastMs: number): Backoff;
}

export function waitsOn({ nowMs, after }: Pick<WaitClock, 'nowMs' | 'after'>): Waits {
  const sleep: Waits['sleep'] = (milliseconds, signal) =>
    new Promise((resolve) => {
      if (signal?.aborted) return resolve();
      const wake = (): void => {
        cancel();
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      const cancel = after(milliseconds, wake);
      signal?.addEventListener('abort', wake);
    });
  return {
    sleep,
    withTimeout: (work, timeoutMs, what) =>
      new Promise((resolve, reject) => {
        const cancel = after(timeoutMs, () => reject(new TimedOut(`${what} took more than ${timeoutMs} ms`)));
        work.then(resolve, reject).then(cancel);
      }),
    async pollUntil<Result>(check: Check<Result>, { everyMs, timeoutMs = Infinity, signal }: Pace & Ending) {
      const begunMs = nowMs();
      const waitedMs = (): number => nowMs() - begunMs;
      while (!signal?.aborted) {
        const result = await check(waitedMs);
        if (result !== undefined && result !== false) return result;
        if (waitedMs() >= timeoutMs) break;
        await sleep(typeof everyMs === 'number' ? everyMs : everyMs(), signal);
      }
      return undefined;
    },
    backoff: (firstMs, lastMs) => new Backoff(firstMs, lastMs, sleep),
  };
}

export class TimedOut extends Error {}

/** For `catch`, where a late result counts as none. */
export function ignoreTimeout(error: unknown): undefined {
  if (!(error instanceof TimedOut)) throw error;
}

/** Pauses that double with each failure in a row. */
export class Backoff {
  /** The pauses since the last reset. */
  failures = 0;
  private readonly pauseAfter: (failures: number) => number;
  private readonly sleep: Waits['sleep'];

  constructor(firstMs: number, lastMs: number, sleep: Waits['sleep']) {
    this.pauseAfter = (failures) => Backoff.pauseMs(firstMs, lastMs, failures);
    this.sleep = sleep;
  }

  /** For a caller that counts the failures itself. The first pause follows one failure. */
  static pauseMs(firstMs: number, lastMs: number, failures: number): number {
    // An unlimited power would end in Infinity.
    return Math.min(firstMs * 2 ** Math.min(failures - 1, 30), lastMs);
  }

  /** Counts a failure. @returns the pause that it causes */
  next(): number {
    return this.pauseAfter(++this.failures);
  }

  wait(signal?: StopSignal): Promise<void> {
    return this.sleep(this.next(), signal);
  }

  reset(): void {
    this.failures = 0;
  }
}
