/** Takes an application's objects apart, for their encoding and for their fingerprint. */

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
} as const;

export type ValueShape =
  /** The items of a map, an object and an error are keys and values in turn. */
  | { readonly kind: 'container'; readonly tag: number; readonly items: readonly unknown[] }
  | { readonly kind: 'binary'; readonly type: string; readonly bytes: Uint8Array }
  | { readonly kind: 'date' | 'regExp' }
  /** What `toJSON` returned. */
  | { readonly kind: 'replaced'; readonly by: unknown }
  /** Its content cannot be seen. */
  | { readonly kind: 'opaque'; readonly type: string };

/** Is told what will not come back as it went in. Such a part is treated as JSON treats it, which earlier releases used. */
export type OnLoss = (what: string) => void;

const OPAQUE: ReadonlySet<string> = new Set(['Promise', 'WeakMap', 'WeakSet', 'WeakRef']);

export function shapeOf(value: object, onLoss: OnLoss): ValueShape {
  const prototype = Object.getPrototypeOf(value);
  const { toJSON } = value as { toJSON?: unknown };
  if (toJSON === undefined && prototype === Object.prototype) return withFields(TAG.object, value, onLoss);
  // Unlike `instanceof`, the tag also matches objects of another realm, as in Jest.
  const type = Array.isArray(value) ? 'Array' : Object.prototype.toString.call(value).slice(8, -1);
  if (type === 'Date') return { kind: 'date' };
  if (type === 'RegExp') return { kind: 'regExp' };
  if (type === 'ArrayBuffer') return { kind: 'binary', type, bytes: new Uint8Array(value as ArrayBuffer) };
  if (ArrayBuffer.isView(value)) {
    const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    return { kind: 'binary', type: Buffer.isBuffer(value) ? 'Buffer' : type, bytes };
  }
  if (type === 'Error') return withFields(TAG.error, value, onLoss);
  const className: string = prototype?.constructor?.name ?? 'Object';
  const by: unknown = typeof toJSON === 'function' ? toJSON.call(value) : value;
  if (by !== value) {
    onLoss(`an instance of ${className}, which comes back as what its toJSON() returns`);
    return { kind: 'replaced', by };
  }
  if (OPAQUE.has(type)) return { kind: 'opaque', type };
  const collection = collectionOf(type, value);
  if (className !== (collection === undefined ? 'Object' : type))
    onLoss(`an instance of ${className}, which comes back without its class`);
  return (
    collection ?? withFields(prototype === null ? TAG.objectWithoutPrototype : TAG.object, value, onLoss)
  );
}

function collectionOf(type: string, value: object): ValueShape | undefined {
  if (type === 'Array') return { kind: 'container', tag: TAG.array, items: value as unknown[] };
  if (type === 'Set') return { kind: 'container', tag: TAG.set, items: [...(value as Set<unknown>)] };
  if (type !== 'Map') return undefined;
  const items: unknown[] = [];
  for (const [key, item] of value as Map<unknown, unknown>) items.push(key, item);
  return { kind: 'container', tag: TAG.map, items };
}

function withFields(tag: number, value: object, onLoss: OnLoss): ValueShape {
  const items: unknown[] = [];
  for (const key of Object.keys(value)) {
    const field = (value as Record<string, unknown>)[key];
    if (typeof field === 'function' || typeof field === 'symbol')
      onLoss(`a ${typeof field}, which is left out`);
    else items.push(key, field);
  }
  return { kind: 'container', tag, items };
}
