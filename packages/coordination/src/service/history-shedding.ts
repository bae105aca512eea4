/**
 * Gives up history that automatic compaction would remove later, when the store is nearly full. Each round compacts the older half,
 * and waits until its space is free. So watchers that are not far behind go on.
 */
import { type Revision, revision } from '../state/values.ts';

export interface HistorySheddingParts {
  readonly revisions: () => { readonly revision: Revision; readonly compactRevision: Revision };
  /** Submits a compaction. `done` gets whether everything up to the revision is compacted now. */
  readonly compact: (upTo: Revision, done: (isCompacted: boolean) => void) => void;
  /** Calls back once compacted rows are removed, and that is durable. */
  readonly reclaim: (done: () => void) => void;
}

export class HistoryShedding {
  private readonly parts: HistorySheddingParts;
  /** Undefined while no round is under way. */
  private waiting: (() => void)[] | undefined;
  /** The compact revision when a round last ended. A client's compaction may not have freed its space yet. */
  private reclaimedTo = -1;

  constructor(parts: HistorySheddingParts) {
    this.parts = parts;
  }

  get isUnderWay(): boolean {
    return this.waiting !== undefined;
  }

  /** Begins a round, unless one is under way. @returns false if there is no history left, and then `done` is not called */
  shed(done: () => void): boolean {
    if (this.waiting !== undefined) {
      this.waiting.push(done);
      return true;
    }
    const { revision: current, compactRevision } = this.parts.revisions();
    if (this.reclaimedTo >= current) return false;
    const waiting = [done];
    this.waiting = waiting;
    const upTo = revision(Math.ceil((compactRevision + current) / 2));
    this.parts.compact(upTo, (isCompacted) =>
      this.parts.reclaim(() => {
        // After a failure, as without a leader, nothing waits for another round until there is a new revision.
        this.reclaimedTo = isCompacted ? upTo : current;
        this.waiting = undefined;
        for (const then of waiting) then();
      }),
    );
    return true;
  }
}
