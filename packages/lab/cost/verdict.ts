/** Compares the counts of a row with each other, and with its record. */
import type { RecordedRow } from './record.ts';
import type { RowCounts } from './row.ts';

export interface CountedRow {
  readonly title: string;
  readonly n: number;
  readonly grows: readonly string[];
  readonly counts: RowCounts;
}

/** A count may rise by this factor without a reason. It covers the batches that differ from run to run. */
const RISE_MAX = 1.15;
/** A count that has fallen by this factor needs a new record. The old record would let the gain be lost unseen. */
const FALL_MAX = 1.5;
/** Ten times the size may cost so much more. That leaves room for a logarithm. */
const GROWTH_MAX = { flat: 1.6, linear: 13 };
/** A collection leaves compiled code and caches behind, which differ from run to run. */
const NOISE: Readonly<Record<string, number>> = { 'kept KiB': 1024 };

export interface Finding {
  /** A record cures `changed`, and a record with a reason cures `rose`. Only a change of the code cures `grows`. */
  readonly kind: 'grows' | 'rose' | 'changed';
  readonly text: string;
}

export function judge({ n, grows, counts }: CountedRow, recorded: RecordedRow | undefined): Finding[] {
  const findings: Finding[] = [];
  for (const [count, small] of Object.entries(counts[0])) {
    const large = counts[1][count]!;
    const exceeds = (value: number, base: number, factor: number): boolean =>
      value > factor * base + (NOISE[count] ?? 0);
    if (exceeds(large, small, grows.includes(count) ? GROWTH_MAX.linear : GROWTH_MAX.flat))
      findings.push({ kind: 'grows', text: `${count}: ${small} at N, but ${large} at 10 N` });
    for (const [at, now] of [small, large].entries()) {
      const before = recorded?.n === n ? recorded.counts[at]![count] : undefined;
      const text = `${count} at ${at === 0 ? 'N' : '10 N'}: ${now}, recorded: ${before ?? 'nothing'}`;
      if (before !== undefined && exceeds(now, before, RISE_MAX)) findings.push({ kind: 'rose', text });
      else if (before === undefined || exceeds(before, now, FALL_MAX))
        findings.push({ kind: 'changed', text });
    }
  }
  return findings;
}
