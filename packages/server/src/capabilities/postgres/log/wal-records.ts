/** Finds the records of one kind in WAL. */
import { endianness } from 'node:os';
import { crc32c } from '@synod/consensus';
import {
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  SEGMENT_BYTES,
  SEGMENT_HEADER_BYTES,
} from '@synod/coordination/postgres/log/positions.ts';

/** Offsets in `XLogRecord`, and in the header of a page. */
const RECORD = { transactionId: 4, previousLsn: 8, info: 16, manager: 17, checksum: 20, body: 24 } as const;
const PAGE = { lsn: 8, remaining: 16 } as const;
const IS_LITTLE_ENDIAN = endianness() === 'LE';
/** The marks of a body's headers: a length of the main data in one byte instead of four, an origin, and a top-level transaction. */
const MARK = { shortData: 255, origin: 253, topLevel: 252 } as const;

export interface WalRecord {
  readonly transactionId: number;
  readonly data: Buffer;
}

/** Only for a kind of record that refers to no page of a table. */
export interface WalRecordKind {
  readonly manager: number;
  readonly operation: number;
}

export class WalRecordScanner {
  readonly found: WalRecord[] = [];
  /** Records before this position may have been missed, because the WAL is damaged. 0: none was. */
  damageLsn = 0;
  private readonly kind: WalRecordKind;
  /** Of the last whole record. */
  private lastLsn: number | undefined;
  /** The record that goes on in the next page. Of another kind, only the header is kept. */
  private open: { readonly lsn: number; bytes: Buffer } | undefined;

  constructor(kind: WalRecordKind) {
    this.kind = kind;
  }

  /** Call it with whole pages, in order. */
  scan(pages: Buffer, startLsn: number): void {
    for (let at = 0; at < pages.length; at += PAGE_BYTES) {
      const page = pages.subarray(at, at + PAGE_BYTES);
      // The rest of a segment is empty after a switch. Any other gap breaks the chain of records.
      if (lsnAt(page, PAGE.lsn) === startLsn + at) this.scanPage(page, startLsn + at);
    }
  }

  private scanPage(page: Buffer, pageLsn: number): void {
    let at = pageLsn % SEGMENT_BYTES === 0 ? SEGMENT_HEADER_BYTES : PAGE_HEADER_BYTES;
    const { open } = this;
    const remaining = wordAt(page, PAGE.remaining);
    if (remaining > 0) {
      if (open !== undefined && (open.bytes.length < RECORD.body || this.isWanted(open.bytes, 0)))
        open.bytes = Buffer.concat([open.bytes, page.subarray(at, at + remaining)]);
      if (at + remaining > PAGE_BYTES) return;
      if (open !== undefined) this.take(open.bytes, 0, open.lsn);
      at += aligned(remaining);
    }
    // A record that a crash has left unfinished has no continuation, and does not count.
    this.open = undefined;
    while (at < PAGE_BYTES) {
      const length = wordAt(page, at);
      if (length < RECORD.body) return;
      if (at + length > PAGE_BYTES) this.open = { lsn: pageLsn + at, bytes: page.subarray(at) };
      else this.take(page, at, pageLsn + at);
      at += aligned(length);
    }
  }

  private take(bytes: Buffer, at: number, lsn: number): void {
    const isChained =
      bytes.length - at >= RECORD.body &&
      (this.lastLsn === undefined || lsnAt(bytes, at + RECORD.previousLsn) === this.lastLsn);
    this.lastLsn = lsn;
    if (!isChained) this.damageLsn = lsn;
    else if (this.isWanted(bytes, at)) this.keep(bytes.subarray(at, at + wordAt(bytes, at)), lsn);
  }

  private keep(record: Buffer, lsn: number): void {
    if (crc32c(record, 0, RECORD.checksum, crc32c(record, RECORD.body)) !== wordAt(record, RECORD.checksum)) {
      this.damageLsn = lsn + 1;
      return;
    }
    let at: number = RECORD.body;
    if (record[at] === MARK.origin) at += 3;
    if (record[at] === MARK.topLevel) at += 5;
    at += record[at] === MARK.shortData ? 2 : 5;
    // The copy lets the segment go.
    this.found.push({
      transactionId: wordAt(record, RECORD.transactionId),
      data: Buffer.from(record.subarray(at)),
    });
  }

  private isWanted(bytes: Buffer, at: number): boolean {
    const { manager, operation } = this.kind;
    return bytes[at + RECORD.manager] === manager && (bytes.readUInt8(at + RECORD.info) & 0xf0) === operation;
  }
}

export function lsnAt(bytes: Buffer, at: number): number {
  const [first, second] = [wordAt(bytes, at), wordAt(bytes, at + 4)];
  return IS_LITTLE_ENDIAN ? first + second * 2 ** 32 : first * 2 ** 32 + second;
}

export function wordAt(bytes: Buffer, at: number): number {
  return IS_LITTLE_ENDIAN ? bytes.readUInt32LE(at) : bytes.readUInt32BE(at);
}

function aligned(bytes: number): number {
  return Math.ceil(bytes / 8) * 8;
}
