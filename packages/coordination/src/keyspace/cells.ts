/**
 * Memory outside the JavaScript heap, in runs of eight-byte cells. The collector sees a few objects for each page, whatever the page
 * holds. All runs of a page have one size, and an empty page is given back.
 */
import { assert } from '@synod/consensus';

const PAGE_BITS = 11;
const PAGE_CELLS = 2 ** PAGE_BITS;
const PAGES_MAX = 2 ** (32 - PAGE_BITS);

/** The number of a page and the first cell of a run in it, in 32 bits. */
export type CellAddress = number;
export const NO_ADDRESS: CellAddress = 0;

export class CellPage {
  readonly number: number;
  readonly runCells: number;
  /** The same memory: one number or two words for each cell. */
  readonly numbers: Float64Array;
  readonly words: Uint32Array;
  usedRuns = 0;
  /** The first cell of a free run, which holds that of the next one. */
  firstFree = 0;

  constructor(number: number, runCells: number) {
    this.number = number;
    this.runCells = runCells;
    this.numbers = new Float64Array(runCells * Math.max(1, Math.floor(PAGE_CELLS / runCells)));
    this.words = new Uint32Array(this.numbers.buffer);
    for (let cell = 0; cell < this.numbers.length; cell += runCells) this.words[2 * cell] = cell + runCells;
  }

  get isFull(): boolean {
    return this.firstFree === this.numbers.length;
  }
}

export function cellOf(address: CellAddress): number {
  return address & (PAGE_CELLS - 1);
}

export class Cells {
  /** No page has the number 0, so no run has NO_ADDRESS. */
  private readonly pages: (CellPage | undefined)[] = [undefined];
  private readonly unusedNumbers: number[] = [];
  /** The pages that are not full, by the size of their runs. */
  private readonly withRoom = new Map<number, CellPage[]>();

  pageOf(address: CellAddress): CellPage {
    return this.pages[address >>> PAGE_BITS]!;
  }

  /** A run of at least this many cells, with any content. */
  allocate(cells: number): CellAddress {
    const runCells = roundedUp(cells);
    const pages = this.pagesWithRoom(runCells);
    if (pages.length === 0) pages.push(this.newPage(runCells));
    const page = pages.at(-1)!;
    const cell = page.firstFree;
    page.firstFree = page.words[2 * cell]!;
    page.usedRuns++;
    if (page.isFull) pages.pop();
    return page.number * PAGE_CELLS + cell;
  }

  free(address: CellAddress): void {
    const page = this.pageOf(address);
    const pages = this.pagesWithRoom(page.runCells);
    if (page.isFull) pages.push(page);
    page.words[2 * cellOf(address)] = page.firstFree;
    page.firstFree = cellOf(address);
    // The last small page of a size stays, or a run that comes and goes would make a new one each time.
    if (--page.usedRuns > 0 || (pages.length === 1 && page.runCells <= PAGE_CELLS)) return;
    pages.splice(pages.lastIndexOf(page), 1);
    this.pages[page.number] = undefined;
    this.unusedNumbers.push(page.number);
  }

  private pagesWithRoom(runCells: number): CellPage[] {
    if (!this.withRoom.has(runCells)) this.withRoom.set(runCells, []);
    return this.withRoom.get(runCells)!;
  }

  private newPage(runCells: number): CellPage {
    const page = new CellPage(this.unusedNumbers.pop() ?? this.pages.length, runCells);
    assert(page.number < PAGES_MAX, 'the index of keys has less than 32 GiB');
    this.pages[page.number] = page;
    return page;
  }
}

/** Keeps the three highest bits. So there are few sizes, and a run wastes less than a fifth of its cells. */
function roundedUp(cells: number): number {
  const step = 1 << Math.max(0, 29 - Math.clz32(cells));
  return (cells + step - 1) & -step;
}
