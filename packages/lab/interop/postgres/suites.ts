/** What the suites of PostgreSQL need, and when they run. They install PostgreSQL itself, as `synod dev` does. */
import { existsSync, globSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import {
  installDebianPackages,
  installWithNpm,
  installWithPip,
  unpackDebianProgram,
  unpackPythonSource,
} from '../../harness/install.ts';
import { CACHE } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';

const CLIENTS = {
  pg: '8.23.1',
  'pg-cursor': '2.22.1',
  postgres: '4.3.0',
  kysely: '0.29.10',
  'drizzle-orm': '0.45.4',
  'drizzle-kit': '0.31.11',
};
/** Releases of node-postgres's packages that include their tests, and what those need. */
const CLIENTS_WITH_TESTS = {
  'pg-suite': 'npm:pg@4.5.7',
  async: '0.9.0',
  'pg-copy-streams': '0.3.0',
  'pool-suite': 'npm:pg-pool@3.6.2',
  'cursor-suite': 'npm:pg-cursor@2.5.2',
  mocha: '11.7.5',
  'expect.js': '0.3.1',
  co: '4.6.0',
  bluebird: '3.7.2',
  lodash: '4.17.21',
};
const PSYCOPG_VERSION = '2.9.13';

export const SUITES: SuiteFolder = {
  prefix: 'postgres-',
  suites: {
    authority: { isSample: true },
    clients: {
      isSample: true,
      install({ isOnce }) {
        const directory = join(CACHE, 'postgres');
        installWithNpm(directory, isOnce ? CLIENTS : { ...CLIENTS, ...CLIENTS_WITH_TESTS });
        linkPgbench(directory);
        if (!isOnce) installPsycopg(join(directory, 'python'));
      },
    },
    faults: { isSample: true },
    settings: { isSample: true },
    switches: { isSample: true },
  },
};

/** Debian 12 has pgbench in the package of the server, which installing would start. */
export function linkPgbench(directory: string): void {
  const installed = (name: string): string | undefined => globSync(`/usr/lib/postgresql/*/bin/${name}`)[0];
  installDebianPackages([[installed('psql') !== undefined, 'postgresql-client']]);
  const link = join(directory, 'pgbench');
  if (existsSync(link)) return;
  const major = /\d+/.exec(installed('psql')!)![0];
  const packaged = { name: `../lib/postgresql/${major}/bin/pgbench`, from: `postgresql-${major}` };
  symlinkSync(installed('pgbench') ?? unpackDebianProgram(join(directory, 'debian'), packaged), link);
}

/** Its tests are only in its source package, which pip reads with the help of pg_config. */
function installPsycopg(directory: string): void {
  if (existsSync(join(directory, 'tests'))) return;
  installDebianPackages([[existsSync('/usr/include/postgresql'), 'libpq-dev']]);
  installWithPip(directory, [`psycopg2-binary==${PSYCOPG_VERSION}`]);
  unpackPythonSource(directory, `psycopg2==${PSYCOPG_VERSION}`, 'tests');
}
