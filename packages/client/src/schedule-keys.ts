/**
 * The keys of a schedule, for the SDK and for the dashboard. They lie below `PREFIXschedules/NAME/`. TIME is a due time in ISO 8601.
 *
 * | key            | holds                                                                                      |
 * |----------------|--------------------------------------------------------------------------------------------|
 * | `decided`      | the last due time that was decided. Every schedule has it                                  |
 * | `owed/TIME`    | an `OwedRun`: any process of the schedule begins it while `running/TIME` is missing        |
 * | `pattern`      | the pattern of the latest start, a space, and the time zone                                |
 * | `rival`        | the same of a process that still ran when another pattern was started                      |
 * | `running/TIME` | the id of the attempt, while its process lives                                             |
 * | `runs/TIME`    | a `StoredRun`. The last hundred are kept                                                   |
 * | `since`        | when the pattern last changed                                                              |
 */
import { unescapedName } from './key-names.ts';

export type SchedulePart = 'decided' | 'owed/' | 'pattern' | 'rival' | 'running/' | 'runs/' | 'since';

export interface StoredRun {
  readonly id: string;
  readonly state: 'running' | 'done' | 'failed' | 'missed' | 'interrupted';
  /** From 1. Missing: 1. */
  readonly attempt?: number;
  readonly host?: string;
  readonly startedAt?: string;
  readonly endedAt?: string;
  readonly reason?: string;
}

export interface OwedRun {
  readonly id: string;
  /** How many have begun. */
  readonly attempts: number;
}

const SCHEDULE_KEY =
  /^(.*)schedules\/([^/]+)\/(?:(decided|pattern|rival|since)|((?:owed|running|runs)\/)([^/]+))$/s;

/** `base` begins all keys of the schedule, and `prefix` all of its application. Undefined if this is no key of a schedule. */
export function readScheduleKey(
  key: string,
): { prefix: string; name: string; base: string; part: SchedulePart; time: string } | undefined {
  const [, prefix = '', name, single, folder, time = ''] = SCHEDULE_KEY.exec(key) ?? [];
  if (name === undefined) return undefined;
  const base = `${prefix}schedules/${name}/`;
  return { prefix, name: unescapedName(name), base, part: (single ?? folder) as SchedulePart, time };
}

/** @param isAlive whether `running/TIME` exists at the same revision */
export function stateOfRun({ state }: StoredRun, isAlive: boolean): StoredRun['state'] {
  return state === 'running' && !isAlive ? 'interrupted' : state;
}

/** A pattern is due only at whole seconds, and a run that was asked for never is. */
export function isAskedFor(due: Date): boolean {
  return due.getTime() % 1000 !== 0;
}

/**
 * "Run now" is one transaction: if `existing` exists and all of `missing` are missing, put `value` at `key`. If the time is taken,
 * try the next millisecond.
 */
export function runRequest(base: string, nowMs: number, id: string) {
  const due = new Date(isAskedFor(new Date(nowMs)) ? nowMs : nowMs + 1);
  const key = `${base}owed/${due.toISOString()}`;
  const value = JSON.stringify({ id, attempts: 0 } satisfies OwedRun);
  return { due, key, value, existing: `${base}decided`, missing: [key, `${base}runs/${due.toISOString()}`] };
}
