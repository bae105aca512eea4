/**
 * A number by which members compare a value. It is the sum of a hash for each part, of its path and its content. So it ignores the order
 * of keys and the sharing of objects, which a correct `load` may change. It also ignores what JSON changed in the states of earlier
 * releases: a date counts as its text, and an undefined field as missing. Fingerprints are in the log, so this function never changes.
 */
import { crc32 } from 'node:zlib';
import { shapeOf, TAG } from './shapes.ts';

/** No value has these fingerprints. */
export const UNKNOWN = 0;
export const THROWN = 1;

/** A loop hashes a shorter string faster than a call into Node. */
const SHORT_TEXT_LENGTH = 64;

/** UNKNOWN if a getter or a `toJSON` of the value throws. A result that cannot be read must not stop every member. */
export function fingerprintOf(value: unknown): number {
  if (!isObject(value)) return finished(mix(0, hashOfPrimitive(value)));
  try {
    return new Fingerprinter(value).next(Number.POSITIVE_INFINITY)!;
  } catch {
    return UNKNOWN;
  }
}

interface Visit {
  readonly value: object;
  readonly tag: number;
  readonly items: readonly unknown[];
  readonly path: number;
  at: number;
}

/** For a large value, which must not change until the end. */
export class Fingerprinter {
  private readonly visits: Visit[] = [];
  /** The objects on the present path. After the first cycle all objects stay, because a graph has too many paths. */
  private readonly entered = new Set<object>();
  private hasCycle = false;
  private sum = 0;
  private bytes = 0;

  constructor(value: unknown) {
    this.add(0, value);
  }

  /** Hashes about this many bytes. @returns the fingerprint at the end */
  next(bytesMax: number): number | undefined {
    for (this.bytes = 0; this.bytes < bytesMax; this.bytes += 8) {
      const visit = this.visits.at(-1);
      if (visit === undefined) return finished(this.sum);
      if (visit.at < visit.items.length) this.addItem(visit);
      else {
        this.visits.pop();
        if (!this.hasCycle) this.entered.delete(visit.value);
      }
    }
    return undefined;
  }

  private addItem(visit: Visit): void {
    const { tag, items, path } = visit;
    const item = items[visit.at++];
    if (tag === TAG.array) this.add(mix(path, visit.at), item);
    else if (tag === TAG.set) this.add(mix(path, 0), item);
    else {
      const value = items[visit.at++];
      if (isObject(item)) this.add(mix(path, 0), [item, value]);
      else if (value !== undefined || tag === TAG.map) this.add(mix(path, hashOfPrimitive(item)), value);
    }
  }

  private add(path: number, value: unknown): void {
    if (typeof value === 'string') this.bytes += value.length;
    if (!isObject(value)) this.count(path, hashOfPrimitive(value));
    else if (this.entered.has(value)) this.hasCycle = true;
    else this.addObject(path, value);
  }

  private addObject(path: number, value: object): void {
    const shape = shapeOf(value, () => undefined);
    if (shape.kind === 'container') {
      this.count(path, Math.min(shape.tag, TAG.object));
      this.entered.add(value);
      this.visits.push({ value, tag: shape.tag, items: shape.items, path, at: 0 });
    } else if (shape.kind === 'binary') {
      this.bytes += shape.bytes.length;
      this.count(path, mix(shape.bytes.length, crc32(shape.bytes)));
    } else if (shape.kind === 'replaced') this.add(path, shape.by);
    else this.add(path, shape.kind === 'date' ? (value as Date).toJSON() : String(value));
  }

  private count(path: number, hash: number): void {
    this.sum = (this.sum + mix(path, hash)) | 0;
  }
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function hashOfPrimitive(value: unknown): number {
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
function mix(first: number, second: number): number {
  let hash = (Math.imul(first + 1, 0x9e3779b1) + second) | 0;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

/** 30 bits, which V8 stores without an allocation. */
function finished(sum: number): number {
  return Math.max(sum >>> 2, THROWN + 1);
}
