/** Deletes a file for good: from the present, its versions, the trash and all snapshots (F16). */
import { present } from '../../state/present.ts';
import type { ChangeOutput } from '../model/blob-upkeep.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import { fileKey } from './file-edits.ts';
import type { RowSteps } from './file-parts.ts';
import { type BucketEdit, endOf, type NameRow, type TrashRow } from './file-tables.ts';
import { versionIdOf } from './file-versions.ts';
import { filePath, type NamePath } from './name-tree.ts';
import { endedKey, numberKey } from './row-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

/** One purge. It reads the whole trash of the bucket, and other requests to the store wait meanwhile. */
export class FilePurge {
  private readonly store: FileStoreParts;
  private readonly edit: BucketEdit;
  /** Data that loses its last name is dated at time 0, so the next sweep deletes it. */
  private readonly releasing: BucketEdit;
  /** By folder: the rows of the trash that own a removed folder. */
  private readonly owners = new Map<number, TrashRow>();
  /** The parts of the purged files. */
  private readonly parts = new Set<number>();
  private hasFound = false;
  private isKeptElsewhere = false;

  constructor(store: FileStoreParts, edit: BucketEdit) {
    this.store = store;
    this.edit = edit;
    this.releasing = { ...edit, nowMs: 0 };
  }

  *run(name: string): RowSteps<ChangeOutput<'purge'>> {
    const { tables, tree, versions, locks, events } = this.store;
    const { edit } = this;
    const { bucket } = edit;
    const key = fileKey(name);
    locks.check(edit, key, 'name', {});
    for (const [, { file }] of tables.versions.scan(numberKey(bucket.id) + endedKey(key))) {
      this.release(versions.take(bucket, key, file));
      events.removed(edit, key, versionIdOf(file));
      yield;
    }
    const current = tree.file(bucket, key);
    if (current !== undefined) {
      tree.set(edit, filePath(key), undefined, 'hidden');
      events.removed(edit, key, versionIdOf(current));
    }
    for (const [, row] of tables.trash.scan(numberKey(bucket.id))) {
      if (row.ownedFolder !== 0) this.owners.set(row.ownedFolder, row);
      yield;
    }
    yield* this.follow(bucket.id, filePath(key), Number.POSITIVE_INFINITY);
    if (!this.hasFound) throw new FileRefusal('noSuchKey', name);
    yield* this.purgeOtherNames();
    return { isKeptElsewhere: this.isKeptElsewhere };
  }

  /** Follows every meaning that the names of a path had before the revision `until`. */
  private *follow(folder: number, path: NamePath, until: number): RowSteps {
    const { tables, tree } = this.store;
    const owner = this.owners.get(folder);
    if (owner !== undefined) {
      const removal = { ...this.edit, revision: endOf(owner.historyKey), nowMs: owner.removedMs };
      tree.takeOutOfRemoved(removal, folder, path, until);
    }
    const name = present(path[0], 'a path has a name');
    const start = numberKey(folder) + endedKey(name);
    /** By folder: until when it had this name. */
    const inner = new Map<number, number>();
    for (const [end, row] of tables.history.scan(start)) {
      if (row.since >= until) break;
      if (path.length === 1) this.blank(start + end, row);
      else inner.set(row.folder, Math.min(until, endOf(end)));
      yield;
    }
    const row = tree.child(folder, name);
    if (row !== undefined && row.since < until) {
      if (path.length > 1) inner.set(row.folder, until);
      // The file went on with its folder, which has another name now.
      else this.hasFound = this.isKeptElsewhere = true;
    }
    for (const [next, end] of inner) yield* this.follow(next, path.slice(1), end);
  }

  /** Purges the same data under other keys, such as the one that it was moved from, if only the past has it. */
  private *purgeOtherNames(): RowSteps {
    const { parts, tables } = this.store;
    /** By part: the references that no row of the past explains. */
    const others = new Map<number, number>();
    for (const id of this.parts) {
      const count = parts.references(this.releasing, id);
      if (count > 0) others.set(id, count);
    }
    if (others.size === 0) return;
    const sharers = new Map<string, NameRow>();
    for (const { historyKey } of this.pastRows()) {
      const row = present(tables.history.get(historyKey), 'a name in the trash has its row in the history');
      for (const { id } of row.file?.parts ?? []) {
        const count = others.get(id);
        if (count === undefined) continue;
        others.set(id, count - 1);
        sharers.set(historyKey, row);
      }
      yield;
    }
    for (const [historyKey, row] of sharers) {
      if (row.file?.parts.every(({ id }) => others.get(id) === 0)) this.blank(historyKey, row);
      yield;
    }
    this.isKeptElsewhere ||= [...others.values()].some((count) => count > 0);
  }

  private *pastRows(): Generator<TrashRow> {
    const { trash, pinned, snapshots, deletedSnapshots } = this.store.tables;
    const id = numberKey(this.edit.bucket.id);
    for (const [, row] of trash.scan(id)) yield row;
    for (const [revision] of [...snapshots.scan(id), ...deletedSnapshots.scan(id)])
      for (const [, row] of pinned.scan(revision)) yield row;
  }

  /** The row stays until its trash expires, but is true at no revision. */
  private blank(historyKey: string, { file, sinceMs }: NameRow): void {
    if (file === undefined) return;
    this.store.tables.history.put(historyKey, {
      since: endOf(historyKey),
      sinceMs,
      folder: 0,
      file: undefined,
    });
    this.release(file);
  }

  private release({ parts }: NonNullable<NameRow['file']>): void {
    this.hasFound = true;
    this.store.parts.release(this.releasing, parts);
    for (const { id } of parts) this.parts.add(id);
  }
}
