/** Arguments and flags of `get`, `put` and `del` as requests, for these commands and for the lines of `txn`. */

import type { DeleteRangeRequest, PutRequest, RangeRequest } from '@synod/client/etcd-messages.ts';
import { rangeOf } from '@synod/client/key-range.ts';
import { type LeaseId, leaseId, NO_LEASE } from '@synod/coordination/state/values.ts';
import { badArguments, CommandFailure } from '../../terminal/commands/command-failure.ts';
import { booleanFlag, type FlagValues, numberFlag, textFlag } from '../../terminal/commands/flags.ts';
import { EXIT_BAD_FEATURE } from '../../terminal/process/exit-codes.ts';
import { bytesOf } from './argument-bytes.ts';

/** Indexes are etcd's enum values. */
const ORDERS = ['NONE', 'ASCEND', 'DESCEND'] as const;
const SORT_TARGETS = ['KEY', 'VERSION', 'CREATE', 'MODIFY', 'VALUE'] as const;

const RANGE_FLAGS = {
  prefix: booleanFlag('all keys that start with <key>'),
  'from-key': booleanFlag('all keys from <key> on'),
};

export const GET_FLAGS = {
  consistency: textFlag('l: linearizable; s: serializable, which may be stale', {
    default: 'l',
    choices: ['l', 's'],
  }),
  order: textFlag('order of the results', { choices: ['ASCEND', 'DESCEND'] }),
  'sort-by': textFlag('what to sort by', { choices: [...SORT_TARGETS] }),
  limit: numberFlag('maximum number of results; 0: no limit'),
  ...RANGE_FLAGS,
  rev: numberFlag('read the state at this revision; 0: the latest'),
  'keys-only': booleanFlag('leave the values out'),
  'count-only': booleanFlag('print only the number of keys'),
  'print-value-only': booleanFlag('print only the values, with `-w simple`'),
  'min-create-rev': numberFlag('only keys created at this revision or later'),
  'max-create-rev': numberFlag('only keys created at this revision or earlier'),
  'min-mod-rev': numberFlag('only keys last changed at this revision or later'),
  'max-mod-rev': numberFlag('only keys last changed at this revision or earlier'),
};

/** @throws CommandFailure */
export function rangeRequestOf(
  words: readonly string[],
  flags: FlagValues<typeof GET_FLAGS>,
): Partial<RangeRequest> {
  const range = rangeOfWords('get', words, flags);
  if (flags['keys-only'] && flags['count-only'])
    throw badArguments('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  for (const kind of ['create', 'mod'] as const) {
    const [min, max] = [flags[`min-${kind}-rev`], flags[`max-${kind}-rev`]];
    if (max > 0 && min > max)
      throw new CommandFailure(
        EXIT_BAD_FEATURE,
        `--min-${kind}-rev (${min}) is above --max-${kind}-rev (${max})`,
      );
  }
  return {
    ...range,
    limit: flags.limit,
    revision: flags.rev,
    ...orderOf(flags),
    serializable: isSerializable(flags.consistency),
    keys_only: flags['keys-only'],
    count_only: flags['count-only'],
    min_mod_revision: flags['min-mod-rev'],
    max_mod_revision: flags['max-mod-rev'],
    min_create_revision: flags['min-create-rev'],
    max_create_revision: flags['max-create-rev'],
  };
}

/** @throws CommandFailure */
function rangeOfWords(
  verb: 'get' | 'del',
  [key, end, ...more]: readonly string[],
  flags: { readonly prefix: boolean; readonly 'from-key': boolean },
): Pick<RangeRequest, 'key' | 'range_end'> {
  if (key === undefined || more.length > 0)
    throw badArguments(`${verb} command needs one argument as key and an optional argument as range_end`);
  const options = { isPrefix: flags.prefix, isFromKey: flags['from-key'] };
  if (options.isPrefix && options.isFromKey)
    throw badArguments('`--prefix` and `--from-key` cannot be set at the same time, choose one');
  if (end !== undefined && (options.isPrefix || options.isFromKey))
    throw badArguments('too many arguments, only accept one argument when `--prefix` or `--from-key` is set');
  return rangeOf(bytesOf(key), bytesOf(end ?? ''), options);
}

/** @throws CommandFailure */
export function isSerializable(consistency: string): boolean {
  if (consistency === 's') return true;
  if (consistency === 'l') return false;
  throw new CommandFailure(
    EXIT_BAD_FEATURE,
    `unknown consistency flag ${JSON.stringify(consistency)}: it is l or s`,
  );
}

