/** Sorts long lists in steps, and keeps large sets of keys sorted. */
import type { Key } from '../state/values.ts';

/** A compare function as for `Array.sort`: negative if `a` comes first. */
export type Order<Item> = (a: Item, b: Item) => number;

/** Items merged before the next yield: about a millisecond of work. */
const ITEMS_A_STEP = 4_096;

/** An incremental, stable merge sort. Each piece is sorted when it is added. In the end the sorted runs are merged in pairs. */
export class SortedRuns<Item> {
  private readonly order: Order<Item>;
  private readonly keptMax: number;
  private runs: (readonly Item[])[] = [];

  /** `keptMax`: the result has only so many of the first items. */
  constructor(order: Order<Item>, keptMax: number) {
    this.order = order;
    this.keptMax = keptMax;
  }

  /** @returns the items that it keeps */
  add(items: readonly Item[]): readonly Item[] {
    const run = items.toSorted(this.order);
    if (run.length > this.keptMax) run.length = this.keptMax;
    if (run.length > 0) this.runs.push(run);
    return run;
  }

  /** Merges the runs and returns the sorted items. Yields between pieces of work. Do not add items meanwhile. */
  *merged(): Generator<undefined, readonly Item[]> {
    while (this.runs.length > 1) {
      const longer: (readonly Item[])[] = [];
      for (let at = 0; at < this.runs.length; at += 2)
        longer.push(yield* this.merge(this.runs[at]!, this.runs[at + 1] ?? []));
      this.runs = longer;
    }
    return this.runs[0] ?? [];
  }

  private *merge(left: readonly Item[], right: readonly Item[]): Generator<undefined, readonly Item[]> {
    if (right.length === 0) return left;
    const { order } = this;
    const length = Math.min(left.length + right.length, this.keptMax);
    const merged: Item[] = [];
    let fromLeft = 0;
    let fromRight = 0;
    while (merged.length < length) {
      const isLeft =
        fromRight === right.length ||
        (fromLeft < left.length && order(left[fromLeft]!, right[fromRight]!) <= 0);
      merged.push(isLeft ? left[fromLeft++]! : right[fromRight++]!);
      if (merged.length % ITEMS_A_STEP === 0) yield;
    }
    yield;
    return merged;
  }
}

/** Sorts a whole list. Yields between pieces of work, so a short list is sorted at once. */
export function* sortedInSteps<Item>(
  items: readonly Item[],
  order: Order<Item>,
): Generator<undefined, readonly Item[]> {
  const runs = new SortedRuns(order, Number.POSITIVE_INFINITY);
  for (let from = 0; from < items.length; from += ITEMS_A_STEP) {
    if (from > 0) yield;
    runs.add(items.slice(from, from + ITEMS_A_STEP));
  }
  return yield* runs.merged();
}

const BLOCK_KEYS_MAX = 512;

export type ReadonlySortedKeys = Omit<SortedKeys, 'add' | 'delete'>;

/** A set of keys in byte order. It is cut into blocks, so that a change moves few keys. */
export class SortedKeys {
  size = 0;
  /** None is empty. */
  private blocks: Key[][] = [];

  /** The lowest key that is not below `from`. */
  firstFrom(from: string): Key | undefined {
    const { block, position } = this.placeOf(from);
    return block[position];
  }

  add(key: Key): void {
    const { at, block, position } = this.placeOf(key);
    if (block[position] === key) return;
    if (this.size++ === 0) this.blocks = [[key]];
    else block.splice(position, 0, key);
    if (block.length > BLOCK_KEYS_MAX) this.blocks.splice(at + 1, 0, block.splice(BLOCK_KEYS_MAX / 2));
  }

  delete(key: Key): void {
    const { at, block, position } = this.placeOf(key);
    if (block[position] !== key) return;
    this.size--;
    block.splice(position, 1);
    if (block.length === 0) this.blocks.splice(at, 1);
  }

  toArray(): Key[] {
    const keys: Key[] = [];
    for (const block of this.blocks) keys.push(...block);
    return keys;
  }

  /** The set may change meanwhile. */
  *[Symbol.iterator](): Generator<Key, undefined> {
    for (let key = this.firstFrom(''); key !== undefined; key = this.firstFrom(`${key}\0`)) yield key;
  }

  /** Where a key is, or would be added. */
  private placeOf(key: string): { at: number; block: Key[]; position: number } {
    const { blocks } = this;
    const at = countBelow(key, blocks.length - 1, (place) => blocks[place]!.at(-1)!);
    const block = blocks[at] ?? [];
    return { at, block, position: countBelow(key, block.length, (place) => block[place]!) };
  }
}

export const NO_KEYS: ReadonlySortedKeys = new SortedKeys();

function countBelow(key: string, length: number, keyAt: (place: number) => Key): number {
  let low = 0;
  for (let high = length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (keyAt(middle) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
