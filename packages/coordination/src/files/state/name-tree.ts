/**
 * The names of all buckets, now and in the past. A folder's content hangs on its number, so one row moves or removes
 * all of it. A row that is replaced goes to the history with the span of revisions in which it was true.
 */
import { present } from '../../state/present.ts';
import { EndedNames } from './ended-names.ts';
import type { FileParts } from './file-parts.ts';
import {
  type BucketEdit,
  type BucketRow,
  type FileRow,
  type FileTables,
  type FolderSums,
  type NameRow,
  nextSerial,
  type TrashRow,
} from './file-tables.ts';
import { AFTER_ALL, type ByteText, endedKey, endedTextIn, numberKey, publicId } from './row-keys.ts';

/** The names that lead from a bucket to a file or folder. The first is that of the root folder. */
export type NamePath = readonly ByteText[];

/** Whether users find the old meaning of a name in the trash. A `hidden` folder is empty, or has another name now. */
export type NameFate = 'trashed' | 'hidden';

export interface WalkedName {
  readonly key: ByteText;
  /** Undefined: the name had no meaning at that revision. The caller counts these as work. */
  readonly row: NameRow | undefined;
}

export interface NameWalk {
  /** For a listing of the present that has begun at `at`. A key whose version was replaced and erased since must not be missing. */
  readonly showsErased?: boolean;
  readonly prefix: ByteText;
  /** The first key. Not below the prefix. */
  readonly from: ByteText;
  /** Undefined: now. */
  readonly at?: number | undefined;
  /** Gives the folders below the prefix instead of their content. */
  readonly isShallow?: boolean;
}

const NO_SUMS: FolderSums = { files: 0, bytes: 0, longest: 0 };

export function filePath(key: ByteText): NamePath {
  return `/${key}`.split('/').map((name, at, all) => (at < all.length - 1 ? `${name}/` : name));
}

export function folderPath(name: ByteText): NamePath {
  return filePath(name).slice(0, -1);
}

export function isFolderName(key: ByteText): boolean {
  return key === '' || key.endsWith('/');
}

/** The folder that has this file or folder. */
export function parentOf(key: ByteText): ByteText {
  return key.slice(0, key.slice(0, -1).lastIndexOf('/') + 1);
}

export class NameTree {
  /** The names that were looked up. Whoever measures work resets it. */
  lookups = 0;
  readonly ended = new EndedNames();
  private readonly tables: FileTables;
  private readonly parts: FileParts;

  constructor(tables: FileTables, parts: FileParts) {
    this.tables = tables;
    this.parts = parts;
  }

  file(bucket: BucketRow, key: ByteText, at?: number): FileRow | undefined {
    return this.shown(bucket, this.lookUp(bucket.id, filePath(key), at), at)?.file;
  }

  /** When the file got its key, by its own move or by that of a folder above it. */
  namedMs(bucket: BucketRow, key: ByteText, at?: number): number {
    let [folder, namedMs] = [bucket.id, 0];
    for (const name of filePath(key)) {
      const row = present(this.child(folder, name, at), 'only a file that exists has a time');
      // A later row of a file is that of new attributes, or of a version that was uncovered.
      const { file } = row;
      const isLater = file !== undefined && file.revision !== row.since;
      namedMs = Math.max(namedMs, isLater ? (file.movedMs ?? file.modifiedMs) : row.sinceMs);
      folder = row.folder;
    }
    return namedMs;
  }

  /** Hides a version from all of the past but the snapshots (F16). The mark expires with the trash that it hides. */
  erase(edit: BucketEdit, { serial }: FileRow): void {
    const row = { since: edit.revision, sinceMs: edit.nowMs, folder: 0, file: undefined };
    this.archive(
      edit,
      { folder: 0, name: publicId(serial), row },
      { shownAs: undefined, size: 0, ownedFolder: 0 },
    );
  }

  /** The row, unless it is that of an erased version and `at` is no snapshot. */
  shown(bucket: BucketRow, row: NameRow | undefined, at: number | undefined): NameRow | undefined {
    if (at === undefined || row?.file === undefined) return row;
    const { history, snapshots } = this.tables;
    const isErased = history.first(numberKey(0) + endedKey(publicId(row.file.serial))) !== undefined;
    return isErased && snapshots.get(numberKey(bucket.id, at)) === undefined ? undefined : row;
  }

  /** Undefined also for the root of an empty bucket. */
  folder(bucket: BucketRow, name: ByteText, at?: number): NameRow | undefined {
    return this.lookUp(bucket.id, folderPath(name), at);
  }

  hasParent(bucket: BucketRow, key: ByteText, at?: number): boolean {
    const parent = parentOf(key);
    return parent === '' || this.folder(bucket, parent, at) !== undefined;
  }

