/**
 * The checksum of a store, since LMDB has none: the sum of the CRC-32 of all rows. Each transaction updates it by the
 * rows that it changes, and writes it as a row of its own. Keys here include the number of their table.
 */

import { MalformedBytes } from '@synod/consensus';
import { REPAIR_VERSION } from '@synod/coordination';
import { decodeMeta } from '@synod/coordination/state/meta-row.ts';
import { crc32 } from '@synod/runtime/checksums/fast-crc.ts';

/** No module has this table, so snapshots, backups and hashes do not contain the sum. */
export const SUM_TABLE = 255;
export const SUM_KEY: Uint8Array = Uint8Array.of(SUM_TABLE, 0);

export function rowSum(key: Uint8Array, value: Uint8Array): number {
  return value.length === 0 ? crc32(key) : crc32(value, crc32(key));
}

export function encodeSum(sum: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(sum);
  return bytes;
}

/** False while an earlier release could still open the store. It would change rows and leave the sum. */
export function allowsSum(metaRow: Uint8Array): boolean {
  try {
    return decodeMeta(metaRow).clusterVersion >= REPAIR_VERSION;
  } catch (error) {
    if (error instanceof MalformedBytes) return false;
    throw error;
  }
}
