/** Reads and writes durations. docs/reference/values.md has the grammar. */

import { NUMBER, numberOf, type Warn, withPlainSigns } from './numbers.ts';

export const DURATION_FORM = 'a duration such as 500ms, 5s, 1h30m or 7d (give months and years in days)';

const UNITS: readonly (readonly [names: RegExp, milliseconds: number])[] = [
  [/^ns$/i, 1e-6],
  // The micro sign, and the Greek letter that looks the same.
  [/^[uµμ]s$/i, 1e-3],
  [/^(ms|msecs?|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1_000],
  // Not M, which is a month to systemd.
  [/^m$/, 60_000],
  [/^(mins?|minutes?)$/i, 60_000],
  [/^(h|hrs?|hours?)$/i, 3_600_000],
  [/^(d|days?)$/i, 86_400_000],
  [/^(w|weeks?)$/i, 604_800_000],
];

/** A number with its unit, or PostgreSQL's hours, minutes and seconds at the end. */
const PART = new RegExp(
  String.raw`(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$|(${NUMBER}) ?([a-zµμ]+)(?:,? )?`,
  'giy',
);
const BARE = new RegExp(`^${NUMBER}$`);
const GO_FORM = /^(0|\+?((\d+(\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h))+)$/;
const LENGTH_MAX = 1_000;

export interface DurationPlace {
  /** The unit of a number without one. Default: only 0 needs none. */
  readonly bareMs?: number | undefined;
  readonly warn?: Warn | undefined;
}

/** Returns milliseconds, exact to a nanosecond, or undefined if the text is no duration. */
export function parseDuration(given: string, { bareMs, warn }: DurationPlace = {}): number | undefined {
  const text = withPlainSigns(given).replace(/^\+/, '');
  if (text === '0') return 0;
  if (text === '' || text.length > LENGTH_MAX) return undefined;
  let totalMs = 0;
  if (BARE.test(text)) totalMs = numberOf(text, warn) * (bareMs ?? Number.NaN);
  else if (text.replace(PART, '') !== '') return undefined;
  else
    for (const [, hours, minutes, seconds, count, unit = ''] of text.matchAll(PART))
      totalMs +=
        count === undefined
          ? 1_000 * (3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds))
          : numberOf(count, warn) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
  return Number.isFinite(totalMs) ? Number(totalMs.toFixed(6)) : undefined;
}

/** For a place that counts in whole units, which is also what a number without a unit means. */
export function parseWholeUnits(text: string, unitMs: number, warn?: Warn): number | undefined {
  const count = (parseDuration(text, { bareMs: unitMs, warn }) ?? Number.NaN) / unitMs;
  return Number.isSafeInteger(count) ? count : undefined;
}

/** Only Go's format, as wire protocols have it: `300ms`, `1.5h`, `1m30s`. */
export function parseGoDuration(text: string): number | undefined {
  return text.length <= LENGTH_MAX && GO_FORM.test(text) ? parseDuration(text) : undefined;
}

/** In Go's format, with the largest unit that leaves no fraction. */
export function exactDurationText(milliseconds: number): string {
  const [unit, unitMs] = Object.entries({ h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }).find(
    ([, size]) => milliseconds % size === 0,
  ) ?? ['ns', 1e-6];
  return `${BigInt(Math.round(milliseconds / unitMs))}${unit}`;
}
