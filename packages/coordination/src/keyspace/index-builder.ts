/**
 * Builds the index from the rows of a store. Rows come in the order of revisions, and to insert each into the tree would cost a search.
 * So a hash table finds the entry of a key, and the entries are sorted once at the end.
 */
import { type LoadSteps, ROWS_A_STEP } from '../state/load-steps.ts';
import { TextMap } from '../state/text-map.ts';
import type { Key } from '../state/values.ts';
import { type CellAddress, Cells, NO_ADDRESS } from './cells.ts';
import { sortEntries } from './entry-sort.ts';
import { compareWithEntry, KeyEntry } from './key-entry.ts';
import { KeyIndex } from './key-index.ts';
import { PackedKey } from './packed-key.ts';
import type { RevisionRow } from './row.ts';

/** In a table that is half full, only keys that a client has chosen for their hashes need more. */
const PROBES_MAX = 128;
const SLOTS_A_STEP = 32_768;

export class IndexBuilder {
  private readonly cells = new Cells();
  private readonly packed = new PackedKey();
  /** Each slot is a hash and an address. Their number is a power of two. */
  private slots = new Uint32Array(4 * ROWS_A_STEP);
  /** Entries that found no slot. */
  private readonly crowdedOut = new TextMap<Key, CellAddress>();
  private size = 0;

  /** Adds a change that is later than all others. */
  add({ key, modRevision, version, createRevision }: RevisionRow, sub: number): void {
    const { cells, packed } = this;
    packed.set(key);
    const known = this.find(key);
    const entry = known === NO_ADDRESS ? KeyEntry.create(cells, packed) : new KeyEntry(cells, known);
    if (known !== NO_ADDRESS) entry.keepLastChange();
    else {
      this.enter(packed.hash, entry.address);
      this.size++;
    }
    entry.setLastChange(modRevision, sub, version, createRevision);
  }

  /** For the rows of the next step. */
  *makeRoom(): LoadSteps {
    const { slots } = this;
    if (4 * (this.size + ROWS_A_STEP) <= slots.length) return;
    this.slots = new Uint32Array(2 * slots.length);
    yield* eachSlot(slots, (hash, address) => this.enter(hash, address));
  }

  *finish(): LoadSteps<KeyIndex> {
    const addresses = new Uint32Array(this.size);
    let count = 0;
    yield* eachSlot(this.slots, (_, address) => {
      addresses[count++] = address;
    });
    for (const address of this.crowdedOut.values()) addresses[count++] = address;
    this.slots = new Uint32Array(0);
    yield* sortEntries(this.cells, addresses);
    return yield* KeyIndex.ofSorted(this.cells, addresses);
  }

  /** `packed` holds the key. */
  private find(key: Key): CellAddress {
    const { slots, packed } = this;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const slot = this.slotOf(packed.hash, probe);
      const address = slots[slot + 1]!;
      if (address === NO_ADDRESS) break;
      if (slots[slot] === packed.hash >>> 0 && compareWithEntry(packed, this.cells, address) === 0)
        return address;
    }
    return this.crowdedOut.size === 0 ? NO_ADDRESS : (this.crowdedOut.get(key) ?? NO_ADDRESS);
  }

  private enter(hash: number, address: CellAddress): void {
    const { slots } = this;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const slot = this.slotOf(hash, probe);
      if (slots[slot + 1] !== NO_ADDRESS) continue;
      slots[slot] = hash;
      slots[slot + 1] = address;
      return;
    }
    this.crowdedOut.set(new KeyEntry(this.cells, address).key, address);
  }

  private slotOf(hash: number, probe: number): number {
    return (2 * (hash + probe)) & (this.slots.length - 1);
  }
}

function* eachSlot(slots: Uint32Array, visit: (hash: number, address: CellAddress) => void): LoadSteps {
  for (let slot = 0; slot < slots.length; slot += 2) {
    if (slots[slot + 1] !== NO_ADDRESS) visit(slots[slot]!, slots[slot + 1]!);
    if ((slot + 2) % (2 * SLOTS_A_STEP) === 0) yield;
  }
}
