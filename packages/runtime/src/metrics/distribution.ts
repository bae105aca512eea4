/**
 * Histograms and counters as plain numbers. An observation is one addition, because puts and ranges make some each. Prometheus's own
 * classes allocate objects for it.
 */

export class Distribution {
  /** Upper bounds of the buckets, ascending. Larger values go into one more bucket. */
  readonly bounds: readonly number[];
  /** Observations in each bucket, not cumulated. */
  readonly counts: number[];
  sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = new Array<number>(bounds.length + 1).fill(0);
  }

  observe(value: number): void {
    let bucket = 0;
    // A linear search, because most observations are in one of the first buckets.
    while (bucket < this.bounds.length && value > this.bounds[bucket]!) bucket++;
    this.counts[bucket]!++;
    this.sum += value;
  }
}

/** `count` bounds, each twice the one before. */
export function doubling(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i);
}

/** For the disk, in seconds: a millisecond to eight seconds. */
export const DISK_BOUNDS = doubling(0.001, 14);

export type Labels = Readonly<Record<string, string>>;

/** One distribution for each key that was observed. */
export class Distributions {
  private readonly bounds: readonly number[];
  private readonly labelsOf: (key: string) => Labels;
  private readonly byKey = new Map<string, Distribution>();

  /** @param labelsOf gives the labels of a key, at a scrape */
  constructor(bounds: readonly number[], labelsOf: (key: string) => Labels) {
    this.bounds = bounds;
    this.labelsOf = labelsOf;
  }

  observe(key: string, value: number): void {
    let distribution = this.byKey.get(key);
    if (distribution === undefined) {
      distribution = new Distribution(this.bounds);
      this.byKey.set(key, distribution);
    }
    distribution.observe(value);
  }

  /** Forgets all other keys. */
  only(keys: ReadonlySet<string>): this {
    forgetOthers(this.byKey, keys);
    return this;
  }

  *[Symbol.iterator](): Generator<readonly [Labels, Distribution]> {
    for (const [key, distribution] of this.byKey) yield [this.labelsOf(key), distribution];
  }
}

/** Counts by key, with the labels of each. */
export class Counts {
  private readonly labelsOf: (key: string) => Labels;
  private readonly byKey = new Map<string, number>();

  constructor(labelsOf: (key: string) => Labels) {
    this.labelsOf = labelsOf;
  }

  add(key: string, amount = 1): void {
    this.byKey.set(key, (this.byKey.get(key) ?? 0) + amount);
  }

  /**
   * Forgets all other keys, and shows these even while their count is 0: a rate includes the first event only if there was a sample
   * before it.
   */
  only(keys: ReadonlySet<string>): this {
    forgetOthers(this.byKey, keys);
    for (const key of keys) this.add(key, 0);
    return this;
  }

  *[Symbol.iterator](): Generator<readonly [Labels, number]> {
    for (const [key, count] of this.byKey) yield [this.labelsOf(key), count];
  }
}

function forgetOthers(byKey: Map<string, unknown>, keys: ReadonlySet<string>): void {
  for (const key of byKey.keys()) if (!keys.has(key)) byKey.delete(key);
}
