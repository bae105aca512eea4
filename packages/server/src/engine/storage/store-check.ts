/**
 * Reads every page that a store uses, without mapping the file. Checks what LMDB trusts: the links between pages, the
 * bounds of nodes, the order of keys, and the list of free pages. Then compares the rows with their checksum.
 */
import { bytesAt, DamagedStore, PAGE, PAGE_FLAG, type StoreMeta, type StoreTree } from './store-pages.ts';
import { encodeSum, rowSum, SUM_KEY, SUM_TABLE } from './store-sum.ts';

/** Offsets in a node. It begins with a page number in a branch, and with the length of its value in a leaf. */
const NODE = { flags: 4, keyBytes: 6, key: 8 } as const;
const BIG_VALUE_FLAG = 0x01;
/** Stands in place of a large value and names its own pages. */
const BIG = { page: 0, pages: 16, end: 24 } as const;
/** Deeper than any tree that fits on a disk. */
const DEPTH_MAX = 32;
/** More than the free pages that a transaction could leave unwritten at the end of the file. */
const UNWRITTEN_BYTES_MAX = 2 ** 32;

interface TreeVisitor {
  /** A key of a branch. It lies above all earlier rows, and not above the next. */
  divider(key: Buffer): void;
  row(key: Buffer, value: Buffer): void;
}

/** @returns whether the rows match their checksum, if they have one @throws DamagedStore, Error of the file system */
export function checkStore(descriptor: number, meta: StoreMeta, fileBytes: number): boolean {
  expect(meta.lastPage * meta.pageBytes <= fileBytes + UNWRITTEN_BYTES_MAX);
  const pages = new PageWalk(descriptor, meta, fileBytes);
  const rows = new RowCheck();
  const freeLists: Buffer[] = [];
  pages.walk(meta.rows, rows);
  pages.walk(meta.free, { divider: () => {}, row: (_key, list) => freeLists.push(list) });
  for (const list of freeLists) pages.checkFree(list);
  return rows.storedSum?.equals(encodeSum(rows.sum)) ?? true;
}

class RowCheck implements TreeVisitor {
  sum = 0;
  storedSum: Buffer | undefined;
  private lastKey: Buffer = Buffer.alloc(0);

  divider(key: Buffer): void {
    expect(Buffer.compare(key, this.lastKey) > 0);
    this.lastKey = key;
  }

  row(key: Buffer, value: Buffer): void {
    expect(Buffer.compare(key, this.lastKey) >= 0);
    this.lastKey = key;
    if (key[0] !== SUM_TABLE) this.sum = (this.sum + rowSum(key, value)) >>> 0;
    else {
      expect(key.equals(SUM_KEY));
      this.storedSum = value;
    }
  }
}

class PageWalk {
  private readonly descriptor: number;
  private readonly meta: StoreMeta;
  private readonly fileBytes: number;
  /** By page: 1 once a tree has used it. The last pages of a store may be free and beyond the file. */
  private readonly used: Uint8Array;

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

  walk({ root, depth, rowCount }: StoreTree, visitor: TreeVisitor): void {
    expect(depth <= DEPTH_MAX);
    expect((root === undefined ? 0 : this.visit(root, depth, visitor)) === rowCount);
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
  private visit(number: number, height: number, visitor: TreeVisitor): number {
    const page = this.read(number, 1, height > 1 ? PAGE_FLAG.branch : PAGE_FLAG.leaf);
    const lower = PAGE.end + page.readUInt16LE(PAGE.lower);
    const upper = PAGE.end + page.readUInt16LE(PAGE.upper);
    expect(lower % 2 === 0 && lower <= upper && upper <= page.length);
    let rowCount = 0;
    for (let pointer = PAGE.end; pointer < lower; pointer += 2) {
      const node = PAGE.end + page.readUInt16LE(pointer);
      expect(node >= upper && node + NODE.key <= page.length);
      const key = within(page, node + NODE.key, page.readUInt16LE(node + NODE.keyBytes));
      if (height > 1) {
        // LMDB ignores the first key of a branch.
        if (pointer > PAGE.end) visitor.divider(key);
        rowCount += this.visit(page.readUIntLE(node, 6), height - 1, visitor);
      } else {
        visitor.row(key, this.valueOf(page, node, key.length));
        rowCount++;
      }
    }
    return rowCount;
  }

  private valueOf(page: Buffer, node: number, keyBytes: number): Buffer {
    const start = node + NODE.key + keyBytes;
    const length = page.readUInt32LE(node);
    const flags = page.readUInt16LE(node + NODE.flags);
    if (flags === 0) return within(page, start, length);
    expect(flags === BIG_VALUE_FLAG);
    const big = within(page, start, BIG.end);
    const count = Number(big.readBigUInt64LE(BIG.pages));
    const pages = this.read(Number(big.readBigUInt64LE(BIG.page)), count, PAGE_FLAG.overflow);
    expect(pages.readUInt32LE(PAGE.overflowPages) === count);
    return within(pages, PAGE.end, length);
  }

  private read(first: number, count: number, kind: number): Buffer {
    const { pageBytes, lastPage, transaction } = this.meta;
    if (first + count > this.used.length && first + count <= lastPage + 1)
      throw new DamagedStore(`it was cut short: ${this.fileBytes} bytes of ${(lastPage + 1) * pageBytes}`);
    const marks = this.used.subarray(first, first + count);
    expect(count > 0 && marks.length === count && !marks.includes(1));
    marks.fill(1);
    const bytes = bytesAt(this.descriptor, first * pageBytes, count * pageBytes);
    expect(bytes.readBigUInt64LE(PAGE.number) === BigInt(first) && bytes[PAGE.flags] === kind);
    // LMDB would take a page of a later transaction for its own, and write to the read-only map.
    expect(bytes.readBigUInt64LE(PAGE.transaction) <= transaction);
    return bytes;
  }
}

function within(bytes: Buffer, start: number, length: number): Buffer {
  expect(start + length <= bytes.length);
  return bytes.subarray(start, start + length);
}

function expect(holds: boolean): void {
  if (!holds) throw new DamagedStore('a page of it is not sound');
}
