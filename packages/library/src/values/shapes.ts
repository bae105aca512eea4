/** The one model of an application's values. It takes an object apart for the log, for snapshots, for results and for digests. */
import { InvalidError } from '@synod/sdk/errors.ts';
import { type ClassTable, hasPrivateState, NO_CLASSES } from './classes.ts';

/** The first byte of an encoded value. The numbers are a stored format. */
export const TAG = {
  undefined: 0,
  null: 1,
  false: 2,
  true: 3,
  natural: 4,
  negative: 5,
  float: 6,
  bigint: 7,
  utf8: 8,
  /** A string with half a surrogate pair, which UTF-8 cannot hold. */
  utf16: 9,
  /** An object that occurred before, by its number. */
  reference: 10,
  /** A gap in an array. */
  hole: 11,
  date: 12,
  regExp: 13,
  binary: 14,
  array: 15,
  set: 16,
  map: 17,
  object: 18,
  objectWithoutPrototype: 19,
  error: 20,
  /** Of a registered class. Its items are the name of the class, and what `save` returned. */
  instance: 21,
} as const;

export type ValueShape =
  /** The items of a map, an object and an error are keys and values in turn. */
  | {
      readonly kind: 'container';
      readonly tag: number;
      readonly items: readonly unknown[];
      readonly error?: Error;
    }
  | { readonly kind: 'binary'; readonly type: string; readonly bytes: Uint8Array }
  | { readonly kind: 'date'; readonly date: Date }
  | { readonly kind: 'regExp'; readonly regExp: RegExp }
  /** What `toJSON` returned. */
  | { readonly kind: 'primitive'; readonly value: unknown };

/** A part that will not come back as it went in. It is treated as JSON treats it, which earlier releases used. */
export interface ValueLoss {
  /**
   * `changed`: the reader can rebuild it. `private`: it has fields that nobody can read. `builtIn`: it is the platform's, as a Blob is.
   * `opaque`: none of it can be stored.
   */
  readonly kind: 'changed' | 'private' | 'builtIn' | 'opaque';
  /** If it is an instance of a class. */
  readonly prototype?: object;
  /** Continues "The value has". */
  readonly what: string;
}

export interface ValueRules {
  readonly classes: ClassTable;
  readonly onLoss: (loss: ValueLoss) => void;
  /** Programs get the fields of an unregistered instance in a result, whatever its `toJSON` returns. */
  readonly isResult?: boolean;
}

/** @throws InvalidError */
export function refuseOpaque({ kind, what }: ValueLoss): void {
  if (kind === 'opaque')
    throw new InvalidError(`The value has ${what}`, 'Use only data in commands and in the state.');
}

export const PLAIN_DATA: ValueRules = { classes: NO_CLASSES, onLoss: refuseOpaque };

const OPAQUE: ReadonlySet<string> = new Set(['Promise', 'WeakMap', 'WeakSet', 'WeakRef']);
/** The encoding lacks these, and `structuredClone` has them. */
const CLONEABLE: ReadonlySet<string> = new Set(
  'BigInt Blob Boolean CryptoKey DOMException File KeyObject Number SharedArrayBuffer String'.split(' '),
);

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

