/** Selects the keys of a call: those with a prefix, a span, or all keys. */
import { escapedName } from '@synod/client/key-names.ts';
import { checkOptions } from './argument-checks.ts';
import { InvalidError } from './errors.ts';
import { type Data, isData, toWire } from './text.ts';

/** The keys with a prefix, or those of a range. `to` is exclusive. Without `to`, the range has no end. */
export type Keys =
  | { readonly prefix: Data }
  | { readonly from: Data; readonly to: Data }
  | { readonly from: Data };

export interface WireRange {
  readonly key: string;
  readonly range_end: string;
}

/** As the end of a range, means "up to the last key" in etcd's API. */
const TO_THE_LAST = '\0';

/** One key, or a range of keys. @throws InvalidError */
export function selectionOf(keys: Data | Keys): Pick<WireRange, 'key'> & Partial<WireRange> {
  return typeof keys === 'object' && keys !== null && !isData(keys) ? rangeOf(keys) : { key: keyOf(keys) };
}

export function rangeOf(keys: Keys): WireRange {
  if (typeof keys !== 'object' || keys === null || isData(keys))
    throw new InvalidError(
      'One key is not a selection of keys',
      "Give { prefix: 'users/' } or { from, to }.",
    );
  if ('prefix' in keys) {
    checkOptions('A selection by prefix', keys, { prefix: true });
    const prefix = toWire(keys.prefix);
    return prefix === '' ? { key: '\0', range_end: TO_THE_LAST } : { key: prefix, range_end: behind(prefix) };
  }
  checkOptions('A span of keys', keys, { from: true, to: true });
  const range = {
    key: toWire(keys.from) || '\0',
    range_end: 'to' in keys ? toWire(keys.to) : TO_THE_LAST,
  };
  if ('to' in keys && range.range_end <= range.key)
    throw new InvalidError(
      'The span of keys is empty: `to` does not come after `from`',
      '`to` is the first key that is not included. To read one key, use get().',
    );
  return range;
}

/** The first key that does not begin with the prefix. */
export function behind(prefix: string): string {
  const last = prefix.replace(/\xff+$/, '');
  if (last === '') return TO_THE_LAST;
  return last.slice(0, -1) + String.fromCharCode(last.charCodeAt(last.length - 1) + 1);
}

/** Features for which the SDK stores its own keys. */
type Purpose = 'barriers' | 'elections' | 'locks' | 'schedules' | 'services';

/**
 * The prefix of the keys of one lock, election or the like: `locks/NAME/`. Separates them from the application's own keys.
 * @throws InvalidError
 */
export function ownPrefix(purpose: Purpose, name: string): string {
  if (typeof name !== 'string' || name === '')
    throw new InvalidError(
      name === '' ? 'The name is empty' : `The name is of type ${typeof name}`,
      'Give a text that is the same in every process.',
    );
  return `${purpose}/${escapedName(name)}/`;
}

/** @throws InvalidError */
export function keyOf(key: Data): string {
  const wire = toWire(key);
  if (wire === '') throw new InvalidError('The key is empty', 'A key has at least one byte.');
  return wire;
}
