/**
 * All keys in memory, in a sorted array of sorted blocks with up to BLOCK_ENTRIES_MAX entries. For millions of keys
 * that is as fast as a tree and takes half the memory. Each block counts its existing keys, so that counting a span
 * need not visit every key.
 *
 * A map finds single keys without a search. It is filled when a key is first looked up, not at the start: that would
 * make a start a third slower, for keys most of which are never used again.
 */
import { ALL_AFTER, type Key, type KeySpan } from '../state/values.ts';
import { KeyEntry } from './key-entry.ts';

const BLOCK_ENTRIES_MAX = 128;

interface Block {
  /** In key order. */
  entries: KeyEntry[];
  /** How many of the keys exist now. */
  live: number;
}

export class KeyIndex {
  /** Keys that were written or looked up since `load`. */
  private readonly byKey = new Map<Key, KeyEntry>();
  /** In key order. No block is empty. */
  private blocks: Block[] = [];
  /** Between `load` and `endLoading`: one entry for each row, in the order of revisions. */
  private loaded: KeyEntry[] = [];
  private keyCount = 0;
  /** Entries in which compaction may find something to remove. */
  readonly withHistory = new Set<KeyEntry>();
  /** Keys that exist now. */
  liveCount = 0;

  /** The number of entries, including those of deleted keys. */
  get size(): number {
    return this.keyCount;
  }

  get(key: Key): KeyEntry | undefined {
    const known = this.byKey.get(key);
    if (known !== undefined || this.byKey.size === this.keyCount) return known;
    const entry = this.search(key);
    // The entry's own string is the map's key, so that the string of the lookup can be freed.
    if (entry !== undefined) this.byKey.set(entry.key, entry);
    return entry;
  }

  /** Adds a change that is later than all others. `version` 0: the key was deleted. */
  change(key: Key, revision: number, sub: number, version: number, createRevision: number): void {
    const entry = this.get(key);
    if (entry === undefined) {
      const added = new KeyEntry(key, revision, sub, version, createRevision);
      this.byKey.set(key, added);
      this.keyCount++;
      this.insert(added);
      this.noteChange(undefined, added, false);
      return;
    }
    const wasAlive = entry.isAlive;
    entry.change(revision, sub, version, createRevision);
    this.noteChange(wasAlive === entry.isAlive ? undefined : this.blocks[this.blockOf(key)], entry, wasAlive);
  }

  /** As `change`, for loading rows in the order of revisions. Lookups do not find them before `endLoading`. */
  load(key: Key, revision: number, sub: number, version: number, createRevision: number): void {
    this.loaded.push(new KeyEntry(key, revision, sub, version, createRevision));
  }

  /** Sorts the loaded rows and combines the changes of each key. */
  endLoading(): void {
    // The sort is stable, so the changes of a key stay in the order of revisions.
    const rows = this.loaded.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
    this.loaded = [];
    let block: Block = { entries: [], live: 0 };
    let last: KeyEntry | undefined;
    for (const row of rows) {
      if (last?.key === row.key) {
        last.change(row.revision, row.sub, row.version, row.createRevision);
        continue;
      }
      if (last !== undefined) this.noteChange(block, last, false);
      if (block.entries.length >= BLOCK_ENTRIES_MAX / 2) block = { entries: [], live: 0 };
      if (block.entries.push(row) === 1) this.blocks.push(block);
      this.keyCount++;
      last = row;
    }
    if (last !== undefined) this.noteChange(block, last, false);
  }

  clear(): void {
    this.byKey.clear();
    this.blocks = [];
    this.loaded = [];
    this.keyCount = 0;
    this.withHistory.clear();
    this.liveCount = 0;
  }

  remove(entry: KeyEntry): void {
    this.byKey.delete(entry.key);
    this.keyCount--;
    this.withHistory.delete(entry);
    const blockIndex = this.blockOf(entry.key);
    const block = this.blocks[blockIndex]!;
    const { entries } = block;
    entries.splice(lowerBound(entries, entry.key), 1);
    if (entry.isAlive) {
      this.liveCount--;
      block.live--;
    }
    if (entries.length === 0) this.blocks.splice(blockIndex, 1);
  }

