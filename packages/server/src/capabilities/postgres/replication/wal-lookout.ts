/**
 * Tells which of the primary's newest WAL an answer can reveal (PG14). It reads the headers of the records in the server's
 * WAL buffers, which takes microseconds where a probe takes a round trip. WAL that it cannot read counts as revealed.
 */

import { LOOKOUT_BYTES_MAX, UNLOGGED_IDS_MAX } from '@synod/coordination/postgres/limits.ts';
import {
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  SEGMENT_BYTES,
  SEGMENT_HEADER_BYTES,
} from '@synod/coordination/postgres/log/positions.ts';

/** A primary's shared memory. Positions count the bytes of records only, as PostgreSQL's `CurrBytePos` does. */
export interface WalMemory {
  /** Where the next record will begin, and where the last one begins. */
  reserved(): { readonly next: number; readonly last: number };
  /** The buffer for the page at this LSN. It may hold an older page, a newer one, or records that are half written. */
  page(lsn: number): Buffer;
  /** Whether a slot other than the tap's has changed since the last call. */
  haveSlotsChanged(): boolean;
}

/** Offsets in `XLogRecord`. Records are aligned to 8 bytes, so no field crosses a page. */
const AT = { length: 0, transactionId: 4, previousLsn: 8, kind: 16 } as const;
const RECORD_HEADER_BYTES = 24;
/** Offset of `xlp_pageaddr` in a page. */
export const PAGE_LSN_AT = 8;

/** The resource managers of rows and of PostgreSQL's own indexes. Other sessions see their changes only after a commit record. */
const UNSEEN_MANAGERS = new Set(
  Object.values({ heap2: 9, heap: 10, btree: 11, hash: 12, gin: 13, gist: 14, spgist: 16, brin: 17 }),
);
/** `XLOG_FPI_FOR_HINT` of manager 0: the image of a page that a query has only read. */
const HINT_IMAGE = 0xa0;
/** `XLOG_XACT_COMMIT` of manager 1, and the bits that name it. */
const COMMIT = { kind: 0x100, mask: 0xff70 };

const PAGE_DATA_BYTES = PAGE_BYTES - PAGE_HEADER_BYTES;
const LONGER_HEADER_BYTES = SEGMENT_HEADER_BYTES - PAGE_HEADER_BYTES;
const SEGMENT_DATA_BYTES = (SEGMENT_BYTES / PAGE_BYTES) * PAGE_DATA_BYTES - LONGER_HEADER_BYTES;

/** The LSN of the byte at a position. */
export function lsnOfPosition(position: number): number {
  const inSegment = (position % SEGMENT_DATA_BYTES) + LONGER_HEADER_BYTES;
  const pages = Math.floor(inSegment / PAGE_DATA_BYTES) + 1;
  return Math.floor(position / SEGMENT_DATA_BYTES) * SEGMENT_BYTES + inSegment + pages * PAGE_HEADER_BYTES;
}

export function uint64At(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
}

export class WalLookout {
  /** Whether the last look has returned the end of a commit record. */
  endsInCommit = false;
  private readonly memory: WalMemory;
  private seen = { next: 0, last: 0 };
  /** Of the last record that counted as revealed for its id alone. */
  private loggedId = 0;
  /** The page that the current look has read last. */
  private current: { readonly lsn: number; readonly bytes: Buffer } | undefined;

  constructor(memory: WalMemory) {
    this.memory = memory;
  }

  /** The end of the last record since the previous look that an answer can reveal. 0: there is none. Infinite: only a probe can tell. */
  look(): number {
    const { memory, seen } = this;
    this.endsInCommit = false;
    try {
      this.seen = memory.reserved();
      if (memory.haveSlotsChanged()) return Number.POSITIVE_INFINITY;
      const end = this.revealedEnd(seen, this.seen.next);
      return end === 0 ? 0 : lsnOfPosition(end - 1) + 1;
    } catch {
      // The server has ended.
      return Number.POSITIVE_INFINITY;
    }
  }

  private revealedEnd({ next, last }: WalLookout['seen'], end: number): number {
    if (end - next > LOOKOUT_BYTES_MAX) return end;
    this.current = undefined;
    let revealed = 0;
    while (next < end) {
      const length = this.wordAt(next + AT.length);
      const previousLsn =
        this.wordAt(next + AT.previousLsn) + this.wordAt(next + AT.previousLsn + 4) * 2 ** 32;
      if (length < RECORD_HEADER_BYTES || previousLsn !== lsnOfPosition(last)) return end;
      last = next;
      next += Math.ceil(length / 8) * 8;
      if (!this.canBeRevealed(last)) continue;
      revealed = next;
      this.endsInCommit = (this.wordAt(last + AT.kind) & COMMIT.mask) === COMMIT.kind;
    }
    return next === end ? revealed : end;
  }

  private canBeRevealed(record: number): boolean {
    const id = this.wordAt(record + AT.transactionId);
    // A client can read its transaction's id. The next primary skips only a bounded number of ids that the log lacks.
    if (id !== 0 && (this.loggedId === 0 || ((id - this.loggedId) | 0) >= UNLOGGED_IDS_MAX)) {
      this.loggedId = id;
      return true;
    }
    const kind = this.wordAt(record + AT.kind) & 0xfff0;
    return kind !== HINT_IMAGE && !UNSEEN_MANAGERS.has(kind >> 8);
  }

  /** 0 if the buffer holds another page. A header with zeros counts as revealed. */
  private wordAt(position: number): number {
    const lsn = lsnOfPosition(position);
    const pageLsn = lsn - (lsn % PAGE_BYTES);
    if (this.current?.lsn !== pageLsn) this.current = { lsn: pageLsn, bytes: this.memory.page(pageLsn) };
    const { bytes } = this.current;
    return uint64At(bytes, PAGE_LSN_AT) === pageLsn ? bytes.readUInt32LE(lsn - pageLsn) : 0;
  }
}
