/** Reads the runs of a schedule and asks for one more. Any process can do both, also one that does not run the schedule. */
import { isAskedFor, runRequest, type StoredRun, stateOfRun } from '@synod/client/schedule-keys.ts';
import type { Cancellable } from './cancellation.ts';
import { InvalidError, OutcomeUnknownError } from './errors.ts';
import { ownPrefix } from './key-selection.ts';
import { list, pages, remove } from './keys.ts';
import { op } from './operations.ts';
import type { Requests } from './requests.ts';
import type { StoredValue } from './stored-value.ts';
import { transact, when } from './transaction.ts';

/** What became of one due time, as all processes of the fleet see it. */
export interface RunRecord {
  readonly due: Date;
  /** `interrupted`: it was stopped, or its process died or lost the cluster. It is repeated only with `interrupted: 'repeat'`. */
  readonly state: 'running' | 'done' | 'failed' | 'missed' | 'interrupted';
  readonly host: string | undefined;
  readonly startedAt: Date | undefined;
  readonly endedAt: Date | undefined;
  /** Why the run failed, or was missed or stopped. */
  readonly reason: string | undefined;
  /** Only if the run was repeated: which attempt this is. */
  readonly attempt?: number;
  /** Only if `runNow()` asked for the run. */
  readonly isManual?: true;
}

/** What `runs()` takes. */
export interface RunsOptions extends Cancellable {
  /** 100 by default, which is all that are kept. */
  readonly limit?: number;
}

/** @internal */
export const RUNS_KEPT = 100;

/** @internal */
export async function runsOf(
  requests: Requests,
  name: string,
  { limit = RUNS_KEPT, signal }: RunsOptions,
): Promise<RunRecord[]> {
  const base = ownPrefix('schedules', name);
  const alive = new Set<string>();
  let revision = 0;
  for await (const page of pages(requests, { prefix: `${base}running/` }, { signal })) {
    revision = page.revision;
    for (const entry of page.entries) alive.add(timeOf(entry));
  }
  const found: RunRecord[] = [];
  // At a later revision, a run that has just begun would seem interrupted.
  const newestFirst = { limit, signal, revision, order: 'descending' } as const;
  for await (const entry of list(requests, { prefix: `${base}runs/` }, newestFirst))
    found.push(recordOf(entry, alive));
  return found;
}

/** @internal @returns the due time of the new run */
export async function askForRun(
  requests: Requests,
  name: string,
  options: Cancellable,
  nowMs = requests.clock.dateMs(),
): Promise<Date> {
  const base = ownPrefix('schedules', name);
  for (let atMs = nowMs; ; atMs++) {
    const { due, key, value, existing, missing } = runRequest(base, atMs, crypto.randomUUID());
    const conditions = [when(existing).exists(), ...missing.map((one) => when(one).isMissing())];
    const asking = { if: conditions, do: [op.put(key, value)], else: [op.get(existing)] };
    const { succeeded, results } = await transact(requests, asking, options).catch((error: unknown) => {
      if (!(error instanceof OutcomeUnknownError)) throw error;
      const remedy = `Look in runs() for one that is due at ${due.toISOString()} before you ask again.`;
      throw new OutcomeUnknownError(`a run of '${name}' was asked for`, { cause: error.cause, remedy });
    });
    if (succeeded) return due;
    if (results[0] === undefined)
      throw new InvalidError(
        `There is no schedule named '${name}'`,
        'Use the `name` of a schedule that some process has started, and the same `prefix`.',
      );
  }
}

/** @internal Decides from one read, because other processes delete old runs at the same time. */
export async function forgetOldRuns(requests: Requests, name: string): Promise<void> {
  const prefix = `${ownPrefix('schedules', name)}runs/`;
  const newestFirst = { limit: RUNS_KEPT + 1, keysOnly: true, order: 'descending' } as const;
  const keys: string[] = [];
  for await (const { key } of list(requests, { prefix }, newestFirst)) keys.push(key);
  if (keys.length > RUNS_KEPT) await remove(requests, { from: prefix, to: keys[RUNS_KEPT - 1]! }, {});
}

/** @internal */
export function timeOf({ key }: StoredValue): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

function recordOf(entry: StoredValue, alive: ReadonlySet<string>): RunRecord {
  const due = new Date(timeOf(entry));
  const stored = entry.json<StoredRun>();
  const { host, startedAt, endedAt, reason, attempt = 1 } = stored;
  return {
    due,
    state: stateOfRun(stored, alive.has(timeOf(entry))),
    host,
    startedAt: startedAt === undefined ? undefined : new Date(startedAt),
    endedAt: endedAt === undefined ? undefined : new Date(endedAt),
    reason,
    ...(attempt > 1 ? { attempt } : {}),
    ...(isAskedFor(due) ? { isManual: true } : {}),
  };
}
