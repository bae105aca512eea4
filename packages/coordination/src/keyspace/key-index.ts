/**
 * All keys in memory, outside the JavaScript heap: a tree of sorted blocks with the addresses of their entries. A read enters only
 * the nodes whose sums do not answer it.
 *
 * A cache by hash finds most single keys without a search. Keys with one hash displace each other, so they only cost the search.
 *
 * `deleteAll` and `deleteEach` only mark blocks. The entries of a marked block get their tombstones before the next one of them is read.
 */
import { assert } from '@synod/consensus';
import type { LoadSteps } from '../state/load-steps.ts';
import type { Key, KeySpan } from '../state/values.ts';
import {
  BLOCK_ENTRIES_MAX,
  Block,
  type BlockDeletion,
  type BlockPart,
  BlockTree,
  childrenIn,
  endOf,
  liesWithin,
  PLANTED_ENTRIES,
  type TreeNode,
} from './block-tree.ts';
import { type CellAddress, Cells, NO_ADDRESS } from './cells.ts';
import { compareWithEntry, KeyEntry } from './key-entry.ts';
import { PackedKey } from './packed-key.ts';

const CACHE_SLOTS_A_KEY_MIN = 2;
const BLOCKS_A_STEP = 128;
/** As a revision: after all changes. */
const LATEST = Number.POSITIVE_INFINITY;

/** A span that is not a single key. */
export type WideSpan = KeySpan & { readonly to: Key };

/** So many keys were deleted from one block. None is before `from`. */
export interface DeletedRun {
  readonly from: Key;
  readonly count: number;
}

/** Where a key is, or would be inserted. */
interface IndexPlace {
  readonly block: Block;
  readonly position: number;
}

/** A count of the keys of a span, or of its first part. */
export interface KeyCount {
  count: number;
  /** The entries that the sums of the tree did not save. */
  examined: number;
  /** The first key that is not counted. Undefined: all are. */
  next: Key | undefined;
}

export class KeyIndex {
  private readonly cells: Cells;
  private readonly tree = new BlockTree();
  /** Its length is a power of two. */
  private cache = new Uint32Array(16);
  /** The key that was looked for last, and its place if that is known. A write first reads its key. */
  private soughtKey: Key | undefined;
  private readonly sought = new PackedKey();
  private soughtPlace: IndexPlace | undefined;
  /** The ends of the queue of entries in which compaction may find something to remove. */
  private firstWithHistory = NO_ADDRESS;
  private lastWithHistory = NO_ADDRESS;
  private markedCount = 0;
  withHistoryCount = 0;
  /** Entries, including those of deleted keys. */
  size = 0;

  constructor(cells = new Cells()) {
    this.cells = cells;
  }

  /** @param addresses of all entries in `cells`, in key order */
  static *ofSorted(cells: Cells, addresses: Uint32Array): LoadSteps<KeyIndex> {
    const index = new KeyIndex(cells);
    const blocks: Block[] = [];
    for (let at = 0; at < addresses.length; at += PLANTED_ENTRIES) {
      blocks.push(index.newBlock(addresses.subarray(at, at + PLANTED_ENTRIES)));
      if (blocks.length % BLOCKS_A_STEP === 0) yield;
    }
    if (blocks.length > 0) index.tree.plant(blocks);
    index.size = addresses.length;
    index.growCache();
    return index;
  }

  /** Keys that exist now. */
  get liveCount(): number {
    return this.tree.root.live;
  }

  get(key: Key): KeyEntry | undefined {
    if (this.markedCount > 0) this.settle(this.placeOf(key).block);
    const slot = this.cacheSlotOf(key);
    let address = this.cache[slot]!;
    if (address === NO_ADDRESS || this.compare(address) !== 0) {
      const { block, position } = this.placeOf(key);
      const { addresses, size } = block;
      if (position === size || this.compare(addresses[position]!) !== 0) return undefined;
      address = addresses[position]!;
      this.cache[slot] = address;
    }
    return this.entryAt(address);
  }

