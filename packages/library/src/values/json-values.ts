/** The values of programs that were written for a release up to 0.9.0, which stored JSON. */
import { isMap, isSet } from 'node:util/types';
import { isObject } from './shapes.ts';

/** JSON repeats a shared object at each use. It may write so many objects for each one that exists, and so many more. */
const REPETITION_FACTOR = 100;
const REPETITIONS_FREE = 100_000;

/** What JSON makes of the value. The value stays as it is if JSON would refuse it, empty a Map or a Set, or never end. */
export function asJsonValue(value: unknown): unknown {
  const met = new WeakSet<object>();
  let spare = REPETITIONS_FREE;
  function check(_key: string, part: unknown): unknown {
    if (!isObject(part)) return part;
    spare += met.has(part) ? -1 : REPETITION_FACTOR;
    met.add(part);
    if (spare < 0 || isMap(part) || isSet(part)) throw new RangeError('no JSON');
    return part;
  }
  try {
    return JSON.parse(JSON.stringify(value, check));
  } catch {
    return value;
  }
}