  child(folder: number, name: ByteText, at?: number): NameRow | undefined {
    this.lookups++;
    const row = this.tables.names.get(numberKey(folder) + name);
    if (at === undefined || (row !== undefined && row.since <= at)) return row;
    const past = this.tables.history.first(numberKey(folder) + endedKey(name), numberKey(at + 1))?.[1];
    return past !== undefined && past.since <= at ? past : undefined;
  }

  sums(row: Pick<NameRow, 'folder' | 'file'> | undefined): FolderSums {
    if (row === undefined) return NO_SUMS;
    if (row.file !== undefined) return { files: 1, bytes: row.file.size, longest: 0 };
    return this.tables.folders.get(numberKey(row.folder)) ?? NO_SUMS;
  }

  /** In the order of the keys' bytes. */
  *walk(bucket: BucketRow, walk: NameWalk): Generator<WalkedName> {
    const root = this.folder(bucket, '', walk.at);
    if (root === undefined) return;
    for (const { key, row } of this.walkFolder(root.folder, '', walk)) {
      if (!key.startsWith(walk.prefix)) return;
      yield { key, row: walk.showsErased ? row : this.shown(bucket, row, walk.at) };
    }
  }

  /**
   * Gives a name a meaning, or none. Makes the folders above it, and removes those that become empty. The caller hands
   * over a reference to the parts of a file.
   */
  set(
    edit: BucketEdit,
    path: NamePath,
    meaning: Pick<NameRow, 'folder' | 'file'> | undefined,
    fate: NameFate,
  ): void {
    this.setBelow(edit, { top: edit.bucket.id, path }, meaning, fate);
    this.tables.moments.put(numberKey(edit.bucket.id, Math.floor(edit.nowMs / 1000)), edit.revision);
  }

  /** Moves a file from a removed folder to the history, if it was there before `until`. Views of the past stay the same. */
  takeOutOfRemoved(removal: BucketEdit, top: number, path: NamePath, until: number): void {
    const row = this.lookUp(top, path, undefined);
    if (row?.file === undefined || row.since >= until) return;
    this.setBelow(removal, { top, path }, undefined, 'hidden');
    if (this.addToSums(top, { files: -1, bytes: -row.file.size, longest: 0 }) === 0)
      this.tables.wholeFolders.remove(numberKey(top));
  }

  /** Leaves the sums of `top` to the caller. */
  private setBelow(
    edit: BucketEdit,
    { top, path }: { top: number; path: NamePath },
    meaning: Pick<NameRow, 'folder' | 'file'> | undefined,
    fate: NameFate,
  ): void {
    /** The names of the folders on the way, from the top. */
    const above: { folder: number; name: ByteText }[] = [];
    let folder = top;
    for (const name of path.slice(0, -1)) {
      above.push({ folder, name });
      folder = this.enter(edit, folder, name);
    }
    const place = { folder, name: present(path.at(-1), 'a path has a name') };
    const removed = this.retire(edit, place, fate === 'trashed' ? path.slice(1).join('') : undefined);
    if (meaning !== undefined)
      this.tables.names.put(numberKey(place.folder) + place.name, {
        ...meaning,
        since: edit.revision,
        sinceMs: edit.nowMs,
      });
    const added = this.sums(meaning);
    let { longest } = added;
    let inner = place;
    for (const outer of above.reverse()) {
      longest += inner.name.length;
      const change = { files: added.files - removed.files, bytes: added.bytes - removed.bytes, longest };
      if (this.addToSums(inner.folder, change) === 0) this.retire(edit, outer, undefined);
      inner = outer;
    }
  }

  /** Moves a row from the present to the history, where it ends at the edit's revision. */
  archive(
    { bucket, revision, nowMs }: BucketEdit,
    { folder, name, row }: { folder: number; name: ByteText; row: NameRow },
    trash: Omit<TrashRow, 'historyKey' | 'removedMs'>,
  ): void {
    const historyKey = numberKey(folder) + endedKey(name) + numberKey(revision);
    this.tables.names.remove(numberKey(folder) + name);
    this.tables.history.put(historyKey, row);
    this.ended.add(folder, name, revision);
    const trashKey = numberKey(bucket.id, nowMs, nextSerial(this.tables));
    if (trash.ownedFolder !== 0 && trash.shownAs !== undefined)
      this.tables.wholeFolders.put(numberKey(trash.ownedFolder), trashKey);
    this.tables.trash.put(trashKey, {
      ...trash,
      historyKey,
      removedMs: nowMs,
    });
  }

  /** Whether the folder lies in the trash exactly as it was at that revision. */
  isWholeInTrash(folder: number, at: number): boolean {
    const trashKey = this.tables.wholeFolders.get(numberKey(folder));
    return (
      trashKey !== undefined &&
      present(this.tables.trash.get(trashKey), 'a whole folder has its row in the trash').historyKey.endsWith(
        numberKey(at + 1),
      )
    );
  }

