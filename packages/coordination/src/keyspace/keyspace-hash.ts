/**
 * A hash of the keyspace at a revision, with its history or of the state alone. It ignores rows that are compacted
 * but not removed yet, so that it does not depend on the member's sweep (S4). It is computed in steps between other
 * work. Later changes do not affect it. After a compaction or a restore it begins again.
 */
import { TABLE } from '../backend/backend.ts';
import { StateHash } from '../state/state-hash.ts';
import { ALL_AFTER, type Key, key, type Revision } from '../state/values.ts';
import type { ChangePlace } from './key-entry.ts';
import { rowKey } from './row.ts';
import type { KeyspaceStore } from './store.ts';

/** Before all keys. */
const FIRST_KEY = key('');

/**
 * `history`: the state at the last compaction and every change since. `state`: what a range reads at the revision.
 * Compactions up to the revision change the hash of `history` but not that of `state`.
 */
export type HashScope = 'history' | 'state';

export interface HashPlan {
  readonly revision: Revision;
  readonly scope: HashScope;
}

export class KeyspaceHash {
  readonly revision: Revision;
  private readonly scope: HashScope;
  private readonly store: KeyspaceStore;
  private state = new StateHash();
  /** The store's last compaction and number of loads when the hash began. If one of them changes, the hash begins again. */
  private compacted: number;
  private loads: number;
  /** The next key to hash. */
  private nextKey: Key = FIRST_KEY;
  /** The changes of the key before `nextKey`, from `nextChange` on still to be hashed. */
  private changes: readonly ChangePlace[] = [];
  private nextChange = 0;

  /** The revision must not be compacted or in the future. */
  constructor(store: KeyspaceStore, { revision, scope }: HashPlan) {
    this.store = store;
    this.revision = revision;
    this.scope = scope;
    this.compacted = store.compactedTo;
    this.loads = store.loads;
  }

  /** The compaction at which the hashed history begins. -1: there was none. */
  get compactedTo(): number {
    return this.compacted;
  }

  /** The hash in 32 bits, once `step` has returned `whole`. */
  get sum(): number {
    return this.state.sum;
  }

  /** Hashes up to `rowsMax` rows. @returns `compacted` if a compaction above the revision happened meanwhile */
  step(rowsMax: number): 'more' | 'awaitsRows' | 'whole' | 'compacted' {
    const { store } = this;
    if (store.compactedTo !== this.compacted || store.loads !== this.loads) this.restart();
    if (store.compactRevision > this.revision) return 'compacted';
    if ((store.tombstones.firstMissing(0)?.revision ?? Number.POSITIVE_INFINITY) <= this.revision)
      return 'awaitsRows';
    let rows = this.takeChanges(rowsMax);
    if (rows >= rowsMax) return 'more';
    for (const entry of store.index.entries({ from: this.nextKey, to: ALL_AFTER })) {
      this.changes = entry.changesFrom(this.fromRevision);
      this.nextChange = 0;
      this.nextKey = key(`${entry.key}\0`);
      // Each key counts as a row even if none is hashed, so that a step ends in any keyspace.
      rows += 1 + this.takeChanges(rowsMax - rows);
      if (rows >= rowsMax) return 'more';
    }
    return 'whole';
  }

  /** The hash begins with the state at this revision. */
  private get fromRevision(): Revision {
    return this.scope === 'state' ? this.revision : this.store.compactRevision;
  }

  private restart(): void {
    this.state = new StateHash();
    this.compacted = this.store.compactedTo;
    this.loads = this.store.loads;
    this.nextKey = FIRST_KEY;
    this.changes = [];
    this.nextChange = 0;
  }

  /** Hashes changes of the current key. @returns how many rows it hashed */
  private takeChanges(rowsMax: number): number {
    const { fromRevision } = this;
    const { backend } = this.store;
    let rows = 0;
    for (; this.nextChange < this.changes.length && rows < rowsMax; this.nextChange++) {
      const change = this.changes[this.nextChange]!;
      if (change.revision > this.revision) {
        this.nextChange = this.changes.length;
        break;
      }
      if (change.version === 0 && change.revision < fromRevision) continue;
      rows++;
      const place = rowKey(change.revision, change.sub);
      const row = backend.get(TABLE.revisions, place);
      this.state.bytes(place);
      if (row !== undefined) this.state.bytes(row);
    }
    return rows;
  }
}
