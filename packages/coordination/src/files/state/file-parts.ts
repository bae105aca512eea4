/** Parts: the immutable bytes of one uploaded body, inline or in blobs. Files share them by reference. */
import { present } from '../../state/present.ts';
import type { QuestionInput, QuestionOutput } from '../model/blob-upkeep.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import { EMPTY_BODY, type FilePart, type WrittenBody } from '../model/file-values.ts';
import type { BlobLedger } from './blob-ledger.ts';
import { type BucketEdit, type ChangeStamp, type FileTables, nextSerial } from './file-tables.ts';
import { NUMBER_BYTES, numberIn, numberKey } from './row-keys.ts';

const EXTENTS_MAX = 16;

/** Work that yields after each file or row, so that the caller can pause or end it there. */
export type RowSteps<Result = void> = Generator<void, Result>;

export class FileParts {
  private readonly tables: FileTables;
  private readonly ledger: BlobLedger;

  constructor(tables: FileTables, ledger: BlobLedger) {
    this.tables = tables;
    this.ledger = ledger;
  }

  /** The caller gets the first reference. If the body is refused, nothing is written. */
  *create({ revision }: ChangeStamp, body: WrittenBody, checksum = ''): RowSteps<FilePart> {
    this.ledger.admit(body);
    const id = nextSerial(this.tables);
    if (body.inline.length > 0) this.tables.inlineParts.put(numberKey(id), body.inline);
    let end = 0;
    for (const blob of body.blobs) {
      const blobId = { life: body.life, number: blob.number };
      end += blob.size;
      this.ledger.add(blobId, blob, revision);
      this.tables.extents.put(numberKey(id, end), blobId);
      yield;
    }
    return { id, size: body.size, checksum };
  }

  share(parts: readonly FilePart[]): void {
    const { sharedParts } = this.tables;
    for (const { id } of parts) sharedParts.put(numberKey(id), (sharedParts.get(numberKey(id)) ?? 0) + 1);
  }

  release({ bucket, nowMs }: BucketEdit, parts: readonly FilePart[]): void {
    const { sharedParts, unnamedParts } = this.tables;
    for (const { id } of parts) {
      const others = sharedParts.get(numberKey(id)) ?? 0;
      if (others === 0) unnamedParts.put(numberKey(bucket.id, nowMs, id), true);
      else if (others === 1) sharedParts.remove(numberKey(id));
      else sharedParts.put(numberKey(id), others - 1);
    }
  }

  /** How many rows still have a part that this edit has released. */
  references({ bucket, nowMs }: BucketEdit, id: number): number {
    const { sharedParts, unnamedParts } = this.tables;
    return unnamedParts.get(numberKey(bucket.id, nowMs, id)) ? 0 : 1 + (sharedParts.get(numberKey(id)) ?? 0);
  }

  /** Deletes the parts that lost their last reference until then. Yields before each change. */
  *free(bucket: number, untilMs: number): RowSteps {
    const { unnamedParts, extents, inlineParts } = this.tables;
    for (const [key] of unnamedParts.scan(numberKey(bucket))) {
      if (numberIn(key, 0) > untilMs) return;
      const part = key.slice(NUMBER_BYTES);
      for (const [end, blob] of extents.scan(part)) {
        yield;
        this.ledger.remove(blob);
        extents.remove(part + end);
      }
      yield;
      inlineParts.remove(part);
      unnamedParts.remove(numberKey(bucket) + key);
    }
  }

  inline(part: number): Uint8Array {
    return this.tables.inlineParts.get(numberKey(part)) ?? EMPTY_BODY.inline;
  }

  extents({ part, offset }: QuestionInput<'extents'>): QuestionOutput<'extents'> {
    const inline = this.inline(part);
    const rows = this.tables.extents.some(numberKey(part), {
      from: numberKey(offset + 1),
      limit: EXTENTS_MAX,
    });
    const blobs = rows.map(([end, id]) => {
      const blob = present(this.ledger.get(id), 'F14: the blob of an extent is in the ledger');
      return { ...blob, offset: numberIn(end, 0) - blob.size };
    });
    // A part that is being freed has lost its first blobs (F12).
    const isThere = inline.length > 0 || (blobs[0] !== undefined && blobs[0].offset <= offset);
    if (!isThere) throw new FileRefusal('noSuchKey');
    return { inline, blobs };
  }
}
