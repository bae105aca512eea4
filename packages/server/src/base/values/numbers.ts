/** The numbers in sizes and durations, and whole numbers. */

/** Gets a sentence on a spelling that has two meanings. */
export type Warn = (message: string) => void;

const IN_THOUSANDS = String.raw`[1-9]\d{0,2}(?:,\d{3})+(?!\d)`;
const HAS_THOUSANDS = new RegExp(`^${IN_THOUSANDS}`);

/** The source of a pattern for `8`, `1.5`, `1,5`, `1,024` and `1e9`. */
export const NUMBER = String.raw`(?:${IN_THOUSANDS}(?:\.\d+)?|\d+(?:\.\d*|,\d+)?|\.\d+)(?:[eE][+-]?\d+)?`;

/** The value of a text that matches NUMBER. Synod prints a comma between thousands, so that comes before a decimal comma. */
export function numberOf(text: string, warn?: Warn): number {
  if (!HAS_THOUSANDS.test(text)) return Number(text.replace(',', '.'));
  const digits = text.replaceAll(',', '');
  if (/^\d+,\d+$/.test(text))
    warn?.(`${text} has two meanings. Write ${digits}, as it is read here, or ${text.replace(',', '.')}`);
  return Number(digits);
}

/** Web pages and word processors have no-break spaces, and a minus sign of their own. */
export function withPlainSigns(text: string): string {
  return text.replace(/\s+/g, ' ').trim().replaceAll('\u2212', '-');
}

const FORM = /^([+-]?)(0x[0-9a-f_]+|0b[01_]+|0o[0-7_]+|0[0-7_]*|[1-9][0-9_]*)$/i;
/** Underscores may only stand between two digits or after the prefix. */
const MISPLACED_UNDERSCORE = /__|_$/;

/**
 * Parses Go's formats: `10000`, `10_000`, `0x2710`, `0o23420`, `023420`. Returns undefined if the text is no whole number.
 * Numbers up to Go's 64 bits are accepted, and those beyond the safe range become the largest safe one.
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
