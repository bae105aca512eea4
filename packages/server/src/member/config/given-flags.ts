/**
 * Reads flags from the command line, as Go's flag package does, and from `ETCD_*` variables. Values stay text. `file-flags.ts`
 * reads configuration files.
 */

import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { valueOfVariable } from '../../base/flags/flag-values.ts';
import { closestWord } from './closest-word.ts';
import { type FlagName, flagNamed, isBoolean, type KnownFlags, type StartFlag } from './flags.ts';

export type GivenFlags = ReadonlyMap<FlagName, GivenValue>;

/** `--name value`, `--name=value`, and the same with one dash. A boolean without `=` means true. The last one wins. */
export function flagsOfArguments(known: KnownFlags, given: readonly string[]): GivenFlags {
  const values = new Map<FlagName, GivenValue>();
  for (let at = 0; at < given.length; at++) {
    const argument = given[at]!;
    // `--` ends the flags. Nothing may follow it.
    if (argument === '--' && at === given.length - 1) break;
    const match = /^--?([^-=][^=]*)(?:=([\s\S]*))?$/.exec(argument);
    if (match === null) refuse(`'${argument}' is not a valid flag. See 'synod start --help'.`);
    const name = flagNamed(known, match[1]!);
    if (name === undefined) refuseUnknown(known, match[1]!);
    let text = match[2];
    if (text === undefined && isBoolean(known[name])) text = 'true';
    if (text === undefined) {
      at++;
      if (at === given.length) refuse(`flag needs an argument: --${match[1]}`);
      text = given[at]!;
    }
    // As in etcd, an empty list of addresses does not replace an earlier one.
    if (text === '' && values.has(name) && isListOfUrls(known[name])) continue;
    values.set(name, { text, origin: `--${match[1]}`, hasOlderName: match[1] !== name });
  }
  return values;
}

function isListOfUrls(flag: StartFlag): boolean {
  return flag.status === 'works' && flag.kind === 'urls';
}

const PREFIX = 'ETCD_';

/** Reads `ETCD_DATA_DIR` for `--data-dir` and so on. As in etcd, unknown `ETCD_` variables cause a warning. */
export function flagsOfEnvironment(
  known: KnownFlags,
  environment: Readonly<Record<string, string | undefined>>,
  warn: (message: string) => void,
): GivenFlags {
  const values = new Map<FlagName, GivenValue>();
  for (const [variable, given = ''] of Object.entries(environment).sort()) {
    if (!variable.startsWith(PREFIX) || valueOfVariable(variable, given).text === '') continue;
    const flag = variable.slice(PREFIX.length).toLowerCase().replaceAll('_', '-');
    const name = flagNamed(known, flag);
    if (name === undefined) warn(`unrecognized environment variable ${variable}`);
    else {
      const value = valueOfVariable(variable, isFreeText(known[name]) ? given : given.trim());
      values.set(name, { ...value, hasOlderName: flag !== name });
    }
  }
  return values;
}

/** White space around such a text cannot be dropped, because it may be in the name or the directory of an existing member. */
function isFreeText(flag: StartFlag): boolean {
  return flag.status === 'works' && flag.kind === 'string' && flag.choices === undefined;
}

function refuseUnknown(known: KnownFlags, name: string): never {
  const close = closestFlag(known, name);
  refuse(
    `unknown flag --${name}.${close === undefined ? '' : ` Did you mean --${close}?`} See 'synod start --help'.`,
  );
}

/** Does not suggest flags that etcd has removed. */
export function closestFlag(known: KnownFlags, name: string): string | undefined {
  const meant = Object.entries<StartFlag>(known).filter(
    ([, { status }]) => status !== 'older' && status !== 'gone',
  );
  return closestWord(
    name,
    meant.map(([flag]) => flag),
  );
}
