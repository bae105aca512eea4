/**
 * The keyspace's data: rows in the backend, the index over them, the current revision and the compacted one. Every
 * change goes through `put` and the `remove` methods, which keep rows, index and leases consistent. Knows no commands.
 */

import { assert } from '@synod/consensus';
import { type Backend, TABLE } from '../backend/backend.ts';
import type { SortedKeys } from '../order/sorting.ts';
import { TextMap } from '../state/text-map.ts';
import {
  isWithin,
  type Key,
  type KeyRecord,
  type LeaseId,
  NO_LEASE,
  NO_SESSION,
  type Revision,
  type SessionId,
  revision as toRevision,
} from '../state/values.ts';
import type { ChangePlace } from './key-entry.ts';
import { KeyIndex, type WideSpan } from './key-index.ts';
import { LateTombstones } from './late-tombstones.ts';
import { decodeRow, encodeRecordRow, encodeTombstoneRow, type RevisionRow, rowKey } from './row.ts';

/** The revision of an empty keyspace, as in etcd. The first change makes revision 2. */
export const FIRST_REVISION: Revision = toRevision(1);

export const NEVER_COMPACTED = -1;

/** What the keyspace keeps in memory of its rows. */
export interface DerivedKeyspace {
  readonly revision: Revision;
  readonly compactedTo: number;
  readonly rowCount: number;
  readonly savedRowCount: number;
  readonly index: KeyIndex;
  readonly leaseOfKey: TextMap<Key, LeaseId>;
  readonly keysOfLease: ReadonlyMap<LeaseId, SortedKeys>;
  readonly sessionOfKey: TextMap<Key, SessionId>;
}

export class KeyspaceStore {
  readonly backend: Backend;
  /** From `unload` until `load`: only its number of keys. */
  private keys: KeyIndex | number = new KeyIndex();
  /** `load` replaces them. */
  tombstones: LateTombstones;
  /** Whether somebody writes `tombstones` in the background. */
  defersRows = false;
  readonly tally = new KeyspaceTally();
  private readonly leases: LeaseAttachments;
  /** Only keys that have a lease. Derived from the rows. */
  private leaseOfKey = new TextMap<Key, LeaseId>();
  private readonly sessions: SessionLocks;
  /** Only keys whose lock is held. Derived from the rows. */
  private sessionOfKey = new TextMap<Key, SessionId>();
  /** The current revision. Monotonic. Durable in the machine's meta row. */
  revision: Revision = FIRST_REVISION;
  /**
   * The revision of the last change in the index. It is above `revision` while an entry is partly applied. Reads of
   * the current state then read the index as of `revision`, like reads of the past.
   */
  indexRevision: Revision = FIRST_REVISION;
  /**
   * The revision of the last compaction, or NEVER_COMPACTED. The first compaction may be at 0. Monotonic. Durable in
   * the meta row. Written by the keyspace's `compact` and by `load`.
   */
  compactedTo: number = NEVER_COMPACTED;
  /** The compaction before `compactedTo`. Not durable: `load` sets it to `compactedTo`. */
  compactedBefore: number = NEVER_COMPACTED;
  /** The sweep leaves the changes from this revision on to the watchers, even if they are compacted. Not durable. */
  heldRevision = Number.POSITIVE_INFINITY;
  /** Rises with every `load` and `unload`, so that a hash that began before it notices. */
  loads = 0;
  /** The rows in the table, including those of large deletions that are still to be written. */
  rowCount = 0;
  /** How many of them a start would find in the saved index. */
  savedRowCount = 0;

  constructor(backend: Backend, leases: LeaseAttachments, sessions: SessionLocks) {
    this.backend = backend;
    this.tombstones = new LateTombstones(backend, this.index);
    this.leases = leases;
    this.sessions = sessions;
  }

  /** `load` replaces it. */
  get index(): KeyIndex {
    assert(typeof this.keys !== 'number', 'nobody reads the keys while they are unloaded');
    return this.keys;
  }

