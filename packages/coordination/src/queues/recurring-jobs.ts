/**
 * The recurring jobs of a group. They are only rows, by id, by due time and by the date of their last change, so they cost nothing until they are due.
 * The state knows no date: the leader reads the due ones, and proposes their runs (U10).
 */
import { latin1Encode } from '@synod/consensus';
import { COUNT, fieldsOf, LATIN1 } from '@synod/consensus/bytes/fields.ts';
import { joined } from '@synod/consensus/bytes/writer.ts';
import type { Backend } from '../backend/backend.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import { present } from '../state/present.ts';
import { CATCH_UP_MS, JOB_ID_LENGTH_MAX } from './limits.ts';
import type { DueRun, NewJob, Recurrence } from './queue-commands.ts';
import { FACTS_TABLE, NEW_JOB, pairKey, rowKey, rowsOf, SECTION, secondOf } from './queue-rows.ts';

/** What the leader knows, and the state does not. */
export interface Calendar {
  /**
   * The first due time after a moment that is not before `dueMs`. Undefined: there is none. `unreadable`: this member does not know the
   * time zone. The job then stays due, and holds up no other.
   */
  nextAfter(recurring: Recurrence, afterMs: number): number | undefined | 'unreadable';
  /** The job for its due time. */
  jobOf(recurring: Recurrence, queue: number): NewJob;
}

const RECURRING_ROW = rowOf(
  1,
  fieldsOf<Recurrence>({ job: NEW_JOB, schedule: TEXT, dueMs: COUNT, stamp: COUNT }),
);
const NAME_ROW = rowOf(1, fieldsOf({ queue: COUNT, id: LATIN1 }));
const PAST_ALL_IDS = '\xff'.repeat(JOB_ID_LENGTH_MAX + 1);
const DROPPED_ROW = rowOf(1, COUNT).encode(0);

export class RecurringJobs {
  /** Whether deleted queues may still have rows. */
  hasDropped = false;
  private readonly backend: Backend;
  /** Undefined: not known since the last change. */
  private firstDueMs: number | undefined;

  constructor(backend: Backend) {
    this.backend = backend;
  }

  /** The earliest due time, since 1970. */
  get nextDueMs(): number {
    this.firstDueMs ??= this.firstIn(SECTION.dueTimes) ?? Number.POSITIVE_INFINITY;
    return this.firstDueMs;
  }

  load(): void {
    this.firstDueMs = undefined;
    this.hasDropped = this.firstIn(SECTION.droppedRecurring) !== undefined;
  }

  get(queue: number, id: string): Recurrence | undefined {
    const row = this.backend.get(FACTS_TABLE, idKey(queue, id));
    return row && RECURRING_ROW.decode(row);
  }

  /** Those of a queue from an id on, in the order of their ids. */
  *from(queue: number, id: string): Generator<Recurrence> {
    for (const { value } of this.backend.scan(FACTS_TABLE, {
      from: idKey(queue, id),
      to: idKey(queue, PAST_ALL_IDS),
    }))
      yield RECURRING_ROW.decode(value);
  }

  /** The next run of each recurring job that is due, earliest first. */
  *dueRuns(dateMs: number, calendar: Calendar): Generator<DueRun> {
    const due = { from: rowKey(SECTION.dueTimes, 0), to: rowKey(SECTION.dueTimes, dateMs + 1) };
    for (const { value } of this.backend.scan(FACTS_TABLE, due)) {
      const { queue, id } = NAME_ROW.decode(value);
      const recurring = present(this.get(queue, id), 'a due time has its recurring job');
      const nextMs = calendar.nextAfter(recurring, Math.max(recurring.dueMs, dateMs - CATCH_UP_MS));
      if (nextMs === 'unreadable') continue;
      yield { queue, id, stamp: recurring.stamp, job: calendar.jobOf(recurring, queue), nextMs };
    }
  }

