/**
 * Moves, copies and removals of files and whole folders. Without versioning, moving a folder within its bucket or
 * removing it changes one name. Otherwise each file is written or removed, still in one revision (F11). Either way
 * each file has its events.
 */
import type { ChangeInput } from '../model/blob-upkeep.ts';
import type { CopyFiles, FileWritten, MoveFiles } from '../model/file-changes.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import type { FilePlace } from '../model/file-values.ts';
import {
  FOLDER_ATTRIBUTES_LENGTH_MAX,
  FOLDER_FILES_MAX,
  FOLDER_PARTS_MAX,
  KEY_BYTES_MAX,
} from '../model/limits.ts';
import { attributesLength, patched } from './file-attributes.ts';
import { checkCondition, fileKey, keepParent } from './file-edits.ts';
import type { RowSteps } from './file-parts.ts';
import type { BucketEdit, ChangeStamp, FileRow } from './file-tables.ts';
import { storedFile } from './file-versions.ts';
import { folderPath, isFolderName } from './name-tree.ts';
import { isRecentMove, rememberMove } from './recent-moves.ts';
import { type ByteText, checkedKey } from './row-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

/** A file, or a folder with everything below it. */
interface Subject {
  readonly edit: BucketEdit;
  readonly key: ByteText;
  readonly isFolder: boolean;
}

/** The files of a subject, by the rest of their keys. */
type Content = Map<ByteText, FileRow>;

export class FileMoves {
  private readonly store: FileStoreParts;

  constructor(store: FileStoreParts) {
    this.store = store;
  }

  *removeFolder(stamp: ChangeStamp, change: ChangeInput<'removeFolder'>): RowSteps {
    const folder = this.subject(stamp, change, true);
    if (!this.exists(folder)) throw new FileRefusal('noSuchKey', change.key);
    this.store.locks.check(folder.edit, folder.key, 'tree', change);
    this.checkRemovable(folder);
    yield* this.remove(folder);
    this.leave(folder, change.asMount);
  }

  *move(stamp: ChangeStamp, change: ChangeInput<'move'>): RowSteps<FileWritten> {
    const { token, from, to } = change;
    if (token === undefined) return yield* this.moveOnce(stamp, change);
    const move = JSON.stringify([token, from.bucket, from.key, to.bucket, to.key]);
    if (isRecentMove(this.store, stamp, move)) return { file: undefined, hasReplaced: false };
    const written = yield* this.moveOnce(stamp, change);
    rememberMove(this.store, stamp, move);
    return written;
  }

  private *moveOnce(stamp: ChangeStamp, change: MoveFiles): RowSteps<FileWritten> {
    const { tree, locks, versions } = this.store;
    const from = this.subject(stamp, change.from, change.isFolder);
    const to = this.subject(stamp, change.to, change.isFolder);
    const { bucket } = from.edit;
    if (!this.exists(from)) throw new FileRefusal('noSuchKey', change.from.key);
    checkCondition(change.from, from.isFolder ? {} : tree.file(bucket, from.key));
    this.checkApart(from, this.namesOf(to, change));
    locks.check(from.edit, from.key, from.isFolder ? 'tree' : 'name', change);
    const replaced = this.checkTarget(to, change);
    const isRename = bucket.id === to.edit.bucket.id && bucket.versioning === 'off';
    let file: FileWritten['file'];
    if (isRename && from.isFolder) yield* this.renameFolder(from, to, replaced);
    else {
      const content = yield* this.contentOf(from, undefined);
      if (!isRename) this.checkRoom(to, content, replaced);
      file = yield* this.write(to, content, replaced);
      if (from.isFolder) yield* this.remove(from);
      else versions.remove(from.edit, from.key, 'hidden');
    }
    this.leave(from, change.asMount);
    return { file, hasReplaced: replaced.length > 0 };
  }

  *copy(stamp: ChangeStamp, change: CopyFiles): RowSteps<FileWritten> {
    const from = this.subject(stamp, change.from, change.isFolder);
    const to = this.subject(stamp, change.to, change.isFolder);
    if (yield* this.undelete(from, to, change)) return { file: undefined, hasReplaced: false };
    const content = yield* this.copiedContent(from, change);
    if (change.at === undefined && (from.isFolder || change.asMount))
      this.checkApart(from, this.namesOf(to, change));
    const replaced = this.checkTarget(to, change);
    this.checkRoom(to, content, replaced);
    return { file: yield* this.write(to, content, replaced), hasReplaced: replaced.length > 0 };
  }

  /** Two moves may meet in the log, so only `apply` can tell that a folder would lie below itself (F15). */
  checkApart(from: Subject, targets: readonly Subject[]): void {
    if (targets.some((to) => contains(from, to) || contains(to, from))) throw new FileRefusal('intoItself');
  }

