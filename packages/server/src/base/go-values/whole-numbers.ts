/** Parses whole numbers in Go's formats: `10000`, `10_000`, `0x2710`, `0o23420`, `023420`. */

const FORM = /^([+-]?)(0x[0-9a-f_]+|0b[01_]+|0o[0-7_]+|0[0-7_]*|[1-9][0-9_]*)$/i;
/** Underscores may only stand between two digits or after the prefix. */
const MISPLACED_UNDERSCORE = /__|_$/;

/**
 * Returns undefined if the text is no whole number. Numbers up to Go's 64 bits are accepted, and those beyond the
 * safe range become the largest safe one.
 */
export function parseWholeNumber(text: string): number | undefined {
  const match = FORM.exec(text);
  if (match === null || MISPLACED_UNDERSCORE.test(text)) return undefined;
  const digits = match[2]!.replaceAll('_', '').replace(/^0(?=[0-7])/, '0o');
  const value = BigInt(digits);
  if (value >= 2n ** 64n) return undefined;
  const magnitude = Math.min(Number(value), Number.MAX_SAFE_INTEGER);
  return match[1] === '-' ? -magnitude : magnitude;
}
