/** What a build of PostgreSQL can do. Members share their files, so what one build writes, all others must read. */
import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { STALL_MS } from '@synod/coordination/postgres/limits.ts';
import type { DatabaseFacts } from '@synod/coordination/postgres/log/log-state.ts';
import { degraded, type HealthFinding, warning } from '../../../host/health.ts';

export const PLATFORM = `${process.platform}-${process.arch}`;

export interface BuildFacts {
  /** Options of the build that any role can use, and that rows, indexes or WAL then depend on. */
  readonly features: readonly string[];
  /** Extensions, and the version of ICU. They matter only to a database that uses them. */
  readonly extras: readonly string[];
}

export type DatabaseNeeds = Pick<DatabaseFacts, 'major' | 'platform' | 'features'>;

/** A build has a feature if its server imports this function of the library. No option prints them, and npm's build has no `pg_config`. */
const FUNCTIONS = {
  icu: 'ucol_open',
  lz4: 'LZ4_compress_default',
  xml: 'xmlInitParser',
  zstd: 'ZSTD_compress',
};

export async function buildFactsOf(
  directory: string,
): Promise<BuildFacts & { hasCronSwitch: boolean; extensionDirectory: string }> {
  const server = await readFile(join(directory, 'postgres'), 'latin1');
  const features = Object.entries(FUNCTIONS).flatMap(([name, symbol]) =>
    server.includes(symbol) ? name : [],
  );
  const icu = /ucol_open_(\d+)/.exec(server)?.[1];
  const extensionDirectory = await extensionDirectoryOf(directory);
  const files: string[] = await readdir(extensionDirectory).catch(() => []);
  return {
    features,
    extras: [...(icu === undefined ? [] : [`ICU ${Number(icu)}`]), ...extensionsAmong(files)],
    extensionDirectory,
    hasCronSwitch: files.includes('pg_cron--1.5--1.6.sql'),
  };
}

/** Extensions are installed while the member runs. */
export async function currentBuild({
  features,
  extras,
  extensionDirectory,
}: BuildFacts & { readonly extensionDirectory?: string }): Promise<BuildFacts> {
  const files = await readdir(extensionDirectory ?? '').catch(() => []);
  return {
    features,
    extras: [...extras.filter((name) => name.startsWith('ICU ')), ...extensionsAmong(files)],
  };
}

function extensionsAmong(files: readonly string[]): string[] {
  return files.flatMap((name) => /^([^.]+)\.control$/.exec(name)?.[1] ?? []).sort();
}

async function extensionDirectoryOf(directory: string): Promise<string> {
  const shared = await promisify(execFile)(join(directory, 'pg_config'), ['--sharedir'], {
    timeout: STALL_MS,
    killSignal: 'SIGKILL',
  }).then(
    ({ stdout }) => stdout.trim(),
    () => join(directory, '..', 'share', 'postgresql'),
  );
  return join(shared, 'extension');
}

/** What an operator must know before using this release of PostgreSQL. */
export function faultOf(version: string): string | undefined {
  if (!/^19(\.0\b|beta|rc)/.test(version)) return undefined;
  return `PostgreSQL ${version} can return deleted rows after a change of primary, in a database that was copied from a template with rows. To prevent that, see "A fault of PostgreSQL 19.0" in docs/use/postgres.md`;
}

/** Why a build cannot read the files of a database. Undefined: it can, or there is no database. */
export function misfitOf(
  database: DatabaseNeeds | undefined,
  build: BuildFacts & { readonly major: number; readonly directory: string },
): string | undefined {
  if (database === undefined) return undefined;
  const { major, platform, features = [] } = database;
  if (major !== build.major || platform !== PLATFORM)
    return `the database needs PostgreSQL ${major} on ${platform}, and ${build.directory} has ${build.major} on ${PLATFORM}`;
  const lacking = without(features, build.features);
  if (lacking.length === 0) return undefined;
  return `the database needs PostgreSQL ${major} with ${lacking.join(', ')}, which the build in ${build.directory} lacks`;
}

/** Compares the builds of members. One of an earlier release does not tell its own. */
export function buildFindings(
  members: readonly { readonly name: string; readonly build?: BuildFacts | undefined }[],
  primary: string | undefined,
): HealthFinding[] {
  const builds = members.flatMap(({ name, build }) => (build === undefined ? [] : { name, ...build }));
  const all = builds.flatMap(({ features, extras }) => [...features, ...extras]);
  const written = builds.find(({ name }) => name === primary)?.features ?? [];
  const remedy = 'Install the same build and extensions on every member. Only another build needs a restart.';
  return builds.flatMap(({ name, features, extras }) => {
    const unreadable = without(written, features).join(', ');
    if (unreadable !== '')
      return degraded(
        `PostgreSQL at ${name} lacks ${unreadable}, and may not read what ${primary} writes.`,
        remedy,
      );
    const lacking = without(all, [...features, ...extras]).join(', ');
    return lacking === ''
      ? []
      : warning(`PostgreSQL at ${name} lacks what other members have: ${lacking}.`, remedy);
  });
}

export function without(names: readonly string[], others: readonly string[]): string[] {
  return [...new Set(names)].filter((name) => !others.includes(name));
}
