/** The blobs of a captured state, in a temporary file. So the state need not stay open while they are read. */
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SizedBlob } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { BLOB_HEAD_BYTES, decodeBlobHead, encodeBlobHead } from './blob-record.ts';

const BATCH_BLOBS = 1024;

export class BlobList {
  private readonly descriptor: number;
  private readonly ended: AbortSignal;
  private readonly unwritten: Buffer[] = [];

  constructor(directory: string, ended: AbortSignal) {
    const path = join(directory, `backup-${randomUUID()}`);
    this.descriptor = openSync(path, 'wx+', 0o600);
    this.ended = ended;
    ended.addEventListener('abort', () => closeSync(this.descriptor));
    rmSync(path);
  }

  add(blob: SizedBlob): void {
    if (this.unwritten.push(encodeBlobHead(blob)) < BATCH_BLOBS) return;
    this.ended.throwIfAborted();
    writeFileSync(this.descriptor, Buffer.concat(this.unwritten.splice(0)));
  }

  *blobs(): Generator<SizedBlob> {
    const batch = Buffer.alloc(BATCH_BLOBS * BLOB_HEAD_BYTES);
    for (let offset = 0; ; offset += batch.length) {
      this.ended.throwIfAborted();
      if (readSync(this.descriptor, batch, 0, batch.length, offset) === 0) break;
      for (let at = 0; at < batch.length; at += BLOB_HEAD_BYTES) yield decodeBlobHead(batch.subarray(at));
    }
    yield* this.unwritten.map(decodeBlobHead);
  }
}
