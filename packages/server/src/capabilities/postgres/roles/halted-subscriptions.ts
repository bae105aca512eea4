/**
 * Turns the subscriptions of a restored database off, and finds those that nobody has changed since (PG17). Their rows are still of
 * the transaction that has written the restore's mark.
 */
import { listText } from '@synod/coordination/order/list-text.ts';
import type { DatabaseRestoration } from '@synod/coordination/postgres/log/log-state.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';
import { listDatabases } from '../checks/databases.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { loadsPglogical } from '../settings/settings.ts';
import { SQL_STATE, SqlFailure } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import type { RoleParts } from './role-parts.ts';
import { IS_HASTY } from './subscriptions.ts';

/** The name of a schema in the members' database, and the comment of pglogical's table in each other database. */
export const markOf = ({ id }: DatabaseRestoration): string => `restore_${id}`;

/** With the original's connection or slot, dropping a copy's subscription would drop that slot at the publisher. */
const NOWHERE = "'host=/detached'";
const OF_PGLOGICAL = ' (pglogical)';

/** Call it in the mark's transaction. The catalogue is shared, so this also reaches databases that take no connections. */
export async function haltBuiltIn(connection: SqlConnection, { isCopy }: DatabaseRestoration): Promise<void> {
  // Otherwise the primary sets this option later. The row then looks changed by the operator, and the warning ends.
  await connection.query(`update pg_subscription set subsynccommit = 'on' where subenabled and ${IS_HASTY}`);
  await connection.query(
    isCopy
      ? `update pg_subscription set subenabled = false, subslotname = null, subconninfo = ${NOWHERE}`
      : 'update pg_subscription set subenabled = false where subenabled',
  );
}

/** Call it before the mark's transaction. It may be repeated. */
export async function haltPglogical(
  parts: RoleParts,
  server: ServerProcess,
  restoration: DatabaseRestoration,
): Promise<void> {
  const mark = markOf(restoration);
  await withPglogical(parts, server, async (connection) => {
    if ((await connection.value("select obj_description('pglogical.subscription'::regclass)")) === mark)
      return;
    await connection.query(`set session_replication_role = replica;
      update pglogical.subscription set sub_enabled = false where sub_enabled;
      ${restoration.isCopy ? `update pglogical.node_interface set if_dsn = ${NOWHERE};` : ''}
      comment on table pglogical.subscription is '${mark}'`);
  });
}

/** Resolves to phrases for `haltFindings`. The list never grows. */
export async function haltedSubscriptions(
  parts: RoleParts,
  server: ServerProcess,
  restoration: DatabaseRestoration,
): Promise<string[]> {
  if (restoration.isCopy) return [];
  const mark = markOf(restoration);
  const rows = await server.withConnection(
    (connection) =>
      connection.query(`select format('%I in the database %I', subname, datname)
        from pg_subscription s join pg_database d on d.oid = subdbid join pg_namespace mark on mark.xmin = s.xmin
        where nspname = '${mark}' and subslotname is not null order by 1`),
    BEYOND_MAX_CONNECTIONS,
  );
  const names = rows.flat();
  await withPglogical(parts, server, async (connection) => {
    const found = await connection.query(`select format('%I in the database %I', sub_name, current_database())
      from pglogical.subscription s join pg_description mark on mark.xmin = s.xmin where description = '${mark}' order by 1`);
    names.push(...found.map(([name]) => `${name}${OF_PGLOGICAL}`));
  });
  return names;
}

export function haltFindings(subscriptions: readonly string[] = []): HealthFinding[] {
  if (subscriptions.length === 0) return [];
  const ofPglogical = subscriptions.some((name) => name.endsWith(OF_PGLOGICAL))
    ? " For pglogical, select pglogical.alter_subscription_enable('name') or pglogical.alter_subscription_disable('name') instead."
    : '';
  const ofImport = subscriptions.some((name) => name.startsWith('synod_import '))
    ? ' The copy of an unfinished import cannot catch up: see "synod postgres import --cancel".'
    : '';
  return [
    warning(
      `The restore has turned off the subscription${subscriptions.length > 1 ? 's' : ''} ${listText(subscriptions)}. A publisher keeps its WAL meanwhile.`,
      `If the original cluster is gone, run ALTER SUBSCRIPTION name ENABLE. It will lack the changes that the original received after the backup. To get those too, drop the subscription, empty its tables, and create it again. If the original still runs, or you want it off, run ALTER SUBSCRIPTION name SET (slot_name = NONE).${ofPglogical}${ofImport}`,
    ),
  ];
}

/** Works in each database that has pglogical. It skips a database that refuses sessions, because pglogical cannot work there either. */
async function withPglogical(
  { settings, log }: RoleParts,
  server: ServerProcess,
  work: (connection: SqlConnection) => Promise<void>,
): Promise<void> {
  if (!loadsPglogical(settings.parameters)) return;
  for (const { name, startupName } of await server.withConnection(listDatabases, BEYOND_MAX_CONNECTIONS)) {
    let isOpen = false;
    const workIfInstalled = async (connection: SqlConnection): Promise<void> => {
      isOpen = true;
      if (await connection.value("select oid from pg_extension where extname = 'pglogical'"))
        await work(connection);
    };
    await server
      .withConnection(workIfInstalled, { ...BEYOND_MAX_CONNECTIONS, database: startupName })
      .catch((error) => {
        if (isOpen || !(error instanceof SqlFailure) || error.code === SQL_STATE.tooManyConnections)
          throw error;
        log.error(`cannot check pglogical’s subscriptions in the database ${name}: ${error.message}`);
      });
  }
}
