/** Puts the file store of a backup into a new member: the whole state, and this member's copies of the blobs. */
import { hash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MalformedBytes } from '@synod/consensus';
import { blobPath, IDENTITY } from '@synod/coordination/files/blobs/blob-shelf.ts';
import { identityText } from '@synod/coordination/files/blobs/keeper-life.ts';
import type { SizedBlob } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { filesModule } from '@synod/coordination/files/state/files-module.ts';
import { RestoredLedger, restoredHolders } from '@synod/coordination/files/state/restored-ledger.ts';
import { replaceFile, syncPath } from '@synod/network/files/durable-files.ts';
import { awaitedLater } from '../../../base/runtime/awaited-later.ts';
import type { RestoredPart, RestoreSite } from '../../../host/contract/backup.ts';
import { BLOB_FORMAT, BLOB_HEAD_BYTES, BLOBS, decodeBlobHead } from './blob-record.ts';

/** Small blobs are written and synced together, up to these limits. */
const BATCH_FILES_MAX = 16;
const BATCH_BYTES_MAX = 8 * 1024 * 1024;

export async function restoreFiles(
  [store, blobs]: readonly RestoredPart[],
  site: RestoreSite,
): Promise<void> {
  if (store === undefined) return;
  if (blobs === undefined) throw new MalformedBytes('a file store without blobs');
  const tokenOf = (member: string): string => hash('sha256', site.clusterId + member).slice(0, 32);
  const disks = site.members.map((member) => ({ member, token: tokenOf(member) }));
  await site.restoreStore(store, [filesModule], (rows) => new RestoredLedger(rows, disks));
  const directory = site.directoryOf(BLOBS);
  const folders = new Set<string>();
  const batch: (readonly [path: string, file: Uint8Array])[] = [];
  // One batch is written while the next is read.
  let writing = Promise.resolve();
  try {
    for await (const [blob, data] of blobsIn(blobs.read())) {
      if (!restoredHolders(blob, disks.length).includes(site.members.indexOf(site.self))) continue;
      const path = join(directory, blobPath(blob));
      if (!folders.has(dirname(path))) mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      folders.add(dirname(path));
      batch.push([path, BLOB_FORMAT.encode(blob, data)]);
      const bytes = batch.reduce((sum, [, file]) => sum + file.length, 0);
      // The writes need turns of this thread.
      await nextTurn();
      if (batch.length < BATCH_FILES_MAX && bytes < BATCH_BYTES_MAX) continue;
      await writing;
      writing = awaitedLater(writeAll(batch.splice(0)));
    }
  } finally {
    await writing;
  }
  await writeAll(batch);
  for (const folder of folders) await syncPath(folder);
  await replaceFile(join(directory, IDENTITY), identityText(tokenOf(site.self), 0));
}

/** No write is still running when it rejects. */
async function writeAll(files: readonly (readonly [path: string, file: Uint8Array])[]): Promise<void> {
  const writes = files.map(([path, file]) => writeFile(path, file, { mode: 0o600, flush: true }));
  await Promise.allSettled(writes);
  await Promise.all(writes);
}

async function* blobsIn(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<[SizedBlob, Uint8Array[]]> {
  let blob: SizedBlob | undefined;
  let taken: Uint8Array[] = [];
  let neededBytes = BLOB_HEAD_BYTES;
  for await (const piece of pieces)
    for (let at = 0; at < piece.length; ) {
      const bytes = piece.subarray(at, at + neededBytes);
      taken.push(bytes);
      at += bytes.length;
      neededBytes -= bytes.length;
      if (neededBytes > 0) break;
      if (blob !== undefined) yield [blob, taken];
      blob = blob === undefined ? decodeBlobHead(Buffer.concat(taken)) : undefined;
      neededBytes = blob?.size ?? BLOB_HEAD_BYTES;
      taken = [];
    }
  if (blob !== undefined || taken.length > 0) throw new MalformedBytes('the last blob ends too soon');
}
