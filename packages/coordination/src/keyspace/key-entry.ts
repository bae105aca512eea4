/**
 * One key in the index: where its changes are in the revisions' table. An entry is a view of a run of cells, which has
 * the key and its last change. Earlier changes are in a second run, because most keys have none.
 *
 * A key put at revision 5, put again at 7 as the second change of that revision, and deleted at 9:
 *
 *     revision 9, sub 0, version 0 (a tombstone)      past: [5, 0, 1,  7, 1, 2]
 *                                                            revision, sub, version of each, oldest first
 */
import type { ByteWriter } from '@synod/consensus';
import type { Key } from '../state/values.ts';
import { type CellAddress, type CellPage, type Cells, cellOf } from './cells.ts';
import { comparePacked, type PackedKey, packedWord, unpackKey, writePacked } from './packed-key.ts';

/** An entry begins with three numbers. */
const REVISION = 0;
const VERSION = 1;
const CREATE_REVISION = 2;
/** Words follow them. */
const SUB = 6;
const PAST_ADDRESS = 7;
const PAST_LENGTH = 8;
const NEXT_WITH_HISTORY = 9;
const KEY = 10;

/** Numbers in the past for each change. */
const STRIDE = 3;

export interface ChangePlace {
  readonly revision: number;
  readonly sub: number;
  /** 0: the change deleted the key. */
  readonly version: number;
}

/** Negative if the key comes before that of the entry. */
export function compareWithEntry(key: PackedKey, cells: Cells, address: CellAddress): number {
  return key.compare(cells.pageOf(address).words, 2 * cellOf(address) + KEY);
}

export function compareEntries(cells: Cells, one: CellAddress, other: CellAddress): number {
  const oneStart = 2 * cellOf(one) + KEY;
  const otherStart = 2 * cellOf(other) + KEY;
  return comparePacked(cells.pageOf(one).words, oneStart, cells.pageOf(other).words, otherStart);
}

/** A word of the entry's packed key. */
export function keyWordOf(cells: Cells, address: CellAddress, at: number): number {
  return packedWord(cells.pageOf(address).words, 2 * cellOf(address) + KEY, at);
}

/** Valid until compaction removes its key. */
export class KeyEntry {
  readonly address: CellAddress;
  private readonly cells: Cells;
  private readonly page: CellPage;
  private readonly cell: number;

  constructor(cells: Cells, address: CellAddress) {
    this.address = address;
    this.cells = cells;
    this.page = cells.pageOf(address);
    this.cell = cellOf(address);
  }

  /** The caller sets its last change. */
  static create(cells: Cells, key: PackedKey): KeyEntry {
    const entry = new KeyEntry(cells, cells.allocate(Math.ceil((KEY + key.wordCount) / 2)));
    entry.setWord(PAST_LENGTH, 0);
    key.copyTo(entry.page.words, 2 * entry.cell + KEY);
    return entry;
  }

  /** Makes a new string each time. */
  get key(): Key {
    return unpackKey(this.page.words, 2 * this.cell + KEY);
  }

  /** For `PackedKey.read`. */
  writeKey(writer: ByteWriter): void {
    writePacked(writer, this.page.words, 2 * this.cell + KEY);
  }

  /** The revision of the last change. Monotonic. */
  get revision(): number {
    return this.page.numbers[this.cell + REVISION]!;
  }

  get sub(): number {
    return this.word(SUB);
  }

  /** The key's version after the last change. 0: deleted. */
  get version(): number {
    return this.page.numbers[this.cell + VERSION]!;
  }

  /** The revision at which the key was last created. 0 while it is deleted. */
  get createRevision(): number {
    return this.page.numbers[this.cell + CREATE_REVISION]!;
  }

  /** The link of the index's queue for compaction. */
  get nextWithHistory(): CellAddress {
    return this.word(NEXT_WITH_HISTORY);
  }

  set nextWithHistory(address: CellAddress) {
    this.setWord(NEXT_WITH_HISTORY, address);
  }

  get isAlive(): boolean {
    return this.version > 0;
  }

  wasAliveAt(revision: number): boolean {
    return (this.changeAt(revision)?.version ?? 0) > 0;
  }

