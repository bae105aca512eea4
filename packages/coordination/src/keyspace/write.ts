/**
 * The revision that one log entry makes: its puts and deletions, with sub-revisions in their order. Clients see them
 * all at once when the entry ends. Later operations of the entry see earlier ones. Long operations yield when the
 * work of a turn is done.
 */
import type { LogIndex } from '@synod/consensus';
import type { ApplyMeter } from '../state/apply-meter.ts';
import type { EntryInProgress, KeyChange } from '../state/state-module.ts';
import {
  type Key,
  type KeyEvent,
  type KeyRecord,
  type KeySpan,
  NO_FLAGS,
  NO_LEASE,
  NO_SESSION,
  type Revision,
  key as toKey,
  revision as toRevision,
} from '../state/values.ts';
import type { KeyEntry } from './key-entry.ts';
import type { WideSpan } from './key-index.ts';
import type {
  DeleteRangeCommand,
  DeleteRangeResult,
  KeyPutResult,
  KeyspaceFailure,
  PutCommand,
} from './keyspace-commands.ts';
import { tombstone } from './row.ts';
import type { KeyspaceStore } from './store.ts';

/** What it costs to take its lease or lock from a key, as a share of deleting the key. */
const ATTACHED_KEY_SHARE = 1 / 8;

export class KeyspaceWrite implements EntryInProgress {
  readonly index: LogIndex;
  private readonly store: KeyspaceStore;
  /** The revision that this entry makes if it changes something. */
  next: Revision;
  readonly meter: ApplyMeter;
  /** All changes except those in `deletedRanges`. */
  readonly events: KeyEvent[] = [];
  /** Spans around large deletions. Only the history has their events. */
  deletedRanges: WideSpan[] | undefined = undefined;
  private changeCount = 0;
  private hasSkipped = false;

  constructor(store: KeyspaceStore, index: LogIndex, meter: ApplyMeter) {
    this.index = index;
    this.store = store;
    this.meter = meter;
    this.next = toRevision(store.revision + 1);
  }

  /** The new revision once the entry has changed something, and the last one before (S3). */
  get current(): Revision {
    return this.changeCount > 0 || this.hasSkipped ? this.next : this.store.revision;
  }

  skipTo(revision: Revision): void {
    if (this.changeCount > 0 || revision < this.next) return;
    this.next = revision;
    this.store.indexRevision = revision;
    this.hasSkipped = true;
  }

  /**
   * The caller has checked the put with `putFailure`. If the entry itself deleted the key since, there is no value or
   * lease to keep (S10).
   */
  put(command: PutCommand): KeyPutResult {
    const entry = this.store.index.get(command.key);
    const before = entry?.isAlive ? entry : undefined;
    const needsRecord = before !== undefined && (command.previous || command.keepValue);
    const record = needsRecord ? this.store.liveRow(before) : undefined;
    const written: KeyRecord = {
      key: command.key,
      value: command.keepValue && record !== undefined ? record.value : command.value,
      createRevision: before === undefined ? this.next : toRevision(before.createRevision),
      modRevision: this.next,
      version: before === undefined ? 1 : before.version + 1,
      lease: command.keepLease ? this.store.leaseOf(command.key) : command.lease,
    };
    // The holder keeps the lock: locks are advisory.
    const session = this.store.holderOf(command.key);
    this.write(
      session === NO_SESSION ? written : { ...written, lock: { session, takenCount: 0, flags: NO_FLAGS } },
    );
    return { kind: 'put', revision: this.next, previous: command.previous ? record : undefined };
  }

  writeKey({ key, value, lock, isCreated, createRevision, version }: KeyChange): void {
    const entry = this.store.index.get(key);
    const before = entry?.isAlive && !isCreated ? entry : undefined;
    const written: KeyRecord = {
      key,
      value,
      createRevision:
        createRevision ?? (before === undefined ? this.next : toRevision(before.createRevision)),
      modRevision: this.next,
      version: version ?? (before === undefined ? 1 : before.version + 1),
      lease: NO_LEASE,
    };
    this.write(lock === undefined ? written : { ...written, lock });
  }

