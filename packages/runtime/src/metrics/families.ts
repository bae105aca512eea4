/**
 * The metrics of one member for Prometheus. Each family is added with a function that reads it at a scrape, so that the code that
 * counts and measures keeps plain numbers and does not know Prometheus.
 */
import { assert } from '@synod/consensus';
import type { Distribution, Labels } from './distribution.ts';

export interface CollectedFamily {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly values: readonly Omit<Sample, 'le'>[];
}

/** A family whose rows are read on demand. The metrics of Prometheus's library have this shape too. */
export interface ListedFamily extends Omit<CollectedFamily, 'values'> {
  get(): CollectedFamily | Promise<CollectedFamily>;
}

/** A family with its rows as they stand on the page, in pieces. */
export interface WrittenFamily extends Omit<CollectedFamily, 'values'> {
  readonly pieces: readonly string[];
}

/** The families of another process. It writes their rows itself, because so many objects would hold up both sides. */
export interface OtherFamilies {
  collect(name: string): Promise<readonly CollectedFamily[]>;
  written(labels: Labels): Promise<readonly WrittenFamily[]>;
}

/** Rows of the page in one step. */
const ROWS_A_STEP = 250;
/** Small families share a step until they have this much text. */
const PIECE_CHARACTERS = 16 * 1024;

export class MetricFamilies {
  /** By name, in the order of the page. */
  protected readonly listed = new Map<string, ListedFamily>();
  /** By the name of a family: where its samples come from. */
  private readonly sources = new Map<string, Set<Family['read']>>();
  private readonly own = new Set<string>();
  private readonly included = new Map<OtherFamilies, Labels>();
  private readonly added: ((family: Family) => void) | undefined;

  /** @param added only for `part` */
  constructor(added?: (family: Family) => void) {
    this.added = added;
  }

  /** Families with a page of their own. Until `ended`, their samples are also on this page, with further labels. */
  part(labels: Labels, ended: AbortSignal): MetricFamilies {
    const removals: (() => void)[] = [];
    ended.addEventListener('abort', () => {
      for (const remove of removals) remove();
    });
    return new MetricFamilies((family) => {
      if (ended.aborted) return;
      function* read(): Generator<Sample> {
        for (const sample of family.read()) yield { ...sample, labels: { ...sample.labels, ...labels } };
      }
      const sources = this.sourcesOf(family).add(read);
      removals.push(() => sources.delete(read));
    });
  }

  /** Adds the families of another process, whose rows get these labels. */
  include(labels: Labels, other: OtherFamilies): void {
    this.included.set(other, labels);
  }

  /** The family of this name, if there is one. With the rows of other processes. */
  async collect(name: string): Promise<CollectedFamily[]> {
    const others = Array.from(this.included, async ([other, labels]) =>
      (await other.collect(name)).map((family) => ({
        ...family,
        values: family.values.map((row) => ({ ...row, labels: { ...row.labels, ...labels } })),
      })),
    );
    const alike = (await Promise.all([this.ownRows(name), ...others])).flat();
    return alike.slice(0, 1).map((first) => ({ ...first, values: alike.flatMap(({ values }) => values) }));
  }

  /** The page in Prometheus's format, in pieces. Each step reads the next rows, so a family with many should yield them one by one. */
  async page(): Promise<Generator<string, void, void>> {
    const others = Array.from(this.included, ([other, labels]) => other.written(labels));
    return pageOf((await Promise.all([this.unwritten(NO_LABELS), ...others])).flat());
  }

  /** For the process that includes this one. Its steps are those of `page`. */
  async written(labels: Labels): Promise<Generator<void, WrittenFamily[], void>> {
    return writeAll(await this.unwritten(labels));
  }

  private async ownRows(name: string): Promise<CollectedFamily[]> {
    const family = this.listed.get(name);
    return family === undefined ? [] : [await family.get()];
  }

  private unwritten(labels: Labels): Promise<UnwrittenFamily[]> {
    return Promise.all(
      Array.from(this.listed.values(), async ({ name, help, type }) => {
        const reads =
          this.sources.get(name) ??
          (await this.ownRows(name)).map(
            ({ values }) =>
              () =>
                values,
          );
        return { name, help, type, pieces: piecesOf(name, reads, labels) };
      }),
    );
  }

  gauge(name: string, help: string, read: () => number): void {
    this.gauges(name, help, () => [[NO_LABELS, read()]]);
  }

  counter(name: string, help: string, read: () => number): void {
    this.counters(name, help, () => [[NO_LABELS, read()]]);
  }

  gauges(name: string, help: string, read: () => Iterable<readonly [Labels, number]>): void {
    this.add({ name, help, type: 'gauge', read: () => plainSamples(read()) });
  }

