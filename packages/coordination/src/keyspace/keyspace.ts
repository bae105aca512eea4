/**
 * The keyspace: etcd's multi-version map, changed by commands from the log, the same on every member. A log entry
 * makes at most one revision (S3). No command makes it throw (S10).
 */
import { assert, type LogIndex, logIndex, unreachable } from '@synod/consensus';
import type { Rights } from '../auth/rights.ts';
import type { Backend, BackendReader, RowCache } from '../backend/backend.ts';
import { APPLY_LIMITS, ApplyMeter } from '../state/apply-meter.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { atOnce, type LoadSteps } from '../state/load-steps.ts';
import type { StateHash } from '../state/state-hash.ts';
import type { EntryInProgress, ModuleState } from '../state/state-module.ts';
import {
  type FailureOf,
  type Key,
  type KeyEvent,
  type KeyRecord,
  type KeySpan,
  type Revision,
  revision as toRevision,
} from '../state/values.ts';
import { CompactionSweep } from './compaction-sweep.ts';
import { deriveKeyspace } from './derived-keyspace.ts';
import { KeyspaceHistory, type WatchHistory } from './history.ts';
import type {
  KeyspaceCommand,
  KeyspaceFailure,
  KeyspaceResult,
  KeyTransactionResult,
  PageQuery,
  PageResult,
  RangeQuery,
  RangeResult,
  TransactionCommand,
} from './keyspace-commands.ts';
import { type HashScope, KeyspaceHash } from './keyspace-hash.ts';
import { KeyspaceRights, type LeaseKeys } from './keyspace-rights.ts';
import type { LateTombstones } from './late-tombstones.ts';
import { rangeAt, rangePage } from './range.ts';
import { tombstone } from './row.ts';
import { IndexImage, type IndexSaving } from './saved-index.ts';
import { KeyspaceStore, type KeyspaceTally, type LeaseAttachments, type SessionLocks } from './store.ts';
import { runTransaction } from './transaction.ts';
import { KeyspaceWrite, putFailure } from './write.ts';

/** The log index of a transaction that is not in the log. */
const NO_ENTRY = logIndex(0);

/** The other modules' states that the keyspace works with. */
export interface KeyspaceNeeds {
  readonly leases: LeaseAttachments & LeaseKeys;
  readonly sessions: SessionLocks;
  readonly rights: Rights;
}

export class Keyspace implements ModuleState<KeyspaceCommand, KeyspaceResult> {
  private readonly store: KeyspaceStore;
  private readonly rights: KeyspaceRights;
  private readonly compaction: CompactionSweep;
  readonly history: WatchHistory;

  constructor(backend: Backend, { leases, sessions, rights }: KeyspaceNeeds) {
    this.rights = new KeyspaceRights(rights, leases);
    this.store = new KeyspaceStore(backend, leases, sessions);
    this.compaction = new CompactionSweep(this.store);
    this.history = new KeyspaceHistory(this.store);
  }

  get revision(): Revision {
    return this.store.revision;
  }

  get compactRevision(): Revision {
    return this.store.compactRevision;
  }

  /** The revision of the last compaction; -1 before the first. */
  get compactedTo(): number {
    return this.store.compactedTo;
  }

  /** The revision of the compaction before the last one. */
  get compactedBefore(): number {
    return this.store.compactedBefore;
  }

  /** Keys that exist now. */
  get keyCount(): number {
    return this.store.keyCount;
  }

  get tombstones(): Pick<LateTombstones, 'areWritten' | 'write'> {
    return this.store.tombstones;
  }

  /** From now on the caller writes the `tombstones` of large deletions. */
  deferRows(): void {
    this.store.defersRows = true;
  }

  unload(): void {
    this.store.unload();
    this.compaction.restart();
  }

  load(): void {
    this.unload();
    const { backend } = this.store;
    atOnce(this.prepareLoad(backend, backend.cache))();
  }

  *prepareLoad(rows: BackendReader, cache?: RowCache): LoadSteps<() => void> {
    const derived = yield* deriveKeyspace(rows, cache);
    return () => {
      this.store.load(derived);
      this.compaction.restart();
    };
  }

  get indexSaving(): IndexSaving {
    const { store, compaction } = this;
    const beginImage = () => (compaction.isDue ? undefined : new IndexImage(store));
    return { rowCount: store.rowCount, savedRowCount: store.savedRowCount, beginImage };
  }

  /** The current record of a key, while no entry is partly applied or inside one. */
  recordOf(key: Key): KeyRecord | undefined {
    const entry = this.store.index.get(key);
    return entry?.isAlive ? this.store.liveRow(entry) : undefined;
  }

  /** The current records of a span in key order, as `recordOf`. The keyspace must not change meanwhile. */
  *recordsOf(span: KeySpan): Generator<KeyRecord> {
    for (const entry of this.store.index.liveEntries(span)) yield this.store.liveRow(entry);
  }

  /** The current keys of a span, as `recordsOf`. */
  *keysOf(span: KeySpan): Generator<Key> {
    for (const { key } of this.store.index.liveEntries(span)) yield key;
  }

  /** The number of current keys in a span, as `recordsOf`. */
  countOf(span: KeySpan): number {
    return this.store.index.countLive(span);
  }