  *unlockKeys(keys: readonly Key[]): Generator<void, void> {
    for (const key of keys) {
      const entry = this.store.index.get(key);
      if (!entry?.isAlive) continue;
      const record = this.store.liveRow(entry);
      const { takenCount, flags } = record.lock ?? { takenCount: 0, flags: NO_FLAGS };
      this.write({
        ...record,
        modRevision: this.next,
        version: record.version + 1,
        lock: { session: NO_SESSION, takenCount, flags },
      });
      if (this.meter.isSpent) yield;
    }
  }

  private write(written: KeyRecord): void {
    this.store.put(written, this.changeCount++);
    this.meter.spend(1, written.value.length);
    const { tally } = this.store;
    tally.puts++;
    // A key has one character for each byte.
    tally.putBytes += written.key.length + written.value.length;
    this.events.push({ kind: 'put', record: written });
  }

  *deleteRange(command: DeleteRangeCommand): Generator<void, DeleteRangeResult> {
    const previous: KeyRecord[] = [];
    if (command.previous)
      for (const entry of this.store.index.liveEntries(command.span)) {
        previous.push(this.store.liveRow(entry));
        if (this.meter.spend(1, previous.at(-1)!.value.length)) yield;
      }
    const deleted = yield* this.deleteSpan(command.span);
    return { kind: 'deleteRange', revision: this.current, deleted, previous };
  }

  *deleteSpan(span: KeySpan): Generator<void, number> {
    const { store, meter } = this;
    const { from, to } = span;
    const count = store.index.countLive(span);
    store.tally.deletions++;
    if (count === 0) return 0;
    const isLarge = count > Math.max(meter.limits.keysATurn, ATTACHED_KEY_SHARE * store.attachedCount);
    if (to !== undefined && isLarge && store.defersRows) {
      this.deletedRanges = [...(this.deletedRanges ?? []), { from, to }];
      const firstSub = this.changeCount;
      this.changeCount += count;
      for (const _ of store.removeAll({ from, to }, this.next, firstSub))
        if (meter.spend(ATTACHED_KEY_SHARE)) yield;
      return count;
    }
    // A deleted key keeps its place in the index, so the loop may go on.
    for (const entry of store.index.liveEntries(span)) {
      this.remove(entry);
      if (meter.spend(1)) yield;
    }
    return count;
  }

  *deleteLeased(keys: readonly Key[]): Generator<void, void> {
    const { store, meter } = this;
    if (keys.length <= meter.limits.keysATurn || !store.defersRows) return yield* this.deleteKeys(keys);
    this.deletedRanges = [...(this.deletedRanges ?? []), { from: keys[0]!, to: toKey(`${keys.at(-1)}\0`) }];
    store.tally.deletions += keys.length;
    const keysAStep = meter.limits.keysATurn / ATTACHED_KEY_SHARE;
    for (let at = 0; at < keys.length; at += keysAStep) {
      const some = keys.slice(at, at + keysAStep);
      store.removeEach(some, this.next, this.changeCount);
      this.changeCount += some.length;
      if (meter.spend(ATTACHED_KEY_SHARE * some.length)) yield;
    }
  }

  /** Ignores keys that do not exist. */
  *deleteKeys(keys: readonly Key[]): Generator<void, void> {
    for (const key of keys) {
      const entry = this.store.index.get(key);
      if (!entry?.isAlive) continue;
      this.remove(entry);
      this.store.tally.deletions++;
      if (this.meter.spend(1)) yield;
    }
  }

  /** Makes the revision current. */
  finish(): void {
    this.store.revision = this.current;
  }

  private remove({ key }: KeyEntry): void {
    this.store.remove(key, this.next, this.changeCount++);
    this.events.push({ kind: 'delete', record: tombstone(key, this.next) });
  }
}

/** Why a put fails, checked before anything is written. A missing lease comes before a missing key, as in etcd. */
export function putFailure(store: KeyspaceStore, command: PutCommand): KeyspaceFailure | undefined {
  const { key, lease, keepValue, keepLease } = command;
  if (lease !== NO_LEASE && !store.hasLease(lease)) return { code: 'leaseNotFound', id: lease };
  return (keepValue || keepLease) && !store.index.get(key)?.isAlive ? { code: 'keyNotFound' } : undefined;
}
