/**
 * What the first primary of a restored database does before it serves (PG17). A publisher sends each change once, so a subscription
 * that ran here would take rows from an original that may still run.
 *
 * The last transaction creates a mark in the members' database. If the log has the mark, it has all the changes.
 */

import { randomBytes } from 'node:crypto';
import { type DatabaseRestoration, databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import type { WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { withoutWorkers } from '../settings/settings.ts';
import { verifierOf } from '../wire/scram.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import {
  haltBuiltIn,
  haltedSubscriptions,
  haltFindings,
  haltPglogical,
  markOf,
} from './halted-subscriptions.ts';
import { type Recovery, untilRecovered } from './recovery.ts';
import type { RoleParts } from './role-parts.ts';

const ITERATIONS = 4096;

export async function promoteAndSettle(
  parts: RoleParts,
  { standby, reign, check }: Omit<Recovery, 'timelineId'>,
): Promise<WalTimeline> {
  const { restoration } = databaseOf(parts.archive.state);
  if (restoration === undefined || (await isSettled(standby.server, restoration)))
    return standby.promote(reign);
  const timeline = await standby.promote(reign, withoutWorkers(parts.settings.parameters));
  // The standby may not have replayed the mark when it was asked.
  if (!(await isSettled(standby.server, restoration))) await settle(parts, standby.server, restoration);
  await untilRecovered(await standby.restartAsPrimary({}), timeline.id, check);
  return timeline;
}

async function isSettled(server: ServerProcess, restoration: DatabaseRestoration): Promise<boolean> {
  const question = `select to_regnamespace('${markOf(restoration)}') is not null`;
  return (
    (await server.withConnection((connection) => connection.value(question), BEYOND_MAX_CONNECTIONS)) === 't'
  );
}

async function settle(
  parts: RoleParts,
  server: ServerProcess,
  restoration: DatabaseRestoration,
): Promise<void> {
  await haltPglogical(parts, server, restoration);
  await server.withConnection(async (connection) => {
    await connection.query(`begin; create schema ${markOf(restoration)}`);
    await haltBuiltIn(connection, restoration);
    if (restoration.isCopy) await replacePasswords(connection, parts.passwordOf);
    await connection.query('commit');
  });
  for (const { problem, remedy } of haltFindings(await haltedSubscriptions(parts, server, restoration)))
    parts.log.warn(`${problem} ${remedy}`);
}

/** Each role gets the password that a credentials file of the copy has for it. One without a user gets none. */
async function replacePasswords(
  connection: SqlConnection,
  passwordOf: RoleParts['passwordOf'],
): Promise<void> {
  const verb = (await connection.value("select to_regrole('postgres')")) === '' ? 'create' : 'alter';
  await connection.query(`${verb} role postgres superuser login valid until 'infinity'`);
  // By its oid, because a role that was created in a database of another encoding has a name that is not UTF-8.
  const roles = await connection.query(
    "update pg_authid set rolpassword = null where rolpassword is not null or rolname = 'postgres' returning oid, rolname",
  );
  for (const [oid, role = ''] of roles) {
    const password = await passwordOf(role);
    if (password === undefined) continue;
    const verifier = verifierOf(password, randomBytes(16).toString('base64'), ITERATIONS);
    await connection.query(`update pg_authid set rolpassword = '${verifier}' where oid = ${oid}`);
  }
}