  get isUnloaded(): boolean {
    return typeof this.keys === 'number';
  }

  get keyCount(): number {
    return typeof this.keys === 'number' ? this.keys : this.keys.liveCount;
  }

  /** Changes before this revision are gone. 0: nothing was compacted. */
  get compactRevision(): Revision {
    return toRevision(Math.max(this.compactedTo, 0));
  }

  /** The rows of all changes from this revision on are in the table. Monotonic, and at most the compact revision. */
  get keptRevision(): Revision {
    return toRevision(Math.min(this.compactRevision, this.heldRevision));
  }

  /** Takes the state of the backend's rows, at the start and after a restore. */
  load(derived: DerivedKeyspace): void {
    const { revision, compactedTo, index, leaseOfKey, keysOfLease, sessionOfKey } = derived;
    this.loads++;
    this.rowCount = derived.rowCount;
    this.savedRowCount = derived.savedRowCount;
    this.removeRowsAbove(revision);
    this.keys = index;
    this.tombstones = new LateTombstones(this.backend, index);
    this.revision = revision;
    this.indexRevision = revision;
    this.compactedTo = compactedTo;
    this.compactedBefore = compactedTo;
    this.heldRevision = Math.max(this.heldRevision, this.compactRevision);
    this.leaseOfKey = leaseOfKey;
    this.sessionOfKey = sessionOfKey;
    for (const [lease, keys] of keysOfLease) this.leases.attachAll(lease, keys);
    for (const [key, session] of sessionOfKey) this.sessions.locked(session, key);
  }

  /** Lets go of the index, so that the memory need not hold it beside the next one. */
  unload(): void {
    this.loads++;
    this.keys = this.keyCount;
    this.tombstones = new LateTombstones(this.backend, new KeyIndex());
    this.leaseOfKey.clear();
  }

  hasLease(id: LeaseId): boolean {
    return this.leases.has(id);
  }

  /** The row of a change. Undefined: compaction removed it. */
  row(place: ChangePlace): RevisionRow | undefined {
    const bytes = this.backend.get(TABLE.revisions, rowKey(place.revision, place.sub));
    return bytes === undefined ? undefined : decodeRow(toRevision(place.revision), bytes);
  }

  /** The row of a change that is not compacted, such as the last one of an existing key. */
  liveRow(entry: ChangePlace): RevisionRow {
    const row = this.row(entry);
    assert(row !== undefined, `the row of a live key is there (revision ${entry.revision})`);
    return row;
  }

  /** The lease of an existing key. */
  leaseOf(key: Key): LeaseId {
    return this.leaseOfKey.get(key) ?? NO_LEASE;
  }

  /** The session that holds the lock of an existing key. */
  holderOf(key: Key): SessionId {
    // Most keyspaces have no locks, and every put asks.
    return this.sessionOfKey.size === 0 ? NO_SESSION : (this.sessionOfKey.get(key) ?? NO_SESSION);
  }

  /** Writes a record as change `sub` of its revision. */
  put(record: KeyRecord, sub: number): void {
    const { key, modRevision } = record;
    this.backend.put(TABLE.revisions, rowKey(modRevision, sub), encodeRecordRow(record));
    this.index.change(key, modRevision, sub, record.version, record.createRevision);
    this.indexRevision = modRevision;
    this.rowCount++;
    this.attach(key, record.lease);
    this.noteHolder(key, record.lock?.session ?? NO_SESSION);
  }

  /** Writes a tombstone as change `sub` of a revision. */
  remove(key: Key, revision: Revision, sub: number): void {
    this.backend.put(TABLE.revisions, rowKey(revision, sub), encodeTombstoneRow(key));
    this.index.change(key, revision, sub, 0, 0);
    this.rowCount++;
    this.indexRevision = revision;
    this.attach(key, NO_LEASE);
    this.noteHolder(key, NO_SESSION);
  }

  /** The keys that have a lease or a lock. */
  get attachedCount(): number {
    return this.leaseOfKey.size + this.sessionOfKey.size;
  }

