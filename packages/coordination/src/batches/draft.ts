/**
 * The keys as a batch has changed them so far, over the unchanged keyspace. The changes are written at the end, one for each key, since
 * watchers get one event for a key and revision.
 */

import type { Keyspace } from '../keyspace/keyspace.ts';
import type { ApplyMeter } from '../state/apply-meter.ts';
import type { EntryInProgress } from '../state/state-module.ts';
import { TextMap } from '../state/text-map.ts';
import {
  isWithin,
  type Key,
  type KeyLock,
  type KeyRecord,
  type KeySpan,
  NO_FLAGS,
  NO_LEASE,
  NO_SESSION,
  type Revision,
  type SessionId,
} from '../state/values.ts';

interface DraftedKey {
  /** Undefined: the batch has deleted the key. */
  readonly record: KeyRecord | undefined;
  /** The batch deleted the key and then wrote it again. */
  readonly isCreated: boolean;
}

const DELETED: DraftedKey = { record: undefined, isCreated: false };
/** What it costs to mark a key, as a share of writing it. */
const KEY_SHARE = 1 / 8;

export class Draft {
  private readonly keyspace: Pick<Keyspace, 'recordOf' | 'recordsOf' | 'keysOf'>;
  /** The revision of the batch if it changes something. */
  private readonly next: Revision;
  private readonly changed = new TextMap<Key, DraftedKey>();

  constructor(keyspace: Pick<Keyspace, 'recordOf' | 'recordsOf' | 'keysOf'>, next: Revision) {
    this.keyspace = keyspace;
    this.next = next;
  }

  get(key: Key): KeyRecord | undefined {
    const drafted = this.changed.get(key);
    return drafted === undefined ? this.keyspace.recordOf(key) : drafted.record;
  }

  /** The records of a span in key order. Yields undefined when the work of a turn is done. */
  *inSpan(span: KeySpan, meter: ApplyMeter): Generator<KeyRecord | undefined> {
    const drafted = [...this.changed]
      .filter(([key]) => isWithin(span, key))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    let next = 0;
    for (const record of this.keyspace.recordsOf(span)) {
      for (; next < drafted.length && drafted[next]![0] < record.key; next++) yield drafted[next]![1].record;
      if (!this.changed.has(record.key)) yield record;
      if (meter.spend(1, record.value.length)) yield undefined;
    }
    for (; next < drafted.length; next++) yield drafted[next]![1].record;
  }

  /** Writes a key. If that changes nothing, the key keeps its revision. @returns the record after it */
  put(key: Key, value: Uint8Array, lock: KeyLock): KeyRecord {
    const before = this.get(key);
    if (before !== undefined && isSame(before, value, lock)) return before;
    const isCreated = before === undefined && this.changed.has(key);
    const record: KeyRecord = {
      key,
      value,
      createRevision: before?.createRevision ?? this.next,
      modRevision: this.next,
      version: (before?.version ?? 0) + 1,
      lease: NO_LEASE,
      lock,
    };
    this.changed.set(key, { record, isCreated: isCreated || this.changed.get(key)?.isCreated === true });
    return record;
  }

  delete(key: Key): void {
    if (this.get(key) !== undefined) this.changed.set(key, DELETED);
  }

  /** Yields when the work of a turn is done. */
  *deleteAll(span: KeySpan, meter: ApplyMeter): Generator<void, void> {
    for (const key of this.changed.keys()) {
      if (isWithin(span, key)) this.changed.set(key, DELETED);
      if (meter.spend(KEY_SHARE)) yield;
    }
    for (const key of this.keyspace.keysOf(span)) {
      this.changed.set(key, DELETED);
      if (meter.spend(KEY_SHARE)) yield;
    }
  }

  /** Unlocks or deletes those of the changed keys whose holder is about to end. `fateOf` is undefined for the others. */
  free(fateOf: (holder: SessionId, key: Key) => 'unlock' | 'delete' | undefined): void {
    for (const [key, { record }] of this.changed) {
      if (record?.lock === undefined) continue;
      const fate = fateOf(record.lock.session, key);
      if (fate === 'delete') this.delete(key);
      else if (fate === 'unlock') this.put(key, record.value, { ...record.lock, session: NO_SESSION });
    }
  }

  /** Writes the changes to the keyspace. */
  *write(entry: EntryInProgress): Generator<void, void> {
    for (const [key, { record, isCreated }] of this.changed) {
      if (record === undefined) yield* entry.deleteKeys([key]);
      else {
        const { value, lock } = record;
        entry.writeKey({ key, value, lock: isPlain(lock) ? undefined : lock, isCreated });
        if (entry.meter.isSpent) yield;
      }
    }
  }
}

/** The lock of keys that no such protocol has written. */
export const PLAIN_LOCK: KeyLock = { session: NO_SESSION, takenCount: 0, flags: NO_FLAGS };

/** Plain keys have no lock in their record, as if another protocol had written them. */
function isPlain(lock: KeyLock | undefined): boolean {
  return lock === undefined || isSameLock(lock, PLAIN_LOCK);
}

/** A key with a lease is never the same, because the new record has none and so outlives the lease. */
function isSame(record: KeyRecord, value: Uint8Array, lock: KeyLock): boolean {
  return (
    record.lease === NO_LEASE &&
    isSameLock(record.lock ?? PLAIN_LOCK, lock) &&
    record.value.length === value.length &&
    record.value.every((byte, index) => byte === value[index])
  );
}

function isSameLock(a: KeyLock, b: KeyLock): boolean {
  return a.session === b.session && a.takenCount === b.takenCount && a.flags === b.flags;
}
