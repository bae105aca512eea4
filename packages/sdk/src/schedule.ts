/**
 * Jobs that run on one process of a fleet at each due time. Every process has the same schedule. For each due time, one of them
 * wins a transaction that advances the schedule's position, and runs the job. So no run happens twice, and a run that no process
 * could start in time is recorded as missed.
 *
 * Keys: `schedules/NAME/decided` holds the last due time that was decided, `schedules/NAME/runs/TIME` the outcome of each run.
 * `schedules/NAME/running/TIME` exists while the run's process is alive. `schedules/NAME/pattern` holds the pattern and time zone of
 * the latest start, and `schedules/NAME/since` when they last changed.
 */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { Cron } from 'croner';
import { checkChoice, checkMilliseconds, checkOptions, type OptionNames } from './argument-checks.ts';
import { ClosedError, InvalidError, mayPass, OutcomeUnknownError, SynodError } from './errors.ts';
import { ownPrefix } from './key-selection.ts';
import { list, pages, put, remove } from './keys.ts';
import type { Lease, LeaseKeeper } from './lease.ts';
import { notify } from './listeners.ts';
import { op } from './operations.ts';
import { atAbort, type Cancellable, type Requests } from './requests.ts';
import type { StoredValue } from './stored-value.ts';
import { type Condition, type Operations, transact, when } from './transaction.ts';

/** Passed to the job. */
export interface Run {
  readonly due: Date;
  /** Fires when the schedule is stopped, and before the cluster can consider this process dead. */
  readonly signal: AbortSignal;
}

/** The work. The run counts as done when the returned promise resolves. */
export type Job = (run: Run) => unknown;

/** How `synod.schedule()` runs a job. */
export interface ScheduleOptions extends Cancellable {
  /** The same in every process of the fleet. Default: the name of the job's function. */
  readonly name?: string;
  /** An IANA name such as `Europe/Berlin`. Default: UTC, so that all machines agree. */
  readonly timeZone?: string;
  /**
   * What to do about due times that passed while no process was running. `latest` (default) runs only the last one, `all` runs
   * them one after the other, `skip` runs none. The others are recorded as missed.
   */
  readonly missed?: 'latest' | 'all' | 'skip';
  /** A due time counts as missed after this delay. 60,000 by default. */
  readonly graceMs?: number;
  /** `skip`: a run that is due while an earlier one is still running is recorded as missed. Default: `allow`. */
  readonly overlap?: 'allow' | 'skip';
  /** Called when a run fails. Default: emits a process warning. */
  readonly onError?: (error: unknown, run: Run) => void;
  /** Replaces the system clock in tests. */
  readonly clock?: ScheduleClock;
}

/** The time, for tests. */
export interface ScheduleClock {
  nowMs(): number;
  /** Resolves early when the signal fires. */
  wait(milliseconds: number, signal: AbortSignal): Promise<void>;
}

/** What became of one due time, as all processes of the fleet see it. */
export interface RunRecord {
  readonly due: Date;
  /** `interrupted`: its process died or lost the cluster. The job is not run again for this due time. */
  readonly state: 'running' | 'done' | 'failed' | 'missed' | 'interrupted';
  readonly host: string | undefined;
  readonly startedAt: Date | undefined;
  readonly endedAt: Date | undefined;
  /** Why the run failed or was missed. */
  readonly reason: string | undefined;
}

interface StoredRun {
  readonly id: string;
  readonly state: 'running' | 'done' | 'failed' | 'missed';
  readonly host?: string;
  readonly startedAt?: string;
  readonly endedAt?: string;
  readonly reason?: string;
}

interface ScheduleParts {
  readonly requests: Requests;
  readonly leases: LeaseKeeper;
  /** The names of this connection's schedules. */
  readonly names: Set<string>;
}

const OPTIONS: OptionNames<ScheduleOptions> = {
  name: true,
  timeZone: true,
  missed: true,
  graceMs: true,
  overlap: true,
  onError: true,
  clock: true,
  signal: true,
};
const GRACE_MS = 60_000;
const RUNS_KEPT = 100;
const RETRY_MS = 1_000;
/** Check the clock at least this often, because it may be set. */
const SLEEP_MS_MAX = 60_000;

function datesOf(clock: TimerClock): ScheduleClock {
  return { nowMs: () => clock.dateMs(), wait: (milliseconds, signal) => clock.pause(milliseconds, signal) };
}

