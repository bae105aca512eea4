/** Two major versions of PostgreSQL, for the tests of `synod postgres upgrade`. */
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
