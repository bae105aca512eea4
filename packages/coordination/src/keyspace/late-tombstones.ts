/**
 * The rows of large deletions. Such a deletion takes effect at once, in the index. Its rows follow in the background, oldest first, so
 * that the entries behind it in the log need not wait. Whatever reads or commits those rows waits for them.
 */
import { assert } from '@synod/consensus';
import { type Backend, TABLE } from '../backend/backend.ts';
import { ALL_AFTER, type Revision } from '../state/values.ts';
import type { KeyEntry } from './key-entry.ts';
import type { DeletedRun, KeyIndex } from './key-index.ts';
import { encodeTombstoneRow, type RowPlace, rowKey } from './row.ts';

interface LargeDeletion extends RowPlace {
  /** Of the first row that is missing. */
  sub: number;
  /** Those without rows, the last one first. */
  readonly runs: DeletedRun[];
}

export class LateTombstones {
  private readonly backend: Backend;
  private readonly index: KeyIndex;
  /** Oldest first. */
  private readonly deletions: LargeDeletion[] = [];

  constructor(backend: Backend, index: KeyIndex) {
    this.backend = backend;
    this.index = index;
  }

  get areWritten(): boolean {
    return this.deletions.length === 0;
  }

  /** The first row of this or a later revision that is not written yet. */
  firstMissing(fromRevision: number): RowPlace | undefined {
    return this.deletions.find(({ revision }) => revision >= fromRevision);
  }

  add(revision: Revision, sub: number, runs: readonly DeletedRun[]): void {
    this.deletions.push({ revision, sub, runs: runs.toReversed() });
  }

  /** Writes about `rowsMax` rows. */
  write(rowsMax: number): void {
    for (let rows = 0; rows < rowsMax && !this.areWritten; ) {
      const deletion = this.deletions[0]!;
      const { from, count } = deletion.runs.pop()!;
      const end = deletion.sub + count;
      // Later entries of the log may have changed these keys, and added others between them.
      for (const entry of this.index.entries({ from, to: ALL_AFTER })) {
        if (!hasChange(entry, deletion)) continue;
        this.backend.put(
          TABLE.revisions,
          rowKey(deletion.revision, deletion.sub),
          encodeTombstoneRow(entry.key),
        );
        if (++deletion.sub === end) break;
      }
      assert(deletion.sub === end, 'the index has every change of a large deletion');
      rows += count;
      if (deletion.runs.length === 0) this.deletions.shift();
    }
  }
}

function hasChange(entry: KeyEntry, { revision, sub }: RowPlace): boolean {
  const change = entry.changeAfter({ revision, sub: sub - 1 });
  return change?.revision === revision && change.sub === sub;
}
