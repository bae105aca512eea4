/**
 * What the first primary of a restored database does before it serves (PG17). A publisher sends each change once, so a subscription
 * that ran here would take rows from an original that may still run.
 *
 * The last transaction creates a mark in the members' database. If the log has the mark, it has all the changes.
 */

import { randomBytes } from 'node:crypto';
import { type DatabaseRestoration, databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { SqlFailure } from '../wire/messages.ts';
import { verifierOf } from '../wire/scram.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import {
  haltBuiltIn,
  haltedSubscriptions,
  haltFindings,
  haltPglogical,
  markOf,
} from './halted-subscriptions.ts';
import type { RoleParts } from './role-parts.ts';

const ITERATIONS = 4096;
/** A prepared transaction of the original may hold a lock for ever. */
const LOCK_TIMEOUT = '5s';

export async function isSettled(
  connection: SqlConnection,
  restoration: DatabaseRestoration,
): Promise<boolean> {
  return (await connection.value(`select to_regnamespace('${markOf(restoration)}') is not null`)) === 't';
}

/**
 * Call it at a primary without workers.
 * @returns a problem if the database refuses, as at the wraparound stop. It may then serve without workers, so that somebody can mend it
 */
export async function settle(parts: RoleParts, server: ServerProcess): Promise<string | undefined> {
  const restoration = present(databaseOf(parts.archive.state).restoration, 'only a restore is settled');
  // The standby may not have replayed the mark when it was asked.
  if (await server.withConnection((connection) => isSettled(connection, restoration))) return undefined;
  try {
    await haltPglogical(parts, server, restoration);
    await server.withConnection(
      async (connection) => {
        await connection.query(`begin; create schema ${markOf(restoration)}`);
        await haltBuiltIn(connection, restoration);
        if (restoration.isCopy) await replacePasswords(connection, parts.passwordOf);
        await connection.query('commit');
      },
      { lock_timeout: LOCK_TIMEOUT },
    );
  } catch (error) {
    if (!(error instanceof SqlFailure)) throw error;
    // The original's passwords would open it.
    if (restoration.isCopy)
      throw new Error(
        `the copy cannot get its own passwords (${error.message}). Mend that at the original, and restore a later backup`,
      );
    return `it runs no subscriptions and jobs, because those of the restored backup could not be turned off (${error.message}). Mend that, and restart this member`;
  }
  for (const { problem, remedy } of haltFindings(await haltedSubscriptions(parts, server, restoration)))
    parts.log.warn(`${problem} ${remedy}`);
  return undefined;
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