  /** A recurring job that was last set or run long after this date. A clock is or was wrong, and the job waits too long. */
  misdated(dateMs: number): (Recurrence & { readonly queue: number }) | undefined {
    const [row] = this.backend.scan(FACTS_TABLE, {
      ...rowsOf(SECTION.lastDates, dateMs + CATCH_UP_MS + 1),
      limit: 1,
    });
    if (row === undefined) return undefined;
    const { queue, id } = NAME_ROW.decode(row.value);
    return { ...present(this.get(queue, id), 'a date has its recurring job'), queue };
  }

  /** An application may set its recurring jobs at each start. So the same schedule keeps its due time, unless it is misdated. */
  set(queue: number, given: Omit<Recurrence, 'stamp'>, stamp: number): void {
    const before = this.remove(queue, given.job.id);
    const goesOn = before?.schedule === given.schedule && before.job.sentMs <= given.job.sentMs + CATCH_UP_MS;
    this.put(queue, { ...given, dueMs: goesOn ? before.dueMs : given.dueMs, stamp });
  }

  /** Moves a recurring job on to its next due time. @returns false if the run is void */
  advance({ queue, id, stamp: readStamp, job: { sentMs }, nextMs }: DueRun, stamp: number): boolean {
    const recurring = this.get(queue, id);
    if (recurring?.stamp !== readStamp) return false;
    this.remove(queue, id);
    if (nextMs !== undefined)
      this.put(queue, { ...recurring, job: { ...recurring.job, sentMs }, dueMs: nextMs, stamp });
    return true;
  }

  /** @returns the recurring job that had the id */
  remove(queue: number, id: string): Recurrence | undefined {
    const recurring = this.get(queue, id);
    if (recurring === undefined) return undefined;
    this.backend.remove(FACTS_TABLE, idKey(queue, id));
    for (const key of dateKeys(queue, recurring)) this.backend.remove(FACTS_TABLE, key);
    this.firstDueMs = undefined;
    return recurring;
  }

  /** Ticks remove the rows of a deleted queue. */
  drop(queue: number): void {
    const [first] = this.from(queue, '');
    if (first === undefined) return;
    this.backend.put(FACTS_TABLE, rowKey(SECTION.droppedRecurring, queue), DROPPED_ROW);
    this.hasDropped = true;
  }

  /** Removes up to `countMax` recurring jobs of a deleted queue. @returns how many */
  sweep(countMax: number): number {
    if (!this.hasDropped) return 0;
    const queue = present(
      this.firstIn(SECTION.droppedRecurring),
      'a deleted queue with recurring jobs has a row',
    );
    const ids: string[] = [];
    for (const { job } of this.from(queue, '')) if (ids.push(job.id) === countMax) break;
    for (const id of ids) this.remove(queue, id);
    if (ids.length < countMax) this.backend.remove(FACTS_TABLE, rowKey(SECTION.droppedRecurring, queue));
    this.load();
    return ids.length;
  }

  private put(queue: number, recurring: Recurrence): void {
    const { id } = recurring.job;
    this.backend.put(FACTS_TABLE, idKey(queue, id), RECURRING_ROW.encode(recurring));
    for (const key of dateKeys(queue, recurring))
      this.backend.put(FACTS_TABLE, key, NAME_ROW.encode({ queue, id }));
    this.firstDueMs = undefined;
  }

  private firstIn(section: number): number | undefined {
    const [row] = this.backend.scan(FACTS_TABLE, { ...rowsOf(section), limit: 1 });
    return row && secondOf(row.key);
  }
}

function idKey(queue: number, id: string): Uint8Array {
  return joined([rowKey(SECTION.recurring, queue), latin1Encode(id)]);
}

function dateKeys(queue: number, { dueMs, job }: Recurrence): Uint8Array[] {
  const id = latin1Encode(job.id);
  return [
    joined([pairKey(SECTION.dueTimes, dueMs, queue), id]),
    joined([pairKey(SECTION.lastDates, job.sentMs, queue), id]),
  ];
}
