/** Runs an application's jobs while its member leads. */
import type { Log } from '@synod/runtime/log/log.ts';

/** Work for the leader. It should end soon after `signal` aborts. */
export type LeaderJob = (signal: AbortSignal) => unknown;

export interface LeaderJobsParts {
  /** The epoch in which this member leads and serves. Undefined if it does not. */
  readonly leadingEpoch: () => number | undefined;
  /** Calls back without a failure once the state has everything that was committed before. */
  readonly catchUp: (done: (failure: string | undefined) => void) => void;
  /** The pause before a job that threw runs again. */
  readonly retryTicks: number;
  readonly log: Log;
}

/** One unbroken time of leading. */
interface Reign {
  readonly epoch: number;
  state: 'behind' | 'catchingUp' | 'ready';
}

interface KeptJob {
  readonly job: LeaderJob;
  /** Aborts the current run. It stays until that run has ended, so that no second one begins. */
  run?: AbortController | undefined;
  pauseTicks: number;
}

export class LeaderJobs {
  private readonly parts: LeaderJobsParts;
  private readonly jobs = new Set<KeptJob>();
  private reign: Reign | undefined;

  constructor(parts: LeaderJobsParts) {
    this.parts = parts;
  }

  /** @returns a function that aborts the job and forgets it */
  add(job: LeaderJob): () => void {
    const kept: KeptJob = { job, pauseTicks: 0 };
    this.jobs.add(kept);
    this.reviewSoon();
    return () => {
      this.jobs.delete(kept);
      kept.run?.abort();
    };
  }

  tick(): void {
    for (const kept of this.jobs) if (kept.pauseTicks > 0) kept.pauseTicks--;
    this.review();
  }

  /** Starts and aborts jobs. It runs the application's code, so never call it from within the replica. */
  review(): void {
    const epoch = this.parts.leadingEpoch();
    if (epoch !== this.reign?.epoch) {
      this.reign = epoch === undefined ? undefined : { epoch, state: 'behind' };
      for (const { run } of this.jobs) run?.abort();
    }
    const { reign } = this;
    if (reign === undefined || this.jobs.size === 0) return;
    if (reign.state === 'behind') this.catchUp(reign);
    if (reign.state !== 'ready') return;
    // A job may end the reign before the next one starts, by closing the member.
    for (const kept of this.jobs)
      if (this.reign === reign && kept.run === undefined && kept.pauseTicks === 0) void this.run(kept);
  }

  private reviewSoon(): void {
    queueMicrotask(() => this.review());
  }

  private catchUp(reign: Reign): void {
    reign.state = 'catchingUp';
    this.parts.catchUp((failure) => {
      reign.state = failure === undefined ? 'ready' : 'behind';
      if (failure === undefined) this.reviewSoon();
    });
  }

  private async run(kept: KeptJob): Promise<void> {
    kept.run = new AbortController();
    const { signal } = kept.run;
    try {
      await kept.job(signal);
      // A job may return at once, and leave timers that the signal ends.
      if (!signal.aborted) await new Promise((ended) => signal.addEventListener('abort', ended));
    } catch (error) {
      if (!signal.aborted) {
        this.parts.log.error('a job of `whileLeader` threw, and runs again after an election timeout', {
          error,
        });
        kept.pauseTicks = this.parts.retryTicks;
        kept.run.abort();
      }
    }
    kept.run = undefined;
    this.reviewSoon();
  }
}