export function shapeOf(value: object, rules: ValueRules): ValueShape {
  const prototype = Object.getPrototypeOf(value);
  const { toJSON } = value as { toJSON?: unknown };
  if (toJSON === undefined && prototype === Object.prototype) return withFields(TAG.object, value, rules);
  const name = rules.classes.names.get(prototype);
  if (name !== undefined)
    return {
      kind: 'container',
      tag: TAG.instance,
      items: [name, rules.classes.byName.get(name)!.save(value)],
    };
  // Unlike `instanceof`, the tag also matches objects of another realm, as in Jest.
  const tag = Array.isArray(value) ? 'Array' : Object.prototype.toString.call(value).slice(8, -1);
  const builtIn = builtInOf(tag, value, rules);
  if (builtIn !== undefined) return builtIn;
  const type: string = prototype?.constructor?.name ?? 'Object';
  const lose = (kind: ValueLoss['kind'], what: string): void => rules.onLoss({ kind, prototype, what });
  const collection = collectionOf(tag, value);
  const keepsFields = rules.isResult && (collection !== undefined || Object.keys(value).length > 0);
  const by: unknown = typeof toJSON === 'function' && !keepsFields ? toJSON.call(value) : value;
  if (by !== value) {
    lose('changed', `an instance of ${type}, which comes back as what its toJSON() returns`);
    return isObject(by) ? shapeOf(by, rules) : { kind: 'primitive', value: by };
  }
  if (OPAQUE.has(tag)) lose('opaque', `a ${tag}, which cannot be stored`);
  else if (CLONEABLE.has(tag)) lose('builtIn', `a ${tag}, which comes back empty`);
  else if (hasPrivateState(prototype))
    lose('private', `an instance of ${type}, whose private fields cannot be stored`);
  else if (type !== (collection === undefined ? 'Object' : tag))
    lose('changed', `an instance of ${type}, which comes back without its class`);
  return collection ?? withFields(prototype === null ? TAG.objectWithoutPrototype : TAG.object, value, rules);
}

/** An instance counts as its fields, because a snapshot from before its class was in use has only those. */
export function comparedShapeOf(value: object, rules: ValueRules): ValueShape {
  return rules.classes.byFields.has(Object.getPrototypeOf(value))
    ? withFields(TAG.object, value, rules)
    : shapeOf(value, rules);
}

function builtInOf(tag: string, value: object, rules: ValueRules): ValueShape | undefined {
  if (tag === 'Date') return { kind: 'date', date: value as Date };
  if (tag === 'RegExp') return { kind: 'regExp', regExp: value as RegExp };
  if (tag === 'Error') return { ...withFields(TAG.error, value, rules), error: value as Error };
  if (tag === 'ArrayBuffer')
    return { kind: 'binary', type: tag, bytes: new Uint8Array(value as ArrayBuffer) };
  if (!ArrayBuffer.isView(value)) return undefined;
  const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return { kind: 'binary', type: Buffer.isBuffer(value) ? 'Buffer' : tag, bytes };
}

function collectionOf(tag: string, value: object): ValueShape | undefined {
  if (tag === 'Array') return { kind: 'container', tag: TAG.array, items: value as unknown[] };
  if (tag === 'Set') return { kind: 'container', tag: TAG.set, items: [...(value as Set<unknown>)] };
  if (tag !== 'Map') return undefined;
  const items: unknown[] = [];
  for (const [key, item] of value as Map<unknown, unknown>) items.push(key, item);
  return { kind: 'container', tag: TAG.map, items };
}

function withFields(
  tag: number,
  value: object,
  rules: ValueRules,
): Extract<ValueShape, { kind: 'container' }> {
  const items: unknown[] = [];
  for (const key of Object.keys(value)) {
    const field = (value as Record<string, unknown>)[key];
    if (typeof field === 'function' || typeof field === 'symbol')
      rules.onLoss({ kind: 'changed', what: `a ${typeof field}, which is left out` });
    else items.push(key, field);
  }
  return { kind: 'container', tag, items };
}

/** V8 refuses a Map with more than twice as many entries. */
const OBJECTS_A_MAP = 2 ** 23;
/** Most commands and results have fewer objects, and a search among them costs less than making a Map. */
const OBJECTS_IN_A_LIST = 8;

/** A number for each object that a walk has met, however many they are. */
export class ObjectNumbers {
  size = 0;
  private readonly first: object[] = [];
  private readonly later: Map<object, number>[] = [];

  get(value: object): number | undefined {
    for (const numbers of this.later) {
      const number = numbers.get(value);
      if (number !== undefined) return number;
    }
    const at = this.first.indexOf(value);
    return at < 0 ? undefined : at;
  }

  /** @returns the next number, from 0 */
  add(value: object): number {
    if (this.size < OBJECTS_IN_A_LIST) this.first.push(value);
    else {
      if ((this.size - OBJECTS_IN_A_LIST) % OBJECTS_A_MAP === 0) this.later.push(new Map());
      this.later.at(-1)!.set(value, this.size);
    }
    return this.size++;
  }
}
