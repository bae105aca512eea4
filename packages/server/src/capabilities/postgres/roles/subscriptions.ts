/**
 * A subscription confirms changes to its publisher on a connection that no gate holds. By default it does so when its own
 * server has them, and a fail-over would then lose them for good. With `synchronous_commit` it waits for the tap.
 */
import type { Log } from '@synod/runtime/log/log.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';

export const IS_HASTY =
  "lower(subsynccommit) not in ('on', 'true', 'yes', '1', 'remote_write', 'remote_apply')";
/** An import's subscription is hasty only with `--fast`. The import compares its copy with the source before it opens the copy. */
const IS_IMPORT = "(subname = 'synod_import' and starts_with(datname, 'synod_import_'))";
/** The database's name is in hex, because a startup message has one character for each byte. */
const SUBSCRIPTIONS = `select subenabled, ${IS_HASTY} and not ${IS_IMPORT},
    encode(namesend(datname), 'hex'), format('%I', subname)
  from pg_subscription join pg_database d on d.oid = subdbid`;

export class SubscriptionWatch {
  /** Whether the last review has found one that is enabled. Each of its transactions waits for the tap. */
  areRunning = false;
  private readonly server: ServerProcess;
  private readonly log: Log;

  constructor(server: ServerProcess, log: Log) {
    this.server = server;
    this.log = log;
  }

  /** Call it when the server becomes the primary, and then regularly. */
  async review(connection: SqlConnection): Promise<void> {
    const rows = await connection.query(SUBSCRIPTIONS);
    this.areRunning = rows.some(([isEnabled]) => isEnabled === 't');
    for (const [, isHasty, database = '', name = ''] of rows)
      if (isHasty === 't') await this.makeWait(Buffer.from(database, 'hex').toString('latin1'), name);
    // On a full disk this fails, and the next review repeats it.
    this.server.reloadAsPrimary();
  }

  private makeWait(database: string, name: string): Promise<void> {
    const { server, log } = this;
    return server
      .withConnection(
        (connection) => connection.query(`alter subscription ${name} set (synchronous_commit = on)`),
        { ...BEYOND_MAX_CONNECTIONS, database, lock_timeout: '1s' },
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
}
