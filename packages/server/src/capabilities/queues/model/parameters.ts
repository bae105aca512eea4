/** The parameters of a request, read with their types and ranges. Every method throws SqsError. Null counts as absent. */
import type { WholeRange } from './limits.ts';
import { invalidValue, missing } from './sqs-error.ts';

export class RequestParameters {
  private readonly values: Readonly<Record<string, unknown>>;

  /** @param name of these parameters as a whole, for the error if they are no object */
  constructor(values: unknown, name: string) {
    if (!isRecord(values)) throw invalidValue(name, values, 'Must be an object');
    this.values = values;
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }

  text(name: string): string | undefined {
    return this.has(name) ? textOf(name, this.get(name)) : undefined;
  }

  requiredText(name: string): string {
    const text = this.text(name);
    if (text === undefined || text === '') throw missing(name);
    return text;
  }

  /** The id of a message group, a deduplication or an attempt. */
  token(name: string): string | undefined {
    const text = this.text(name);
    if (text === undefined || /^[!-~]{1,128}$/.test(text)) return text;
    throw invalidValue(
      name,
      text,
      `${name} can only include alphanumeric and punctuation characters. 1 to 128 in length`,
    );
  }

  whole(name: string, range: WholeRange): number | undefined {
    if (!this.has(name)) return undefined;
    const number = wholeIn(this.get(name), range);
    if (number === undefined)
      throw invalidValue(name, this.get(name), `Must be between ${range.min} and ${range.max}, if provided`);
    return number;
  }

  list(name: string): readonly unknown[] {
    const value = this.get(name) ?? [];
    if (!Array.isArray(value)) throw invalidValue(name, value, 'Must be a list');
    return value;
  }

  texts(name: string): string[] {
    return this.list(name).map((value) => textOf(name, value));
  }

  requiredTexts(name: string): string[] {
    const texts = this.texts(name);
    if (texts.length === 0) throw missing(name);
    return texts;
  }

  pairs(name: string): [string, unknown][] {
    const value = this.get(name);
    // PHP writes an empty map as a list.
    if (value === undefined || (Array.isArray(value) && value.length === 0)) return [];
    if (!isRecord(value)) throw invalidValue(name, value, 'Must be a map');
    return Object.entries(value);
  }

  /** Numbers and booleans count as texts. */
  textPairs(name: string): [string, string][] {
    return this.pairs(name).map(([key, value]) => [
      key,
      typeof value === 'object' ? textOf(name, value) : String(value),
    ]);
  }

  get(name: string): unknown {
    return this.values[name] ?? undefined;
  }
}

/** A whole number in the range, given as a number or as digits. Undefined: anything else. */
export function wholeIn(value: unknown, { min, max }: WholeRange): number | undefined {
  const number = typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value;
  return typeof number === 'number' && Number.isInteger(number) && number >= min && number <= max
    ? number
    : undefined;
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function textOf(name: string, value: unknown): string {
  if (typeof value !== 'string') throw invalidValue(name, value, 'Must be a string');
  return value;
}