  /** Gives a removed folder of any size a free name in its bucket again. @returns false if the copy is no such case */
  private *undelete(from: Subject, to: Subject, change: CopyFiles): RowSteps<boolean> {
    const { tree, buckets } = this.store;
    const { bucket } = from.edit;
    const at = buckets.revisionAt(bucket, change.at);
    if (at === undefined || !from.isFolder || bucket.id !== to.edit.bucket.id || bucket.versioning !== 'off')
      return false;
    const row = tree.folder(bucket, from.key, at);
    // The root has no marker, so no other folder can become it.
    if (row === undefined || !tree.isWholeInTrash(row.folder, at) || (to.key === '' && from.key !== ''))
      return false;
    if (this.checkTarget(to, change).length > 0) return false;
    checkCondition(change.from, {});
    const { bytes, longest } = tree.sums(row);
    if (to.key.length + longest > KEY_BYTES_MAX) throw new FileRefusal('keyTooLong');
    buckets.checkQuota(bucket, bytes);
    this.checkAnnounceable(to, tree.sums(row).files);
    tree.takeFromTrash(row.folder);
    tree.set(to.edit, folderPath(to.key), row, 'hidden');
    yield* this.announce(to, 'created');
    return true;
  }

  private subject(stamp: ChangeStamp, place: FilePlace, isFolder = false): Subject {
    const edit = this.store.buckets.edit(stamp, place);
    if (isFolder && !isFolderName(place.key)) throw new FileRefusal('badKey', place.key);
    return { edit, key: isFolder ? checkedKey(place.key) : fileKey(place.key), isFolder };
  }

  private exists({ edit, key, isFolder }: Subject): boolean {
    const { tree } = this.store;
    return (isFolder ? tree.folder(edit.bucket, key) : tree.file(edit.bucket, key)) !== undefined;
  }

  /** In a mount, a name stands for both the file and the folder. */
  private namesOf(to: Subject, { asMount }: MoveFiles): Subject[] {
    if (!asMount || to.key === '') return [to];
    const name = to.key.replace(/\/$/, '');
    return [
      { edit: to.edit, key: name, isFolder: false },
      { edit: to.edit, key: `${name}/`, isFolder: true },
    ];
  }

  /** @returns what the change replaces */
  private checkTarget(to: Subject, change: MoveFiles): Subject[] {
    const { tree, locks } = this.store;
    const { edit } = to;
    if (change.asMount && !tree.hasParent(edit.bucket, to.key))
      throw new FileRefusal('noParent', change.to.key);
    const replaced = this.namesOf(to, change).filter((name) => this.exists(name));
    const [first] = replaced;
    checkCondition(change.to, first && (first.isFolder ? {} : tree.file(edit.bucket, first.key)));
    for (const { key, isFolder } of [to, ...replaced])
      locks.check(edit, key, isFolder ? 'tree' : 'name', change);
    for (const subject of replaced) this.checkRemovable(subject);
    return replaced;
  }

  private checkRemovable(subject: Subject): void {
    if (!subject.isFolder) return;
    const { tree } = this.store;
    const { bucket } = subject.edit;
    const { files } = tree.sums(tree.folder(bucket, subject.key));
    if (bucket.versioning !== 'off' && files > FOLDER_FILES_MAX) throw tooManyFiles();
    this.checkAnnounceable(subject, files);
  }

  private checkAnnounceable({ edit, key }: Subject, files: number): void {
    if (files > FOLDER_FILES_MAX && this.store.events.watches(edit, key)) throw tooManyFiles();
  }

  /** Makes the events of a folder that comes or goes as one name. */
  private *announce({ edit, key: prefix }: Subject, what: 'created' | 'removed'): RowSteps {
    const { tree, events } = this.store;
    if (!events.watches(edit, prefix)) return;
    for (const { key, row } of tree.walk(edit.bucket, { prefix, from: prefix })) {
      if (what === 'removed') events.removed(edit, key);
      else events.created(edit, key, { size: row?.file?.size, etag: row?.file?.etag, versionId: undefined });
      yield;
    }
  }

  private checkRoom(to: Subject, content: Content, replaced: readonly Subject[]): void {
    const { tree, buckets, versions } = this.store;
    const { bucket } = to.edit;
    let growthBytes = 0;
    for (const [rest, { size }] of content) {
      if (to.key.length + rest.length > KEY_BYTES_MAX) throw new FileRefusal('keyTooLong');
      growthBytes += size;
    }
    for (const { key, isFolder } of replaced)
      if (!isFolder) growthBytes -= versions.freedBytes(bucket, key);
      else if (bucket.versioning === 'off') growthBytes -= tree.sums(tree.folder(bucket, key)).bytes;
    buckets.checkQuota(bucket, growthBytes);
  }

