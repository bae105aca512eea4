/** What an upgrade asks the databases before `pg_upgrade`, and mends in them afterwards. */
import { listDatabases } from '../checks/databases.ts';
import type { DatabaseSurvey } from '../roles/upgrade-terms.ts';
import type { PostgresPrograms } from '../server/programs.ts';
import type { ServerProcess } from '../server/server-process.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { JOBS } from './limits.ts';
import type { Workbench } from './workbench.ts';

/** `pg_upgrade` or the base copy would drop these positions without a word. */
const POSITIONS = `select format('The logical slot %I would be lost. Let its reader catch up, drop it, and create it again afterwards', slot_name)
    from pg_replication_slots where slot_type = 'logical' and not temporary
  union all select format('The subscription %I would lose its position. Drop it, and create it again afterwards', subname) from pg_subscription
  union all select format('The replication origin %I would be lost. Note its position, drop it, and create it again afterwards', roname)
    from pg_replication_origin where roname !~ '^pg_'`;
const LIBRARIES = `select distinct probin from pg_proc
  where oid >= 16384 and prolang = (select oid from pg_language where lanname = 'c')`;
const OLD_EXTENSIONS = `select format('Afterwards, run ALTER EXTENSION %I UPDATE in the database %I: it has version %s of %s.',
  name, current_database(), installed_version, default_version) from pg_available_extensions where installed_version <> default_version`;
/** The statements that bring a database in line with another version of ICU. */
const FOR_NEW_ICU = `with own as (select datname from pg_database where datname = current_database() and datlocprovider = 'i'),
    icu as (select oid from pg_collation where collprovider = 'i' or collprovider = 'd' and exists (table own))
  select format('reindex index %s', indexrelid::regclass) from pg_index join pg_class c on c.oid = indexrelid
    where relkind = 'i' and indisvalid and indcollation::oid[] && array(table icu)
  union all select format('alter collation %s refresh version', oid::regcollation) from icu where oid >= 16384
  union all select format('alter database %I refresh collation version', datname) from own`;

export async function surveyDatabases(server: ServerProcess): Promise<DatabaseSurvey> {
  const distinct = async (sql: string): Promise<string[]> => [
    ...new Set(await inEachDatabase(server, (connection) => connection.query(sql))),
  ];
  const bytes = await server.withConnection((connection) =>
    connection.value('select sum(pg_database_size(oid)) from pg_database'),
  );
  return {
    bytes: Number(bytes),
    extensions: await distinct('select extname from pg_extension'),
    libraries: await distinct(LIBRARIES),
  };
}

/** Rejects if the server takes part in logical replication. */
export async function refuseReplication(server: ServerProcess): Promise<void> {
  const rows = await server.withConnection((connection) => connection.query(POSITIONS));
  if (rows.length > 0) throw new Error(rows.join('\n'));
}

/** Comes before the base copy, so that the first query has its statistics and indexes, whichever member answers it. */
export async function mendDatabases(
  bench: Workbench,
  server: ServerProcess,
  { say, show }: Record<'say' | 'show', (line: string) => void>,
): Promise<void> {
  const { programs } = bench.directory;
  const icuOf = ({ extras }: PostgresPrograms): string | undefined =>
    extras.find((name) => name.startsWith('ICU '));
  if (icuOf(programs) !== icuOf(bench.parts.directory.programs)) {
    say(`Rebuilding any indexes that ICU sorts, because the new build has ${icuOf(programs)}.`);
    await inEachDatabase(server, async (connection) => {
      for (const statement of (await connection.query(FOR_NEW_ICU)).flat()) {
        show(statement);
        await connection.query(statement);
      }
      return [];
    });
  }
  say('Gathering statistics for the planner.');
  // From version 18 on, pg_upgrade carries most of them over.
  const scope = programs.major >= 18 ? ['--missing-stats-only'] : [];
  await bench
    .run('vacuumdb', ['--all', '--analyze-only', '--quiet', `--jobs=${JOBS}`, ...scope])
    .catch(({ message }: Error) => {
      bench.signal.throwIfAborted();
      say(`Afterwards, run ANALYZE in each database. It has failed here: ${message}`);
    });
  for (const line of await inEachDatabase(server, (connection) => connection.query(OLD_EXTENSIONS)))
    say(line);
}

async function inEachDatabase(
  server: ServerProcess,
  work: (connection: SqlConnection) => Promise<string[][]>,
): Promise<string[]> {
  const values: string[] = [];
  for (const { startupName } of await server.withConnection(listDatabases))
    values.push(...(await server.withConnection(work, { database: startupName })).flat());
  return values;
}
