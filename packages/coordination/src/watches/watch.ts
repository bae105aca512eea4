/** The types between the watch hub and the service: what a watch wants, and what it gets. */
import type { KeyEvent, KeyRecord, KeySpan, Revision } from '../state/values.ts';

/** What to watch. It has no optional fields, so that protocols state their defaults. */
export interface WatchSpec {
  /** Undefined: the stream chooses an id. */
  readonly id: number | undefined;
  readonly span: KeySpan;
  /** The first revision to deliver. 0: the next one. */
  readonly startRevision: number;
  readonly puts: boolean;
  readonly deletes: boolean;
  /** Whether events include the record before the change, unless it is compacted. */
  readonly previous: boolean;
}

export interface WatchEvent extends KeyEvent {
  readonly previous?: KeyRecord | undefined;
}

/** An array, or `StoredEvents` for a very large revision. A sink must read those in steps, or read only a few. */
export interface WatchEvents extends Iterable<WatchEvent> {
  readonly length: number;
  /** True: the events cannot be read any more. That happens only after the turn of their delivery. */
  readonly isCompacted?: boolean;
  /** True: they cannot be read until a restore has ended. That too happens only in later turns. */
  readonly isUnloaded?: boolean;
  slice(start: number, end: number): Iterable<WatchEvent>;
}

export type WatchCreation =
  | { readonly kind: 'created'; readonly id: number }
  | { readonly kind: 'refused'; readonly why: 'duplicateWatchId' | 'emptySpan' };

/** Receives the events of a stream. For each watcher, calls are in revision order (C7). There are none inside `create`. */
export interface WatchSink {
  /** Asked before `events`. False pauses the stream, and the events come again after `resume`. */
  takes?(events: WatchEvents): boolean;
  /** Whole revisions in ascending order (C10). `revision`: the current one of the keyspace. Do not change the list. */
  events(id: number, revision: Revision, events: WatchEvents): void;
  /** The watcher's next revision is compacted, so the watcher has ended. */
  compacted(id: number, compactRevision: Revision, revision: Revision): void;
  /** Everything up to `revision` was delivered (C12) to one watcher or, if `id` is undefined, to all of the stream. */
  progress(id: number | undefined, revision: Revision): void;
}