  /** The changes of a key before a revision, newest first, as `recordsOf`. Ends with the value that the last compaction kept. */
  *changesOf(key: Key, beforeRevision: number): Generator<KeyEvent> {
    const { index, compactRevision } = this.store;
    let atRevision = beforeRevision - 1;
    while (atRevision >= compactRevision) {
      const place = index.get(key)?.changeAt(atRevision);
      const record =
        place?.version === 0 ? tombstone(key, toRevision(place.revision)) : place && this.store.row(place);
      if (record === undefined || (record.version === 0 && record.modRevision < compactRevision)) return;
      yield { kind: record.version === 0 ? 'delete' : 'put', record };
      atRevision = record.modRevision - 1;
    }
  }

  /** The revision of the last change in a span, as `recordsOf`. Knows deletions at least until they are compacted. 0: nothing is known. */
  lastChangeOf(span: KeySpan): number {
    return this.store.index.lastChange(span, this.store.compactRevision);
  }

  /** Counts for metrics. */
  get tally(): Readonly<KeyspaceTally> {
    return this.store.tally;
  }

  range(query: RangeQuery): RangeResult | FailureOf<KeyspaceFailure> {
    this.store.tally.ranges++;
    return rangeAt(this.store, query, this.store.revision);
  }

  page(query: PageQuery): PageResult | FailureOf<KeyspaceFailure> {
    if (!query.isGlance) this.store.tally.ranges++;
    return rangePage(this.store, query, this.store.revision);
  }

  /**
   * Runs a read-only transaction without the log. Only call it while no entry is partly applied, because comparisons
   * read the current state.
   *
   * @returns undefined if it is too much work for one turn of the event loop
   */
  readTransaction(
    command: TransactionCommand,
  ): KeyTransactionResult | FailureOf<KeyspaceFailure> | undefined {
    const write = new KeyspaceWrite(this.store, NO_ENTRY, new ApplyMeter(APPLY_LIMITS));
    // The meter ends this after one turn, so ranges of earlier revisions need no estimate.
    const step = runTransaction(this.store, write, command, 1).next();
    assert(write.events.length === 0, 'a transaction that only reads changes nothing');
    return step.done === true ? step.value : undefined;
  }

  /** Adds everything that clients can read to a hash. Reads every row, so use it for checks only. */
  hashInto(hash: StateHash): void {
    const { revision, compactedTo } = this.store;
    const keyspace = new KeyspaceHash(this.store, { revision, scope: 'history' });
    keyspace.step(Number.POSITIVE_INFINITY);
    hash.number(revision);
    hash.number(compactedTo);
    hash.number(keyspace.sum);
  }

  /** Begins the hash of a revision. 0: the current one. */
  beginHash(atRevision: Revision, scope: HashScope = 'history'): KeyspaceHash | FailureOf<KeyspaceFailure> {
    const { revision, compactRevision } = this.store;
    const reason =
      atRevision > revision
        ? ({ code: 'revisionInFuture', currentRevision: revision } as const)
        : atRevision > 0 && atRevision < compactRevision
          ? ({ code: 'revisionCompacted', compactRevision } as const)
          : undefined;
    if (reason !== undefined) return { kind: 'failure', reason, revision };
    return new KeyspaceHash(this.store, { revision: atRevision > 0 ? atRevision : revision, scope });
  }

  /** Begins the revision of a log entry. The caller ends it with `finish` before it begins another one. */
  begin(index: LogIndex, meter: ApplyMeter): KeyspaceWrite {
    return new KeyspaceWrite(this.store, index, meter);
  }

  /** `entry`: from `begin`. */
  apply(entry: EntryInProgress, command: KeyspaceCommand): KeyspaceResult {
    const write = entry as KeyspaceWrite;
    switch (command.kind) {
      case 'put': {
        const reason = putFailure(this.store, command);
        return reason === undefined
          ? write.put(command)
          : { kind: 'failure', reason, revision: write.current };
      }
      case 'compact':
        return this.compact(write, command.revision);
      case 'deleteRange':
      case 'transaction':
        throw new Error(`${command.kind} is applied in steps`);
      default:
        return unreachable(command);
    }
  }

  /** Deletions and transactions may visit every key. */
  applyInSteps(
    entry: EntryInProgress,
    command: KeyspaceCommand,
  ): Generator<void, KeyspaceResult> | undefined {
    const write = entry as KeyspaceWrite;
    if (command.kind === 'deleteRange') return write.deleteRange(command);
    if (command.kind === 'transaction') return runTransaction(this.store, write, command);
    return undefined;
  }

  refusal(caller: Caller | undefined, command: KeyspaceCommand): Refusal | undefined {
    return this.rights.refusal(caller, command);
  }

  /**
   * Removes about `rowsMax` rows that compaction made unreachable. No read depends on how far this has come (S4).
   * @returns whether there is more to do
   */
  sweep(rowsMax: number): boolean {
    return this.compaction.step(rowsMax);
  }

  private compact(write: KeyspaceWrite, revision: Revision): KeyspaceResult {
    const { store } = this;
    if (revision <= store.compactedTo)
      return {
        kind: 'failure',
        reason: { code: 'revisionCompacted', compactRevision: store.compactRevision },
        revision: write.current,
      };
    if (revision > write.current)
      return {
        kind: 'failure',
        reason: { code: 'revisionInFuture', currentRevision: write.current },
        revision: write.current,
      };
    store.compactedBefore = store.compactedTo;
    store.compactedTo = revision;
    return { kind: 'compacted', revision: write.current };
  }
}
