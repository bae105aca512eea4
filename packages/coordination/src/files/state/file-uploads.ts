/** Uploads in several parts. Completing one joins its parts by reference and copies no data. */
import type { ChangeInput, QuestionInput, QuestionOutput } from '../model/blob-upkeep.ts';
import type { CompleteUpload } from '../model/file-changes.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import type { OpenUpload, StoredFile, UploadedPart } from '../model/file-values.ts';
import { FILE_BYTES_MAX, PAGE_ENTRIES_MAX, PART_BYTES_MIN, PARTS_MAX } from '../model/limits.ts';
import { patched } from './file-attributes.ts';
import { checkPut, fileKey } from './file-edits.ts';
import type { RowSteps } from './file-parts.ts';
import { type BucketEdit, type BucketRow, nextSerial } from './file-tables.ts';
import { storedFile } from './file-versions.ts';
import {
  AFTER_ALL,
  endedKey,
  NUMBER_BYTES,
  numberIn,
  numberKey,
  publicId,
  serialOf,
  toByteText,
} from './row-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

type UploadName = Pick<OpenUpload, 'key' | 'uploadId'>;

export class FileUploads {
  private readonly store: FileStoreParts;

  constructor(store: FileStoreParts) {
    this.store = store;
  }

  begin({ bucket, nowMs }: BucketEdit, change: ChangeInput<'beginUpload'>): OpenUpload {
    const { tables } = this.store;
    fileKey(change.key);
    const attributes = patched(change.attributes);
    const serial = nextSerial(tables);
    const upload = { key: change.key, uploadId: publicId(serial), createdMs: nowMs, attributes };
    tables.uploads.put(rowKey(bucket, upload), upload);
    tables.uploadAges.put(numberKey(bucket.id, nowMs, serial), upload.key);
    return upload;
  }

  *putPart(edit: BucketEdit, change: ChangeInput<'putPart'>): RowSteps {
    const { tables, buckets, parts } = this.store;
    const { number, body, etag } = change;
    this.open(edit.bucket, change);
    if (number < 1 || number > PARTS_MAX) throw new FileRefusal('badRequest', `part ${number}`);
    const key = numberKey(serialOf(change.uploadId), number);
    const replaced = tables.uploadedParts.get(key);
    const growthBytes = body.size - (replaced?.size ?? 0);
    buckets.checkQuota(edit.bucket, growthBytes);
    const part = yield* parts.create(edit, body, change.checksum);
    if (replaced !== undefined) parts.release(edit, [replaced]);
    tables.uploadedParts.put(key, { ...part, number, etag, modifiedMs: edit.nowMs });
    buckets.addKeptBytes(edit.bucket, growthBytes);
  }

  *complete(edit: BucketEdit, change: CompleteUpload): RowSteps<StoredFile> {
    const { tables, tree, versions } = this.store;
    const { etag } = change;
    const key = fileKey(change.key);
    const current = tree.file(edit.bucket, key);
    if (current?.etag === etag && current.upload === change.uploadId) return storedFile(current);
    const upload = this.open(edit.bucket, change);
    if (change.parts.some(({ number }, at) => number <= (change.parts[at - 1]?.number ?? -1)))
      throw new FileRefusal('badPartOrder');
    const parts: UploadedPart[] = [];
    for (const wanted of change.parts) {
      const part = tables.uploadedParts.get(numberKey(serialOf(upload.uploadId), wanted.number));
      if (part?.etag !== wanted.etag) throw new FileRefusal('badPart', `part ${wanted.number}`);
      parts.push(part);
      yield;
    }
    const size = checkedSize(parts);
    const attributes = patched(upload.attributes, change.patch);
    checkPut(this.store, edit, change, 0);
    this.store.parts.share(parts);
    yield* this.end(edit, upload);
    return storedFile(versions.write(edit, key, { size, etag, attributes, parts, upload: upload.uploadId }));
  }

  /** Yields before each change. */
  *end(edit: BucketEdit, name: UploadName): RowSteps {
    const { tables, buckets, parts } = this.store;
    const { createdMs } = this.open(edit.bucket, name);
    const serial = serialOf(name.uploadId);
    for (const [, part] of tables.uploadedParts.scan(numberKey(serial))) {
      yield;
      tables.uploadedParts.remove(numberKey(serial, part.number));
      buckets.addKeptBytes(edit.bucket, -part.size);
      parts.release(edit, [part]);
    }
    yield;
    tables.uploads.remove(rowKey(edit.bucket, name));
    tables.uploadAges.remove(numberKey(edit.bucket.id, createdMs, serial));
  }

  /** Ends the uploads that began until then. Yields before each change. */
  *expire(edit: BucketEdit, untilMs: number): RowSteps {
    for (const [age, key] of this.store.tables.uploadAges.scan(numberKey(edit.bucket.id))) {
      if (numberIn(age, 0) > untilMs) return;
      yield* this.end(edit, { key, uploadId: publicId(numberIn(age, NUMBER_BYTES)) });
    }
  }

  list(
    bucket: BucketRow,
    { prefix, after = '', afterUploadId, ...question }: QuestionInput<'uploads'>,
  ): QuestionOutput<'uploads'> {
    const limit = Math.min(question.limit, PAGE_ENTRIES_MAX);
    const first = endedKey(toByteText(prefix));
    const resumed =
      endedKey(toByteText(after)) + (afterUploadId ? numberKey(serialOf(afterUploadId) + 1) : AFTER_ALL);
    const uploads = this.store.tables.uploads
      .some(numberKey(bucket.id), {
        from: toByteText(after) < toByteText(prefix) ? first : resumed,
        limit: limit + 1,
      })
      .map(([, upload]) => upload)
      .filter(({ key }) => key.startsWith(prefix));
    return { entries: uploads.slice(0, limit), isTruncated: uploads.length > limit };
  }

  parts(bucket: BucketRow, question: QuestionInput<'parts'>): QuestionOutput<'parts'> {
    const upload = this.open(bucket, question);
    const limit = Math.min(question.limit, PARTS_MAX);
    const from = numberKey(Math.min(question.afterNumber, PARTS_MAX) + 1);
    const rows = this.store.tables.uploadedParts.some(numberKey(serialOf(upload.uploadId)), {
      from,
      limit: limit + 1,
    });
    return {
      upload,
      entries: rows.slice(0, limit).map(([, part]) => part),
      isTruncated: rows.length > limit,
    };
  }

  private open(bucket: BucketRow, name: UploadName): OpenUpload {
    const upload = this.store.tables.uploads.get(rowKey(bucket, name));
    if (upload === undefined) throw new FileRefusal('noSuchUpload');
    return upload;
  }
}

function rowKey(bucket: BucketRow, { key, uploadId }: UploadName): string {
  return numberKey(bucket.id) + endedKey(fileKey(key)) + numberKey(serialOf(uploadId));
}

function checkedSize(parts: readonly UploadedPart[]): number {
  if (parts.length === 0) throw new FileRefusal('badPart');
  const small = parts.slice(0, -1).find(({ size }) => size < PART_BYTES_MIN);
  if (small !== undefined) throw new FileRefusal('partTooSmall', `part ${small.number}`);
  const size = parts.reduce((sum, part) => sum + part.size, 0);
  if (size > FILE_BYTES_MAX) throw new FileRefusal('tooLarge', 'more than 5 TiB');
  return size;
}
