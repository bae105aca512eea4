/**
 * The number by which members compare a result, and a state as long as one of them runs a release up to 0.11. It is the sum of a hash
 * for each part, of its path and its content. So it ignores the order of keys and the sharing of objects, which a correct `load` may
 * change. It also ignores what JSON changes: a date counts as its text, and an undefined field as missing. Fingerprints are in the log, so
 * the number of a value never changes. A value with a cycle, or with far more paths than objects, has none.
 */
import { crc32 } from 'node:zlib';
import {
  comparedShapeOf,
  isObject,
  ObjectNumbers,
  PLAIN_DATA,
  TAG,
  type ValueRules,
  type ValueShape,
} from './shapes.ts';

/** No value has these fingerprints. */
export const UNKNOWN = 0;
export const THROWN = 1;

/** A loop hashes a shorter string faster than a call into Node. */
const SHORT_TEXT_LENGTH = 64;

/** The work on shared objects may be so many times that on all others, and so many bytes more. */
const REPETITION_FACTOR = 4;
const REPETITION_BYTES = 8 * 1024;
/** What an item counts for. */
export const ITEM_BYTES = 8;

/** UNKNOWN if a getter or a `toJSON` of the value throws. A result that cannot be read must not stop every member. */
export function fingerprintOf(value: unknown, rules = PLAIN_DATA): number {
  if (!isObject(value)) return finished(mix(0, hashOfPrimitive(value)));
  try {
    return new Fingerprinter(value, rules).next(Number.POSITIVE_INFINITY)!;
  } catch {
    return UNKNOWN;
  }
}

/** A container that is being hashed. */
export interface HashedContainer {
  readonly tag: number;
  readonly items: readonly unknown[];
  at: number;
}

/** Calls `add` for the next part of the container, with a label that is the same wherever an equal container has that part. */
export function takePart<Visit extends HashedContainer>(
  visit: Visit,
  walk: { add(parent: Visit, label: number, part: unknown): void },
): void {
  const { tag, items } = visit;
  const item = items[visit.at++];
  if (tag === TAG.array) walk.add(visit, visit.at, item);
  else if (tag === TAG.set) walk.add(visit, 0, item);
  else {
    const value = items[visit.at++];
    if (isObject(item)) walk.add(visit, 0, [item, value]);
    else if (value !== undefined || tag === TAG.map) walk.add(visit, hashOfPrimitive(item), value);
  }
}

interface Visit extends HashedContainer {
  readonly number: number;
  readonly path: number;
}

/** For a large value, which must not change until the end. */
export class Fingerprinter {
  private readonly rules: ValueRules;
  private readonly visits: Visit[] = [];
  private readonly numbers = new ObjectNumbers();
  /** By number: whether the object is on the present path. */
  private readonly isEntered: boolean[] = [];
  private sum = 0;
  private bytes = 0;
  /** Below 0, the walk gives up. */
  private spareBytes = REPETITION_BYTES;

  constructor(value: unknown, rules: ValueRules) {
    this.rules = rules;
    this.addAt(0, value);
  }

  /** Hashes about this many bytes. @returns the fingerprint at the end */
  next(bytesMax: number): number | undefined {
    for (this.bytes = 0; this.bytes < bytesMax; this.bytes += ITEM_BYTES) {
      const visit = this.visits.at(-1);
      if (this.spareBytes < 0) return UNKNOWN;
      if (visit === undefined) return finished(this.sum);
      if (visit.at < visit.items.length) takePart(visit, this);
      else this.isEntered[this.visits.pop()!.number] = false;
    }
    return undefined;
  }

  add(parent: Visit, label: number, part: unknown): void {
    this.addAt(mix(parent.path, label), part);
  }

  private addAt(path: number, value: unknown): void {
    if (typeof value === 'string') this.bytes += value.length;
    const hash = isObject(value) ? this.enter(path, value) : hashOfPrimitive(value);
    this.sum = (this.sum + mix(path, hash)) | 0;
  }

  /** @returns the hash of the object without its parts */
  private enter(path: number, value: object): number {
    const known = this.numbers.get(value);
    const number = known ?? this.numbers.add(value);
    const shape = comparedShapeOf(value, this.rules);
    const bytes =
      ITEM_BYTES + (shape.kind === 'container' ? ITEM_BYTES * shape.items.length : sizeOfLeaf(shape));
    this.spareBytes += known === undefined ? REPETITION_FACTOR * bytes : -bytes;
    if (this.isEntered[number]) this.spareBytes = -1;
    this.isEntered[number] = shape.kind === 'container';
    if (shape.kind === 'container')
      this.visits.push({ number, tag: shape.tag, items: shape.items, path, at: 0 });
    else this.bytes += bytes;
    return hashOfShape(shape);
  }
}

export function sizeOfLeaf(shape: ValueShape): number {
  return shape.kind === 'binary' ? shape.bytes.length : 0;
}

/** Without the parts of a container. */
export function hashOfShape(shape: ValueShape): number {
  switch (shape.kind) {
    case 'container':
      return shape.tag === TAG.instance ? shape.tag : Math.min(shape.tag, TAG.object);
    case 'binary':
      return mix(shape.bytes.length, crc32(shape.bytes));
    case 'date':
      return hashOfPrimitive(shape.date.toJSON());
    case 'regExp':
      return hashOfPrimitive(String(shape.regExp));
    case 'primitive':
      return hashOfPrimitive(shape.value);
  }
}

export function hashOfPrimitive(value: unknown): number {
  if (typeof value === 'string') return mix(TAG.utf8, hashOfText(value));
  if (typeof value === 'number')
    return mix(TAG.float, (value | 0) === value ? value : hashOfText(String(value)));
  if (typeof value === 'bigint' || typeof value === 'boolean')
    return mix(TAG.bigint, hashOfText(String(value)));
  return TAG.null;
}

function hashOfText(text: string): number {
  if (text.length > SHORT_TEXT_LENGTH) return crc32(text);
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash;
}

/** Ends with the finalizer of MurmurHash3. */
export function mix(first: number, second: number): number {
  let hash = (Math.imul(first + 1, 0x9e3779b1) + second) | 0;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

/** 30 bits, which V8 stores without an allocation. */
export function finished(sum: number): number {
  return Math.max(sum >>> 2, THROWN + 1);
}
