/** Looks up and lists files, versions and trash. Each answer takes a bounded amount of work. */

import { present } from '../../state/present.ts';
import { fromUtf8 } from '../../state/utf8.ts';
import type { QuestionInput, QuestionOutput } from '../model/blob-upkeep.ts';
import type { FileFound, FileListing, FileLookup } from '../model/file-questions.ts';
import {
  type FilePart,
  type ListedName,
  type ListedVersion,
  NULL_VERSION,
  type StoredFile,
  type StoredFolder,
  type TrashedName,
} from '../model/file-values.ts';
import { PAGE_ATTRIBUTES_LENGTH_MAX, PAGE_ENTRIES_MAX, QUESTION_ROWS_MAX } from '../model/limits.ts';
import { attributesLength } from './file-attributes.ts';
import { type BucketRow, endOf, type FileRow, type NameRow, type VersionRow } from './file-tables.ts';
import { storedFile, versionKey } from './file-versions.ts';
import { isFolderName } from './name-tree.ts';
import {
  AFTER_ALL,
  type ByteText,
  checkedKey,
  endedTextIn,
  numberKey,
  serialOf,
  toByteText,
} from './row-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

const NO_PARTS: readonly FilePart[] = [];
const NEWEST = Number.MAX_SAFE_INTEGER;

const WALK_GIVES_FILES = 'a walk through the present names gives only files';

export class FileListings {
  private readonly store: FileStoreParts;

  constructor(store: FileStoreParts) {
    this.store = store;
  }

  find(question: FileLookup, nowMs: number): FileFound {
    const { buckets, tree, versions, locks } = this.store;
    const bucket = buckets.named(question.bucket);
    const key = checkedKey(question.key);
    const at = buckets.revisionAt(bucket, question.at);
    const version =
      at === undefined
        ? versions.find(bucket, key, question.versionId)
        : { isDeleteMarker: false, file: tree.file(bucket, key, at) };
    const file = version?.file && {
      ...this.withInline(version.file),
      ...this.naming(bucket, key, version.file, at),
    };
    const folderName = isFolderName(key) ? key : `${key}/`;
    const row = tree.folder(bucket, folderName, at);
    const folder =
      key === '' ? { createdMs: bucket.createdMs, marker: undefined } : row && this.folderOf(bucket, row, at);
    return {
      bucket: buckets.facts(bucket),
      file: version?.isDeleteMarker ? undefined : file,
      deleteMarker: version?.isDeleteMarker ? file : undefined,
      folder,
      hasParent: (file !== undefined && !version?.isDeleteMarker) || tree.hasParent(bucket, key, at),
      locks:
        question.at === undefined
          ? locks.covering({ bucket, nowMs }, folder === undefined ? key : folderName)
          : [],
    };
  }

  list(question: QuestionInput<'listSome'>): QuestionOutput<'listSome'> {
    const { buckets, tree } = this.store;
    const bucket = buckets.named(question.bucket);
    const { resume, rowsMax = QUESTION_ROWS_MAX } = question;
    const at = buckets.revisionAt(bucket, resume === undefined ? question.at : { revision: resume.revision });
    const page = new Page<ListedName>(question, resume?.attributesLength);
    const revision = at ?? buckets.revision;
    const answer = { entries: page.entries, revision };
    const isShallow = question.delimiter === '/';
    const walk = { prefix: page.prefix, at, isShallow, showsErased: question.at === undefined };
    const walkFrom = (from: ByteText) => tree.walk(bucket, { ...walk, from });
    let names = walkFrom(resume?.key ?? page.start);
    for (let rows = 0, next = names.next(); !next.done; rows++, next = names.next()) {
      const { key, row } = next.value;
      if (rows >= rowsMax)
        return {
          ...answer,
          isTruncated: true,
          resume: { key, revision, attributesLength: page.attributesLength },
        };
      if (row === undefined) continue;
      const group = page.groupOf(key);
      if (group !== undefined && !isShallow) names = walkFrom(group + AFTER_ALL);
      if ((group ?? key) <= page.after) continue;
      if (page.isFull) return { ...answer, isTruncated: true };
      if (group === undefined)
        page.add(
          {
            kind: 'file',
            key: fromUtf8(key),
            file: storedFile(present(row.file, 'a listed key is a file'), NO_PARTS),
          },
          row.file,
        );
      else {
        const folder = isShallow ? this.folderOf(bucket, row, at) : undefined;
        page.add({ kind: 'prefix', key: fromUtf8(group), folder }, folder?.marker);
      }
    }
    return { ...answer, isTruncated: false };
  }

