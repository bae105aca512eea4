/**
 * Removes the rows that compactions made unreachable, in small steps. It visits only keys with history, so its cost
 * depends on the garbage, not on the size of the keyspace. After a restart it begins again and does not find what it
 * removed before.
 */
import type { KeyspaceStore } from './store.ts';

export class CompactionSweep {
  private readonly store: KeyspaceStore;
  /** All rows are removed that compactions up to this revision made unreachable. */
  private sweptRevision = 0;
  /** The compact revision at the start of the current sweep. */
  private target = 0;
  private isSweeping = false;
  /** Rows that the current sweep has removed. */
  private removed = 0;
  /** The compact revision when the store was loaded. It is swept again, which usually finds nothing. */
  private loadedRevision = 0;
  /** Entries that this sweep still has to visit. It ignores those that get history meanwhile, or it might never end. */
  private left = 0;

  constructor(store: KeyspaceStore) {
    this.store = store;
  }

  /** Begins again, after the store was loaded. */
  restart(): void {
    this.sweptRevision = 0;
    this.isSweeping = false;
    this.loadedRevision = this.store.compactRevision;
  }

  /** Visits or removes about `rowsMax` rows. @returns whether there is more to do */
  step(rowsMax: number): boolean {
    if (!this.isSweeping) {
      if (this.sweptRevision >= this.store.compactRevision) return false;
      this.target = this.store.compactRevision;
      this.isSweeping = true;
      this.left = this.store.index.withHistoryCount;
      this.removed = 0;
    }
    for (let work = 0; work < rowsMax; ) {
      if (this.left-- === 0) {
        this.isSweeping = false;
        this.sweptRevision = this.target;
        if (this.removed > 0 || this.target > this.loadedRevision) this.store.tally.compactions++;
        return this.sweptRevision < this.store.compactRevision;
      }
      const rows = this.store.compactNextKey();
      this.removed += rows;
      this.store.tally.rowsCompacted += rows;
      work += 1 + rows;
    }
    return true;
  }
}
