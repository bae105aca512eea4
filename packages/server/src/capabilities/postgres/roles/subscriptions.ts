/**
 * A subscription confirms changes to its publisher on a connection that no gate holds. By default it does so when its own
 * server has them, and a fail-over would then lose them for good. With `synchronous_commit` it waits for the tap.
 */
import type { Log } from '@synod/runtime/log/log.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';

export const IS_HASTY =
  "lower(subsynccommit) not in ('on', 'true', 'yes', '1', 'remote_write', 'remote_apply')";
/** The database's name is in hex, because a startup message has one character for each byte. */
export const HASTY_SUBSCRIPTIONS = `select encode(namesend(datname), 'hex'), format('%I', subname)
  from pg_subscription join pg_database d on d.oid = subdbid
  where ${IS_HASTY}`;

/** @param rows those of `HASTY_SUBSCRIPTIONS` */
export async function makeSubscriptionsWait(
  server: ServerProcess,
  rows: readonly string[][],
  log: Log,
): Promise<void> {
  for (const [database = '', name] of rows)
    await server
      .withConnection(
        (connection) => connection.query(`alter subscription ${name} set (synchronous_commit = on)`),
        {
          ...BEYOND_MAX_CONNECTIONS,
          database: Buffer.from(database, 'hex').toString('latin1'),
          lock_timeout: '1s',
        },
      )
      .then(
        () =>
          log.info(`the subscription ${name} now confirms only what a quorum has (synchronous_commit = on)`),
        ({ message }: Error) =>
          log.warn(
            `a fail-over may lose changes of the subscription ${name}: ${message}. Set its synchronous_commit to on`,
          ),
      );
}