/** This process's part in a schedule, made by `synod.schedule()`. */
export class Schedule implements AsyncDisposable {
  readonly name: string;
  private readonly requests: Requests;
  private readonly leases: LeaseKeeper;
  private readonly cron: Cron;
  private readonly job: Job;
  private readonly options: ScheduleOptions;
  private readonly clock: ScheduleClock;
  private readonly stopping = new AbortController();
  private readonly running = new Set<Promise<void>>();
  private loop: Promise<void> = Promise.resolve();

  private constructor(
    parts: ScheduleParts,
    { name, cron, job }: { readonly name: string; readonly cron: Cron; readonly job: Job },
    options: ScheduleOptions,
  ) {
    this.requests = parts.requests;
    this.leases = parts.leases;
    this.name = name;
    this.cron = cron;
    this.job = job;
    this.options = options;
    this.clock = options.clock ?? datesOf(parts.requests.clock);
    parts.names.add(name);
    atAbort([options.signal, parts.requests.closed, this.stopping.signal], () => {
      parts.names.delete(name);
      this.stopping.abort(options.signal?.reason);
    });
  }

  /** @internal @throws InvalidError if the pattern or the time zone is invalid */
  static async open(
    parts: ScheduleParts,
    pattern: string,
    job: Job,
    options: ScheduleOptions,
  ): Promise<Schedule> {
    if (typeof job !== 'function') throw new InvalidError('The schedule has no job', 'Give a function.');
    checkOptions('schedule()', options, OPTIONS);
    checkChoice('missed', options.missed, ['latest', 'all', 'skip']);
    checkChoice('overlap', options.overlap, ['allow', 'skip']);
    checkMilliseconds('graceMs', options.graceMs);
    const name = options.name ?? job.name;
    if (name === '')
      throw new InvalidError(
        'The schedule has no name',
        'Set `name` to the same text in every process of the fleet.',
      );
    if (parts.names.has(name))
      throw new InvalidError(
        `This connection already has a schedule named '${name}'`,
        'Give each schedule its own `name`, or stop the other one first.',
      );
    const { timeZone = 'UTC' } = options;
    const schedule = new Schedule(parts, { name, cron: cronOf(name, { pattern, timeZone }), job }, options);
    try {
      // Fails now if the user may not write there or no member answers. Later, runs would just never start.
      const since = await schedule.since(`${pattern} ${timeZone}`);
      await schedule.decided();
      schedule.loop = schedule.decideAll(since);
    } catch (error) {
      await schedule.stop();
      throw parts.requests.closed.aborted ? new ClosedError() : error;
    }
    return schedule;
  }

  /** The outcomes of the fleet's latest runs, newest first. */
  async runs({ limit = RUNS_KEPT, signal }: Cancellable & { limit?: number } = {}): Promise<RunRecord[]> {
    const alive = new Set<string>();
    let revision = 0;
    for await (const page of pages(this.requests, { prefix: this.key('running/') }, { signal })) {
      revision = page.revision;
      for (const { key } of page.entries) alive.add(lastPart(key));
    }
    const found: RunRecord[] = [];
    // At a later revision, a run that has just begun would seem interrupted.
    const newestFirst = { limit, signal, revision, order: 'descending' } as const;
    for await (const entry of list(this.requests, { prefix: this.key('runs/') }, newestFirst))
      found.push(recordOf(entry, alive));
    return found;
  }

