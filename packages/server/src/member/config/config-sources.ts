/** Combines the sources of a configuration. A file replaces all others; a flag overrides the environment. */

import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { valueOfVariable } from '../../base/flags/flag-values.ts';
import { pathWithHome } from '../../base/flags/home-path.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { flagsOfFile } from './file-flags.ts';
import { flagsWith } from './flags.ts';
import { flagsOfArguments, flagsOfEnvironment, type GivenFlags } from './given-flags.ts';

export interface ConfigSources {
  /** All capabilities of this release. Each has flags of its own. */
  readonly capabilities: readonly Capability[];
  /** The arguments after `synod start`. */
  readonly arguments: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** @throws Error if the file cannot be read */
  readonly readFile: (path: string) => string | Uint8Array;
  readonly workingDirectory: string;
  /** True if a member has used this data directory before. Default: never. */
  readonly hasData?: (dataDirectory: string) => boolean;
  /** This machine's address as others reach it; undefined if unknown. */
  readonly defaultHost?: () => string | undefined;
  /** The founding members from DNS, in the form of --initial-cluster. Set by `readDiscoveredConfig`. */
  readonly discoveredCluster?: GivenValue;
  /** According to DNS, --initial-cluster lists this member's advertised address under another host name. */
  readonly isListedByAddress?: boolean;
}

export interface GivenConfig {
  readonly flags: GivenFlags;
  readonly isFromFile: boolean;
}

/** @throws ConfigFailure */
export function givenConfig(sources: ConfigSources, warn: (message: string) => void): GivenConfig {
  const known = flagsWith(sources.capabilities);
  const fromArguments = flagsOfArguments(known, sources.arguments);
  const argument = fromArguments.get('config-file');
  const named = argument?.text
    ? argument
    : valueOfVariable('ETCD_CONFIG_FILE', sources.environment['ETCD_CONFIG_FILE'] ?? '');
  const file = named.text;
  if (file === '') {
    const fromEnvironment = flagsOfEnvironment(known, sources.environment, warn);
    return { flags: new Map([...fromEnvironment, ...fromArguments]), isFromFile: false };
  }
  const ignored = [
    ...fromArguments.values(),
    ...flagsOfEnvironment(known, sources.environment, () => {}).values(),
  ]
    .map(({ origin }) => origin)
    .filter((origin) => !/^(--?config-file|ETCD_CONFIG_FILE)$/.test(origin));
  if (ignored.length > 0) warn(`${file} is the whole configuration: ignored ${ignored.join(', ')}`);
  return { flags: flagsOfFile(known, contentOf(named, sources), file, warn), isFromFile: true };
}

function contentOf({ text: file, slip }: GivenValue, { readFile }: ConfigSources): string | Uint8Array {
  try {
    return readFile(pathWithHome(file));
  } catch (error) {
    refuse(slip ?? `cannot read the configuration file ${file}: ${(error as Error).message}`);
  }
}
