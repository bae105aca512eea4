/**
 * What has happened to messages: their failures, their progress, and the ids that make them jobs. A job is found by its
 * id, and the id stays with the job's end for a time after the message has gone (U7).
 */

import { latin1Encode } from '@synod/consensus';
import { BYTES, COUNT, fieldsOf, oneOf, optional } from '@synod/consensus/bytes/fields.ts';
import type { Backend } from '../backend/backend.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import { present } from '../state/present.ts';
import type { MessageState } from './message-state.ts';
import type { MessageStory } from './queue-commands.ts';
import type { StampTime } from './queue-part.ts';
import {
  FACTS_TABLE,
  JOBS_TABLE,
  ROW_NUMBER_MAX,
  rowKey,
  rowsOf,
  SECTION,
  STORIES_TABLE,
  STORY,
  secondOf,
} from './queue-rows.ts';

/** Why a message has left its part. `failed`: as a dead letter. */
export type JobOutcome = 'done' | 'failed' | 'moved' | 'expired';

export interface JobEnd {
  readonly outcome: JobOutcome;
  readonly stamp: number;
  readonly receives: number;
  readonly story: MessageStory;
  /** JSON. Empty: there is none. */
  readonly result: string;
}

export interface JobRecord {
  /** Of its message. */
  readonly number: number;
  /** Undefined: the message is still there. */
  readonly end: JobEnd | undefined;
}

/** Removes the record with this key, if it still has the end with this stamp. */
interface EndTimer {
  readonly key: Uint8Array;
  readonly stamp: number;
  readonly keepMs: number;
}

const STORY_ROW = rowOf(1, STORY);
const JOB_END = fieldsOf<JobEnd>({
  outcome: oneOf<JobOutcome>('done', 'failed', 'moved', 'expired'),
  stamp: COUNT,
  receives: COUNT,
  story: STORY,
  result: TEXT,
});
const JOB_ROW = rowOf(1, fieldsOf<JobRecord>({ number: COUNT, end: optional(JOB_END) }));
const TIMER_ROW = rowOf(1, fieldsOf<EndTimer>({ key: BYTES, stamp: COUNT, keepMs: COUNT }));

export const EMPTY_STORY: MessageStory = {
  id: '',
  keepMs: 0,
  sentMs: 0,
  moves: 0,
  progress: '',
  failures: [],
};

export class Stories {
  /** The ids of the jobs that have left a part in the current command. */
  readonly gone = new Set<string>();
  /** Some end has no time yet. */
  awaitsTick = false;
  /** When the next end is forgotten, in queue time. */
  nextExpiryMs = Number.POSITIVE_INFINITY;
  private readonly backend: Backend;
  private readonly stamp: () => number;

  /** @param stamp that of the current command */
  constructor(backend: Backend, stamp: () => number) {
    this.backend = backend;
    this.stamp = stamp;
  }

  load(): void {
    this.awaitsTick = Number.isFinite(this.firstTimer(SECTION.recentEnds));
    this.nextExpiryMs = this.firstTimer(SECTION.keptEnds);
  }

  of(shelf: number, number: number): MessageStory | undefined {
    const row = this.backend.get(STORIES_TABLE, rowKey(shelf, number));
    return row && STORY_ROW.decode(row);
  }

  /** @param source for a dead letter, the queue in which it failed. Each queue has ids of its own. */
  job(shelf: number, id: string, source = 0): JobRecord | undefined {
    return this.record(jobKey(shelf, id, source));
  }

  /** The caller saves the message. */
  write(shelf: number, message: MessageState, story: MessageStory): void {
    const { number, source, hasStory } = message;
    this.backend.put(STORIES_TABLE, rowKey(shelf, number), STORY_ROW.encode(story));
    if (!hasStory && story.id !== '')
      this.backend.put(
        JOBS_TABLE,
        jobKey(shelf, story.id, source),
        JOB_ROW.encode({ number, end: undefined }),
      );
    message.hasStory = true;
  }

  /** Call it for every message that goes. Without an outcome, its id is free at once. */
  end(shelf: number, message: MessageState, outcome?: JobOutcome, result = ''): void {
    if (!message.hasStory) return;
    const { number, source, receives } = message;
    const story = present(this.of(shelf, number), 'a message that is marked so has a story');
    this.backend.remove(STORIES_TABLE, rowKey(shelf, number));
    const key = jobKey(shelf, story.id, source);
    // A message that was moved here may have taken the id over.
    if (story.id === '' || this.record(key)?.number !== number) return;
    this.gone.add(story.id);
    if (outcome === undefined) {
      this.backend.remove(JOBS_TABLE, key);
      return;
    }
    const stamp = this.stamp();
    this.backend.put(
      JOBS_TABLE,
      key,
      JOB_ROW.encode({ number, end: { outcome, stamp, receives, story, result } }),
    );
    this.setTimer(SECTION.recentEnds, stamp, { key, stamp, keepMs: story.keepMs });
    this.awaitsTick = true;
  }

  /** Frees the id of a job that has ended. @returns whether there was one */
  forget(shelf: number, id: string, source: number): boolean {
    const key = jobKey(shelf, id, source);
    if (this.record(key)?.end === undefined) return false;
    this.backend.remove(JOBS_TABLE, key);
    return true;
  }

  /** Begins the time for which recent ends are kept, and forgets up to `countMax` old ones. @returns the work in rows */
  passTime({ seen, atMs }: StampTime, nowMs: number, countMax: number): number {
    if (!this.awaitsTick && this.nextExpiryMs > nowMs) return 0;
    const recent = this.takeTimers(SECTION.recentEnds, seen, Number.POSITIVE_INFINITY);
    for (const timer of recent) this.setTimer(SECTION.keptEnds, atMs + timer.keepMs, timer);
    const old = this.takeTimers(SECTION.keptEnds, nowMs, countMax);
    for (const { key, stamp } of old)
      if (this.record(key)?.end?.stamp === stamp) this.backend.remove(JOBS_TABLE, key);
    this.load();
    return recent.length + old.length;
  }

  private record(key: Uint8Array): JobRecord | undefined {
    const row = this.backend.get(JOBS_TABLE, key);
    return row && JOB_ROW.decode(row);
  }

  private setTimer(section: number, at: number, timer: EndTimer): void {
    const key = joined(rowKey(section, Math.min(at, ROW_NUMBER_MAX)), timer.key);
    this.backend.put(FACTS_TABLE, key, TIMER_ROW.encode(timer));
  }

  private takeTimers(section: number, through: number, limit: number): EndTimer[] {
    const to = through < ROW_NUMBER_MAX ? rowKey(section, through + 1) : rowKey(section + 1, 0);
    const rows = [...this.backend.scan(FACTS_TABLE, { from: rowKey(section, 0), to, limit })];
    for (const { key } of rows) this.backend.remove(FACTS_TABLE, key);
    return rows.map(({ value }) => TIMER_ROW.decode(value));
  }

  private firstTimer(section: number): number {
    const [row] = this.backend.scan(FACTS_TABLE, { ...rowsOf(section), limit: 1 });
    return row === undefined ? Number.POSITIVE_INFINITY : secondOf(row.key);
  }
}

/** With the shelf, so that a purge frees all ids. */
function jobKey(shelf: number, id: string, source: number): Uint8Array {
  return joined(rowKey(shelf, source), latin1Encode(id));
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(first.length + second.length);
  bytes.set(first);
  bytes.set(second, first.length);
  return bytes;
}
