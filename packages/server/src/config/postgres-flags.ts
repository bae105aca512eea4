/** The flags for replicated PostgreSQL. Its parameters have their names in PostgreSQL. */
import { resolve } from 'node:path';
import { textOfFile } from '@synod/network/files/file-text.ts';
import {
  CAPACITIES,
  isManagedParameter,
  type PostgresSettings,
  type ServerParameters,
} from '../capabilities/postgres/settings/settings.ts';
import { refuse } from './config-problem.ts';
import type { ConfigSources } from './config-sources.ts';
import { countOf, invalid, listenUrlsOf, type Values } from './flag-values.ts';
import type { GivenValue } from './given-flags.ts';

type Sources = Pick<ConfigSources, 'readFile' | 'workingDirectory'>;

/** A member needs a slot, and senders for the WAL, a base copy, the probe, and one that is ending. */
const LEAST: Readonly<Record<string, number>> = {
  max_wal_senders: 4,
  max_replication_slots: 1,
  max_connections: 10,
};

/** Undefined: PostgreSQL is off. */
export function postgresSettings(values: Values, sources: Sources): PostgresSettings | undefined {
  const listenUrls = addressesOf(values.of('listen-postgres-urls'));
  const listenReadUrls = addressesOf(values.of('listen-postgres-read-urls'));
  if (listenUrls.length + listenReadUrls.length === 0) return undefined;
  const bin = values.of('postgres-bin').text;
  return {
    listenUrls,
    listenReadUrls,
    binDirectory: bin === '' ? undefined : resolve(sources.workingDirectory, bin),
    systemUser: values.of('postgres-user').text || undefined,
    password: passwordIn(values.of('postgres-password-file'), sources),
    parameters: parametersOf(values.of('postgres-settings')),
    freeBytesMin: countOf(values.of('postgres-min-free-bytes'), 0),
  };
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

function passwordIn(given: GivenValue, { readFile, workingDirectory }: Sources): string | undefined {
  if (given.text === '') return undefined;
  let content: string | Uint8Array;
  try {
    content = readFile(resolve(workingDirectory, given.text));
  } catch (error) {
    invalid(given, (error as Error).message);
  }
  const password = (typeof content === 'string' ? content : textOfFile(content))?.trim() ?? '';
  if (!/^[^\r\n\0]+$/.test(password))
    invalid(given, 'the file must have one line of UTF-8 or UTF-16: the password');
  return password;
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
