/**
 * Jobs that run on one process of a fleet at each due time. Every process has the same schedule. For each due time, one of them
 * wins a transaction that advances the schedule's position, and runs the job. So no run happens twice, and a run that no process
 * could start in time is recorded as missed.
 *
 * A run that was asked for, or that may have to be repeated, is *owed*. Every process watches for owed runs that nobody carries
 * out, and one of them wins the next attempt. `schedule-keys.ts` of the client has the keys.
 */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { OwedRun, SchedulePart, StoredRun } from '@synod/client/schedule-keys.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { Cron } from 'croner';
import {
  checkChoice,
  checkMilliseconds,
  checkOptions,
  checkWhole,
  graceOf,
  type OptionNames,
} from './argument-checks.ts';
import { Cache } from './cache.ts';
import { atAbort, type Cancellable } from './cancellation.ts';
import { asHarmless, ClosedError, InvalidError, mayPass, OutcomeUnknownError, SynodError } from './errors.ts';
import { ownPrefix } from './key-selection.ts';
import { put } from './keys.ts';
import type { Lease, LeaseKeeper } from './lease.ts';
import { notify, Warnings } from './listeners.ts';
import { op } from './operations.ts';
import type { Requests } from './requests.ts';
import {
  askForRun,
  forgetOldRuns,
  RUNS_KEPT,
  type RunRecord,
  type RunsOptions,
  runsOf,
  timeOf,
} from './schedule-runs.ts';
import { type CloseOptions, Holding } from './shutdown.ts';
import type { StoredValue } from './stored-value.ts';
import { type Condition, type Operations, transact, when } from './transaction.ts';

/** Passed to the job. */
export interface Run {
  readonly due: Date;
  /** Fires when the schedule is stopped, and before the cluster can consider this process dead. */
  readonly signal: AbortSignal;
  /** From 1. Higher if the run is repeated after an interruption. */
  readonly attempt: number;
  /** Condition for `if` of a transaction: its writes take effect only while no other process can repeat the run. */
  readonly held: Condition;
}

/** The work. The run counts as done when the returned promise resolves, unless it was stopped before. */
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
  /** `repeat`: a run that was stopped, or whose process died, is begun again by any process. Default: `skip`. */
  readonly interrupted?: 'repeat' | 'skip';
  /** How often `repeat` begins one run at most, so that a job which kills its process does not do so for ever. 10 by default. */
  readonly attempts?: number;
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

/** The right of one process to carry out one attempt. */
interface Attempt {
  readonly id: string;
  readonly due: Date;
  readonly number: number;
  readonly holding: Holding;
  /** The value at `owed/TIME` meanwhile. Undefined: no attempt may follow. */
  readonly owed: string | undefined;
}

/** A transaction that decides a due time or an attempt. */
interface Claim {
  readonly if: readonly Condition[];
  readonly do: Operations;
}

