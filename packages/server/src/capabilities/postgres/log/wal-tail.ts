/**
 * PostgreSQL takes a damaged record for the end of the WAL, and a promotion then drops all that follows. This check
 * tells that from the one thing that a promotion may drop: a last record whose end never reached the log.
 */
import { endianness } from 'node:os';
import {
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  SEGMENT_BYTES,
  SEGMENT_HEADER_BYTES,
} from '@synod/coordination/postgres/log/positions.ts';

/** Where a page's header says how much of a record is still to come. */
const REMAINING_OFFSET = 16;

/** @param read gives four bytes of WAL */
export function isUnfinishedRecord(
  read: (lsn: number) => Buffer,
  { fromLsn, endLsn }: { fromLsn: number; endLsn: number },
): boolean {
  const numberAt = (lsn: number): number =>
    endianness() === 'LE' ? read(lsn).readUInt32LE() : read(lsn).readUInt32BE();
  if (fromLsn >= endLsn) return true;
  // PostgreSQL splits records only between pages.
  if (endLsn % PAGE_BYTES !== 0) return false;
  let lsn = afterHeader(fromLsn);
  let remaining = numberAt(lsn);
  for (;;) {
    const nextPage = lsn - (lsn % PAGE_BYTES) + PAGE_BYTES;
    remaining -= nextPage - lsn;
    if (remaining <= 0) return false;
    if (nextPage === endLsn) return true;
    if (numberAt(nextPage + REMAINING_OFFSET) !== remaining) return false;
    lsn = afterHeader(nextPage);
  }
}

function afterHeader(lsn: number): number {
  if (lsn % SEGMENT_BYTES === 0) return lsn + SEGMENT_HEADER_BYTES;
  return lsn % PAGE_BYTES === 0 ? lsn + PAGE_HEADER_BYTES : lsn;
}
