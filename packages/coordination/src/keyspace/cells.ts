/**
 * Memory outside the JavaScript heap, in runs of eight-byte cells. The collector sees a few objects for each page, whatever the page
 * holds. All runs of a page have one size, and pages of one size lie side by side in slabs. When a page is empty, the last page of
 * its size moves there. So a few keys that survive a deletion keep few slabs.
 */
import { assert } from '@synod/consensus';

const PAGE_BITS = 11;
const PAGE_CELLS = 2 ** PAGE_BITS;
const PAGES_MAX = 2 ** (32 - PAGE_BITS);
/** 2 MiB. A member's malloc returns only such large buffers to the system, where the member's other processes can get the memory. */
const SLAB_CELLS = 2 ** 18;

/** The number of a page and the first cell of a run in it, in 32 bits. */
export type CellAddress = number;
export const NO_ADDRESS: CellAddress = 0;

export class CellPage {
  readonly number: number;
  readonly runCells: number;
  /** The same memory: one number or two words for each cell. Both are valid until any run is freed. */
  numbers!: Float64Array;
  words!: Uint32Array;
  /** Its index among all pages of its size. */
  place!: number;
  usedRuns = 0;
  /** The first cell of a free run, which holds that of the next one. */
  firstFree = 0;

  constructor(number: number, runCells: number, memory: Float64Array, place: number) {
    this.number = number;
    this.runCells = runCells;
    this.lieIn(memory, place);
    for (let cell = 0; cell < memory.length; cell += runCells) this.words[2 * cell] = cell + runCells;
  }

  get isFull(): boolean {
    return this.firstFree === this.numbers.length;
  }

  replace(empty: CellPage): void {
    empty.words.set(this.words);
    this.lieIn(empty.numbers, empty.place);
  }

  private lieIn(memory: Float64Array, place: number): void {
    this.numbers = memory;
    this.words = new Uint32Array(memory.buffer, memory.byteOffset, 2 * memory.length);
    this.place = place;
  }
}

export function cellOf(address: CellAddress): number {
  return address & (PAGE_CELLS - 1);
}

interface PagesOfOneSize {
  /** In the order of their memory, which has no gaps. */
  readonly all: CellPage[];
  readonly withRoom: CellPage[];
}

export class Cells {
  /** No page has the number 0, so no run has NO_ADDRESS. */
  private readonly pages: (CellPage | undefined)[] = [undefined];
  private readonly unusedNumbers: number[] = [];
  private readonly byRunCells = new Map<number, PagesOfOneSize>();

  pageOf(address: CellAddress): CellPage {
    return this.pages[address >>> PAGE_BITS]!;
  }

  /** A run of at least this many cells, with any content. */
  allocate(cells: number): CellAddress {
    const runCells = roundedUp(cells);
    const { all, withRoom } = this.pagesOf(runCells);
    if (withRoom.length === 0) withRoom.push(this.addPage(all, runCells));
    const page = withRoom.at(-1)!;
    const cell = page.firstFree;
    page.firstFree = page.words[2 * cell]!;
    page.usedRuns++;
    if (page.isFull) withRoom.pop();
    return page.number * PAGE_CELLS + cell;
  }

  free(address: CellAddress): void {
    const page = this.pageOf(address);
    const { all, withRoom } = this.pagesOf(page.runCells);
    if (page.isFull) withRoom.push(page);
    page.words[2 * cellOf(address)] = page.firstFree;
    page.firstFree = cellOf(address);
    // The last small page of a size stays, or a run that comes and goes would make a new one each time.
    if (--page.usedRuns > 0 || (withRoom.length === 1 && page.runCells <= PAGE_CELLS)) return;
    withRoom.splice(withRoom.lastIndexOf(page), 1);
    this.pages[page.number] = undefined;
    this.unusedNumbers.push(page.number);
    const last = all.pop()!;
    if (last === page) return;
    last.replace(page);
    all[last.place] = last;
  }

  private pagesOf(runCells: number): PagesOfOneSize {
    if (!this.byRunCells.has(runCells)) this.byRunCells.set(runCells, { all: [], withRoom: [] });
    return this.byRunCells.get(runCells)!;
  }

  private addPage(all: CellPage[], runCells: number): CellPage {
    const number = this.unusedNumbers.pop() ?? this.pages.length;
    assert(number < PAGES_MAX, 'the index of keys has less than 32 GiB');
    const page = new CellPage(number, runCells, memoryAfter(all, runCells), all.length);
    this.pages[number] = page;
    all.push(page);
    return page;
  }
}

/** The first pages of a size have a buffer each, so that a small index needs no slab. */
function memoryAfter(pages: readonly CellPage[], runCells: number): Float64Array {
  const cells = runCells * Math.max(1, Math.floor(PAGE_CELLS / runCells));
  const slabPages = Math.ceil(SLAB_CELLS / cells);
  if (pages.length < slabPages) return new Float64Array(cells);
  const at = pages.length % slabPages;
  const slab = at === 0 ? new ArrayBuffer(8 * cells * slabPages) : pages.at(-1)!.numbers.buffer;
  return new Float64Array(slab, 8 * cells * at, cells);
}

/** Keeps the three highest bits. So there are few sizes, and a run wastes less than a fifth of its cells. */
function roundedUp(cells: number): number {
  const step = 1 << Math.max(0, 29 - Math.clz32(cells));
  return (cells + step - 1) & -step;
}
