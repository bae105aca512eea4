/** Parses durations in Go's format: `300ms`, `1.5h`, `1m30s`. */

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  // The micro sign, and the Greek letter that looks the same.
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
};

const LENGTH_MAX = 1_000;

/** Returns milliseconds, or undefined if the text is no duration. */
export function parseDuration(text: string): number | undefined {
  if (text === '0') return 0;
  if (text.length > LENGTH_MAX) return undefined;
  const parts = /^\+?((?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+$/.test(text)
    ? [...text.matchAll(/(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h)/g)]
    : [];
  if (parts.length === 0) return undefined;
  const totalMs = parts.reduce((sum, [, number, unit]) => sum + Number(number) * UNIT_MS[unit!]!, 0);
  return Number.isFinite(totalMs) ? totalMs : undefined;
}

/** Also takes whole days, such as 30d. */
export function parseDurationOrDays(text: string): number | undefined {
  return parseDuration(text.replace(/^(\d+)d$/, (_, days) => `${24 * days}h`));
}
