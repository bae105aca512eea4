/**
 * A hash of the keyspace at a revision, with its history or of the state alone. It ignores rows that are compacted
 * but not removed yet, so that it does not depend on the member's sweep (S4). It is computed in steps between other
 * work. Later changes do not affect it. After a compaction or a restore it begins again.
 */
import { TABLE } from '../backend/backend.ts';
import { StateHash } from '../state/state-hash.ts';
import { ALL_AFTER, type Key, key, type Revision } from '../state/values.ts';
import type { ChangePlace, KeyEntry } from './key-entry.ts';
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
  /** The key at which the next step begins. */
  private nextKey: Key = FIRST_KEY;
  /** Its next change. Undefined: none of its changes is hashed yet. */
  private nextChange: ChangePlace | undefined;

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
    if (store.isUnloaded) return 'awaitsRows';
    if (store.compactedTo !== this.compacted || store.loads !== this.loads) this.restart();
    if (store.compactRevision > this.revision) return 'compacted';
    if ((store.tombstones.firstMissing(0)?.revision ?? Number.POSITIVE_INFINITY) <= this.revision)
      return 'awaitsRows';
    let rows = 0;
    for (const entry of store.index.entries({ from: this.nextKey, to: ALL_AFTER })) {
      let change = this.nextChange ?? this.firstChangeOf(entry);
      this.nextChange = undefined;
      for (; change !== undefined && change.revision <= this.revision; change = entry.changeAfter(change)) {
        if (rows++ >= rowsMax) return this.pause(entry.key, change);
        this.hashRow(change);
      }
      // Each key counts as a row even if none is hashed, so that a step ends in any keyspace.
      if (++rows >= rowsMax) return this.pause(key(`${entry.key}\0`), undefined);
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
    this.nextChange = undefined;
  }

  private pause(nextKey: Key, change: ChangePlace | undefined): 'more' {
    this.nextKey = nextKey;
    // An entry stands for its last change, and may get another.
    this.nextChange = change && { revision: change.revision, sub: change.sub, version: change.version };
    return 'more';
  }

  /** An earlier deletion does not count, because the sweep may have removed it. */
  private firstChangeOf(entry: KeyEntry): ChangePlace | undefined {
    const { fromRevision: revision } = this;
    const change = entry.changeAt(revision);
    if (change !== undefined && (change.version > 0 || change.revision === revision)) return change;
    return entry.changeAfter({ revision, sub: Number.POSITIVE_INFINITY });
  }

  private hashRow({ revision, sub }: ChangePlace): void {
    const place = rowKey(revision, sub);
    const row = this.store.backend.get(TABLE.revisions, place);
    this.state.bytes(place);
    if (row !== undefined) this.state.bytes(row);
  }
}
