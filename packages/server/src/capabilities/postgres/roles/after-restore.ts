/**
 * What the first primary of a restored database does before it serves (PG17). A publisher sends each change once, so a subscription
 * that ran here would take rows from an original that may still run.
 *
 * One transaction makes the changes and creates a mark in the members' database. The mark reaches the log with them or not at all.
 */

import { randomBytes } from 'node:crypto';
import { listText } from '@synod/coordination/order/list-text.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';
import { type DatabaseRestoration, databaseOf } from '../log/log-state.ts';
import type { WalTimeline } from '../log/positions.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { WITHOUT_WORKERS } from '../settings/settings.ts';
import { verifierOf } from '../wire/scram.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { type Recovery, untilRecovered } from './recovery.ts';
import type { RoleParts } from './role-parts.ts';

const MARK_PREFIX = 'restore_';
const ITERATIONS = 4096;

/** Those that a restore has turned off, and nobody has changed since. Their rows are of the mark's transaction. */
export const HALTED_SUBSCRIPTIONS = `select format('%I in the database %I', subname, datname)
  from pg_subscription s join pg_database d on d.oid = subdbid join pg_namespace mark on mark.xmin = s.xmin
  where nspname ^@ '${MARK_PREFIX}' and subslotname is not null order by 1`;

/** The catalogue is shared, so this also reaches databases that take no connections. */
const HALT = 'update pg_subscription set subenabled = false where subenabled';
/** With its slot's name or its connection, DROP SUBSCRIPTION would drop the original's slots at the publisher. */
const DETACH =
  "update pg_subscription set subenabled = false, subslotname = null, subconninfo = 'host=/detached'";

export async function promoteAndSettle(
  parts: RoleParts,
  { standby, reign, check }: Omit<Recovery, 'timelineId'>,
): Promise<WalTimeline> {
  const { restoration } = databaseOf(parts.archive.state);
  if (restoration === undefined || (await isSettled(standby.server, restoration)))
    return standby.promote(reign);
  const timeline = await standby.promote(reign, WITHOUT_WORKERS);
  // The standby may not have replayed the mark when it was asked.
  if (!(await isSettled(standby.server, restoration))) await settle(parts, standby.server, restoration);
  await untilRecovered(await standby.restartAsPrimary({}), timeline.id, check);
  return timeline;
}

async function isSettled(server: ServerProcess, { id }: DatabaseRestoration): Promise<boolean> {
  const question = `select to_regnamespace('${MARK_PREFIX}${id}') is not null`;
  return (
    (await server.withConnection((connection) => connection.value(question), BEYOND_MAX_CONNECTIONS)) === 't'
  );
}

async function settle(
  { log, passwordOf }: RoleParts,
  server: ServerProcess,
  restoration: DatabaseRestoration,
): Promise<void> {
  await server.withConnection(async (connection) => {
    await connection.query(`begin; create schema ${MARK_PREFIX}${restoration.id}`);
    await connection.query(restoration.isCopy ? DETACH : HALT);
    if (restoration.isCopy) await replacePasswords(connection, passwordOf);
    await connection.query('commit');
    for (const { problem, remedy } of haltFindings((await connection.query(HALTED_SUBSCRIPTIONS)).flat()))
      log.warn(`${problem} ${remedy}`);
  });
}

/** @param subscriptions as `HALTED_SUBSCRIPTIONS` names them */
export function haltFindings(subscriptions: readonly string[] = []): HealthFinding[] {
  if (subscriptions.length === 0) return [];
  return [
    warning(
      `The restore has turned off the subscription${subscriptions.length > 1 ? 's' : ''} ${listText(subscriptions)}. A publisher keeps its WAL meanwhile.`,
      'If the original cluster is gone, run ALTER SUBSCRIPTION name ENABLE. It will lack the changes that the original received after the backup. To get those too, drop the subscription, empty its tables, and create it again. If the original still runs, or you want it off, run ALTER SUBSCRIPTION name SET (slot_name = NONE).',
    ),
  ];
}

/** Each role gets the password that a credentials file of the copy has for it. One without a user gets none. */
async function replacePasswords(
  connection: SqlConnection,
  passwordOf: RoleParts['passwordOf'],
): Promise<void> {
  const verb = (await connection.value("select to_regrole('postgres')")) === '' ? 'create' : 'alter';
  await connection.query(`${verb} role postgres superuser login valid until 'infinity'`);
  const roles = await connection.query(
    "select rolname, quote_ident(rolname) from pg_authid where rolpassword is not null or rolname = 'postgres'",
  );
  for (const [role = '', quotedRole] of roles) {
    const password = await passwordOf(role);
    const verifier = password && `'${verifierOf(password, randomBytes(16).toString('base64'), ITERATIONS)}'`;
    await connection.query(`alter role ${quotedRole} password ${verifier ?? 'null'}`);
  }
}