  counters(name: string, help: string, read: () => Iterable<readonly [Labels, number]>): void {
    this.add({ name, help, type: 'counter', read: () => plainSamples(read()) });
  }

  histogram(name: string, help: string, distribution: Distribution): void {
    this.histograms(name, help, [[NO_LABELS, distribution]]);
  }

  histograms(name: string, help: string, read: Iterable<readonly [Labels, Distribution]>): void {
    this.add({ name, help, type: 'histogram', read: () => histogramSamples(name, read) });
  }

  /** Adds a fact that is told by labels. */
  fact(name: string, help: string, labels: Labels): void {
    this.gauges(name, help, () => [[labels, 1]]);
  }

  private add(family: Family): void {
    assert(!this.own.has(family.name), `no two metrics are called ${family.name}`);
    this.own.add(family.name);
    this.sourcesOf(family).add(family.read);
    this.added?.(family);
  }

  private sourcesOf({ name, help, type }: Family): Set<Family['read']> {
    const known = this.sources.get(name);
    if (known !== undefined) return known;
    const sources = new Set<Family['read']>();
    this.sources.set(name, sources);
    this.register({ name, help, type, read: () => [...sources].flatMap((read) => [...read()]) });
    return sources;
  }

  private register({ read, ...family }: Family): void {
    assert(!this.listed.has(family.name), `no two metrics are called ${family.name}`);
    this.listed.set(family.name, {
      ...family,
      get: () => ({
        ...family,
        values: Array.from(read(), ({ le, labels, ...sample }) => ({
          ...sample,
          labels: le === undefined ? labels : { le: String(le), ...labels },
        })),
      }),
    });
  }
}

const NO_LABELS: Labels = {};

interface Family {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly read: () => Iterable<Sample>;
}

interface Sample {
  readonly metricName?: string;
  /** The upper bound of a bucket. */
  readonly le?: string | number;
  readonly labels: Labels;
  readonly value: number;
}

/** Its rows are read when its pieces are. */
type UnwrittenFamily = Omit<WrittenFamily, 'pieces'> & { readonly pieces: Iterable<string> };

function* piecesOf(name: string, reads: Iterable<Family['read']>, labels: Labels): Generator<string> {
  const lastPairs = pairsOf(labels);
  let text = '';
  let rows = 0;
  for (const read of [...reads])
    for (const sample of read()) {
      text += rowOf(name, sample, lastPairs);
      if (++rows % ROWS_A_STEP !== 0) continue;
      yield text;
      text = '';
    }
  yield text;
}

function* writeAll(families: readonly UnwrittenFamily[]): Generator<void, WrittenFamily[], void> {
  const written: WrittenFamily[] = [];
  for (const family of families) {
    const pieces: string[] = [];
    // The detour through bytes joins the rows of a piece now, and not when all pieces are sent at once.
    for (const piece of family.pieces) if (pieces.push(Buffer.from(piece).toString()) > 1) yield;
    written.push({ ...family, pieces });
  }
  return written;
}

function* pageOf(families: readonly UnwrittenFamily[]): Generator<string, void, void> {
  let text = '';
  let gap = '';
  for (const [name, alike] of Map.groupBy(families, (family) => family.name)) {
    const { help, type } = alike[0]!;
    text += `${gap}# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
    gap = '\n';
    for (const { pieces } of alike)
      for (const piece of pieces) {
        text += piece;
        if (text.length < PIECE_CHARACTERS) continue;
        yield text;
        text = '';
      }
  }
  yield text;
}

/** Each with a comma before it. */
function pairsOf(labels: Labels): string {
  let pairs = '';
  for (const label in labels) pairs += `,${label}="${escaped(String(labels[label])).replaceAll('"', '\\"')}"`;
  return pairs;
}

function rowOf(name: string, { metricName = name, le, labels, value }: Sample, lastPairs: string): string {
  const pairs = `${le === undefined ? '' : `,le="${le}"`}${pairsOf(labels)}${lastPairs}`;
  const number = Number.isFinite(value) || Number.isNaN(value) ? value : value > 0 ? '+Inf' : '-Inf';
  return `${metricName}${pairs === '' ? '' : `{${pairs.slice(1)}}`} ${number}\n`;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

function* plainSamples(read: Iterable<readonly [Labels, number]>): Generator<Sample> {
  for (const [labels, value] of read) yield { labels, value };
}

function* histogramSamples(name: string, read: Iterable<readonly [Labels, Distribution]>): Generator<Sample> {
  for (const [labels, { bounds, counts, sum }] of read) {
    let count = 0;
    for (const [i, ofBucket] of counts.entries()) {
      count += ofBucket;
      yield { metricName: `${name}_bucket`, le: bounds[i] ?? '+Inf', labels, value: count };
    }
    yield { metricName: `${name}_sum`, labels, value: sum };
    yield { metricName: `${name}_count`, labels, value: count };
  }
}
