/** Reads and writes sizes. docs/reference/values.md has the grammar. */

import { NUMBER, numberOf, parseWholeNumber, type Warn, withPlainSigns } from './numbers.ts';

export const SIZE_FORM = 'a size such as 512MiB or 8GiB';

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
const SIZE = new RegExp(`^\\+?(${NUMBER}) ?(?:([kmgtp]?)(i?)(b?)|bytes?)$`, 'i');

export interface SizePlace {
  /** `GB` is 10^9 bytes, as for the quota of a bucket. Otherwise it is 2^30, as `G` is everywhere. */
  readonly hasDecimalUnits?: boolean | undefined;
  readonly warn?: Warn | undefined;
}

/** Returns bytes, or undefined if the text is no size. */
export function parseSize(given: string, { hasDecimalUnits, warn }: SizePlace = {}): number | undefined {
  const text = withPlainSigns(given);
  const [, digits, prefix = '', binary, byte] = SIZE.exec(text) ?? [];
  if (digits === undefined) return /^([1-9]|0x)/i.test(text) ? parseWholeNumber(text) : undefined;
  const count = numberOf(digits, warn);
  const power = prefix === '' ? 0 : UNITS.findIndex((unit) => unit[0] === prefix.toUpperCase());
  const inThousands = Math.round(count * 1000 ** power);
  const isDecimal = hasDecimalUnits === true && (power === 0 || (!binary && Boolean(byte)));
  const bytes = isDecimal ? inThousands : (hasDecimalUnits ? Math.round : Math.floor)(count * 1024 ** power);
  // A fraction without a unit has lost that unit.
  if (bytes >= 2 ** 63 || (power === 0 && !isDecimal && bytes !== count)) return undefined;
  if (power > 0 && !binary && count > 0) {
    const [read, other] = isDecimal
      ? [inThousands, count + UNITS[power]!]
      : [count + UNITS[power]!, inThousands];
    warn?.(`${text} has two meanings. Write ${read}, as it is read here, or ${other}`);
  }
  return bytes;
}

export function sizeText(bytes: number): string {
  const unit = Math.floor(Math.log2(Math.max(1, bytes)) / 10);
  return `${unit === 0 ? bytes : (bytes / 1024 ** unit).toFixed(1)} ${UNITS[unit]}`;
}
