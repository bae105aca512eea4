/**
 * Reads every page that a store uses, without mapping the file. Checks what LMDB trusts: the links between pages, the
 * bounds of nodes, the order of keys, and the list of free pages. Then compares the rows with their checksum.
 */
import { readSync } from 'node:fs';
import type { LoadSteps } from '@synod/coordination/state/load-steps.ts';
import { crc32 } from '@synod/runtime/checksums/fast-crc.ts';
import { DamagedStore, PAGE, PAGE_FLAG, type StoreMeta, type StoreTree } from './store-pages.ts';
import { encodeSum, rowSum, SUM_KEY, SUM_TABLE } from './store-sum.ts';

/** Offsets in a node. It begins with a page number in a branch, and with the length of its value in a leaf. */
const NODE = { flags: 4, keyBytes: 6, key: 8 } as const;
const BIG_VALUE_FLAG = 0x01;
/** Stands in place of a large value and names its own pages. */
const BIG = { page: 0, pages: 16, end: 24 } as const;
/** The most that a node can state. */
const KEY_BYTES_MAX = 0xffff;
const WINDOW_BYTES_MAX = 256 * 1024;
const BYTES_A_STEP = 512 * 1024;
/** Deeper than any tree that fits on a disk. */
const DEPTH_MAX = 32;
/** More than the free pages that a transaction could leave unwritten at the end of the file. */
const UNWRITTEN_BYTES_MAX = 2 ** 32;

/** Keys and values are valid only during the call. */
interface TreeVisitor {
  /** A key of a branch. It lies above all earlier rows, and not above the next. */
  divider(page: Buffer, start: number, end: number): void;
  /** The key ends at `keyEnd`. The value follows it up to `end`, or has pages of its own. */
  row(page: Buffer, start: number, keyEnd: number, end: number, bigValue?: Buffer): void;
}

/** @returns whether the rows match their checksum, if they have one @throws DamagedStore, Error of the file system */
export function* checkStore(descriptor: number, meta: StoreMeta, fileBytes: number): LoadSteps<boolean> {
  expect(meta.lastPage * meta.pageBytes <= fileBytes + UNWRITTEN_BYTES_MAX);
  const pages = new PageWalk(descriptor, meta, fileBytes);
  const rows = new RowCheck();
  const freeLists: Buffer[] = [];
  yield* pages.walk(meta.rows, rows);
  yield* pages.walk(meta.free, {
    divider: () => {},
    row: (page, _start, keyEnd, end, list = page.subarray(keyEnd, end)) => freeLists.push(Buffer.from(list)),
  });
  for (const list of freeLists) pages.checkFree(list);
  return rows.storedSum?.equals(encodeSum(rows.sum)) ?? true;
}

class RowCheck implements TreeVisitor {
  sum = 0;
  storedSum: Buffer | undefined;
  private readonly lastKey = new Uint8Array(KEY_BYTES_MAX);
  private lastKeyBytes = 0;

  divider(page: Buffer, start: number, end: number): void {
    expect(this.advance(page, start, end) > 0);
  }

  row(page: Buffer, start: number, keyEnd: number, end: number, bigValue?: Buffer): void {
    expect(this.advance(page, start, keyEnd) >= 0);
    if (page[start] === SUM_TABLE) {
      expect(page.subarray(start, keyEnd).equals(SUM_KEY));
      this.storedSum = Buffer.from(page.subarray(keyEnd, end));
      return;
    }
    const inPage = new Uint8Array(page.buffer, page.byteOffset + start, end - start);
    this.sum = (this.sum + (bigValue === undefined ? crc32(inPage) : rowSum(inPage, bigValue))) >>> 0;
  }

  /** Makes this key the last one. @returns a negative number if it comes before the key that was */
  private advance(page: Buffer, start: number, end: number): number {
    const { lastKey, lastKeyBytes } = this;
    const length = end - start;
    let at = 0;
    while (at < length && at < lastKeyBytes && page[start + at] === lastKey[at]) at++;
    const order = at < length && at < lastKeyBytes ? page[start + at]! - lastKey[at]! : length - lastKeyBytes;
    for (; at < length; at++) lastKey[at] = page[start + at]!;
    this.lastKeyBytes = length;
    return order;
  }
}

class PageWalk {
  private readonly descriptor: number;
  private readonly meta: StoreMeta;
  private readonly fileBytes: number;
  /** By page: 1 once a tree has used it. The last pages of a store may be free and beyond the file. */
  private readonly used: Uint8Array;
  /** By height in the tree: holds the page that is being visited. Large values have the height 0. */
  private readonly windows: PageWindow[] = [];
  /** Read since the last pause. */
  private stepBytes = 0;

  constructor(descriptor: number, meta: StoreMeta, fileBytes: number) {
    this.descriptor = descriptor;
    this.meta = meta;
    this.fileBytes = fileBytes;
    this.used = new Uint8Array(Math.min(Math.floor(fileBytes / meta.pageBytes), meta.lastPage + 1)).fill(
      1,
      0,
      2,
    );
  }

  *walk({ root, depth, rowCount }: StoreTree, visitor: TreeVisitor): LoadSteps {
    expect(depth <= DEPTH_MAX);
    expect((root === undefined ? 0 : yield* this.visit(root, depth, visitor)) === rowCount);
  }

