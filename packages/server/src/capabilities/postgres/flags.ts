/** The flags for replicated PostgreSQL. Its parameters have their names in PostgreSQL. */

import { resolve } from 'node:path';
import { onlyLineOf } from '@synod/network/files/file-text.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { type FlagReader, flag, type GivenValue } from '../../base/flags/flag-table.ts';
import { booleanOf, countOf, invalid, listenUrlsOf } from '../../base/flags/flag-values.ts';
import type { ConfigureContext, Configured } from '../../host/contract/capability.ts';
import {
  binDirectoryOf,
  CAPACITIES,
  isManagedParameter,
  type PostgresSettings,
  type ServerParameters,
} from './settings/settings.ts';

export const POSTGRES_FLAGS = {
  'listen-postgres-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses that lead to the primary PostgreSQL; empty: none',
  }),
  'listen-postgres-read-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses for reads from this member’s PostgreSQL, which may lag',
  }),
  'postgres-bin': flag({
    kind: 'string',
    scope: 'remembered',
    help: 'directories with postgres and initdb (NEW:OLD), or npm; empty: the machine’s, else npm’s',
  }),
  'postgres-password-file': flag({
    kind: 'string',
    scope: 'member',
    help: 'file with the first password of the role postgres; empty: a random one',
  }),
  'postgres-settings': flag({
    kind: 'string',
    scope: 'cluster',
    help: 'parameters of PostgreSQL: name=value, separated by semicolons',
  }),
  'postgres-user': flag({
    kind: 'string',
    scope: 'remembered',
    help: 'system user for PostgreSQL if the member runs as root',
  }),
  'postgres-min-free-bytes': flag({
    kind: 'size',
    default: '0',
    scope: 'cluster',
    help: 'with less free disk space, PostgreSQL becomes read-only even above --min-free-bytes',
  }),
  'postgres-read-memory': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'read PostgreSQL’s memory to release answers sooner; false: ask it by SQL',
  }),
  'postgres-pause-writers': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'pause the processes of bulk loads by signals, so that other sessions wait less',
  }),
};

type Values = FlagReader<typeof POSTGRES_FLAGS>;

/** A member needs a slot, and senders for the WAL, a base copy, the probe, and one that is ending. */
const LEAST: Readonly<Record<string, number>> = {
  max_wal_senders: 4,
  max_replication_slots: 1,
  max_connections: 10,
};

export function configurePostgres(values: Values, sources: ConfigureContext): Configured<PostgresSettings> {
  const listenUrls = addressesOf(values.of('listen-postgres-urls'));
  const listenReadUrls = addressesOf(values.of('listen-postgres-read-urls'));
  const urls = [...listenUrls, ...listenReadUrls];
  if (urls.length === 0) return { settings: undefined, urls };
  const bin = values.of('postgres-bin').text;
  const settings = {
    listenUrls,
    listenReadUrls,
    binDirectory: binDirectoryOf(bin, sources.workingDirectory),
    systemUser: values.of('postgres-user').text || undefined,
    password: passwordIn(values.of('postgres-password-file'), sources),
    parameters: parametersOf(values.of('postgres-settings')),
    freeBytesMin: countOf(values.of('postgres-min-free-bytes'), 0),
    readsMemory: booleanOf(values.of('postgres-read-memory')),
    pausesWriters: booleanOf(values.of('postgres-pause-writers')),
  };
  return { settings, urls };
}

/** `tcp://` and `postgres://` stand for `http://` of other flags, and `tls://` for `https://`. */
function addressesOf(given: GivenValue): string[] {
  if (given.text === '') return [];
  if (/[?@]/.test(given.text))
    refuse(
      `${given.origin} takes no user and no options. Use tls://HOST:PORT for TLS, and --postgres-password-file`,
    );
  return listenUrlsOf({
    ...given,
    text: given.text
      .replace(/\b(tcp|postgres|postgresql):\/\//g, 'http://')
      .replace(/\btls:\/\//g, 'https://'),
  });
}

function passwordIn(given: GivenValue, { readFile, workingDirectory }: ConfigureContext): string | undefined {
  if (given.text === '') return undefined;
  let content: string | Uint8Array;
  try {
    content = readFile(resolve(workingDirectory, given.text));
  } catch (error) {
    invalid(given, (error as Error).message);
  }
  return (
    onlyLineOf(content) ?? invalid(given, 'the file must have one line of UTF-8 or UTF-16: the password')
  );
}

function parametersOf(given: GivenValue): ServerParameters {
  const parameters: Record<string, string> = {};
  for (const pair of given.text.split(/[;\n]/).filter((part) => part.trim() !== '')) {
    const [, spelled, , text = ''] = /^\s*([a-z][\w.]*)\s*=\s*('?)(.*?)\2\s*$/i.exec(pair) ?? [];
    if (spelled === undefined)
      invalid(given, 'it must be pairs such as shared_buffers=1GB;max_connections=200');
    const name = spelled.toLowerCase();
    const origin = `${name} in ${given.origin}`;
    if (isManagedParameter(name)) refuse(`Synod sets ${name} itself. Remove it from ${given.origin}`);
    if (name === 'wal_level' && !/^(replica|logical)$/i.test(text))
      invalid({ text, origin }, 'it must be replica or logical');
    const isCount = Object.hasOwn(CAPACITIES, name) || Object.hasOwn(LEAST, name);
    parameters[name] = isCount ? String(countOf({ text, origin }, LEAST[name] ?? 0)) : text;
  }
  return parameters;
}