  /** Adds a change that is later than all others. `version` 0: the key was deleted. */
  change(key: Key, revision: number, sub: number, version: number, createRevision: number): void {
    const known = this.get(key);
    const births = Number(version > 0) - Number(known?.isAlive === true);
    if (known !== undefined) this.keepLastChange(known);
    const entry = known ?? KeyEntry.create(this.cells, this.sought);
    entry.setLastChange(revision, sub, version, createRevision);
    if (known === undefined && entry.hasHistory) this.queueForCompaction(entry);
    (this.soughtPlace?.block ?? this.tree.blockOf(key)).noteChange(revision, births);
    if (known === undefined) this.insert(key, entry.address);
  }

  /** Deletes the keys of a span, as changes from `firstSub` on in key order. Visits each block, but few entries. */
  deleteAll({ from, to }: WideSpan, revision: number, firstSub: number): DeletedRun[] {
    const runs: DeletedRun[] = [];
    let sub = firstSub;
    for (const part of this.partsOf({ from, to }, (node) => node.live > 0)) {
      const count = this.liveIn(part, LATEST);
      if (count === 0) continue;
      this.mark({ ...part, revision, firstSub: sub }, count);
      sub += count;
      runs.push({ from: part.block.from > from ? part.block.from : from, count });
    }
    return runs;
  }

  /** As `deleteAll`, for existing keys in byte order. */
  deleteEach(sorted: readonly Key[], revision: number, firstSub: number): DeletedRun[] {
    const runs: DeletedRun[] = [];
    for (let start = 0, end = 0; start < sorted.length; start = end) {
      const { block, position } = this.placeOf(sorted[start]!);
      const bound = endOf(block);
      while (end < sorted.length && (bound === undefined || sorted[end]! < bound)) end++;
      const keys = sorted.slice(start, end);
      this.mark(
        { block, from: position, to: block.size, revision, firstSub: firstSub + start, keys },
        keys.length,
      );
      runs.push({ from: keys[0]!, count: keys.length });
    }
    return runs;
  }

  /** The first entry in the queue of those with history, which is not empty. */
  nextToCompact(): KeyEntry {
    assert(this.markedCount === 0, 'every entry knows its last change when one is compacted');
    return this.entryAt(this.firstWithHistory);
  }

  /** That entry forgets its oldest changes. It leaves the index if they are all that it has. */
  compactNext(changes: number): void {
    const entry = this.nextToCompact();
    const isGone = changes === entry.changeCount;
    this.firstWithHistory = entry.nextWithHistory;
    this.withHistoryCount--;
    entry.forget(changes);
    if (isGone) this.remove(entry);
    else if (entry.hasHistory) this.queueForCompaction(entry);
  }

  /** The entries of a span in key order, including those of deleted keys. No key may be added or compacted meanwhile. */
  entries(span: KeySpan): Generator<KeyEntry> {
    return this.scan(span, () => true);
  }

  /** As `entries`, without the nodes in which no key existed at a revision. Some of the other keys may not have existed either. */
  entriesAt(span: KeySpan, revision: number): Generator<KeyEntry> {
    return this.scan(span, (node) => node.liveAt(revision) !== 0);
  }

  /** As `entries`, without deleted keys. */
  *liveEntries(span: KeySpan): Generator<KeyEntry> {
    for (const entry of this.entriesAt(span, LATEST)) if (entry.isAlive) yield entry;
  }

  /** How many keys of a span exist now. Examines only the entries of the first and the last block. */
  countLive(span: KeySpan): number {
    return this.countAt(span, LATEST, Number.POSITIVE_INFINITY).count;
  }

