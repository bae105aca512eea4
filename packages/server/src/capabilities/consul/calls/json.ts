/**
 * JSON with 64-bit integers: a `bigint` is written with all its digits, and integers beyond the safe ones are read as `bigint`. Clients
 * compare flags of 64 bits, so a rounded one would make them refuse their own locks.
 */
import { badRequest } from './consul-error.ts';
import { JSON_DEPTH_MAX } from './limits.ts';

/** Node has these since version 22; the compiler's library does not know them yet. */
const { rawJSON, parse } = JSON as unknown as {
  rawJSON(text: string): unknown;
  parse(
    text: string,
    reviver: (name: string, value: unknown, context: { readonly source?: string }) => unknown,
  ): unknown;
};

export function toJson(value: unknown, isPretty: boolean): string {
  const indent = isPretty ? 4 : undefined;
  try {
    // Three times as fast, and few values have a `bigint`.
    return JSON.stringify(value, undefined, indent);
  } catch {
    return JSON.stringify(value, (_, item) => (typeof item === 'bigint' ? rawJSON(`${item}`) : item), indent);
  }
}

/** @throws SyntaxError */
export function fromJson(text: string): unknown {
  if (isTooDeep(text)) throw new SyntaxError(`more than ${JSON_DEPTH_MAX} levels of objects and lists`);
  // A reviver is many times slower, and every unsafe integer has at least 16 digits.
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return parse(text, (_, value, { source }) =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source ?? '')
      ? BigInt(source!)
      : value,
  );
}

/** @throws ConsulError if the body of a request is no JSON */
export function bodyAsJson(body: Uint8Array): unknown {
  if (body.length === 0) throw decodeFailed('EOF');
  try {
    return fromJson(Buffer.from(body).toString());
  } catch (error) {
    if (error instanceof SyntaxError) throw decodeFailed(error.message);
    throw error;
  }
}

function isTooDeep(text: string): boolean {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < text.length && depth <= JSON_DEPTH_MAX; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (character === '\\') at++;
    else if (isInString) continue;
    else if (character === '[' || character === '{') depth++;
    else if (character === ']' || character === '}') depth--;
  }
  return depth > JSON_DEPTH_MAX;
}

/**
 * An object in a request. Names count in any case, as in Consul, and `service_id` is the same as `ServiceID`. A field that is null
 * counts as absent. The methods throw ConsulError if a field has another type.
 */
export class JsonFields {
  private readonly fields = new Map<string, unknown>();

  /** @throws ConsulError if the value is no object */
  constructor(value: unknown) {
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      throw decodeFailed(`expected an object, not ${describe(value)}`);
    for (const [name, field] of Object.entries(value))
      if (field !== null) this.fields.set(plainName(name), field);
  }

  /** Whether every field is 0, false or empty, which is how Go's clients write an object that they have not set. */
  get isBlank(): boolean {
    return [...this.fields.values()].every((value) => !value);
  }

  has(name: string): boolean {
    return this.fields.has(plainName(name));
  }

  /** Any type; undefined if absent. */
  get(name: string): unknown {
    return this.fields.get(plainName(name));
  }

  text(name: string): string | undefined {
    const value = this.get(name);
    if (value === undefined || typeof value === 'string') return value;
    throw decodeFailed(`'${name}' expected a string, not ${describe(value)}`);
  }

  /** The name or id of a node, service or check; empty if absent. No path could say it if it had a control character. */
  identifier(name: string): string {
    const value = this.text(name) ?? '';
    if (/\p{Cc}/u.test(value)) throw decodeFailed(`'${name}' has a control character`);
    return value;
  }

  /** A whole number of 64 bits without a sign; 0 if absent. */
  unsigned(name: string): bigint {
    const value = BigInt(this.integer(name) ?? 0);
    if (value !== BigInt.asUintN(64, value))
      throw decodeFailed(`'${name}' expected a number from 0 to 2^64-1, not ${value}`);
    return value;
  }

  boolean(name: string): boolean | undefined {
    const value = this.get(name);
    if (value === undefined || typeof value === 'boolean') return value;
    throw decodeFailed(`'${name}' expected a boolean, not ${describe(value)}`);
  }

  /** A whole number. */
  integer(name: string): number | bigint | undefined {
    const value = this.get(name);
    if (value === undefined || typeof value === 'bigint') return value;
    if (typeof value === 'number' && Number.isInteger(value)) return value;
    throw decodeFailed(`'${name}' expected a whole number, not ${describe(value)}`);
  }

  /** 0 if absent. */
  port(name: string): number {
    const port = Number(this.integer(name) ?? 0);
    if (port < 0 || port > 65_535) throw badRequest(`Invalid port: ${port}`);
    return port;
  }

  object(name: string): JsonFields | undefined {
    return this.has(name) ? new JsonFields(this.get(name)) : undefined;
  }

  list(name: string): readonly unknown[] | undefined {
    const value = this.get(name);
    if (value === undefined || Array.isArray(value)) return value;
    throw decodeFailed(`'${name}' expected a list, not ${describe(value)}`);
  }

  /** Empty if absent. */
  objects(name: string): readonly JsonFields[] {
    return (this.list(name) ?? []).map((item) => new JsonFields(item));
  }

  texts(name: string): readonly string[] | undefined {
    return this.list(name)?.map((item) => {
      if (typeof item !== 'string')
        throw decodeFailed(`'${name}' expected a list of strings, not of ${describe(item)}`);
      return item;
    });
  }
}

export function decodeFailed(detail: string): Error {
  return badRequest(`Request decode failed: ${detail}`);
}

export function plainName(name: string): string {
  return name.toLowerCase().replaceAll('_', '');
}

function describe(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'a list';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