  versions(question: QuestionInput<'versions'>): QuestionOutput<'versions'> {
    const { buckets, versions } = this.store;
    const bucket = buckets.named(question.bucket);
    const page = new Page<ListedVersion>(question);
    const { entries, prefix, after } = page;
    const { afterVersionId } = question;
    let rows =
      afterVersionId && after >= prefix
        ? this.allVersions(bucket, prefix, {
            key: after,
            serial: this.serialAfter(bucket, after, afterVersionId),
          })
        : this.allVersions(bucket, prefix, { key: page.start, serial: NEWEST });
    let previous: ByteText | undefined;
    for (let next = rows.next(); !next.done; next = rows.next()) {
      const { key, file, isDeleteMarker } = next.value;
      const group = page.groupOf(key);
      if (group !== undefined)
        rows = this.allVersions(bucket, prefix, { key: group + AFTER_ALL, serial: NEWEST });
      if (group !== undefined && group <= after) continue;
      if (page.isFull) return { entries, isTruncated: true };
      if (group !== undefined) page.add({ kind: 'prefix', key: fromUtf8(group) }, undefined);
      else {
        const isLatest =
          key !== previous && (key !== after || versions.find(bucket, key)?.file.serial === file.serial);
        const kind = isDeleteMarker ? 'deleteMarker' : 'file';
        const listed = { ...storedFile(file, NO_PARTS), ...(isLatest && this.naming(bucket, key, file)) };
        page.add({ kind, key: fromUtf8(key), file: listed, isLatest }, file);
      }
      previous = key;
    }
    return { entries, isTruncated: false };
  }

  /** Also gives the removed folders above the prefix, since it may have gone with one of them. */
  trash(question: QuestionInput<'trash'>): QuestionOutput<'trash'> {
    const { buckets, tables, tree } = this.store;
    const bucket = buckets.named(question.bucket);
    const { id, horizon } = bucket;
    const prefix = toByteText(question.prefix);
    const rows = tables.trash.some(numberKey(id), {
      to: question.from ?? AFTER_ALL,
      reverse: true,
      limit: PAGE_ENTRIES_MAX,
    });
    const entries: TrashedName[] = [];
    for (const [, { shownAs, ownedFolder, size, historyKey, removedMs }] of rows) {
      const revision = endOf(historyKey) - 1;
      const isFolder = ownedFolder !== 0;
      if (shownAs === undefined || revision < horizon) continue;
      // An erased or purged file keeps its row in the trash.
      if (!isFolder && tree.shown(bucket, tables.history.get(historyKey), revision)?.file === undefined)
        continue;
      if (shownAs.startsWith(prefix) || (isFolder && prefix.startsWith(shownAs)))
        entries.push({ key: fromUtf8(shownAs), isFolder, size, revision, removedMs });
    }
    return { entries, next: rows[PAGE_ENTRIES_MAX - 1]?.[0] };
  }

  unreadable({ bucket, disks, from }: QuestionInput<'unreadable'>): QuestionOutput<'unreadable'> {
    const { buckets, tree, tables, ledger } = this.store;
    const keys: string[] = [];
    let rows = 0;
    for (const { key, row } of tree.walk(buckets.named(bucket), { prefix: '', from })) {
      if (rows >= QUESTION_ROWS_MAX) return { keys, next: key };
      const extents = present(row?.file, WALK_GIVES_FILES).parts.flatMap(({ id }) => [
        ...tables.extents.scan(numberKey(id)),
      ]);
      rows += 2 + 2 * extents.length;
      if (
        extents.some(
          ([, id]) =>
            !present(ledger.get(id), 'F14: the blob of an extent is in the ledger').have.some((disk) =>
              disks.includes(disk),
            ),
        )
      )
        keys.push(fromUtf8(key));
    }
    return { keys, next: undefined };
  }