  /** The entries of a span in key order, including those of deleted keys. The index must not change meanwhile. */
  *entries(span: KeySpan): Generator<KeyEntry> {
    if (span.to === undefined) {
      const entry = this.get(span.from);
      if (entry !== undefined) yield entry;
      return;
    }
    const end = span.to === ALL_AFTER ? undefined : span.to;
    for (let index = Math.max(this.blockOf(span.from), 0); index < this.blocks.length; index++) {
      const { entries } = this.blocks[index]!;
      for (let position = lowerBound(entries, span.from); position < entries.length; position++) {
        const entry = entries[position]!;
        if (end !== undefined && entry.key >= end) return;
        yield entry;
      }
    }
  }

  /** As `entries`, without deleted keys. Skips blocks in which no key exists. */
  *liveEntries(span: KeySpan): Generator<KeyEntry> {
    if (span.to === undefined) {
      const entry = this.get(span.from);
      if (entry?.isAlive) yield entry;
      return;
    }
    const end = span.to === ALL_AFTER ? undefined : span.to;
    for (let index = Math.max(this.blockOf(span.from), 0); index < this.blocks.length; index++) {
      const { entries, live } = this.blocks[index]!;
      if (end !== undefined && entries[0]!.key >= end) return;
      if (live === 0) continue;
      for (let position = lowerBound(entries, span.from); position < entries.length; position++) {
        const entry = entries[position]!;
        if (end !== undefined && entry.key >= end) return;
        if (entry.isAlive) yield entry;
      }
    }
  }

  /** How many keys of a span exist now. Visits each block, but only the entries of the first and the last one. */
  countLive(span: KeySpan): number {
    if (span.to === undefined) return this.get(span.from)?.isAlive ? 1 : 0;
    const end = span.to === ALL_AFTER ? undefined : span.to;
    let count = 0;
    for (let index = Math.max(this.blockOf(span.from), 0); index < this.blocks.length; index++) {
      const { entries, live } = this.blocks[index]!;
      if (end !== undefined && entries[0]!.key >= end) break;
      const isWhole = entries[0]!.key >= span.from && (end === undefined || entries.at(-1)!.key < end);
      count += isWhole ? live : liveWithin(entries, span.from, end);
    }
    return count;
  }

  private search(key: Key): KeyEntry | undefined {
    const entries = this.blocks[this.blockOf(key)]?.entries;
    const entry = entries?.[lowerBound(entries, key)];
    return entry?.key === key ? entry : undefined;
  }

  /** `block`: the entry's block. Undefined if its count of existing keys needs no change. */
  private noteChange(block: Block | undefined, entry: KeyEntry, wasAlive: boolean): void {
    if (entry.hasHistory) this.withHistory.add(entry);
    const births = Number(entry.isAlive) - Number(wasAlive);
    this.liveCount += births;
    if (block !== undefined) block.live += births;
  }

  private insert(entry: KeyEntry): void {
    const live = Number(entry.isAlive);
    if (this.blocks.length === 0) {
      this.blocks.push({ entries: [entry], live });
      return;
    }
    const blockIndex = Math.max(this.blockOf(entry.key), 0);
    const block = this.blocks[blockIndex]!;
    block.entries.splice(lowerBound(block.entries, entry.key), 0, entry);
    block.live += live;
    if (block.entries.length > BLOCK_ENTRIES_MAX)
      this.blocks.splice(blockIndex + 1, 0, splitOff(block, splitPoint(block.entries, entry)));
  }

  /** The index of the last block that begins at or before a key. −1: all begin after it. */
  private blockOf(key: Key): number {
    let low = 0;
    let high = this.blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.blocks[middle]!.entries[0]!.key <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

/**
 * Splits in the middle, or before the last entry if that was just inserted: keys that come in order then leave full
 * blocks.
 */
function splitPoint(block: readonly KeyEntry[], inserted: KeyEntry): number {
  return block.at(-1) === inserted ? block.length - 1 : block.length >>> 1;
}

/** Moves the entries from `from` on to a new block. */
function splitOff(block: Block, from: number): Block {
  const entries = block.entries.splice(from);
  let live = 0;
  for (const { isAlive } of entries) if (isAlive) live++;
  block.live -= live;
  return { entries, live };
}

function liveWithin(entries: readonly KeyEntry[], from: Key, end: Key | undefined): number {
  let count = 0;
  for (let position = lowerBound(entries, from); position < entries.length; position++) {
    const entry = entries[position]!;
    if (end !== undefined && entry.key >= end) break;
    if (entry.isAlive) count++;
  }
  return count;
}

/** The index of a key, or where it would be inserted. */
function lowerBound(block: readonly KeyEntry[], key: Key): number {
  let low = 0;
  let high = block.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (block[middle]!.key < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
