/**
 * One key in the index: where its changes are in the revisions' table. An entry is a view of a run of cells, which has
 * the key and its last change. Earlier changes are in a second run, because most keys have none.
 *
 * A key put at revision 5, put again at 7 as the second change of that revision, and deleted at 9:
 *
 *     revision 9, sub 0, version 0 (a tombstone)      past: [5, 0, 1,  7, 1, 2]
 *                                                            revision, sub, version of each, oldest first
 */
import type { Key } from '../state/values.ts';
import { type CellAddress, type CellPage, type Cells, cellOf } from './cells.ts';
import { type PackedKey, unpackKey } from './packed-key.ts';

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
    const index = this.pastIndexAt(atRevision);
    return index < 0 ? undefined : this.placeAt(index);
  }

  /**
   * Forgets the changes that no read at or above `compactRevision` needs, and returns them. All changes of the
   * compact revision itself stay, including deletions, because watches may begin there.
   */
  compact(compactRevision: number): ChangePlace[] {
    const taken: ChangePlace[] = [];
    let visible = this.revision <= compactRevision ? this.pastLength : this.pastIndexAt(compactRevision);
    while (visible > 0 && this.placeAt(visible - 1).revision === compactRevision) visible--;
    for (let index = 0; index < visible; index++) taken.push(this.placeAt(index));
    let first = Math.max(visible, 0);
    if (first < this.pastLength) {
      const oldest = this.placeAt(first);
      if (oldest.version === 0 && oldest.revision < compactRevision) {
        taken.push(oldest);
        first++;
      }
    } else if (this.isGone(compactRevision)) {
      taken.push({ revision: this.revision, sub: this.sub, version: 0 });
    }
    if (first > 0) this.movePast(first, this.pastLength - first);
    return taken;
  }

  /** Whether no read at or above a compact revision can see anything of the key. */
  isGone(compactRevision: number): boolean {
    return this.version === 0 && this.revision < compactRevision;
  }

  /** The last change at or before a revision and all later ones, oldest first. */
  changesFrom(fromRevision: number): ChangePlace[] {
    const changes: ChangePlace[] = [];
    const first =
      this.revision <= fromRevision ? this.pastLength : Math.max(this.pastIndexAt(fromRevision), 0);
    for (let index = first; index < this.pastLength; index++) changes.push(this.placeAt(index));
    changes.push({ revision: this.revision, sub: this.sub, version: this.version });
    return changes;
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

  private placeAt(index: number): ChangePlace {
    const { numbers } = this.pastPage;
    const start = this.pastCell(index);
    return { revision: numbers[start]!, sub: numbers[start + 1]!, version: numbers[start + 2]! };
  }

  /** The index in the past of the last change at or before a revision. −1: none. */
  private pastIndexAt(atRevision: number): number {
    let low = 0;
    let high = this.pastLength;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.pastPage.numbers[this.pastCell(middle)]! <= atRevision) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
