/**
 * A set of keys, made from spans. Overlapping and adjacent spans are merged and sorted, so that one binary search
 * tells whether a span lies within the set.
 *
 * A single key k is stored as the span from k to k with a zero byte appended, which is the next possible key. So the
 * code below needs no case for single keys.
 */
import type { ReadonlySortedKeys } from '../order/sorting.ts';
import { ALL_AFTER, type Key, type KeySpan, key } from '../state/values.ts';

interface Stretch {
  readonly from: string;
  /** Exclusive; undefined: to the end of all keys. */
  readonly to: string | undefined;
}

export class MergedSpans {
  /** Sorted, with a gap between any two. */
  private readonly stretches: readonly Stretch[];

  constructor(spans: readonly KeySpan[]) {
    const sorted = spans.map(stretchOf).filter(isAnything).sort(byStart);
    const merged: Stretch[] = [];
    for (const next of sorted) {
      const last = merged.at(-1);
      if (last === undefined || (last.to !== undefined && last.to < next.from)) merged.push(next);
      else merged[merged.length - 1] = { from: last.from, to: later(last.to, next.to) };
    }
    this.stretches = merged;
  }

  /** Whether every key of the span is in the set. For an empty span: whether its lower bound is in the set. */
  covers(span: KeySpan): boolean {
    const asked = stretchOf(span);
    const stretch = this.lastAtOrBefore(asked.from);
    if (stretch === undefined) return false;
    if (stretch.to === undefined) return true;
    return asked.from < stretch.to && asked.to !== undefined && asked.to <= stretch.to;
  }

  /** The parts of a span that are in the set, in key order. */
  partsOf(span: KeySpan): KeySpan[] {
    const asked = stretchOf(span);
    return this.stretches
      .map(({ from, to }) => ({ from: later(from, asked.from)!, to: earlier(to, asked.to) }))
      .filter(isAnything)
      .map(({ from, to }) => ({ from: key(from), to: key(to ?? ALL_AFTER) }));
  }

  /** Whether a key is in the set. */
  has(key: Key): boolean {
    const stretch = this.lastAtOrBefore(key);
    return stretch !== undefined && (stretch.to === undefined || key < stretch.to);
  }

  /** Looks at one key for each stretch, however many keys there are. */
  hasAll(keys: ReadonlySortedKeys): boolean {
    for (let key = keys.firstFrom(''); key !== undefined; ) {
      if (!this.has(key)) return false;
      const { to } = this.lastAtOrBefore(key)!;
      key = to === undefined ? undefined : keys.firstFrom(to);
    }
    return true;
  }

  private lastAtOrBefore(key: string): Stretch | undefined {
    let low = 0;
    let high = this.stretches.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.stretches[middle]!.from <= key) low = middle + 1;
      else high = middle;
    }
    return this.stretches[low - 1];
  }
}

function stretchOf({ from, to }: KeySpan): Stretch {
  if (to === undefined) return { from, to: `${from}\0` };
  return { from, to: to === ALL_AFTER ? undefined : to };
}

function isAnything({ from, to }: Stretch): boolean {
  return to === undefined || from < to;
}

function byStart(a: Stretch, b: Stretch): number {
  return a.from < b.from ? -1 : a.from > b.from ? 1 : 0;
}

function earlier(a: string | undefined, b: string | undefined): string | undefined {
  return later(a, b) === a ? b : a;
}

function later(a: string | undefined, b: string | undefined): string | undefined {
  return a === undefined || b === undefined ? undefined : a > b ? a : b;
}