  /** Whether compaction may find something to remove here. */
  get hasHistory(): boolean {
    return this.pastLength > 0 || this.version === 0;
  }

  /** Adds the last change to the past. */
  keepLastChange(): void {
    const length = this.pastLength;
    if (length === 0 || this.pastPage.runCells < (length + 1) * STRIDE)
      this.movePast(0, Math.max(1, 2 * length));
    const { numbers } = this.pastPage;
    const start = this.pastCell(length);
    numbers[start] = this.revision;
    numbers[start + 1] = this.sub;
    numbers[start + 2] = this.version;
    this.setWord(PAST_LENGTH, length + 1);
  }

  setLastChange(revision: number, sub: number, version: number, createRevision: number): void {
    const { numbers } = this.page;
    numbers[this.cell + REVISION] = revision;
    numbers[this.cell + VERSION] = version;
    numbers[this.cell + CREATE_REVISION] = createRevision;
    this.setWord(SUB, sub);
  }

  /** The last change at or before a revision. Undefined: there is none, or compaction removed it. */
  changeAt(atRevision: number): ChangePlace | undefined {
    if (this.revision <= atRevision) return this;
    const count = this.countBefore(atRevision + 1);
    return count === 0 ? undefined : this.changeNumbered(count - 1);
  }

  /** The first change after a place. */
  changeAfter({ revision, sub }: Omit<ChangePlace, 'version'>): ChangePlace | undefined {
    for (let number = this.countBefore(revision); number < this.changeCount; number++) {
      const change = this.changeNumbered(number);
      if (change.revision > revision || change.sub > sub) return change;
    }
    return undefined;
  }

  get changeCount(): number {
    return this.pastLength + 1;
  }

  /** The oldest change has the number 0. */
  changeNumbered(number: number): ChangePlace {
    if (number === this.pastLength) return { revision: this.revision, sub: this.sub, version: this.version };
    const { numbers } = this.pastPage;
    const start = this.pastCell(number);
    return { revision: numbers[start]!, sub: numbers[start + 1]!, version: numbers[start + 2]! };
  }

  /**
   * How many of the oldest changes no read at or above `compactRevision` needs. All changes of the compact revision itself stay,
   * including deletions, because watches may begin there.
   */
  unreachableCount(compactRevision: number): number {
    const before = this.countBefore(compactRevision);
    if (before === 0 || this.changeNumbered(before - 1).version === 0) return before;
    return this.countBefore(compactRevision + 1) > before ? before : before - 1;
  }

  /** Forgets so many of the oldest changes, but never the last one. */
  forget(count: number): void {
    const first = Math.min(count, this.pastLength);
    if (first > 0) this.movePast(first, this.pastLength - first);
  }

  private word(field: number): number {
    return this.page.words[2 * this.cell + field]!;
  }

  private setWord(field: number, value: number): void {
    this.page.words[2 * this.cell + field] = value;
  }

  /** Earlier changes that compaction has not removed yet. Without any, the past has no run. */
  private get pastLength(): number {
    return this.word(PAST_LENGTH);
  }

  private get pastPage(): CellPage {
    return this.cells.pageOf(this.word(PAST_ADDRESS));
  }

  private pastCell(index: number): number {
    return cellOf(this.word(PAST_ADDRESS)) + index * STRIDE;
  }

  /** Moves the changes from `first` on to a run with room for `capacity` changes. */
  private movePast(first: number, capacity: number): void {
    const length = this.pastLength;
    const before = this.word(PAST_ADDRESS);
    const kept =
      first < length && this.pastPage.numbers.subarray(this.pastCell(first), this.pastCell(length));
    if (capacity > 0) this.setWord(PAST_ADDRESS, this.cells.allocate(capacity * STRIDE));
    if (kept) this.pastPage.numbers.set(kept, this.pastCell(0));
    if (length > 0) this.cells.free(before);
    this.setWord(PAST_LENGTH, length - first);
  }

  /** The number of changes before a revision. */
  countBefore(revision: number): number {
    if (this.revision < revision) return this.changeCount;
    let low = 0;
    let high = this.pastLength;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.pastPage.numbers[this.pastCell(middle)]! < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
