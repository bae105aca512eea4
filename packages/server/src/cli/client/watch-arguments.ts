/** Reads what to watch and what to run for each event, from the command line or a line of interactive mode. */

import type { WatchCreateRequest } from '@synod/client/etcd-messages.ts';
import { rangeOf } from '@synod/client/key-range.ts';
import { badArguments } from '../../terminal/commands/command-failure.ts';
import { booleanFlag, type FlagValues, numberFlag } from '../../terminal/commands/flags.ts';
import { bytesOf } from './argument-bytes.ts';

export const WATCH_FLAGS = {
  prefix: booleanFlag('all keys that start with <key>'),
  rev: numberFlag('start at this revision; 0: now'),
  'prev-kv': booleanFlag('also print the previous value'),
  'progress-notify': booleanFlag('let the server report its revision while nothing changes'),
};

export interface WatchWords {
  readonly words: readonly string[];
  /** The number of `words` before `--`; undefined without `--`. */
  readonly wordsBeforeDashes: number | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** @throws CommandFailure */
export function watchArguments(
  { words, wordsBeforeDashes, environment }: WatchWords,
  flags: FlagValues<typeof WATCH_FLAGS>,
): { readonly request: Partial<WatchCreateRequest>; readonly program: readonly string[] } {
  const named = words.slice(0, wordsBeforeDashes);
  const program = wordsBeforeDashes === undefined ? [] : words.slice(wordsBeforeDashes);
  if (wordsBeforeDashes !== undefined && program.length === 0)
    throw badArguments('bad number of arguments (found separator --, but no commands)');
  const variable = environment['ETCDCTL_WATCH_KEY'];
  const [key, end, ...more] =
    named.length > 0 || variable === undefined || variable === ''
      ? named
      : [variable, ...definedOf(environment['ETCDCTL_WATCH_RANGE_END'])];
  if (key === undefined || more.length > 0)
    throw badArguments(
      'bad number of arguments: watch takes a key, perhaps the end of a range, and behind -- a command',
    );
  if (flags.prefix && end !== undefined)
    throw badArguments('`range_end` and `--prefix` are mutually exclusive');
  return {
    request: {
      ...rangeOf(bytesOf(key), bytesOf(end ?? ''), { isPrefix: flags.prefix, isFromKey: false }),
      start_revision: flags.rev,
      prev_kv: flags['prev-kv'],
      progress_notify: flags['progress-notify'],
    },
    program,
  };
}

function definedOf(text: string | undefined): readonly string[] {
  return text === undefined || text === '' ? [] : [text];
}
