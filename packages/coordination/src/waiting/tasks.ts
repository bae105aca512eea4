/** Work whose failure does not stop a member: lasting tasks, which remember how they fared, and single attempts. */
import { AssertionFailure } from '@synod/consensus';
import type { WaitClock } from './waits.ts';

type Warnings = { warn(message: string): void };

/** The times are those of the wall clock. */
export interface TaskRecord {
  readonly task: string;
  /** The beginning of the oldest run that is under way. */
  runningSinceMs?: number | undefined;
  lastSuccessMs?: number;
  lastError?: { readonly message: string; readonly atMs: number };
}

/** The name of a task continues the words "could not". */
export class Tasks {
  /** By repeated task: why its last run failed. */
  readonly troubles = new Map<string, string>();
  /** The lists of other threads and processes, and of what outlives a start of the member. */
  readonly others: (() => Promise<readonly TaskRecord[] | undefined>)[] = [];
  isStopped = false;
  /** With what cancels the next run of each. */
  private readonly records = new Map<TaskRecord, (() => void) | undefined>();
  /** The runs under way, oldest first. Those of one task may overlap. */
  private readonly runs = new Set<{ readonly record: TaskRecord; readonly sinceMs: number }>();
  private readonly clock: WaitClock;
  private readonly log: Warnings;

  constructor(clock: WaitClock, log: Warnings) {
    this.clock = clock;
    this.log = log;
  }

  /**
   * Runs the work now, and again after each pause. A pause is drawn from `pauseMs` to twice that, which separates members that
   * want the same turn.
   */
  repeat(task: string, pauseMs: number, work: () => unknown): void {
    const record = this.add(task);
    const turn = async (): Promise<void> => {
      await this.run(record, work);
      this.plan(record, pauseMs * (1 + this.clock.random()), turn);
    };
    if (!this.isStopped) this.clock.inBackground(turn());
  }

  /**
   * As `setInterval`: the first run comes after `everyMs`, and no run waits for the one before.
   * @returns a function that ends and forgets this task
   */
  every(task: string, everyMs: number, work: () => unknown): () => void {
    const record = this.add(task);
    const turn = (): Promise<void> => {
      this.plan(record, everyMs, turn);
      return this.run(record, work);
    };
    this.plan(record, everyMs, turn);
    return () => {
      this.records.get(record)?.();
      this.records.delete(record);
      this.troubles.delete(task);
    };
  }

  /** Records one run of a loop that has its own pace, and deals with its own failures. */
  track<Result>(task: string, work: () => Result): Promise<Awaited<Result>> {
    return this.recorded([...this.records.keys()].find((one) => one.task === task) ?? this.add(task), work);
  }

  async list(): Promise<TaskRecord[]> {
    const others = await Promise.all(this.others.map((list) => list()));
    return [...this.records.keys(), ...others.flatMap((records) => records ?? [])];
  }

  /** No further run begins. One that is under way goes on. */
  stop(): void {
    this.isStopped = true;
    for (const cancel of this.records.values()) cancel?.();
  }

  private add(task: string): TaskRecord {
    const record = { task };
    this.records.set(record, undefined);
    return record;
  }

  private plan(record: TaskRecord, delayMs: number, turn: () => Promise<void>): void {
    const begin = (): void => this.clock.inBackground(turn());
    if (!this.isStopped) this.records.set(record, this.clock.after(delayMs, begin));
  }

  private async run(record: TaskRecord, work: () => unknown): Promise<void> {
    const { task } = record;
    try {
      await this.recorded(record, work);
      this.troubles.delete(task);
    } catch (error) {
      rethrowBug(error);
      if (!this.records.has(record)) return;
      const message = messageOf(error);
      if (!this.isStopped && this.troubles.get(task) !== message)
        this.log.warn(`could not ${task}: ${message}`);
      this.troubles.set(task, message);
    }
  }

  private async recorded<Result>(record: TaskRecord, work: () => Result): Promise<Awaited<Result>> {
    const run = { record, sinceMs: this.clock.wallClockMs() };
    this.runs.add(run);
    record.runningSinceMs ??= run.sinceMs;
    try {
      const result = await work();
      record.lastSuccessMs = this.clock.wallClockMs();
      return result;
    } catch (error) {
      record.lastError = { message: messageOf(error), atMs: this.clock.wallClockMs() };
      throw error;
    } finally {
      this.runs.delete(run);
      record.runningSinceMs = [...this.runs].find((other) => other.record === record)?.sinceMs;
    }
  }
}

/**
 * Logs a failure, and resolves to undefined. Rejects only with a failed assertion.
 * @param what continues the words "could not"
 */
export function bestEffort<Result>(
  log: Warnings,
  what: string,
  work: Promise<Result>,
): Promise<Result | undefined> {
  return work.catch((error): undefined => {
    rethrowBug(error);
    log.warn(`could not ${what}: ${messageOf(error)}`);
  });
}

/** Begin every `catch` that takes any error with this. A failed assertion must stop the member. */
export function rethrowBug(error: unknown): void {
  if (error instanceof AssertionFailure) throw error;
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
