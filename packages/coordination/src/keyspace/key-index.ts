/**
 * All keys in memory, outside the JavaScript heap: a sorted array of sorted blocks with the addresses of their entries. Each block
 * counts its existing keys, so that counting a span need not visit every key.
 *
 * A cache by hash finds most single keys without a search. Keys with one hash displace each other, so they only cost the search.
 *
 * `deleteAll` and `deleteEach` only mark blocks. The entries of a marked block get their tombstones before the next one of them is read.
 */
import { assert } from '@synod/consensus';
import { ALL_AFTER, type Key, type KeySpan } from '../state/values.ts';
import { type CellAddress, Cells, NO_ADDRESS } from './cells.ts';
import { type ChangePlace, compareWithEntry, KeyEntry } from './key-entry.ts';
import { PackedKey } from './packed-key.ts';

const BLOCK_ENTRIES_MAX = 128;
const CACHE_SLOTS_A_KEY_MIN = 2;

class Block {
  /** The first `size` are in use, in key order. */
  readonly addresses = new Uint32Array(BLOCK_ENTRIES_MAX);
  size = 0;
  /** How many of the keys exist now. */
  live = 0;
  /** Keys that `live` no longer counts, and whose entries do not know that yet. */
  deletion: BlockDeletion | undefined = undefined;
}

interface BlockDeletion extends BlockPart {
  readonly revision: number;
  readonly firstSub: number;
  /** Undefined: all keys of the part. */
  readonly keys?: readonly Key[];
}

/** A span that is not a single key. */
export type WideSpan = KeySpan & { readonly to: Key };

/** So many keys were deleted from one block. None is before `from`. */
export interface DeletedRun {
  readonly from: Key;
  readonly count: number;
}

/** Where a key is, or would be inserted. */
interface IndexPlace {
  readonly block: number;
  readonly position: number;
}

/** The entries of a block from `from` to before `to`. */
interface BlockPart {
  readonly block: Block;
  readonly from: number;
  readonly to: number;
}

export class KeyIndex {
  private readonly cells = new Cells();
  /** In key order. Only the first may be empty. */
  private readonly blocks = [new Block()];
  /** Block n + 1 has the keys from `bounds[n]` on. */
  private readonly bounds: Key[] = [];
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
  /** Keys that exist now. */
  liveCount = 0;

