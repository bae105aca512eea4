/** One watcher's events of a large revision, if they are too many for the memory. Each pass reads them from the history. */

import { assert } from '@synod/consensus';
import type { WatchHistory } from '../keyspace/history.ts';
import type { Revision } from '../state/values.ts';
import { addPrevious } from './gathering.ts';
import type { WatchEvent, WatchEvents } from './watch.ts';
import type { ChangeRun } from './watcher.ts';

const PART_ROWS_MAX = 100;
const PART_BYTES_MAX = 64 * 1024;

export class StoredEvents implements WatchEvents {
  readonly length: number;
  private readonly history: WatchHistory;
  private readonly revision: Revision;
  private readonly runs: readonly ChangeRun[];
  private readonly wantsPrevious: boolean;
  private readonly keptRevision: Revision;

  constructor(history: WatchHistory, revision: Revision, runs: readonly ChangeRun[], wantsPrevious: boolean) {
    this.length = runs.reduce((sum, { from, to }) => sum + to - from, 0);
    this.history = history;
    this.revision = revision;
    this.runs = runs;
    this.wantsPrevious = wantsPrevious;
    this.keptRevision = history.keptRevision;
  }

  get isCompacted(): boolean {
    const { history, revision } = this;
    // A compaction keeps the changes of its own revision, but not the records before them.
    if (!this.wantsPrevious) return history.keptRevision > revision;
    return isCompactedSince(history, this.keptRevision, revision);
  }

  get isUnloaded(): boolean {
    return this.history.isUnloaded === true;
  }

  [Symbol.iterator](): Iterator<WatchEvent> {
    return this.slice(0, this.length);
  }

  *slice(start: number, end: number): Generator<WatchEvent> {
    assert(!this.isCompacted, 'a sink reads no compacted events');
    let position = 0;
    for (const { from, to } of this.runs) {
      yield* this.read(from + Math.max(start - position, 0), Math.min(to, from + end - position));
      position += to - from;
    }
  }

  private *read(fromSub: number, toSub: number): Generator<WatchEvent> {
    const { history, revision } = this;
    for (let sub = fromSub; sub < toSub; ) {
      const rowsMax = Math.min(toSub - sub, PART_ROWS_MAX);
      const { events } = history.changesOf(revision, sub, { rowsMax, bytesMax: PART_BYTES_MAX });
      assert(events.length > 0, 'only a compaction removes changes');
      sub += events.length;
      for (const event of events) yield this.wantsPrevious ? addPrevious(history, event, revision) : event;
    }
  }
}

/** Whether a new compaction has reached the revision. @param earlier the kept revision when the reading began */
export function isCompactedSince(history: WatchHistory, earlier: Revision, revision: Revision): boolean {
  return history.keptRevision !== earlier && history.keptRevision >= revision;
}