  /**
   * How many keys of a span existed at a revision that is not compacted. Also examines the blocks in which keys were created or deleted
   * since, but only once for a series of counts at one revision. Stops before such a block once it has examined `entriesMax`,
   * and before a block that would take the count past `countMax`.
   */
  countAt(
    { from, to }: KeySpan,
    revision: number,
    entriesMax: number,
    countMax = Number.POSITIVE_INFINITY,
  ): KeyCount {
    if (to === undefined)
      return { count: Number(this.get(from)?.wasAliveAt(revision) === true), examined: 1, next: undefined };
    const found: KeyCount = { count: 0, examined: 0, next: undefined };
    const visit = (node: TreeNode, isWhole: boolean): void => {
      const known = isWhole ? node.liveAt(revision) : undefined;
      const before = found.count;
      if (known !== undefined && before + known <= countMax) found.count += known;
      else if (!(node instanceof Block)) {
        for (const child of childrenIn(node, from, to))
          if (found.next === undefined) visit(child, isWhole || liesWithin(child, from, to));
      } else if (isWhole && found.examined >= entriesMax) found.next = node.from;
      else {
        const part = this.partOf(node, { from, to });
        const count = before + this.liveIn(part, revision);
        if (count <= countMax) found.count = count;
        else found.next = node.from > from ? node.from : from;
        found.examined += part.to - part.from;
      }
      if (!isWhole || known !== undefined || found.next !== undefined) return;
      node.countedRevision = revision;
      node.counted = found.count - before;
    };
    visit(this.tree.root, false);
    return found;
  }

  /**
   * The revision of the last change in a span. 0: it has no key, and its deletions are compacted. A result below `compactRevision`
   * may be that of a compacted deletion.
   */
  lastChange({ from, to }: KeySpan, compactRevision: number): number {
    let last = 0;
    const include = (isAlive: boolean, revision: number): void => {
      if (isAlive || revision >= compactRevision) last = Math.max(last, revision);
    };
    const enters = (node: TreeNode): boolean => {
      if (to === undefined || !liesWithin(node, from, to)) return true;
      include(node.live > 0, node.lastChange);
      return false;
    };
    for (const entry of this.scan({ from, to }, enters)) include(entry.isAlive, entry.revision);
    return last;
  }

  private *scan({ from, to }: KeySpan, enters: (node: TreeNode) => boolean): Generator<KeyEntry> {
    if (to === undefined) {
      const entry = this.get(from);
      if (entry !== undefined) yield entry;
      return;
    }
    for (const part of this.partsOf({ from, to }, enters))
      for (let position = part.from; position < part.to; position++) {
        this.settle(part.block);
        yield this.entryAt(part.block.addresses[position]!);
      }
  }

  private *partsOf(
    span: WideSpan,
    enters: (node: TreeNode) => boolean,
    node = this.tree.root,
  ): Generator<BlockPart> {
    if (!enters(node)) return;
    if (node instanceof Block) yield this.partOf(node, span);
    else for (const child of childrenIn(node, span.from, span.to)) yield* this.partsOf(span, enters, child);
  }

  private partOf(block: Block, { from, to }: WideSpan): BlockPart {
    const first = from <= block.from ? 0 : this.positionIn(block, from);
    const end = liesWithin(block, block.from, to) ? block.size : this.positionIn(block, to);
    return { block, from: first, to: Math.max(first, end) };
  }

  private liveIn({ block, from, to }: BlockPart, revision: number): number {
    const known = block.liveAt(revision);
    if (known === 0 || (known !== undefined && to - from === block.size)) return known;
    if (known === block.size) return to - from;
    this.settle(block);
    let count = 0;
    for (let position = from; position < to; position++)
      if (this.entryAt(block.addresses[position]!).wasAliveAt(revision)) count++;
    return count;
  }

  private mark(deletion: BlockDeletion, count: number): void {
    const { block } = deletion;
    this.settle(block);
    block.deletion = deletion;
    block.noteChange(deletion.revision, -count);
    this.markedCount++;
  }

  /** Gives the deleted keys of a marked block their tombstones. */
  private settle(block: Block): void {
    if (block.deletion === undefined) return;
    const { from, to, revision, firstSub, keys } = block.deletion;
    block.deletion = undefined;
    this.markedCount--;
    for (let position = from, sub = firstSub; position < to; position++) {
      const entry = this.entryAt(block.addresses[position]!);
      if (sub - firstSub === keys?.length) return;
      if (!entry.isAlive || (keys !== undefined && entry.key !== keys[sub - firstSub])) continue;
      this.keepLastChange(entry);
      entry.setLastChange(revision, sub++, 0, 0);
    }
  }