  /**
   * Starts no more runs in this process, fires the signals of its current runs and waits until they end. A job may call it, but
   * must not wait for it.
   */
  async stop(): Promise<void> {
    this.stopping.abort();
    await this.loop;
    await Promise.all(this.running);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private key(rest: string): string {
    return ownPrefix('schedules', this.name) + rest;
  }

  private async decideAll(since: string): Promise<void> {
    const { signal } = this.stopping;
    let reported = '';
    while (!signal.aborted)
      try {
        const decided = await this.decided();
        const due = this.cron.nextRun(new Date(Math.max(Date.parse(decided), Date.parse(since))));
        // A pattern with a year may have no further due times.
        if (due === null) return;
        while (!signal.aborted && this.clock.nowMs() < due.getTime())
          await this.clock.wait(Math.min(SLEEP_MS_MAX, due.getTime() - this.clock.nowMs()), signal);
        if (!signal.aborted) await this.decide(decided, due);
        reported = '';
      } catch (error) {
        if (signal.aborted || error instanceof ClosedError) return;
        if (!(error instanceof SynodError)) throw error;
        if (!mayPass(error) && error.message !== reported) {
          reported = error.message;
          process.emitWarning(`The schedule '${this.name}' cannot go on: ${reported}`);
        }
        await this.clock.wait(RETRY_MS, signal);
      }
  }

  /** The last due time that was decided. A new schedule starts at the current time, so it has missed nothing. */
  private decided(): Promise<string> {
    const key = this.key('decided');
    return this.dateAt(key, [when(key).exists()], []);
  }

  /** When the fleet got this pattern. Its earlier times were never due, so they were not missed. */
  private since(pattern: string): Promise<string> {
    const [key, patternKey] = [this.key('since'), this.key('pattern')];
    return this.dateAt(
      key,
      [when(key).exists(), when(patternKey).value(pattern)],
      [op.put(patternKey, pattern)],
    );
  }

  /** Reads the date at a key if the conditions hold. Otherwise writes the current one there, together with `more`. */
  private async dateAt(key: string, conditions: readonly Condition[], more: Operations): Promise<string> {
    const now = new Date(this.clock.nowMs()).toISOString();
    const transaction = { if: conditions, do: [op.get(key)], else: [op.put(key, now), ...more] };
    const answer = await this.requests.untilKnownInTime(() =>
      transact(this.requests, transaction, this.stopping),
    );
    const date = answer.succeeded ? answer.results[0]!.value : now;
    if (Number.isNaN(Date.parse(date)))
      throw new InvalidError(
        `The key ${key} holds no date`,
        'Delete it. The schedule then continues from the current time.',
      );
    return date;
  }

  /** Tries to claim this due time. Does nothing if another process was first. */
  private async decide(decided: string, next: Date): Promise<void> {
    const { missed = 'latest', graceMs = GRACE_MS, overlap = 'allow' } = this.options;
    const now = this.clock.nowMs();
    const due = missed !== 'all' && now - next.getTime() > graceMs ? this.withinMemory(next, now) : next;
    const isLate = now - due.getTime() > graceMs;
    const following = this.cron.nextRun(due);
    const isLatest = following === null || following.getTime() > now;
    if (isLate && (missed === 'skip' || (missed === 'latest' && !isLatest))) {
      await this.claim(decided, due, { reason: 'no process ran at that time' });
      return;
    }
    const lease = await this.leases.grant({ signal: this.stopping.signal });
    let outcome: Awaited<ReturnType<Schedule['claim']>> | undefined;
    try {
      outcome = await this.claim(decided, due, { lease, isAlone: overlap === 'skip' });
    } finally {
      if (outcome?.isWon !== true) await lease.release();
    }
    if (outcome.isWon) {
      // After a long pause of this process the fleet takes the run for interrupted, and may have begun the next one.
      if (!lease.isAlive) return;
      const run = this.carryOut(due, outcome.id, lease).finally(() => this.running.delete(run));
      this.running.add(run);
      if (isLate) await run;
    } else if (outcome.isBusy) {
      await this.claim(decided, due, { reason: 'the run before it still went on' });
      await this.forgetOldRuns();
    }
  }

  /** After a long absence, records only as many missed runs as are kept. */
  private withinMemory(due: Date, now: number): Date {
    const oldestKept = this.cron.previousRuns(RUNS_KEPT, new Date(now)).at(-1);
    return oldestKept !== undefined && oldestKept > due ? oldestKept : due;
  }

  /**
   * With a lease, claims the run for this process. Without one, records it as missed. If the outcome is unknown, sends the same
   * transaction again until it is answered: it can take effect only once, and the record shows which process won.
   */
  private async claim(
    decided: string,
    due: Date,
    { lease, isAlone = false, reason }: { lease?: Lease; isAlone?: boolean; reason?: string },
  ): Promise<{ readonly id: string; readonly isWon: boolean; readonly isBusy: boolean }> {
    const id = randomUUID();
    const time = due.toISOString();
    const startedAt = new Date(this.clock.nowMs()).toISOString();
    const record: StoredRun =
      lease === undefined
        ? { id, state: 'missed', ...(reason === undefined ? {} : { reason }) }
        : { id, state: 'running', host: hostname(), startedAt };
    const conditions = [when(this.key('decided')).value(decided)];
    if (isAlone) conditions.push(when({ prefix: this.key('running/') }).isMissing());
    const claimed = [
      op.put(this.key('decided'), time),
      op.put(this.key(`runs/${time}`), JSON.stringify(record)),
    ];
    if (lease !== undefined) claimed.push(op.put(this.key(`running/${time}`), id, { lease }));
    for (let isUnclear = false; ; )
      try {
        const { succeeded, results } = await transact(this.requests, {
          if: conditions,
          do: claimed,
          else: [op.get(this.key('decided')), op.get(this.key(`runs/${time}`))],
        });
        if (succeeded) return { id, isWon: true, isBusy: false };
        const [position, run] = results;
        const isWon = run?.json<StoredRun>().id === id;
        return { id, isWon, isBusy: !isWon && position?.value === decided };
      } catch (error) {
        isUnclear ||= error instanceof OutcomeUnknownError;
        // Without a lease nothing runs here, so it does not matter which process won.
        if (!isUnclear || !mayPass(error) || lease?.isAlive !== true) throw error;
        if (!(error instanceof OutcomeUnknownError)) await this.requests.clock.pause(RETRY_MS);
      }
  }

  /** Never rejects. */
  private async carryOut(due: Date, id: string, lease: Lease): Promise<void> {
    const startedAt = new Date(this.clock.nowMs()).toISOString();
    const stop = new AbortController();
    const forget = atAbort([this.stopping.signal, lease.signal], () => stop.abort(lease.signal.reason));
    const run: Run = { due, signal: stop.signal };
    let end: Pick<StoredRun, 'state' | 'reason'> = { state: 'done' };
    try {
      await this.job(run);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      end = { state: 'failed', reason };
      const { onError } = this.options;
      if (onError) notify([() => onError(error, run)], undefined);
      else process.emitWarning(`The run of '${this.name}' due at ${due.toISOString()} failed: ${reason}`);
    }
    forget();
    const endedAt = new Date(this.clock.nowMs()).toISOString();
    await this.record(due, { id, host: hostname(), startedAt, endedAt, ...end }, lease);
    await lease.release();
  }

  /** Tries until the lease ends. After that the run counts as interrupted, and does not run again. */
  private async record(due: Date, record: StoredRun, lease: Lease): Promise<void> {
    for (;;)
      try {
        await put(this.requests, this.key(`runs/${due.toISOString()}`), JSON.stringify(record), {});
        await this.forgetOldRuns();
        return;
      } catch (error) {
        if (!mayPass(error) || !lease.isAlive) return;
        await this.requests.clock.pause(RETRY_MS);
      }
  }

  /** Decides from one read, because other processes delete old runs at the same time. */
  private async forgetOldRuns(): Promise<void> {
    const prefix = this.key('runs/');
    const newestFirst = { limit: RUNS_KEPT + 1, keysOnly: true, order: 'descending' } as const;
    const keys: string[] = [];
    for await (const { key } of list(this.requests, { prefix }, newestFirst)) keys.push(key);
    if (keys.length > RUNS_KEPT) await remove(this.requests, { from: prefix, to: keys[RUNS_KEPT - 1]! }, {});
  }
}

/** @throws InvalidError */
function cronOf(
  name: string,
  { pattern, timeZone }: { readonly pattern: string; readonly timeZone: string },
): Cron {
  try {
    const cron = new Cron(pattern, { timezone: timeZone });
    // Not from now: a pattern with a year that is over must not keep the application from starting.
    if (cron.nextRun(new Date(0)) === null) throw new Error(`'${pattern}' is never due`);
    return cron;
  } catch (error) {
    throw new InvalidError(
      `The schedule '${name}' cannot be used: ${(error as Error).message}`,
      "A pattern has five fields, as in '0 3 * * *' (minute, hour, day, month, weekday). A time zone is a name such as Europe/Berlin.",
      { cause: error },
    );
  }
}

function recordOf(entry: StoredValue, alive: ReadonlySet<string>): RunRecord {
  const time = lastPart(entry.key);
  const { state, host, startedAt, endedAt, reason } = entry.json<StoredRun>();
  return {
    due: new Date(time),
    state: state === 'running' && !alive.has(time) ? 'interrupted' : state,
    host,
    startedAt: startedAt === undefined ? undefined : new Date(startedAt),
    endedAt: endedAt === undefined ? undefined : new Date(endedAt),
    reason,
  };
}

function lastPart(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}