  get(key: Key): KeyEntry | undefined {
    if (this.markedCount > 0) this.settle(this.blocks[this.placeOf(key).block]!);
    const slot = this.cacheSlotOf(key);
    let address = this.cache[slot]!;
    if (address === NO_ADDRESS || this.compare(address) !== 0) {
      const { block, position } = this.placeOf(key);
      const { addresses, size } = this.blocks[block]!;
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
    this.liveCount += births;
    if (births !== 0) this.blocks[this.placeOf(key).block]!.live += births;
    if (known === undefined) this.insert(key, entry.address);
  }

  /** Deletes the keys of a span, as changes from `firstSub` on in key order. Visits each block, but few entries. */
  deleteAll({ from, to }: WideSpan, revision: number, firstSub: number): DeletedRun[] {
    const runs: DeletedRun[] = [];
    let sub = firstSub;
    for (const part of this.partsOf(from, to)) {
      const { at } = part;
      const count = this.liveIn(part);
      if (count === 0) continue;
      this.mark({ ...part, revision, firstSub: sub }, count);
      sub += count;
      runs.push({ from: part.from === 0 && at > 0 ? this.bounds[at - 1]! : from, count });
    }
    return runs;
  }

  /** As `deleteAll`, for existing keys in byte order. */
  deleteEach(sorted: readonly Key[], revision: number, firstSub: number): DeletedRun[] {
    const runs: DeletedRun[] = [];
    for (let start = 0, end = 0; start < sorted.length; start = end) {
      const { block: at, position } = this.placeOf(sorted[start]!);
      const [block, bound] = [this.blocks[at]!, this.bounds[at]];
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

  /** Compacts the first entry in the queue of those with history, which is not empty. @returns the changes that it has lost */
  compactNext(compactRevision: number): ChangePlace[] {
    assert(this.markedCount === 0, 'every entry knows its last change when one is compacted');
    const entry = this.entryAt(this.firstWithHistory);
    this.firstWithHistory = entry.nextWithHistory;
    this.withHistoryCount--;
    const taken = entry.compact(compactRevision);
    if (entry.isGone(compactRevision)) this.remove(entry);
    else if (entry.hasHistory) this.queueForCompaction(entry);
    return taken;
  }

  /** The entries of a span in key order, including those of deleted keys. No key may be added or compacted meanwhile. */
  entries(span: KeySpan): Generator<KeyEntry> {
    return this.scan(span, true);
  }

  /** As `entries`, without deleted keys. Skips blocks in which no key exists. */
  liveEntries(span: KeySpan): Generator<KeyEntry> {
    return this.scan(span, false);
  }

  /** How many keys of a span exist now. Visits each block, but only the entries of the first and the last one. */
  countLive({ from, to }: KeySpan): number {
    if (to === undefined) return this.get(from)?.isAlive ? 1 : 0;
    let count = 0;
    for (const part of this.partsOf(from, to)) count += this.liveIn(part);
    return count;
  }

  private *scan(span: KeySpan, withDeleted: boolean): Generator<KeyEntry> {
    if (span.to === undefined) {
      const entry = this.get(span.from);
      if (entry !== undefined && (withDeleted || entry.isAlive)) yield entry;
      return;
    }
    for (const { block, from, to } of this.partsOf(span.from, span.to))
      for (let position = from; position < to && (withDeleted || block.live > 0); position++) {
        this.settle(block);
        const entry = this.entryAt(block.addresses[position]!);
        if (withDeleted || entry.isAlive) yield entry;
      }
  }

  private *partsOf(from: Key, to: Key): Generator<BlockPart & { readonly at: number }> {
    const first = this.placeOf(from);
    const end = to === ALL_AFTER ? undefined : this.placeOf(to);
    for (let at = first.block; at <= (end?.block ?? this.blocks.length - 1); at++) {
      const block = this.blocks[at]!;
      yield {
        block,
        at,
        from: at === first.block ? first.position : 0,
        to: at === end?.block ? end.position : block.size,
      };
    }
  }

  private liveIn({ block, from, to }: BlockPart): number {
    if (to - from === block.size) return block.live;
    this.settle(block);
    let count = 0;
    for (let position = from; position < to; position++)
      if (this.entryAt(block.addresses[position]!).isAlive) count++;
    return count;
  }

  private mark(deletion: BlockDeletion, count: number): void {
    const { block } = deletion;
    this.settle(block);
    block.deletion = deletion;
    block.live -= count;
    this.liveCount -= count;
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
    const { block: at, position } = this.placeOf(key);
    const block = this.blocks[at]!;
    block.addresses.copyWithin(position + 1, position, block.size++);
    block.addresses[position] = address;
    this.soughtPlace = undefined;
    if (CACHE_SLOTS_A_KEY_MIN * ++this.size > this.cache.length)
      this.cache = new Uint32Array(2 * this.cache.length);
    if (block.size < BLOCK_ENTRIES_MAX) return;
    const from = block.size >>> 1;
    const upper = new Block();
    upper.addresses.set(block.addresses.subarray(from));
    upper.size = block.size - from;
    upper.live = this.liveIn({ block, from, to: block.size });
    block.size = from;
    block.live -= upper.live;
    this.blocks.splice(at + 1, 0, upper);
    this.bounds.splice(at, 0, this.entryAt(upper.addresses[0]!).key);
  }

  /** Removes the entry of a deleted key without a past. */
  private remove({ key, address }: KeyEntry): void {
    const { block: at, position } = this.placeOf(key);
    const block = this.blocks[at]!;
    block.addresses.copyWithin(position, position + 1, block.size--);
    if (block.size === 0 && at > 0) {
      this.blocks.splice(at, 1);
      this.bounds.splice(at - 1, 1);
    }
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
    this.soughtPlace ??= this.search(key);
    return this.soughtPlace;
  }

  /** `key` is the sought one. */
  private search(key: Key): IndexPlace {
    let block = 0;
    for (let end = this.bounds.length; block < end; ) {
      const middle = (block + end) >>> 1;
      if (this.bounds[middle]! <= key) block = middle + 1;
      else end = middle;
    }
    const { addresses, size } = this.blocks[block]!;
    let position = 0;
    for (let end = size; position < end; ) {
      const middle = (position + end) >>> 1;
      if (this.compare(addresses[middle]!) > 0) position = middle + 1;
      else end = middle;
    }
    return { block, position };
  }

  private compare(address: CellAddress): number {
    return compareWithEntry(this.sought, this.cells, address);
  }

  private entryAt(address: CellAddress): KeyEntry {
    return new KeyEntry(this.cells, address);
  }
}