interface DateAtRevision {
  readonly date: string;
  readonly revision: number;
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
  interrupted: true,
  attempts: true,
  onError: true,
  clock: true,
  signal: true,
};
const GRACE_MS = 60_000;
const ATTEMPTS = 10;
const CLOCK_LEAD_MS_MAX = 300_000;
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
  /** Fires when no more runs may begin. */
  private readonly stopping = new AbortController();
  /** Fires the signals of the runs. */
  private readonly cancelling = new AbortController();
  /** By due time. */
  private readonly running = new Map<number, Promise<void>>();
  private readonly warnings = new Warnings();
  private loops: Promise<unknown> = Promise.resolve();
  /** Makes the schedule look for owed runs again. */
  private wake = (): void => undefined;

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
    atAbort([options.signal, parts.requests.stopping, this.stopping.signal], () => {
      parts.names.delete(name);
      this.stopping.abort(options.signal?.reason);
      this.wake();
    });
    atAbort([options.signal, parts.requests.closed, this.cancelling.signal], () => this.cancelling.abort());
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
    checkChoice('interrupted', options.interrupted, ['repeat', 'skip']);
    checkWhole('attempts', options.attempts, 1, 1_000_000);
    if (options.attempts !== undefined && options.interrupted !== 'repeat')
      throw new InvalidError(
        "`attempts` is given without `interrupted: 'repeat'`",
        'Only interrupted runs are repeated. To retry a job that fails, let it send a message to a queue.',
      );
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
      await schedule.begin(`${pattern} ${timeZone}`);
    } catch (error) {
      await schedule.stop();
      throw parts.requests.stopping.aborted ? new ClosedError() : asHarmless(error);
    }
    return schedule;
  }

  /** The outcomes of the fleet's latest runs, newest first. */
  runs(options: RunsOptions = {}): Promise<RunRecord[]> {
    return runsOf(this.requests, this.name, options);
  }

  /** Asks for one more run, which any process of the fleet carries out. @returns its due time, by which `runs()` knows it */
  runNow(options: Cancellable = {}): Promise<Date> {
    return askForRun(this.requests, this.name, options, this.clock.nowMs());
  }

  /**
   * Starts no more runs in this process, and waits until its current runs end. Their signals fire after `graceMs`, by default at
   * once. A job may call it, but must not wait for it.
   */
  stop(options?: CloseOptions): Promise<void>;
  stop(): Promise<void>;
  async stop(options?: CloseOptions): Promise<void> {
    const { clock } = this.requests;
    const graceMs = graceOf('stop()', options);
    const cancel = (): void =>
      this.cancelling.abort(new DOMException('The schedule was stopped', 'AbortError'));
    this.stopping.abort();
    const timer = graceMs ? clock.setTimeout(cancel, graceMs) : void cancel();
    const ended = this.loops.then(() => Promise.all(this.running.values()));
    await (graceMs ? clock.awaited(ended) : ended);
    clock.clear(timer);
    cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private key(part: SchedulePart, due?: Date): string {
    return ownPrefix('schedules', this.name) + part + (due?.toISOString() ?? '');
  }

  private async begin(pattern: string): Promise<void> {
    const since = await this.since(pattern);
    await this.decided();
    // From `owed/` up to all of `running/`, without the many keys of `runs/`.
    const keys = { from: this.key('owed/'), to: this.key('runs/') };
    const fleet = await Cache.open(this.requests, keys, this.stopping, (error) => this.cannotGoOn(error));
    const told = new Set([pattern]);
    const look = (): void => {
      this.tellRivals(fleet, { pattern, startedAt: since.revision, told });
      this.wake();
    };
    fleet.onChange(look);
    look();
    this.loops = Promise.all([
      this.repeat(() => this.decideNext(since.date)),
      this.repeat(() => this.serveOwed(fleet)),
    ]);
  }

  /** A process with the earlier pattern sees the new one at `pattern`, and answers at `rival`. So both are told. */
  private tellRivals(
    fleet: Cache,
    {
      pattern,
      startedAt,
      told,
    }: { readonly pattern: string; readonly startedAt: number; readonly told: Set<string> },
  ): void {
    for (const part of ['pattern', 'rival'] as const) {
      const other = fleet.get(this.key(part));
      if (other === undefined || other.revision <= startedAt || told.has(other.value)) continue;
      told.add(other.value);
      // If this fails, only the other process misses its warning.
      if (part === 'pattern') put(this.requests, this.key('rival'), pattern, {}).catch(() => undefined);
      process.emitWarning(
        `The schedule '${this.name}' has the pattern '${pattern}' here, and '${other.value}' in another process. ` +
          'That is fine while a deployment changes the pattern. Two different jobs take runs from each other: ' +
          'give each its own `name`, or each application its own `prefix`.',
      );
    }
  }

  /** Takes the step until it returns false or the schedule stops. */
  private async repeat(step: () => Promise<boolean>): Promise<void> {
    const { signal } = this.stopping;
    while (!signal.aborted)
      try {
        if (!(await step())) return;
      } catch (error) {
        if (signal.aborted || error instanceof ClosedError) return;
        if (!(error instanceof SynodError)) throw error;
        if (!mayPass(error)) this.cannotGoOn(error);
        await this.clock.wait(RETRY_MS, signal);
      }
  }

  private cannotGoOn({ message }: SynodError): void {
    this.warnings.tell(`The schedule '${this.name}' cannot go on: ${message}`);
  }

  /** @returns false if there is no further due time, as with a pattern that has a year */
  private async decideNext(since: string): Promise<boolean> {
    const { signal } = this.stopping;
    const decided = await this.decided();
    const from = new Date(Math.max(Date.parse(decided), Date.parse(since)));
    // Only a person knows which clock is wrong. If it is ours, going back would repeat runs.
    if (from.getTime() > this.clock.nowMs() + CLOCK_LEAD_MS_MAX)
      this.warnings.tell(
        `The schedule '${this.name}' waits until ${from.toISOString()}, because a clock is or was wrong. If this process has ` +
          `the right time, delete the keys below ${ownPrefix('schedules', this.name)} and restart the processes.`,
      );
    const due = this.cron.nextRun(from);
    if (due === null) return false;
    while (!signal.aborted && this.clock.nowMs() < due.getTime())
      await this.clock.wait(Math.min(SLEEP_MS_MAX, due.getTime() - this.clock.nowMs()), signal);
    if (!signal.aborted) await this.decide(decided, due);
    this.warnings.forget();
    return true;
  }

  /** Tries to begin the oldest owed run that nobody carries out, or waits for a change. */
  private async serveOwed(fleet: Cache): Promise<true> {
    const isAlone = this.options.overlap === 'skip';
    const isBusy = isAlone && [...fleet].some(({ key }) => key.startsWith(this.key('running/')));
    const [next] = [...fleet]
      .filter(({ key }) => !isBusy && key.startsWith(this.key('owed/')))
      .flatMap((entry) => owedRunOf(entry))
      .filter(({ due }) => !fleet.has(this.key('running/', due)) && !this.running.has(due.getTime()))
      .sort((one, other) => one.due.getTime() - other.due.getTime());
    if (next === undefined) {
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
      return true;
    }
    const { due, revision, attempts } = next;
    const conditions = [
      when(this.key('owed/', due)).revision(revision),
      when(this.key('running/', due)).isMissing(),
    ];
    await this.tryToRun(due, attempts + 1, { if: conditions, do: [] });
    await fleet.refresh(this.stopping);
    return true;
  }

  /** The last due time that was decided. A new schedule starts at the current time, so it has missed nothing. */
  private async decided(): Promise<string> {
    const key = this.key('decided');
    return (await this.dateAt(key, [when(key).exists()], [])).date;
  }

  /** When the fleet got this pattern. Its earlier times were never due, so they were not missed. */
  private since(pattern: string): Promise<DateAtRevision> {
    const [key, patternKey] = [this.key('since'), this.key('pattern')];
    return this.dateAt(
      key,
      [when(key).exists(), when(patternKey).value(pattern)],
      [op.put(patternKey, pattern)],
    );
  }

  /** Reads the date at a key if the conditions hold. Otherwise writes the current one there, together with `more`. */
  private async dateAt(
    key: string,
    conditions: readonly Condition[],
    more: Operations,
  ): Promise<DateAtRevision> {
    const { now } = this;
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
    return { date, revision: answer.revision };
  }

  /** Tries to claim this due time. Does nothing if another process was first. */
  private async decide(decided: string, next: Date): Promise<void> {
    const { missed = 'latest', graceMs = GRACE_MS, overlap = 'allow' } = this.options;
    const now = this.clock.nowMs();
    const due = missed !== 'all' && now - next.getTime() > graceMs ? this.withinMemory(next, now) : next;
    const isLate = now - due.getTime() > graceMs;
    const following = this.cron.nextRun(due);
    const isLatest = following === null || following.getTime() > now;
    const advance = {
      if: [when(this.key('decided')).value(decided)],
      do: [op.put(this.key('decided'), due.toISOString())],
    };
    const miss = (reason: string) => this.claim(due, { id: randomUUID(), state: 'missed', reason }, advance);
    if (isLate && (missed === 'skip' || (missed === 'latest' && !isLatest)))
      await miss('no process ran at that time');
    else if (await this.tryToRun(due, 1, advance)) {
      if (isLate) await this.running.get(due.getTime());
    } else if (overlap === 'skip' && (await miss('the run before it still went on')))
      await forgetOldRuns(this.requests, this.name);
  }

  /** Begins the attempt if this process wins the claim. @returns whether it did */
  private async tryToRun(due: Date, number: number, claim: Claim): Promise<boolean> {
    const { overlap, interrupted, attempts = ATTEMPTS } = this.options;
    const lease = await this.leases.grant({ signal: this.stopping.signal });
    // Already now, so that close() waits for the claim.
    const holding = new Holding(this.requests, lease, 'work', this.cancelling.signal);
    const id = randomUUID();
    const mayRepeat = interrupted === 'repeat' && number < attempts;
    const owed = mayRepeat ? JSON.stringify({ id, attempts: number } satisfies OwedRun) : undefined;
    const record = { id, state: 'running', attempt: number, host: hostname(), startedAt: this.now } as const;
    const whole = {
      if: [...claim.if, ...(overlap === 'skip' ? [when({ prefix: this.key('running/') }).isMissing()] : [])],
      do: [
        ...claim.do,
        op.put(this.key('running/', due), id, { lease }),
        owed === undefined ? op.delete(this.key('owed/', due)) : op.put(this.key('owed/', due), owed),
      ],
    };
    let isWon = false;
    try {
      isWon = await this.claim(due, record, whole, lease);
    } finally {
      if (!isWon) await lease.release();
    }
    // After a long pause of this process the fleet takes the run for interrupted, and may have begun the next one.
    if (!isWon || !lease.isAlive) return isWon;
    const run = this.carryOut({ id, due, number, holding, owed }).finally(() => {
      this.running.delete(due.getTime());
      this.wake();
    });
    this.running.set(due.getTime(), run);
    return true;
  }

  private get now(): string {
    return new Date(this.clock.nowMs()).toISOString();
  }

  /** After a long absence, records only as many missed runs as are kept. */
  private withinMemory(due: Date, now: number): Date {
    const oldestKept = this.cron.previousRuns(RUNS_KEPT, new Date(now)).at(-1);
    return oldestKept !== undefined && oldestKept > due ? oldestKept : due;
  }

  /**
   * Writes the record with the claim. If the outcome is unknown, sends the same transaction again until it is answered: it can take
   * effect only once, and the record shows which process won. @returns whether this one did
   */
  private async claim(due: Date, record: StoredRun, claim: Claim, lease?: Lease): Promise<boolean> {
    const key = this.key('runs/', due);
    const transaction = {
      if: claim.if,
      do: [...claim.do, op.put(key, JSON.stringify(record))],
      else: [op.get(key)],
    };
    for (let isUnclear = false; ; )
      try {
        const answer = await transact(this.requests, transaction);
        return answer.succeeded || answer.results[0]?.json<StoredRun>().id === record.id;
      } catch (error) {
        isUnclear ||= error instanceof OutcomeUnknownError;
        // Without a lease nothing runs here, so it does not matter which process won.
        if (!isUnclear || !mayPass(error) || lease?.isAlive !== true) throw error;
        if (!(error instanceof OutcomeUnknownError)) await this.requests.clock.pause(RETRY_MS, lease.signal);
      }
  }

  /** Never rejects. */
  private async carryOut(attempt: Attempt): Promise<void> {
    const { id, number, holding } = attempt;
    const startedAt = this.now;
    const end = await this.outcomeOf(attempt);
    await this.record(attempt, {
      id,
      attempt: number,
      host: hostname(),
      startedAt,
      endedAt: this.now,
      ...end,
    });
    await holding.lease.release();
  }

  private async outcomeOf({
    id,
    due,
    number,
    holding,
  }: Attempt): Promise<Pick<StoredRun, 'state' | 'reason'>> {
    let hasSignal = false;
    const run: Run = {
      due,
      get signal() {
        hasSignal = true;
        return holding.signal;
      },
      attempt: number,
      held: when(this.key('running/', due)).value(id),
    };
    // A job that returns after its signal may have left work undone. One that never took the signal has gone on to its end,
    // unless another signal has told it: that of the schedule's options, or of a lock at close().
    const wasStopped = (): boolean =>
      holding.signal.aborted && (hasSignal || this.options.signal?.aborted === true || this.leases.isClosed);
    const stopped = () => ({ state: 'interrupted', reason: messageOf(holding.signal.reason) }) as const;
    try {
      await holding.run(() => this.job(run));
      return wasStopped() ? stopped() : { state: 'done' };
    } catch (error) {
      const isStopped = wasStopped();
      if (
        isStopped &&
        (error === holding.signal.reason || (error as Error | undefined)?.name === 'AbortError')
      )
        return stopped();
      const reason = messageOf(error);
      const { onError } = this.options;
      if (onError) notify([() => onError(error, run)], undefined);
      else process.emitWarning(`The run of '${this.name}' due at ${due.toISOString()} failed: ${reason}`);
      return { state: isStopped ? 'interrupted' : 'failed', reason };
    }
  }

  /** Tries until the lease ends. After that the run counts as interrupted. Never replaces the record of a later attempt. */
  private async record({ due, owed, holding: { lease } }: Attempt, record: StoredRun): Promise<void> {
    const owedKey = this.key('owed/', due);
    const settles = owed !== undefined && record.state !== 'interrupted';
    const transaction = {
      if: owed === undefined ? [] : [when(owedKey).value(owed)],
      do: [op.put(this.key('runs/', due), JSON.stringify(record)), ...(settles ? [op.delete(owedKey)] : [])],
    };
    for (;;)
      try {
        await transact(this.requests, transaction);
        await forgetOldRuns(this.requests, this.name);
        return;
      } catch (error) {
        if (!mayPass(error) || !lease.isAlive) return;
        await this.requests.clock.pause(RETRY_MS, lease.signal);
      }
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

/** Empty if the entry is not an owed run. */
function owedRunOf(entry: StoredValue): { due: Date; revision: number; attempts: number }[] {
  try {
    const due = new Date(timeOf(entry));
    const { attempts } = entry.json<OwedRun>();
    return due.toISOString() === timeOf(entry) && attempts >= 0
      ? [{ due, revision: entry.revision, attempts }]
      : [];
  } catch {
    return [];
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
