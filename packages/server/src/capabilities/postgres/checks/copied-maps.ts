/** Finds the databases in which PostgreSQL 19.0 can return deleted rows. docs/use/postgres.md describes the fault. */
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import type { ListedDatabase } from './databases.ts';
import { FIRST_USER_OID } from './needs.ts';

/** A table that is older than its database came from the template. A copy does not inherit the setting. The query locks no table. */
const COPIED_MAPS = `select from pg_class
  where relfilenode between ${FIRST_USER_OID} and (select oid from pg_database where datname = current_database())
    and relkind in ('r', 'm', 't') and relpersistence = 'p' and (pg_stat_file(pg_relation_filepath(oid) || '_vm', true)).size > 0
    and current_setting('synod.maps_rebuilt', true) is distinct from 'on'
  limit 1`;

export async function hasCopiedMaps(connection: SqlConnection): Promise<boolean> {
  return (await connection.query(COPIED_MAPS)).length > 0;
}

export function copiedMapFindings([first, ...others]: readonly ListedDatabase[]): HealthFinding[] {
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : ` So may ${others.length} more.`;
  return [
    warning(
      `the database ${first.name} was copied from a template, and may return deleted rows after a change of primary.${more}`,
      'Run the statements of "A fault of PostgreSQL 19.0" in docs/use/postgres.md. The member notices within a minute.',
    ),
  ];
}
