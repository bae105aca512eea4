/**
 * The parts of LMDB's file format that must be checked before LMDB maps the file: the two meta pages, and the pages
 * that their trees use. LMDB trusts these pages, and accessing a page that the file does not have kills the process
 * (SIGBUS). Format 2 on 64 bits, little-endian (mdb.c: MDB_meta, MDB_page, MDB_node).
 */
import { readSync } from 'node:fs';
import { endianness } from 'node:os';

/** Other platforms use another layout, which is not checked. */
export const KNOWS_LAYOUT = endianness() === 'LE' && !['arm', 'ia32', 'mips'].includes(process.arch);

/** From the first byte of the page to the end of its meta. */
export const META_BYTES = 168;
const MAGIC = 0xbeefc0de;
const VERSION = 2;
const MAP_BYTES_MAX = 2 ** 43;
/** The flags for kinds of keys and values, fixed maps and encryption. */
const FORMAT_FLAGS = 0x207f;
const INTEGER_KEYS = 0x08;
const PAGE_BYTES_MIN = 4096;
const PAGE_BYTES_MAX = 65_536;

/** Offsets of the fields from the first byte of a page. */
export const PAGE = {
  number: 0,
  transaction: 8,
  flags: 18,
  lower: 20,
  upper: 22,
  overflowPages: 20,
  end: 24,
} as const;
const META = {
  magic: 24,
  version: 28,
  mapBytes: 40,
  pageBytes: 48,
  free: 48,
  rows: 96,
  lastPage: 144,
  transaction: 152,
} as const;
/** Offsets in the description of a tree. */
const TREE = { flags: 4, depth: 6, rowCount: 32, root: 40 } as const;

export const PAGE_FLAG = { branch: 0x01, leaf: 0x02, overflow: 0x04, meta: 0x08 } as const;

/** The message completes a sentence about the file. */
export class DamagedStore extends Error {
  override readonly name = 'DamagedStore';
}

export interface StoreTree {
  /** Undefined if the tree is empty. */
  readonly root: number | undefined;
  readonly depth: number;
  readonly rowCount: number;
}

export interface StoreMeta {
  /** Which of the two meta pages this is. */
  readonly slot: number;
  readonly pageBytes: number;
  /** Rises by one with each commit. */
  readonly transaction: bigint;
  readonly lastPage: number;
  /** The trees of free pages and of rows. */
  readonly free: StoreTree;
  readonly rows: StoreTree;
}

/** Both meta pages, undefined where one is invalid. The first page, or the second one itself, tells where the second is. */
export function readMetas(descriptor: number): readonly [StoreMeta | undefined, StoreMeta | undefined] {
  const first = readMeta(descriptor, 0, 0);
  if (first !== undefined) return [first, readMeta(descriptor, 1, first.pageBytes)];
  for (let pageBytes = PAGE_BYTES_MIN; pageBytes <= PAGE_BYTES_MAX; pageBytes *= 2) {
    const second = readMeta(descriptor, 1, pageBytes);
    if (second?.pageBytes === pageBytes) return [undefined, second];
  }
  return [undefined, undefined];
}

function readMeta(descriptor: number, slot: number, offset: number): StoreMeta | undefined {
  const bytes = bytesAt(descriptor, offset, META_BYTES);
  if (bytes.length < META_BYTES || (bytes.readUInt16LE(PAGE.flags) & PAGE_FLAG.meta) === 0) return undefined;
  const version = bytes.readUInt32LE(META.version) & 0xffff;
  if (bytes.readUInt32LE(META.magic) !== MAGIC || version !== VERSION) return undefined;
  const pageBytes = bytes.readUInt32LE(META.pageBytes);
  const isPageSize = pageBytes >= 256 && pageBytes <= PAGE_BYTES_MAX && (pageBytes & (pageBytes - 1)) === 0;
  const lastPage = Number(bytes.readBigUInt64LE(META.lastPage));
  const [free, rows] = [treeAt(bytes, META.free), treeAt(bytes, META.rows)];
  const hasRoots = [free, rows].every(({ root }) => root === undefined || (root >= 2 && root <= lastPage));
  if (!isPageSize || lastPage < 1 || !hasRoots || !hasOurSettings(bytes)) return undefined;
  const transaction = bytes.readBigUInt64LE(META.transaction);
  return { slot, pageBytes, transaction, lastPage, free, rows };
}

/** Other flags would make LMDB read the trees in another way. The store must also fit into an address space. */
function hasOurSettings(meta: Buffer): boolean {
  return (
    (meta.readUInt16LE(META.free + TREE.flags) & FORMAT_FLAGS) === INTEGER_KEYS &&
    meta.readUInt16LE(META.rows + TREE.flags) === 0 &&
    meta.readBigUInt64LE(META.mapBytes) <= MAP_BYTES_MAX
  );
}

function treeAt(bytes: Buffer, offset: number): StoreTree {
  const root = bytes.readBigInt64LE(offset + TREE.root);
  return {
    root: root === -1n ? undefined : Number(root),
    depth: bytes.readUInt16LE(offset + TREE.depth),
    rowCount: Number(bytes.readBigUInt64LE(offset + TREE.rowCount)),
  };
}

/** Fewer at the end of the file. */
export function bytesAt(descriptor: number, offset: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  return bytes.subarray(0, readSync(descriptor, bytes, 0, length, offset));
}
