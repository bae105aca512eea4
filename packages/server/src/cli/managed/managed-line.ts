/** Reads the command lines of `synod init`, `synod join` and `synod assemble`: their own options, and any flag of `synod start`. */

import { resolve } from 'node:path';
import { refuse } from '../../base/flags/config-problem.ts';
import { booleanOf } from '../../base/flags/flag-values.ts';
import { pathWithHome, usualDirectory } from '../../base/flags/home-path.ts';
import { closestWord } from '../../member/config/closest-word.ts';
import { type ConfigSources, givenConfig } from '../../member/config/config-sources.ts';
import { flagNamed, flagsWith, isBoolean, type KnownFlags } from '../../member/config/flags.ts';
import { closestFlag } from '../../member/config/given-flags.ts';
import type { ManagedStart } from '../../member/managed/managed-config.ts';
import { AS_COPY, MANAGED_OPTIONS, type ManagedCommand } from './managed-help.ts';

export interface ManagedLine extends ManagedStart {
  readonly options: Readonly<Record<string, string>>;
  readonly token: string | undefined;
  /** Absolute. */
  readonly directory: string;
}

/** @throws ConfigFailure */
export function readManagedLine(
  command: ManagedCommand,
  sources: ConfigSources,
  warn: (message: string) => void,
): ManagedLine {
  const known = flagsWith(sources.capabilities);
  const options: Record<string, string> = {};
  const startFlags: string[] = [];
  /** Flags that add up when they are repeated. */
  const lists: Record<string, string[]> = {};
  const words: string[] = [];
  const rest = [...sources.arguments];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [, name, inline] = /^--?([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === undefined) {
      words.push(word);
      continue;
    }
    const flag = flagNamed(known, name);
    if (flag === undefined) refuseUnlessOption(command, known, name);
    const value =
      inline ??
      ((flag === undefined ? name === AS_COPY : isBoolean(known[flag])) ? 'true' : rest.shift()) ??
      refuse(`flag needs an argument: --${name}`);
    if (name === 'cert-file' || name === 'key-file') lists[name] = [...(lists[name] ?? []), value];
    else if (flag !== undefined) startFlags.push(`--${name}=${value}`);
    else
      options[name] =
        ['with', 'only', 'without'].includes(name) && name in options ? `${options[name]},${value}` : value;
  }
  startFlags.unshift(...Object.entries(lists).map(([name, values]) => `--${name}=${values.join()}`));
  if (command !== 'join' && words.length > 0)
    refuse(
      `synod ${command} takes only flags. Separate capabilities by commas without spaces, and give a token to \`synod join\`.`,
    );
  if (!booleanOf({ text: options[AS_COPY] ?? 'false', origin: `--${AS_COPY}` })) delete options[AS_COPY];
  for (const name of [
    'backup',
    'only',
    'without',
    AS_COPY,
    command === 'init' ? 'cluster-key' : 'restore-key',
  ])
    if (name in options && !('restore' in options)) refuse(`--${name} needs --restore`);
  const { flags } = givenConfig({ ...sources, arguments: startFlags }, warn);
  const directory = resolve(pathWithHome(flags.get('data-dir')?.text || usualDirectory('data')));
  return {
    options,
    token: words.join('') || sources.environment['SYNOD_TOKEN'] || undefined,
    flags,
    sources,
    directory,
    isOfSet: command === 'assemble',
  };
}

function refuseUnlessOption(command: ManagedCommand, known: KnownFlags, name: string): void {
  if (Object.hasOwn(MANAGED_OPTIONS[command], name)) return;
  if (command === 'join' && Object.hasOwn(MANAGED_OPTIONS.init, name))
    refuse(
      `--${name} is an option of synod init. A member that joins gets data and settings from its cluster.`,
    );
  const close = closestWord(name, Object.keys(MANAGED_OPTIONS[command])) ?? closestFlag(known, name);
  refuse(
    `unknown flag --${name}.${close === undefined ? '' : ` Did you mean --${close}?`} See 'synod ${command} --help'.`,
  );
}