function orderOf(flags: FlagValues<typeof GET_FLAGS>): Pick<RangeRequest, 'sort_order' | 'sort_target'> {
  const target = numberOf('sort target', flags['sort-by'], SORT_TARGETS);
  let order = numberOf('sort order', flags.order, ORDERS);
  if (order === 0 && target !== 0) order = ORDERS.indexOf('ASCEND');
  // Keys are ascending by default. Not asking for it spares the server a sort.
  const isKeyOrder = target === 0 && order === ORDERS.indexOf('ASCEND');
  return { sort_order: isKeyOrder ? 0 : order, sort_target: target };
}

function numberOf(what: string, word: string, names: readonly string[]): number {
  if (word === '') return 0;
  const number = names.indexOf(word.toUpperCase());
  if (number < 0)
    throw new CommandFailure(
      EXIT_BAD_FEATURE,
      `bad ${what} ${word}: it is ${names.filter((name) => name !== 'NONE').join(', ')}`,
    );
  return number;
}

export const PUT_FLAGS = {
  lease: textFlag('attach the key to this lease (hexadecimal ID)', { default: '0' }),
  'prev-kv': booleanFlag('print the previous value'),
  'ignore-value': booleanFlag('keep the current value'),
  'ignore-lease': booleanFlag('keep the current lease'),
};

const PUT_NEEDS_VALUE = 'put command needs 1 argument and input from stdin or 2 arguments';

/** `stdin`: where to read a missing value from; undefined if that is not possible. @throws CommandFailure */
export async function putRequestOf(
  words: readonly string[],
  flags: FlagValues<typeof PUT_FLAGS>,
  stdin: AsyncIterable<Uint8Array> | undefined,
): Promise<Partial<PutRequest>> {
  const [key, value] = words;
  if (key === undefined) throw badArguments(PUT_NEEDS_VALUE);
  if (flags['ignore-value'] && words.length > 1)
    throw badArguments("put command needs only 1 argument when 'ignore-value' is set");
  if (words.length > 2) throw badArguments(`${PUT_NEEDS_VALUE}; ${words.length} were given`);
  const request = {
    key: bytesOf(key),
    lease: leaseOf(flags.lease),
    prev_kv: flags['prev-kv'],
    ignore_value: flags['ignore-value'],
    ignore_lease: flags['ignore-lease'],
  };
  if (flags['ignore-value']) return request;
  return { ...request, value: value === undefined ? await valueFrom(stdin) : bytesOf(value) };
}

function leaseOf(text: string): LeaseId {
  const id = leaseIdOf(text);
  if (id === undefined)
    throw badArguments(`bad lease ID ${JSON.stringify(text)}, expecting ID in Hex, as lease grant prints it`);
  return id;
}

/** Undefined unless the text is a signed hexadecimal number of 64 bits. */
export function leaseIdOf(text: string): LeaseId | undefined {
  const [, sign, digits] = /^([+-]?)([0-9a-f]+)$/i.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const number = BigInt(`0x${digits}`) * (sign === '-' ? -1n : 1n);
  if (number !== BigInt.asIntN(64, number)) return undefined;
  return number === 0n ? NO_LEASE : leaseId(BigInt.asUintN(64, number).toString(16).padStart(16, '0'));
}

async function valueFrom(stdin: AsyncIterable<Uint8Array> | undefined): Promise<string> {
  if (stdin === undefined) throw badArguments(PUT_NEEDS_VALUE);
  const parts: Uint8Array[] = [];
  for await (const part of stdin) parts.push(part);
  // Empty input is probably a mistake. An empty value is written as ''.
  if (parts.length === 0) throw badArguments(PUT_NEEDS_VALUE);
  return Buffer.concat(parts).toString('latin1');
}

export const DEL_FLAGS = {
  ...RANGE_FLAGS,
  range: booleanFlag('require [range_end], to avoid deleting a single key by mistake'),
  'prev-kv': booleanFlag('print the deleted keys and values'),
};

/** @throws CommandFailure */
export function deleteRequestOf(
  words: readonly string[],
  flags: FlagValues<typeof DEL_FLAGS>,
): Partial<DeleteRangeRequest> {
  const range = rangeOfWords('del', words, flags);
  if (flags.range && words.length < 2)
    throw badArguments('--range needs a second argument, the end of the range');
  return { ...range, prev_kv: flags['prev-kv'] };
}