  private *copiedContent(from: Subject, change: CopyFiles): RowSteps<Content> {
    const { buckets, versions } = this.store;
    const { bucket, nowMs } = from.edit;
    let content: Content = new Map();
    if (change.versionId === undefined)
      content = yield* this.contentOf(from, buckets.revisionAt(bucket, change.at));
    else {
      const version = versions.find(bucket, from.key, change.versionId);
      if (version?.isDeleteMarker !== false) throw new FileRefusal('noSuchVersion', change.from.key);
      content.set('', version.file);
    }
    if (content.size === 0) throw new FileRefusal('noSuchKey', change.from.key);
    checkCondition(change.from, from.isFolder ? {} : content.get(''));
    const attributes = from.isFolder ? undefined : change.attributes && patched(change.attributes);
    // A restored file gets a new time too, or caches that ask by time would keep the file that it replaces.
    for (const [rest, file] of content)
      content.set(rest, { ...file, modifiedMs: nowMs, attributes: attributes ?? file.attributes });
    return content;
  }

  private *contentOf(
    { edit: { bucket }, key: prefix, isFolder }: Subject,
    at: number | undefined,
  ): RowSteps<Content> {
    const { tree } = this.store;
    const content: Content = new Map();
    if (!isFolder) {
      const file = tree.file(bucket, prefix, at);
      return file === undefined ? content : content.set('', file);
    }
    let [length, parts] = [0, 0];
    for (const { key, row } of tree.walk(bucket, { prefix, from: prefix, at })) {
      yield;
      if (row?.file === undefined) continue;
      content.set(key.slice(prefix.length), row.file);
      length += attributesLength(row.file.attributes);
      if (this.store.isRevised()) parts += row.file.parts.length;
      if (
        content.size > FOLDER_FILES_MAX ||
        length > FOLDER_ATTRIBUTES_LENGTH_MAX ||
        parts > FOLDER_PARTS_MAX
      )
        throw tooManyFiles();
    }
    return content;
  }

  private *renameFolder(from: Subject, to: Subject, replaced: readonly Subject[]): RowSteps {
    const { tree } = this.store;
    const row = tree.folder(from.edit.bucket, from.key);
    if (to.key.length + tree.sums(row).longest > KEY_BYTES_MAX) throw new FileRefusal('keyTooLong');
    for (const subject of [from, to]) this.checkAnnounceable(subject, tree.sums(row).files);
    yield* this.clear(to, replaced);
    tree.set(to.edit, folderPath(to.key), row, 'hidden');
    yield* this.announce(to, 'created');
    yield* this.announce(from, 'removed');
    tree.set(from.edit, folderPath(from.key), undefined, 'hidden');
  }

  private *write(to: Subject, content: Content, replaced: readonly Subject[]): RowSteps<FileWritten['file']> {
    const { parts, versions } = this.store;
    // The root has no marker.
    if (to.key === '') content.delete('');
    // Before anything is replaced, which may be the source's last reference.
    for (const file of content.values()) {
      parts.share(file.parts);
      yield;
    }
    yield* this.clear(to, replaced);
    for (const [rest, file] of content) {
      const written = versions.write(to.edit, to.key + rest, file);
      if (!to.isFolder) return storedFile(written);
      yield;
    }
    return undefined;
  }

  /** Makes way for the target. A lock on its very name stays, for editors that save aside and move. */
  private *clear(to: Subject, replaced: readonly Subject[]): RowSteps {
    const { locks } = this.store;
    for (const subject of replaced) {
      if (subject.isFolder || subject.key !== to.key) yield* this.remove(subject);
      if (subject.isFolder) locks.endBelow(subject.edit, subject.key);
      if (subject.key !== to.key) locks.endOn(subject.edit, subject.key);
    }
  }

  private *remove(subject: Subject): RowSteps {
    const { edit, key: prefix, isFolder } = subject;
    const { tree, versions } = this.store;
    if (!isFolder) versions.remove(edit, prefix);
    else if (edit.bucket.versioning === 'off') {
      yield* this.announce(subject, 'removed');
      tree.set(edit, folderPath(prefix), undefined, 'trashed');
    } else
      for (const { key } of tree.walk(edit.bucket, { prefix, from: prefix })) {
        versions.remove(edit, key);
        yield;
      }
  }

  /** Tidies up where a name has gone. */
  private leave({ edit, key, isFolder }: Subject, asMount: boolean | undefined): void {
    this.store.locks.endOn(edit, key);
    if (isFolder) this.store.locks.endBelow(edit, key);
    if (asMount) keepParent(this.store, edit, key);
  }
}

function contains(outer: Subject, inner: Subject): boolean {
  if (outer.edit.bucket.id !== inner.edit.bucket.id) return false;
  return outer.isFolder ? inner.key.startsWith(outer.key) : inner.key === outer.key;
}

function tooManyFiles(): FileRefusal {
  return new FileRefusal(
    'tooLarge',
    `more than ${FOLDER_FILES_MAX} files, ${FOLDER_PARTS_MAX} parts or 64 MiB of attributes, in one step`,
  );
}