  /** The caller gives the folder a name again. */
  takeFromTrash(folder: number): void {
    const { wholeFolders, trash } = this.tables;
    const trashKey = present(wholeFolders.get(numberKey(folder)), 'only a whole folder leaves the trash');
    wholeFolders.remove(numberKey(folder));
    trash.put(trashKey, {
      ...present(trash.get(trashKey), 'a whole folder has its row in the trash'),
      shownAs: undefined,
      ownedFolder: 0,
    });
  }

  private lookUp(top: number, path: NamePath, at: number | undefined): NameRow | undefined {
    let row: NameRow | undefined;
    for (const name of path) {
      row = this.child(row?.folder ?? top, name, at);
      if (row === undefined) break;
    }
    return row;
  }

  /** @returns the folder of that name, which is made if it is missing */
  private enter({ revision, nowMs }: BucketEdit, parent: number, name: ByteText): number {
    const known = this.child(parent, name);
    if (known !== undefined) return known.folder;
    const folder = nextSerial(this.tables);
    this.tables.names.put(numberKey(parent) + name, {
      since: revision,
      sinceMs: nowMs,
      folder,
      file: undefined,
    });
    return folder;
  }

  /** @returns the number of files below the folder */
  private addToSums(folder: number, change: FolderSums): number {
    const { folders } = this.tables;
    const key = numberKey(folder);
    const sums = folders.get(key) ?? NO_SUMS;
    const files = sums.files + change.files;
    if (files === 0) folders.remove(key);
    else
      folders.put(key, {
        files,
        bytes: sums.bytes + change.bytes,
        longest: Math.max(sums.longest, change.longest),
      });
    return files;
  }

  /** Ends the meaning of a name, if it has one. @returns what it stood for */
  private retire(
    edit: BucketEdit,
    { folder, name }: { folder: number; name: ByteText },
    shownAs: ByteText | undefined,
  ): FolderSums {
    const row = this.child(folder, name);
    if (row === undefined) return NO_SUMS;
    const sums = this.sums(row);
    if (row.since < edit.revision) {
      const ownedFolder = shownAs === undefined ? 0 : row.folder;
      this.archive(edit, { folder, name, row }, { shownAs, size: sums.bytes, ownedFolder });
    } else {
      // No revision has shown this row.
      this.tables.names.remove(numberKey(folder) + name);
      this.parts.release(edit, row.file?.parts ?? []);
    }
    return sums;
  }

  private *walkFolder(folder: number, base: ByteText, walk: NameWalk): Generator<WalkedName> {
    const rest = walk.from.startsWith(base) ? walk.from.slice(base.length) : '';
    const first = rest.includes('/') ? rest.slice(0, rest.indexOf('/') + 1) : rest;
    const names =
      walk.at === undefined
        ? this.tables.names.scan(numberKey(folder), first)
        : this.pastNames(folder, first, walk.at, this.formerNames(folder, first, walk));
    for (const [name, row] of names) {
      const key = base + name;
      const isEntered =
        row !== undefined && row.file === undefined && (!walk.isShallow || walk.prefix.startsWith(key));
      if (isEntered) yield* this.walkFolder(row.folder, key, walk);
      else yield { key, row };
    }
  }

  /** The names in the history that may have had a meaning at the walk's revision. */
  private *formerNames(
    folder: number,
    first: ByteText,
    { at = 0, showsErased }: NameWalk,
  ): Generator<ByteText, void> {
    // Only for a listing. Members know different lists, and a change must take the same steps on all of them.
    const ended = showsErased ? this.ended.after(at, folder) : undefined;
    if (ended !== undefined) return yield* ended.filter((name) => name >= first);
    for (let from = endedKey(first); ; ) {
      const found = this.tables.history.first(numberKey(folder), from);
      if (found === undefined) return;
      const name = endedTextIn(found[0]);
      yield name;
      from = endedKey(name) + AFTER_ALL;
    }
  }

  /** Merges the names of the present with those of the history. */
  private *pastNames(
    folder: number,
    first: ByteText,
    at: number,
    formerNames: Iterator<ByteText, void>,
  ): Generator<readonly [ByteText, NameRow | undefined]> {
    const present = this.tables.names.scan(numberKey(folder), first);
    let former = formerNames.next().value ?? AFTER_ALL;
    let current = present.next();
    while (!current.done || former !== AFTER_ALL) {
      if (!current.done && current.value[0] < former) {
        const [name, row] = current.value;
        yield [name, row.since <= at ? row : undefined];
        current = present.next();
      } else {
        yield [former, this.child(folder, former, at)];
        if (!current.done && current.value[0] === former) current = present.next();
        former = formerNames.next().value ?? AFTER_ALL;
      }
    }
  }
}
