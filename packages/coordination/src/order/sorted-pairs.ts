/**
 * A sorted set of pairs of numbers: a rank, and the number of a message or a row. A pair takes 16 bytes outside the heap,
 * so millions of them neither slow down garbage collection nor make the heap grow.
 */

import { assert } from '@synod/consensus';
import { present } from '../state/present.ts';

export interface RankedNumber {
  readonly rank: number;
  /** Not negative. */
  readonly number: number;
}

/** A full run is split, so that no change moves more than a few kilobytes. */
const RUN_PAIRS_MAX = 256;
const RUN_PAIRS_MIN = 4;

export class SortedPairs {
  /** In order, and none is empty. */
  private readonly runs: Run[] = [];
  private count = 0;
  private lowestRank = Number.POSITIVE_INFINITY;

  get size(): number {
    return this.count;
  }

  /** Infinity if there is no pair. It needs no search, because every tick asks it of every queue. */
  get firstRank(): number {
    return this.lowestRank;
  }

  /** The pair must not be in the set. */
  add(rank: number, number: number): void {
    const { runs } = this;
    const index = this.runOf(rank, number);
    // Most pairs come last. They begin a new run, so that the others stay full.
    if (index === runs.length && (runs.at(-1)?.isFull ?? true)) runs.push(new Run());
    let run = runs[index] ?? present(runs.at(-1), 'there is a run for a new pair');
    if (run.isFull) {
      runs.splice(index + 1, 0, run.splitOff());
      if (run.endsBefore(rank, number)) run = present(runs[index + 1], 'a split run has a second half');
    }
    run.insert(rank, number);
    this.count++;
    this.lowestRank = Math.min(this.lowestRank, rank);
  }

  /** Ignores a pair that is not in the set. */
  delete(rank: number, number: number): void {
    const index = this.runOf(rank, number);
    const run = this.runs[index];
    if (run === undefined || !run.remove(rank, number)) return;
    this.count--;
    if (run.size === 0) this.runs.splice(index, 1);
    if (rank === this.lowestRank) this.lowestRank = this.runs[0]?.pairAt(0).rank ?? Number.POSITIVE_INFINITY;
  }

  /** Removes up to `count` of the first pairs, and returns them in order. */
  takeFirst(count: number): RankedNumber[] {
    const taken: RankedNumber[] = [];
    for (let run = this.runs[0]; run !== undefined && taken.length < count; run = this.runs[0]) {
      taken.push(...run.takeFirst(count - taken.length));
      if (run.size === 0) this.runs.shift();
    }
    this.count -= taken.length;
    this.lowestRank = this.runs[0]?.pairAt(0).rank ?? Number.POSITIVE_INFINITY;
    return taken;
  }

  /** The first pair with this rank or a higher one. */
  first(rank = Number.NEGATIVE_INFINITY): RankedNumber | undefined {
    const run = this.runs[this.runOf(rank, 0)];
    return run?.pairAt(run.placeOf(rank, 0));
  }

  /** The last pair with this rank or a lower one. */
  last(rank = Number.POSITIVE_INFINITY): RankedNumber | undefined {
    const index = this.runOf(rank, Number.POSITIVE_INFINITY);
    const run = this.runs[index];
    const place = run?.placeOf(rank, Number.POSITIVE_INFINITY) ?? 0;
    if (place > 0) return run?.pairAt(place - 1);
    const before = this.runs[index - 1];
    return before?.pairAt(before.size - 1);
  }

  /** The numbers of the first `count` pairs whose ranks are within the bounds, both inclusive. */
  numbers(count: number, { from = Number.NEGATIVE_INFINITY, to = Number.POSITIVE_INFINITY } = {}): number[] {
    const numbers: number[] = [];
    let index = this.runOf(from, 0);
    for (let run = this.runs[index]; run !== undefined; run = this.runs[++index]) {
      for (let place = run.placeOf(from, 0); place < run.size; place++) {
        const { rank, number } = run.pairAt(place);
        if (numbers.length >= count || rank > to) return numbers;
        numbers.push(number);
      }
    }
    return numbers;
  }

  /** The index of the first run that does not end before the pair. */
  private runOf(rank: number, number: number): number {
    let low = 0;
    let high = this.runs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.runs[middle]?.endsBefore(rank, number)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Consecutive pairs of the set. */
class Run {
  size = 0;
  /** Each rank is followed by its number. */
  private cells = new Float64Array(2 * RUN_PAIRS_MIN);

  get isFull(): boolean {
    return this.size === RUN_PAIRS_MAX;
  }

  pairAt(place: number): RankedNumber {
    return { rank: this.cell(2 * place), number: this.cell(2 * place + 1) };
  }

  endsBefore(rank: number, number: number): boolean {
    return this.isBefore(this.size - 1, rank, number);
  }

  /** The first place that is not before the pair. */
  placeOf(rank: number, number: number): number {
    let low = 0;
    let high = this.size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.isBefore(middle, rank, number)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  insert(rank: number, number: number): void {
    if (2 * this.size === this.cells.length) this.resize(Math.min(RUN_PAIRS_MAX, 8 * this.size));
    const at = 2 * this.placeOf(rank, number);
    if (at < 2 * this.size) this.cells.copyWithin(at + 2, at, 2 * this.size);
    this.cells[at] = rank;
    this.cells[at + 1] = number;
    this.size++;
  }

  /** The run must not end before the pair. @returns whether it was there */
  remove(rank: number, number: number): boolean {
    const at = 2 * this.placeOf(rank, number);
    if (this.cells[at] !== rank || this.cells[at + 1] !== number) return false;
    this.cells.copyWithin(at, at + 2, 2 * this.size);
    this.size--;
    // A few messages that stay for long must not keep the room of all their neighbours.
    if (this.size === RUN_PAIRS_MIN && this.cells.length >= RUN_PAIRS_MAX) this.resize(RUN_PAIRS_MIN);
    return true;
  }

  takeFirst(count: number): RankedNumber[] {
    const taken: RankedNumber[] = [];
    while (taken.length < Math.min(count, this.size)) taken.push(this.pairAt(taken.length));
    this.cells.copyWithin(0, 2 * taken.length, 2 * this.size);
    this.size -= taken.length;
    return taken;
  }

  /** Moves the second half of a full run to a new one. */
  splitOff(): Run {
    const other = new Run();
    this.size /= 2;
    other.size = this.size;
    other.cells = this.cells.slice(2 * this.size);
    return other;
  }

  private resize(pairs: number): void {
    const cells = new Float64Array(2 * pairs);
    cells.set(this.cells.subarray(0, 2 * this.size));
    this.cells = cells;
  }

  private cell(at: number): number {
    const value = this.cells[at];
    assert(value !== undefined, 'a place lies within its run');
    return value;
  }

  private isBefore(place: number, rank: number, number: number): boolean {
    const own = this.cell(2 * place);
    return own < rank || (own === rank && this.cell(2 * place + 1) < number);
  }
}
