/**
 * Ends what has expired: trash, uploads, locks, tokens of moves, and data without a name. All steps here yield *before* each change and
 * leave a sound state there. So a command may stop after any number of them, and the first tells whether work is due.
 */
import { present } from '../../state/present.ts';
import { BATCH_MAX, TRASH_MIN_MS, UNNAMED_MS, UPLOAD_MS } from '../model/limits.ts';
import type { RowSteps } from './file-parts.ts';
import { type BucketEdit, type ChangeStamp, endOf, nextSerial, type TrashRow } from './file-tables.ts';
import type { FileUploads } from './file-uploads.ts';
import { forgetMoves } from './recent-moves.ts';
import { numberIn, numberKey } from './row-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

const FOR_EVER = Number.POSITIVE_INFINITY;

export class FileSweep {
  private readonly store: FileStoreParts;
  private readonly uploads: FileUploads;

  constructor(store: FileStoreParts, uploads: FileUploads) {
    this.store = store;
    this.uploads = uploads;
  }

  isDue(nowMs: number): boolean {
    return this.everything({ revision: 0, nowMs }).next().done !== true;
  }

  *sweep(stamp: ChangeStamp): RowSteps {
    yield* oneBatch(this.everything(stamp));
  }

  *emptyTrash(edit: BucketEdit, untilMs: number): RowSteps<{ isDone: boolean }> {
    // Freeing comes first too, so that a full disk gets room before a large trash is through.
    const { parts } = this.store;
    const isDone =
      (yield* oneBatch(parts.free(edit.bucket.id, FOR_EVER))) &&
      (yield* oneBatch(this.past(edit, untilMs))) &&
      (yield* oneBatch(parts.free(edit.bucket.id, FOR_EVER)));
    return { isDone };
  }

  private *everything(stamp: ChangeStamp): RowSteps {
    const { tables, parts, locks } = this.store;
    const { nowMs } = stamp;
    yield* locks.expire(nowMs);
    yield* forgetMoves(this.store, nowMs);
    for (const [, bucket] of tables.buckets.scan()) {
      yield* parts.free(bucket.id, nowMs - UNNAMED_MS);
      yield* this.uploads.expire({ ...stamp, bucket }, nowMs - UPLOAD_MS);
      yield* this.past({ ...stamp, bucket }, nowMs - Math.max(bucket.trashMs, TRASH_MIN_MS));
    }
    for (const [id, bucket] of tables.deletedBuckets.scan()) {
      yield* this.uploads.expire({ ...stamp, bucket }, FOR_EVER);
      yield* this.past({ ...stamp, bucket }, FOR_EVER);
      yield* parts.free(bucket.id, FOR_EVER);
      yield;
      for (const [second] of tables.moments.scan(id)) tables.moments.remove(id + second);
      tables.deletedBuckets.remove(id);
    }
  }

  /** Gives up the bucket's past until that time, except for its snapshots. */
  private *past(edit: BucketEdit, untilMs: number): RowSteps {
    const { trash } = this.store.tables;
    const id = numberKey(edit.bucket.id);
    yield* this.unpin(edit);
    // Row by row, because taking a folder apart adds rows behind its own.
    for (let found = trash.first(id); found !== undefined; found = trash.first(id, found[0])) {
      const [key, row] = found;
      if (row.removedMs > untilMs) break;
      if (row.ownedFolder !== 0) yield* this.takeApart(edit, row);
      yield;
      trash.remove(id + key);
      this.forgetOrPin(edit, row);
    }
    yield* this.forgetMoments(edit, untilMs);
  }

  /** Treats each name in a removed folder as removed with it. Views of the past stay the same. */
  private *takeApart(
    { bucket }: BucketEdit,
    { ownedFolder: folder, historyKey, removedMs }: TrashRow,
  ): RowSteps {
    const { tables, tree } = this.store;
    const removal = { bucket, revision: endOf(historyKey), nowMs: removedMs };
    for (const [name, row] of tables.names.scan(numberKey(folder))) {
      yield;
      tables.wholeFolders.remove(numberKey(folder));
      tree.archive(removal, { folder, name, row }, { shownAs: undefined, size: 0, ownedFolder: row.folder });
    }
  }

  private forgetOrPin(edit: BucketEdit, trashed: TrashRow): void {
    const { tables, buckets, parts } = this.store;
    const { since, file } = present(
      tables.history.get(trashed.historyKey),
      'a name in the trash has its row in the history',
    );
    const until = endOf(trashed.historyKey);
    if (trashed.ownedFolder !== 0) tables.folders.remove(numberKey(trashed.ownedFolder));
    buckets.raiseHorizon(edit.bucket, until);
    const snapshot = tables.snapshots.first(numberKey(edit.bucket.id), numberKey(since))?.[1];
    if (snapshot !== undefined && snapshot.revision < until) {
      tables.pinned.put(numberKey(snapshot.revision, nextSerial(tables)), { ...trashed, ownedFolder: 0 });
      return;
    }
    tables.history.remove(trashed.historyKey);
    parts.release(edit, file?.parts ?? []);
  }

  private *unpin(edit: BucketEdit): RowSteps {
    const { deletedSnapshots, pinned } = this.store.tables;
    const id = numberKey(edit.bucket.id);
    for (const [revision] of deletedSnapshots.scan(id)) {
      for (const [serial, row] of pinned.scan(revision)) {
        yield;
        pinned.remove(revision + serial);
        this.forgetOrPin(edit, row);
      }
      yield;
      deletedSnapshots.remove(id + revision);
    }
  }

  /** Keeps the last moment until that time, which tells how the bucket was then. */
  private *forgetMoments({ bucket }: BucketEdit, untilMs: number): RowSteps {
    const { tables, buckets } = this.store;
    let previous: string | undefined;
    for (const [second, revision] of tables.moments.scan(numberKey(bucket.id))) {
      if ((numberIn(second, 0) + 1) * 1000 > untilMs) return;
      if (previous !== undefined) {
        yield;
        tables.moments.remove(numberKey(bucket.id) + previous);
        buckets.raiseHorizon(bucket, revision);
      }
      previous = second;
    }
  }
}

/** @returns whether the steps have ended */
function* oneBatch(steps: RowSteps): RowSteps<boolean> {
  for (let count = 0; count < BATCH_MAX; count++) {
    if (steps.next().done) return true;
    yield;
  }
  return false;
}
