/**
 * Removes the rows that compactions made unreachable, in small steps. A sweep first takes their places out of the index. It visits only
 * keys with history, so its cost depends on the garbage, not on the size of the keyspace. Then it removes the rows in the order of the
 * table. So each page of the store is written once, and a tombstone outlives the rows that it hides.
 *
 * After a restart the sweep begins again, and does not find what it removed before.
 */
import { SortedPairs } from '../order/sorted-pairs.ts';
import type { KeyspaceStore } from './store.ts';

/** A row counts as a neighbour of the one before if no more rows than this lie between them. */
const RUN_GAP_MAX = 1;

interface Sweep {
  /** The kept revision at its start. */
  readonly target: number;
  /** The revisions and sub-revisions of rows that are to be removed. */
  readonly places: SortedPairs;
  /** Entries that it still has to visit. It ignores those that get history meanwhile, or it might never end. */
  entriesLeft: number;
  /** The changes of the next entry that are in `places` already. One key may have millions. */
  changesTaken: number;
  hasRemoved: boolean;
}

export class CompactionSweep {
  private readonly store: KeyspaceStore;
  /** All rows are removed that compactions up to this revision made unreachable. */
  private sweptRevision = 0;
  /** The compact revision when the store was loaded. It is swept again, which usually finds nothing. */
  private loadedRevision = 0;
  private sweep: Sweep | undefined;
  private lastRemoved = { rank: 0, number: 0 };

  constructor(store: KeyspaceStore) {
    this.store = store;
  }

  /** Begins again, after the store was loaded. */
  restart(): void {
    this.sweptRevision = 0;
    this.sweep = undefined;
    this.loadedRevision = this.store.compactRevision;
  }

  get isDue(): boolean {
    return this.sweptRevision < this.store.compactRevision;
  }

  /** Visits or removes about `rowsMax` rows. @returns whether there is more to do */
  step(rowsMax: number): boolean {
    const { keptRevision, index, tally } = this.store;
    if (this.sweptRevision >= keptRevision) return false;
    this.sweep ??= {
      target: keptRevision,
      places: new SortedPairs(),
      entriesLeft: index.withHistoryCount,
      changesTaken: 0,
      hasRemoved: false,
    };
    const { sweep } = this;
    let rows = 0;
    while (rows < rowsMax && sweep.entriesLeft > 0) rows += this.takePlaces(sweep, rowsMax - rows);
    this.removeRows(sweep, rowsMax - rows);
    if (sweep.entriesLeft > 0 || sweep.places.size > 0) return true;
    this.sweep = undefined;
    this.sweptRevision = sweep.target;
    if (sweep.hasRemoved || sweep.target > this.loadedRevision) tally.compactions++;
    return this.sweptRevision < keptRevision;
  }

  /** Of the next entry. @returns the work, in rows */
  private takePlaces(sweep: Sweep, rowsMax: number): number {
    const { index } = this.store;
    const entry = index.nextToCompact();
    const count = entry.unreachableCount(sweep.target);
    const rows = Math.min(count - sweep.changesTaken, rowsMax);
    for (let row = 0; row < rows; row++) {
      const { revision, sub } = entry.changeNumbered(sweep.changesTaken++);
      sweep.places.add(revision, sub);
    }
    if (sweep.changesTaken === count) {
      index.compactNext(count);
      sweep.entriesLeft--;
      sweep.changesTaken = 0;
    }
    return Math.max(1, rows);
  }

  private removeRows(sweep: Sweep, rowsMax: number): void {
    const { tally } = this.store;
    for (const place of sweep.places.takeFirst(rowsMax)) {
      const { rank: revision, number: sub } = place;
      const last = this.lastRemoved;
      const gap = revision === last.rank ? sub - last.number - 1 : revision - last.rank - 1 + sub;
      if (gap > RUN_GAP_MAX) tally.runsCompacted++;
      tally.rowsCompacted++;
      this.store.removeRow(revision, sub);
      this.lastRemoved = place;
      sweep.hasRemoved = true;
    }
  }
}