  /** As `remove` for every key of a range, which has some. Visits only the attached keys, and yields after each. The rows follow later. */
  *removeAll(range: WideSpan, revision: Revision, firstSub: number): Generator<void, void> {
    const runs = this.index.deleteAll(range, revision, firstSub);
    this.tombstones.add(revision, firstSub, runs);
    for (const { count } of runs) this.rowCount += count;
    this.indexRevision = revision;
    for (const key of this.leaseOfKey.keys()) {
      if (isWithin(range, key)) this.attach(key, NO_LEASE);
      yield;
    }
    for (const key of this.sessionOfKey.keys()) {
      if (isWithin(range, key)) this.noteHolder(key, NO_SESSION);
      yield;
    }
  }

  /** As `remove` for existing keys in byte order. The rows follow later. */
  removeEach(keys: readonly Key[], revision: Revision, firstSub: number): void {
    this.tombstones.add(revision, firstSub, this.index.deleteEach(keys, revision, firstSub));
    this.rowCount += keys.length;
    this.indexRevision = revision;
    for (const key of keys) {
      this.attach(key, NO_LEASE);
      this.noteHolder(key, NO_SESSION);
    }
  }

  /** Removes a row that has left the index. The saved index then no longer fits the rows. */
  removeRow(revision: number, sub: number): void {
    this.backend.remove(TABLE.revisions, rowKey(revision, sub));
    this.rowCount--;
    this.savedRowCount = 0;
  }

  /** Removes the rows that went ahead of a commit which never ended. */
  private removeRowsAbove(revision: Revision): void {
    const { backend } = this;
    const above = backend.scan(TABLE.revisions, {
      from: rowKey(toRevision(revision + 1), 0),
      borrowed: true,
    });
    for (const key of Array.from(above, (row) => Uint8Array.from(row.key)))
      backend.remove(TABLE.revisions, key);
  }

  /** Detaches a key from its lease and attaches it to another one. */
  private attach(key: Key, lease: LeaseId): void {
    const before = this.leaseOf(key);
    if (before === lease) return;
    if (before !== NO_LEASE) this.leases.detach(before, key);
    if (lease === NO_LEASE) {
      this.leaseOfKey.delete(key);
      return;
    }
    this.leases.attach(lease, key);
    this.leaseOfKey.set(key, lease);
  }

  private noteHolder(key: Key, session: SessionId): void {
    const before = this.holderOf(key);
    if (before === session) return;
    if (before !== NO_SESSION) this.sessions.unlocked(before, key);
    if (session === NO_SESSION) {
      this.sessionOfKey.delete(key);
      return;
    }
    this.sessions.locked(session, key);
    this.sessionOfKey.set(key, session);
  }
}

/** What the keyspace needs of the leases. */
export interface LeaseAttachments {
  has(id: LeaseId): boolean;
  attach(id: LeaseId, key: Key): void;
  /** For a lease without keys. */
  attachAll(id: LeaseId, keys: SortedKeys): void;
  detach(id: LeaseId, key: Key): void;
}

/** What the keyspace tells the lock sessions. */
export interface SessionLocks {
  locked(id: SessionId, key: Key): void;
  /** The session may have ended already. */
  unlocked(id: SessionId, key: Key): void;
}

/** Counts of what was done to a keyspace since it was opened, for metrics. The state does not depend on them. */
export class KeyspaceTally {
  /** Ranges and pages read, including those in transactions. */
  ranges = 0;
  /** Puts applied, including those in transactions. */
  puts = 0;
  /** Bytes of their keys and values. */
  putBytes = 0;
  /** Delete commands applied, however many keys each deleted. When a lease ends, each of its keys counts. */
  deletions = 0;
  /** Transactions applied. Inner ones do not count. */
  transactions = 0;
  /** Rows that compaction removed. */
  rowsCompacted = 0;
  /** Those of them that lay apart from the row before. The store writes about one page for each. */
  runsCompacted = 0;
  /** Compactions whose rows are all removed. */
  compactions = 0;
}
