/** Warns of transaction ids and multixact ids that no vacuum has frozen, long before PostgreSQL stops all writes for them. */
import { listText } from '@synod/coordination/order/list-text.ts';
import { failure, type HealthFinding, warning } from '../../../host/health.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { ID_STOP_AGE, ID_WARNING } from './limits.ts';

export interface OldestId {
  readonly kind: string;
  readonly age: number;
  readonly database: string;
  /** At this age autovacuum must freeze it. */
  readonly freezeAge: number;
}

const OLDEST = `(select 'transaction', age(datfrozenxid), datname, current_setting('autovacuum_freeze_max_age')
    from pg_database order by 2 desc limit 1)
  union all (select 'multixact', mxid_age(datminmxid), datname, current_setting('autovacuum_multixact_freeze_max_age')
    from pg_database order by 2 desc limit 1)`;

/** The oldest of each kind, with its age and the statement that ends it. The members' slot repeats what logical slots hold. */
const HOLDERS = `(select format('the prepared transaction %L in the database %I', gid, database), age(transaction),
      format('ROLLBACK PREPARED %L', gid) from pg_prepared_xacts order by 2 desc limit 1)
  union all (select format('the slot %I', slot_name), greatest(age(xmin), age(catalog_xmin)),
      format('SELECT pg_drop_replication_slot(%L)', slot_name) from pg_replication_slots
    where slot_name <> '${MEMBER_NAME}' and coalesce(xmin, catalog_xmin) is not null order by 2 desc limit 1)
  union all select 'a query at a read address', age(xmin), 'SELECT pg_terminate_backend(pid) at that address'
    from pg_replication_slots where slot_name = '${MEMBER_NAME}' and xmin is not null
  union all (select format('the session %s of the role %I', pid, usename), greatest(age(backend_xmin), age(backend_xid)),
      format('SELECT pg_terminate_backend(%s)', pid) from pg_stat_activity
    where backend_type = 'client backend' and pid <> pg_backend_pid() and coalesce(backend_xmin, backend_xid) is not null
      and xact_start < now() - interval '1 minute' order by 2 desc limit 1)
  order by 2 desc`;

/** The transaction id comes first. */
export async function oldestIds(connection: SqlConnection): Promise<OldestId[]> {
  return (await connection.query(OLDEST)).map(([kind = '', age, database = '', freezeAge]) => ({
    kind,
    age: Number(age),
    database,
    freezeAge: Number(freezeAge),
  }));
}

/** Only the primary knows what holds the vacuum back. */
export async function oldIdFindings(
  connection: SqlConnection,
  ids: readonly OldestId[],
): Promise<HealthFinding[]> {
  const old = ids.filter(
    ({ age, freezeAge }) => age > Math.min(freezeAge + ID_WARNING.beyondFreezeAge, ID_WARNING.ageMax),
  );
  if (old.length === 0) return [];
  const holders = await connection.query(HOLDERS);
  const count = (ids: unknown): string => Number(ids).toLocaleString('en-US');
  const names = holders.map(([name, age]) => `${name} (age ${count(age)})`);
  const held = holders.length === 0 ? '' : ` No vacuum gets past ${listText(names)}.`;
  const ending =
    holders.length === 0 ? '' : `End what is old: ${holders.map(([, , cure]) => `\`${cure}\``).join(', ')}. `;
  return old.map(({ kind, age, database }) => {
    const remedy = `${ending}Run VACUUM in the database ${database} as a superuser. If the age stays, end the sessions that have old temporary tables.`;
    const fact = `the oldest ${kind} id in the database ${database} has the age ${count(age)}`;
    const refused = kind === 'transaction' ? 'all writes' : 'shared row locks';
    return age >= ID_STOP_AGE
      ? failure(`it refuses ${refused} to avoid a wraparound, because ${fact}.${held}`, remedy)
      : warning(`${fact}. At ${count(ID_STOP_AGE)} it will refuse ${refused}.${held}`, remedy);
  });
}
