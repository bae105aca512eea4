/**
 * What has happened to messages: their failures, their progress, and the ids that make them jobs. A job is found by its
 * id, and the id stays with the job's end for a time after the message has gone (U7).
 */

import { latin1Decode, latin1Encode } from '@synod/consensus';
import { COUNT, fieldsOf, oneOf, optional } from '@synod/consensus/bytes/fields.ts';
import { joined } from '@synod/consensus/bytes/writer.ts';
import type { Backend } from '../backend/backend.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import { present } from '../state/present.ts';
import { EndTimers } from './end-timers.ts';
import type { MessageState } from './message-state.ts';
import type { MessageStory, NewJob } from './queue-commands.ts';
import type { StampTime } from './queue-part.ts';
import {
  FACTS_TABLE,
  JOBS_TABLE,
  NEW_JOB,
  pairKey,
  rowKey,
  SECTION,
  STORIES_TABLE,
  STORY,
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

const STORY_ROW = rowOf(1, STORY);
const SUCCESSOR_ROW = rowOf(1, NEW_JOB);
const JOB_END = fieldsOf<JobEnd>({
  outcome: oneOf<JobOutcome>('done', 'failed', 'moved', 'expired'),
  stamp: COUNT,
  receives: COUNT,
  story: STORY,
  result: TEXT,
});
const JOB_ROW = rowOf(1, fieldsOf<JobRecord>({ number: COUNT, end: optional(JOB_END) }));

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
  readonly timers: EndTimers;
  private readonly backend: Backend;
  private readonly stamp: () => number;
  private readonly sharesRows: () => boolean;

  /** @param stamp that of the current command */
  constructor(backend: Backend, stamp: () => number, sharesRows: () => boolean) {
    this.timers = new EndTimers(backend, sharesRows);
    this.sharesRows = sharesRows;
    this.backend = backend;
    this.stamp = stamp;
  }

  of(shelf: number, { number, hasStory, shortStory }: MessageState): MessageStory | undefined {
    if (!hasStory || shortStory !== undefined) return shortStory;
    const row = this.backend.get(STORIES_TABLE, rowKey(shelf, number));
    return row && STORY_ROW.decode(row);
  }

  /** @param source for a dead letter, the queue in which it failed. Each queue has ids of its own. */
  job(shelf: number, id: string, source = 0): JobRecord | undefined {
    return this.record(jobKey(shelf, id, source));
  }

  /** The shelf's own jobs from an id on, in the order of their ids. */
  *jobsFrom(shelf: number, id: string): Generator<JobRecord & { readonly id: string }> {
    const prefix = rowKey(shelf, 0);
    for (const { key, value } of this.backend.scan(JOBS_TABLE, {
      from: jobKey(shelf, id, 0),
      to: rowKey(shelf, 1),
    }))
      yield { ...JOB_ROW.decode(value), id: latin1Decode(key.subarray(prefix.length)) };
  }

  /** Replaces an earlier successor. The caller saves the message. */
  setSuccessor(shelf: number, message: MessageState, job: NewJob): void {
    message.hasSuccessor = true;
    this.backend.put(
      FACTS_TABLE,
      pairKey(SECTION.successors, shelf, message.number),
      SUCCESSOR_ROW.encode(job),
    );
  }

  successorOf(shelf: number, { number }: MessageState): NewJob | undefined {
    const row = this.backend.get(FACTS_TABLE, pairKey(SECTION.successors, shelf, number));
    return row && SUCCESSOR_ROW.decode(row);
  }

  /** The caller saves the message. */
  write(shelf: number, message: MessageState, story: MessageStory): void {
    const { number, source, hasStory } = message;
    const isShort = !hasStory && story.progress === '' && story.failures.length === 0 && this.sharesRows();
    message.shortStory = isShort ? story : undefined;
    if (!isShort) this.backend.put(STORIES_TABLE, rowKey(shelf, number), STORY_ROW.encode(story));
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
    const story = present(this.of(shelf, message), 'a message that is marked so has a story');
    if (message.shortStory === undefined) this.backend.remove(STORIES_TABLE, rowKey(shelf, number));
    if (message.hasSuccessor) this.backend.remove(FACTS_TABLE, pairKey(SECTION.successors, shelf, number));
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
    this.timers.add({ key, stamp, keepMs: story.keepMs });
  }

  /** Frees the id of a job that has ended. @returns whether there was one */
  forget(shelf: number, id: string, source: number): boolean {
    const key = jobKey(shelf, id, source);
    if (this.record(key)?.end === undefined) return false;
    this.backend.remove(JOBS_TABLE, key);
    return true;
  }

  /** Begins the time for which recent ends are kept, and forgets about `countMax` old ones. @returns how many ends it handled */
  passTime(time: StampTime, nowMs: number, countMax: number): number {
    const { started, due } = this.timers.passTime(time, nowMs, countMax);
    for (const { key, stamp } of due)
      if (this.record(key)?.end?.stamp === stamp) this.backend.remove(JOBS_TABLE, key);
    return started + due.length;
  }

  private record(key: Uint8Array): JobRecord | undefined {
    const row = this.backend.get(JOBS_TABLE, key);
    return row && JOB_ROW.decode(row);
  }
}

/** With the shelf, so that a purge frees all ids. */
function jobKey(shelf: number, id: string, source: number): Uint8Array {
  return joined([rowKey(shelf, source), latin1Encode(id)]);
}
