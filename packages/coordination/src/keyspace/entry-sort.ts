/**
 * Sorts entries by their keys, in steps. It is a radix sort over one word of each key at a time. So it reads an entry once for each
 * word, where a sort by comparisons would miss the processor's cache twenty times as often. No choice of keys makes it slow.
 */
import type { LoadSteps } from '../state/load-steps.ts';
import type { CellAddress, Cells } from './cells.ts';
import { compareEntries, keyWordOf } from './key-entry.ts';

const ENTRIES_A_STEP = 16_384;
/** So few entries are sorted by insertion. */
const FEW_ENTRIES_MAX = 24;
const DIGITS = 256;

/** Neighbouring entries whose keys agree before the word at `depth`. Word 0 is the length, and decides last. */
interface Stretch {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
  /** Whether `words` has their words at that depth. */
  readonly isRead: boolean;
}

/** The keys must differ. */
export function sortEntries(cells: Cells, addresses: Uint32Array): LoadSteps {
  return new EntrySort(cells, addresses).steps();
}

class EntrySort {
  private readonly cells: Cells;
  private readonly addresses: Uint32Array;
  /** One for each address. */
  private readonly words: Uint32Array;
  private readonly spareAddresses: Uint32Array;
  private readonly spareWords: Uint32Array;
  private readonly unsorted: Stretch[];
  /** By digit: how many entries have it, and then where the next of them goes. */
  private readonly places = new Uint32Array(DIGITS);
  private work = 0;

  constructor(cells: Cells, addresses: Uint32Array) {
    const { length } = addresses;
    this.cells = cells;
    this.addresses = addresses;
    this.words = new Uint32Array(length);
    this.spareAddresses = new Uint32Array(length);
    this.spareWords = new Uint32Array(length);
    this.unsorted = [{ from: 0, to: length, depth: 1, isRead: false }];
  }

  *steps(): LoadSteps {
    for (let stretch = this.unsorted.pop(); stretch !== undefined; stretch = this.unsorted.pop()) {
      if (stretch.isRead && stretch.to - stretch.from <= FEW_ENTRIES_MAX) this.insertEach(stretch);
      else yield* this.divide(stretch);
    }
  }

  /** By the highest eight bits in which the words differ. */
  private *divide(stretch: Stretch): LoadSteps {
    const { from, to, depth } = stretch;
    let longest = 0;
    let differing = 0;
    yield* this.inParts(stretch, (start, end) => {
      if (!stretch.isRead) longest = Math.max(longest, this.read(start, end, depth));
      differing |= this.differingBits(start, end, this.words[from]!);
    });
    if (differing === 0) {
      const haveEnded = !stretch.isRead && longest <= 4 * depth;
      if (to - from > 1) this.unsorted.push({ from, to, depth: haveEnded ? 0 : depth + 1, isRead: false });
      return;
    }
    const shift = Math.max(0, 24 - Math.clz32(differing));
    this.places.fill(0);
    yield* this.inParts(stretch, (start, end) => this.count(start, end, shift));
    this.planDigits(stretch);
    yield* this.inParts(stretch, (start, end) => this.scatter(start, end, shift));
    yield* this.inParts(stretch, (start, end) => {
      this.addresses.set(this.spareAddresses.subarray(start, end), start);
      this.words.set(this.spareWords.subarray(start, end), start);
    });
  }

  private *inParts({ from, to }: Stretch, work: (start: number, end: number) => void): LoadSteps {
    for (let start = from; start < to; start += ENTRIES_A_STEP) {
      const end = Math.min(to, start + ENTRIES_A_STEP);
      work(start, end);
      this.work += end - start;
      if (this.work < ENTRIES_A_STEP) continue;
      this.work = 0;
      yield;
    }
  }

  /** @returns the length of the longest key */
  private read(start: number, end: number, depth: number): number {
    const { cells, addresses, words } = this;
    let longest = 0;
    for (let at = start; at < end; at++) {
      words[at] = keyWordOf(cells, addresses[at]!, depth);
      longest = Math.max(longest, keyWordOf(cells, addresses[at]!, 0));
    }
    return longest;
  }

  private differingBits(start: number, end: number, word: number): number {
    let bits = 0;
    for (let at = start; at < end; at++) bits |= this.words[at]! ^ word;
    return bits;
  }

  private count(start: number, end: number, shift: number): void {
    const { words, places } = this;
    for (let at = start; at < end; at++) places[(words[at]! >>> shift) % DIGITS]!++;
  }

  private planDigits({ from, depth }: Stretch): void {
    const { places } = this;
    for (let digit = 0, next = from; digit < DIGITS; digit++) {
      const count = places[digit]!;
      places[digit] = next;
      if (count > 1) this.unsorted.push({ from: next, to: next + count, depth, isRead: true });
      next += count;
    }
  }

  private scatter(start: number, end: number, shift: number): void {
    const { addresses, words, places, spareAddresses, spareWords } = this;
    for (let at = start; at < end; at++) {
      const place = places[(words[at]! >>> shift) % DIGITS]!++;
      spareAddresses[place] = addresses[at]!;
      spareWords[place] = words[at]!;
    }
  }

  private insertEach({ from, to }: Stretch): void {
    const { cells, addresses, words } = this;
    for (let next = from + 1; next < to; next++) {
      const address: CellAddress = addresses[next]!;
      const word = words[next]!;
      let at = next;
      for (
        ;
        at > from && (words[at - 1]! - word || compareEntries(cells, addresses[at - 1]!, address)) > 0;
        at--
      ) {
        addresses[at] = addresses[at - 1]!;
        words[at] = words[at - 1]!;
      }
      addresses[at] = address;
      words[at] = word;
    }
    this.work += to - from;
  }
}