  private keepLastChange(entry: KeyEntry): void {
    if (!entry.hasHistory) this.queueForCompaction(entry);
    entry.keepLastChange();
  }

  private queueForCompaction({ address }: KeyEntry): void {
    if (this.withHistoryCount++ === 0) this.firstWithHistory = address;
    else this.entryAt(this.lastWithHistory).nextWithHistory = address;
    this.lastWithHistory = address;
  }

  private insert(key: Key, address: CellAddress): void {
    const { block, position } = this.placeOf(key);
    block.addresses.copyWithin(position + 1, position, block.size++);
    block.addresses[position] = address;
    this.soughtPlace = undefined;
    this.size++;
    this.growCache();
    if (block.size === BLOCK_ENTRIES_MAX) this.split(block);
  }

  private growCache(): void {
    const slots = CACHE_SLOTS_A_KEY_MIN * this.size;
    if (slots > this.cache.length) this.cache = new Uint32Array(2 ** Math.ceil(Math.log2(slots)));
  }

  /** Of entries that are new to this index. */
  private newBlock(addresses: Uint32Array): Block {
    const block = new Block(this.entryAt(addresses[0]!).key);
    block.addresses.set(addresses);
    for (; block.size < addresses.length; block.size++) {
      const entry = this.entryAt(addresses[block.size]!);
      block.include(Number(entry.isAlive), entry.revision);
      if (entry.hasHistory) this.queueForCompaction(entry);
    }
    block.lastTurnover = block.lastChange;
    return block;
  }

  private split(lower: Block): void {
    const half = lower.size >>> 1;
    const upper = new Block(this.entryAt(lower.addresses[half]!).key);
    upper.addresses.set(lower.addresses.subarray(half));
    for (const block of [lower, upper]) {
      block.size = half;
      block.clear(lower.lastTurnover);
      for (let position = 0; position < half; position++) {
        const entry = this.entryAt(block.addresses[position]!);
        block.include(Number(entry.isAlive), entry.revision);
      }
    }
    this.tree.addAfter(lower, upper);
  }

  /** Removes the entry of a deleted key without a past. */
  private remove({ key, address }: KeyEntry): void {
    const { block, position } = this.placeOf(key);
    block.addresses.copyWithin(position, position + 1, block.size--);
    if (block.size === 0) this.tree.remove(block);
    this.soughtPlace = undefined;
    this.cache[this.cacheSlotOf(key)] = NO_ADDRESS;
    this.cells.free(address);
    this.size--;
  }

  private seek(key: Key): void {
    if (key === this.soughtKey) return;
    this.soughtKey = key;
    this.sought.set(key);
    this.soughtPlace = undefined;
  }

  private cacheSlotOf(key: Key): number {
    this.seek(key);
    return this.sought.hash & (this.cache.length - 1);
  }

  private placeOf(key: Key): IndexPlace {
    this.seek(key);
    if (this.soughtPlace !== undefined) return this.soughtPlace;
    const block = this.tree.blockOf(key);
    this.soughtPlace = { block, position: this.positionIn(block, key) };
    return this.soughtPlace;
  }

  /** Where a key is in a block, or would be inserted. */
  private positionIn({ addresses, size }: Block, key: Key): number {
    this.seek(key);
    let position = 0;
    for (let end = size; position < end; ) {
      const middle = (position + end) >>> 1;
      if (this.compare(addresses[middle]!) > 0) position = middle + 1;
      else end = middle;
    }
    return position;
  }

  private compare(address: CellAddress): number {
    return compareWithEntry(this.sought, this.cells, address);
  }

  private entryAt(address: CellAddress): KeyEntry {
    return new KeyEntry(this.cells, address);
  }
}
