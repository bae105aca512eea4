/** The part `blobs` of a backup is a row of blobs, each with a head: version u8 · life, number and size, as u48 each. */
import { MalformedBytes } from '@synod/consensus';
import { BlobFormat } from '@synod/coordination/files/blobs/blob-format.ts';
import type { SizedBlob } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { BLOB_TUNING } from '@synod/coordination/files/model/limits.ts';
import { crc32 } from '@synod/runtime/checksums/fast-crc.ts';

export const GROUP = 'files';
/** Beside the group's directory, so that it can be another disk. */
export const BLOBS = 'files-blobs';
export const BLOB_FORMAT = new BlobFormat({ tuning: BLOB_TUNING, checksum: crc32 });

const VERSION = 1;
const NUMBER_BYTES = 6;
export const BLOB_HEAD_BYTES = 1 + 3 * NUMBER_BYTES;

export function encodeBlobHead({ life, number, size }: SizedBlob): Buffer {
  const head = Buffer.alloc(BLOB_HEAD_BYTES, VERSION);
  for (const [at, value] of [life, number, size].entries())
    head.writeUIntBE(value, 1 + at * NUMBER_BYTES, NUMBER_BYTES);
  return head;
}

export function decodeBlobHead(head: Buffer): SizedBlob {
  if (head[0] !== VERSION) throw new MalformedBytes(`a blob of version ${head[0]}`);
  const numberAt = (at: number): number => head.readUIntBE(1 + at * NUMBER_BYTES, NUMBER_BYTES);
  return { life: numberAt(0), number: numberAt(1), size: numberAt(2) };
}
