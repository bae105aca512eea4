/** Keeps what a machine returned, and says where two such values differ. It does not use the fingerprints by which members compare. */

import { inspect, isDeepStrictEqual } from 'node:util';
import { isMap } from 'node:util/types';
import { type ClassRules, ClassTable, NO_CLASSES } from '../values/classes.ts';
import { decodeValue, encodeValue } from '../values/encoding.ts';
import { PLAIN_DATA } from '../values/shapes.ts';

/** A value is encoded, because it may be a part of the state. */
export type KeptValue =
  | { readonly kind: 'value'; readonly bytes: Uint8Array; readonly classes: ClassTable }
  | { readonly kind: 'error'; readonly text: string };

export interface ValueDifference {
  /** Such as ` at .accounts[3]`, or empty. */
  readonly where: string;
  readonly one: string;
  readonly other: string;
}

const SHOWN_LENGTH_MAX = 400;

/** Instances come back as plain objects with their saved form, so that releases with different classes can be compared. */
const AS_FIELDS: ClassRules = {
  type: Object,
  save: (instance) => instance,
  create: () => ({}),
  fill: (instance, saved) => Object.assign(instance, typeOf(saved) === '[object Object]' ? saved : { saved }),
};

/** @throws InvalidError if the library cannot encode the value */
export function keep(value: unknown, classes = NO_CLASSES, { isResult = true } = {}): KeptValue {
  return { kind: 'value', bytes: encodeValue(value, { ...PLAIN_DATA, classes, isResult }), classes };
}

function keptValue({ bytes, classes }: Extract<KeptValue, { kind: 'value' }>): unknown {
  return decodeValue(bytes, new ClassTable(Array.from(classes.byName.keys(), (name) => [name, AS_FIELDS])));
}

export function keepError(error: unknown): KeptValue {
  return { kind: 'error', text: messageOf(error) };
}

export function messageOf(error: unknown): string {
  return (error as Error | undefined)?.message ?? shown(error);
}

export function shown(value: unknown): string {
  const text = inspect(value, { depth: 6, breakLength: Number.POSITIVE_INFINITY, compact: true });
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
}

/** As between members, all errors are equal, the order of keys does not count, and an undefined field is a missing one. */
export function differenceBetween(one: KeptValue, other: KeptValue): ValueDifference | undefined {
  if (one.kind !== other.kind) return { where: '', one: shownKept(one), other: shownKept(other) };
  if (one.kind === 'error' || other.kind === 'error' || Buffer.compare(one.bytes, other.bytes) === 0)
    return undefined;
  const pairs: [path: string, left: unknown, right: unknown][] = [['', keptValue(one), keptValue(other)]];
  const compared = new Map<unknown, Set<unknown>>();
  for (const [path, left, right] of pairs) {
    if (left === right || compared.get(left)?.has(right)) continue;
    compared.set(left, (compared.get(left) ?? new Set()).add(right));
    const [lefts, rights] = [partsOf(left), partsOf(right)];
    if (lefts !== undefined && rights !== undefined && typeOf(left) === typeOf(right))
      for (const key of new Set([...lefts.keys(), ...rights.keys()]))
        pairs.push([path + key, lefts.get(key), rights.get(key)]);
    else if (!areEqual(left, right))
      return { where: path && ` at ${path}`, one: shown(left), other: shown(right) };
  }
  return undefined;
}

function shownKept(kept: KeptValue): string {
  return kept.kind === 'error' ? `the error "${kept.text}"` : shown(keptValue(kept));
}

/** A Buffer equals a Uint8Array with the same bytes. */
function areEqual(left: unknown, right: unknown): boolean {
  return left instanceof Uint8Array && right instanceof Uint8Array
    ? Buffer.compare(left, right) === 0
    : isDeepStrictEqual(left, right);
}

function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value);
}

/** By the expression that selects each part. Undefined for a value that is compared as a whole. */
function partsOf(value: unknown): Map<string, unknown> | undefined {
  if (Array.isArray(value))
    return new Map(Array.from(value, (item, at): [string, unknown] => [`[${at}]`, item])).set(
      '.length',
      value.length,
    );
  if (isMap(value)) {
    if ([...value.keys()].some((key) => typeof key === 'object')) return undefined;
    return new Map<string, unknown>([...value].map(([key, item]) => [`.get(${inspect(key)})`, item])).set(
      '.size',
      value.size,
    );
  }
  if (typeOf(value) !== '[object Object]') return undefined;
  return new Map(Object.entries(value as object).map(([key, item]) => [`.${key}`, item]));
}
