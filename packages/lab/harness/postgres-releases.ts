/** Other builds of PostgreSQL than npm's: two major versions for the tests of `synod postgres upgrade`, and one with an extension. */
import { existsSync } from 'node:fs';
import { installDebianPackages, installFromConda } from './install.ts';

/** conda-forge's build of this version lacks ICU. */
const OLD = '/usr/lib/postgresql/15/bin';
/** Not in the clone, which PostgreSQL's user may be unable to reach. */
const NEW = '/var/cache/synod/conda-postgres-18/bin';

/** For `SYNOD_POSTGRES_BIN`. */
export const TWO_POSTGRES = `${OLD}:${NEW}`;

export function installTwoPostgres(): void {
  installDebianPackages([[existsSync(`${OLD}/postgres`), 'postgresql-15']]);
  installFromConda(`${NEW}/postgres`, ['postgresql=18']);
}

/** Returns the directory of the programs that have it. */
export function installPglogical(): string {
  installDebianPackages([[existsSync(`${OLD}/../lib/pglogical.so`), 'postgresql-15-pglogical']]);
  return OLD;
}