  /** A list is a count and that many numbers: a page, 0 for none, or minus a length before the first page of a run. */
  checkFree(list: Buffer): void {
    const at = (place: number): number => {
      expect(8 * place + 8 <= list.length);
      return Number(list.readBigInt64LE(8 * place));
    };
    for (let place = 1, count = at(0); place <= count; place++) {
      const entry = at(place);
      if (entry === 0) continue;
      const first = entry < 0 ? at(++place) : entry;
      const end = first + Math.max(1, -entry);
      expect(first > 0 && end <= this.meta.lastPage + 1 && !this.used.subarray(first, end).includes(1));
    }
  }

  /** @returns the number of rows in and below the page */
  private *visit(number: number, height: number, visitor: TreeVisitor): LoadSteps<number> {
    const page = this.read(number, 1, Math.max(1, height));
    const lower = PAGE.end + page.readUInt16LE(PAGE.lower);
    const upper = PAGE.end + page.readUInt16LE(PAGE.upper);
    expect(lower % 2 === 0 && lower <= upper && upper <= page.length);
    let rowCount = 0;
    for (let pointer = PAGE.end; pointer < lower; pointer += 2) {
      const node = PAGE.end + page.readUInt16LE(pointer);
      expect(node >= upper && node + NODE.key <= page.length);
      const keyEnd = node + NODE.key + page.readUInt16LE(node + NODE.keyBytes);
      expect(keyEnd <= page.length);
      if (height > 1) {
        // LMDB ignores the first key of a branch.
        if (pointer > PAGE.end) visitor.divider(page, node + NODE.key, keyEnd);
        rowCount += yield* this.visit(page.readUIntLE(node, 6), height - 1, visitor);
      } else {
        this.visitRow(page, node, keyEnd, visitor);
        rowCount++;
      }
      if (this.stepBytes < BYTES_A_STEP) continue;
      this.stepBytes = 0;
      yield;
    }
    return rowCount;
  }

  private visitRow(page: Buffer, node: number, keyEnd: number, visitor: TreeVisitor): void {
    const length = page.readUInt32LE(node);
    const flags = page.readUInt16LE(node + NODE.flags);
    if (flags === 0) {
      expect(keyEnd + length <= page.length);
      visitor.row(page, node + NODE.key, keyEnd, keyEnd + length);
      return;
    }
    expect(flags === BIG_VALUE_FLAG);
    const big = within(page, keyEnd, BIG.end);
    const count = Number(big.readBigUInt64LE(BIG.pages));
    const pages = this.read(Number(big.readBigUInt64LE(BIG.page)), count, 0);
    expect(pages.readUInt32LE(PAGE.overflowPages) === count);
    visitor.row(page, node + NODE.key, keyEnd, keyEnd, within(pages, PAGE.end, length));
  }

  private read(first: number, count: number, height: number): Buffer {
    const kind = height > 1 ? PAGE_FLAG.branch : height === 1 ? PAGE_FLAG.leaf : PAGE_FLAG.overflow;
    const { pageBytes, lastPage, transaction } = this.meta;
    if (first + count > this.used.length && first + count <= lastPage + 1)
      throw new DamagedStore(`it was cut short: ${this.fileBytes} bytes of ${(lastPage + 1) * pageBytes}`);
    const marks = this.used.subarray(first, first + count);
    expect(count > 0 && marks.length === count && !marks.includes(1));
    marks.fill(1);
    this.stepBytes += count * pageBytes;
    this.windows[height] ??= new PageWindow(this.descriptor);
    const bytes = this.windows[height].bytesAt(first * pageBytes, count * pageBytes);
    expect(bytes.readBigUInt64LE(PAGE.number) === BigInt(first) && bytes[PAGE.flags] === kind);
    // LMDB would take a page of a later transaction for its own, and write to the read-only map.
    expect(bytes.readBigUInt64LE(PAGE.transaction) <= transaction);
    return bytes;
  }
}

/** Pages that follow each other in the tree mostly do so in the file. While that holds, it reads more and more of them at once. */
class PageWindow {
  private readonly descriptor: number;
  private buffer = Buffer.alloc(0);
  /** The part of the file that the buffer holds. */
  private start = 0;
  private end = 0;

  constructor(descriptor: number) {
    this.descriptor = descriptor;
  }

  /** Valid until the next call. */
  bytesAt(offset: number, length: number): Buffer {
    if (offset < this.start || offset + length > this.end) {
      const held = this.end - this.start;
      const follows = offset >= this.start && offset <= this.end + held;
      const wanted = Math.max(length, follows ? Math.min(2 * held, WINDOW_BYTES_MAX) : 0);
      if (wanted > this.buffer.length) this.buffer = Buffer.alloc(wanted);
      this.start = offset;
      this.end = offset + readSync(this.descriptor, this.buffer, 0, wanted, offset);
      expect(offset + length <= this.end);
    }
    return this.buffer.subarray(offset - this.start, offset - this.start + length);
  }
}

function within(bytes: Buffer, start: number, length: number): Buffer {
  expect(start + length <= bytes.length);
  return bytes.subarray(start, start + length);
}

function expect(holds: boolean): void {
  if (!holds) throw new DamagedStore('a page of it is not sound');
}