  private withInline(file: FileRow): StoredFile {
    const [part] = file.parts;
    if (part === undefined || file.parts.length > 1) return storedFile(file);
    return { ...storedFile(file), inline: this.store.parts.inline(part.id) };
  }

  /** Nothing for a noncurrent version, which has only the time in its own row. */
  private naming(bucket: BucketRow, key: ByteText, { serial }: FileRow, at?: number): { namedMs?: number } {
    const { tree, tables } = this.store;
    const isNoncurrent =
      at === undefined &&
      bucket.versioning !== 'off' &&
      tables.versions.get(numberKey(bucket.id) + versionKey(key, serial)) !== undefined;
    return isNoncurrent ? {} : { namedMs: tree.namedMs(bucket, key, at) };
  }

  private folderOf(bucket: BucketRow, { folder, sinceMs }: NameRow, at: number | undefined): StoredFolder {
    const { tree } = this.store;
    const marker = tree.shown(bucket, tree.child(folder, '', at), at)?.file;
    return { createdMs: sinceMs, marker: marker && storedFile(marker, NO_PARTS) };
  }

  /** If a null version has been deleted since its page, its place is unknown, and the key begins again. */
  private serialAfter(bucket: BucketRow, key: ByteText, versionId: string): number {
    if (versionId !== NULL_VERSION) return Math.max(0, serialOf(versionId) - 1);
    return (this.store.versions.find(bucket, key, versionId)?.file.serial ?? NEWEST) - 1;
  }

  /** Merges the current files with the other versions. */
  private *allVersions(
    bucket: BucketRow,
    prefix: ByteText,
    from: { key: ByteText; serial: number },
  ): Generator<VersionRow & { key: ByteText }> {
    const current = this.store.tree.walk(bucket, { prefix, from: from.key });
    const others = this.store.tables.versions.scan(numberKey(bucket.id), versionKey(from.key, from.serial));
    let name = current.next();
    let other = others.next();
    for (;;) {
      const otherKey = other.done ? AFTER_ALL : endedTextIn(other.value[0]);
      if (!name.done && name.value.key <= otherKey) {
        const { key, row } = name.value;
        const file = present(row?.file, WALK_GIVES_FILES);
        if (key !== from.key || file.serial <= from.serial) yield { key, file, isDeleteMarker: false };
        name = current.next();
      } else {
        if (other.done || !otherKey.startsWith(prefix)) return;
        yield { key: otherKey, ...other.value[1] };
        other = others.next();
      }
    }
  }
}

/** The bounds of a listing, and the entries so far. */
class Page<Entry> {
  readonly entries: Entry[] = [];
  readonly prefix: ByteText;
  readonly after: ByteText;
  private readonly delimiter: ByteText;
  private readonly limit: number;
  attributesLength: number;

  constructor({ prefix, after = '', delimiter = '', limit }: FileListing, attributesLength = 0) {
    this.attributesLength = attributesLength;
    this.prefix = toByteText(prefix);
    this.after = toByteText(after);
    this.delimiter = toByteText(delimiter);
    this.limit = Math.min(limit, PAGE_ENTRIES_MAX);
  }

  get start(): ByteText {
    return this.after < this.prefix ? this.prefix : `${this.after}\0`;
  }

  get isFull(): boolean {
    return this.entries.length >= this.limit || this.attributesLength >= PAGE_ATTRIBUTES_LENGTH_MAX;
  }

  /** The common prefix that stands for the key, if there is one. */
  groupOf(key: ByteText): ByteText | undefined {
    const at = this.delimiter === '' ? -1 : key.indexOf(this.delimiter, this.prefix.length);
    return at < 0 ? undefined : key.slice(0, at + this.delimiter.length);
  }

  add(entry: Entry, file: Pick<StoredFile, 'attributes'> | undefined): void {
    this.entries.push(entry);
    if (file !== undefined) this.attributesLength += attributesLength(file.attributes);
  }
}
