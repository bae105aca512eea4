/**
 * The entries of a log in memory, by index and with gaps. They are kept in blocks. Once a block is applied, only a member that lags
 * needs it. So it is packed into two typed arrays, and its objects die young.
 */
import { ENTRY_OVERHEAD_BYTES, type Entry, entryBytes } from '../vocabulary/entry.ts';
import { type Epoch, logIndex } from '../vocabulary/numbers.ts';

const BLOCK_ENTRIES = 64;
/** Copying more would cost more than the objects do. */
const PACKED_BYTES_MAX = 128 * 1024;

const NO_BLOCK = -BLOCK_ENTRIES;

type LooseBlock = (Entry | undefined)[];

/** Commands of one epoch, without gaps. */
interface PackedBlock {
  readonly epoch: Epoch;
  readonly payloads: Uint8Array;
  /** Where each payload begins, and where the last one ends. */
  readonly offsets: Uint32Array;
}

export class EntryShelf {
  /** Block n has the indexes from n × BLOCK_ENTRIES on. */
  private readonly blocks = new Map<number, LooseBlock | PackedBlock>();
  /** The loose block that was written last, and its first index. Nearly all reads and writes are there, and need no look-up. */
  private open: LooseBlock = [];
  private openFrom = NO_BLOCK;
  /** Entries up to here are removed. Monotonic. */
  private trimmedIndex: number;
  /** Blocks below this one were considered for packing. Monotonic. */
  private firstUnapplied = 0;
  /** The highest index with an entry, or the trim. */
  lastIndex: number;
  /** Bytes of all entries, by entryBytes. */
  bytes = 0;

  constructor(trimmedIndex: number) {
    this.trimmedIndex = trimmedIndex;
    this.lastIndex = trimmedIndex;
  }

  at(index: number): Entry | undefined {
    if (index <= this.trimmedIndex) return undefined;
    if (this.isOpen(index)) return this.open[index - this.openFrom];
    const block = this.blocks.get(blockOf(index));
    const place = index % BLOCK_ENTRIES;
    if (block === undefined || Array.isArray(block)) return block?.[place];
    const payload = block.payloads.subarray(block.offsets[place], block.offsets[place + 1]);
    return { index: logIndex(index), epoch: block.epoch, kind: 'command', payload };
  }

  /** The next index that may have an entry; Infinity if none may. A new member of Paxos has a gap as long as the cluster's whole log. */
  after(index: number): number {
    const wanted = blockOf(index + 1);
    if (this.blocks.has(wanted)) return index + 1;
    let next = Number.POSITIVE_INFINITY;
    for (const number of this.blocks.keys()) if (number > wanted && number < next) next = number;
    return next * BLOCK_ENTRIES;
  }

  /** Replaces any entry with its index. */
  put(entry: Entry): void {
    this.set(entry.index, entry);
    if (entry.index > this.lastIndex) this.lastIndex = entry.index;
  }

  /** Removes `from` and everything above. */
  truncateFrom(from: number): void {
    for (; this.lastIndex >= from; this.lastIndex--) this.set(this.lastIndex, undefined);
  }

  /** Removes `index` and everything below. It may lie above the last entry. */
  trim(index: number): void {
    for (const [number, block] of this.blocks) {
      const first = number * BLOCK_ENTRIES;
      const from = Math.max(0, this.trimmedIndex + 1 - first);
      const to = Math.min(BLOCK_ENTRIES, index + 1 - first);
      if (Array.isArray(block))
        for (let place = from; place < to; place++) this.set(first + place, undefined);
      else if (from < to)
        this.bytes -= block.offsets[to]! - block.offsets[from]! + (to - from) * ENTRY_OVERHEAD_BYTES;
      if (to === BLOCK_ENTRIES) this.replace(number, undefined);
    }
    this.trimmedIndex = index;
    this.lastIndex = Math.max(this.lastIndex, index);
  }

  /** The state machine has applied everything up to this index. */
  applied(index: number): void {
    this.firstUnapplied = Math.max(this.firstUnapplied, blockOf(this.trimmedIndex));
    for (; this.firstUnapplied < blockOf(index); this.firstUnapplied++) {
      const block = this.blocks.get(this.firstUnapplied);
      if (Array.isArray(block)) this.replace(this.firstUnapplied, packed(block) ?? block);
    }
  }

  private set(index: number, entry: Entry | undefined): void {
    if (!this.isOpen(index)) {
      this.open = this.loose(blockOf(index));
      this.openFrom = blockOf(index) * BLOCK_ENTRIES;
    }
    const before = this.open[index - this.openFrom];
    if (before !== undefined) this.bytes -= entryBytes(before);
    if (entry !== undefined) this.bytes += entryBytes(entry);
    this.open[index - this.openFrom] = entry;
  }

  private isOpen(index: number): boolean {
    return index >= this.openFrom && index < this.openFrom + BLOCK_ENTRIES;
  }

  private replace(number: number, block: LooseBlock | PackedBlock | undefined): void {
    if (block === undefined) this.blocks.delete(number);
    else this.blocks.set(number, block);
    if (number * BLOCK_ENTRIES === this.openFrom) this.openFrom = NO_BLOCK;
  }

  private loose(number: number): LooseBlock {
    const block = this.blocks.get(number);
    if (Array.isArray(block)) return block;
    const loose: LooseBlock = new Array(BLOCK_ENTRIES);
    if (block !== undefined)
      for (let place = 0; place < BLOCK_ENTRIES; place++)
        loose[place] = this.at(number * BLOCK_ENTRIES + place);
    this.blocks.set(number, loose);
    return loose;
  }
}

function blockOf(index: number): number {
  return Math.floor(index / BLOCK_ENTRIES);
}

/** Undefined: the block cannot be packed, or that does not pay. */
function packed(entries: LooseBlock): PackedBlock | undefined {
  const offsets = new Uint32Array(BLOCK_ENTRIES + 1);
  for (let place = 0; place < BLOCK_ENTRIES; place++) {
    const entry = entries[place];
    if (entry?.kind !== 'command' || entry.epoch !== entries[0]!.epoch) return undefined;
    offsets[place + 1] = offsets[place]! + entry.payload.length;
    if (offsets[place + 1]! > PACKED_BYTES_MAX) return undefined;
  }
  const payloads = new Uint8Array(offsets[BLOCK_ENTRIES]!);
  for (let place = 0; place < BLOCK_ENTRIES; place++) payloads.set(entries[place]!.payload, offsets[place]);
  return { epoch: entries[0]!.epoch, payloads, offsets };
}
