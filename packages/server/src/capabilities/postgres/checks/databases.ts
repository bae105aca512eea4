/** Lists a server's databases, and opens sessions in them that neither their owners nor their clients have a part in. */
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import type { ServerParameters } from '../settings/settings.ts';
import { message, REQUEST } from '../wire/messages.ts';
import { SqlConnection } from '../wire/sql-connection.ts';
import { SESSION_MS } from './limits.ts';

export interface ListedDatabase {
  readonly oid: string;
  /** For messages. */
  readonly name: string;
  /** For a startup message, which has one character for each byte. */
  readonly startupName: string;
  /** The locales of the C library that a login loads. */
  readonly locale: string;
}

/** A limit of -2 marks a database whose DROP was interrupted. */
const DATABASES = `select oid, encode(namesend(datname), 'hex'), datcollate || ' ' || datctype from pg_database
  where datallowconn and datconnlimit <> -2 order by oid`;

/** A database's owner can set defaults for it. SQL_ASCII passes names on as they are stored. */
const CHECK_SESSION = {
  ...BEYOND_MAX_CONNECTIONS,
  client_encoding: 'SQL_ASCII',
  standard_conforming_strings: 'on',
  local_preload_libraries: '',
  exit_on_error: 'off',
  jit: 'off',
  max_parallel_workers_per_gather: '0',
  log_min_messages: 'panic',
  client_min_messages: 'error',
  statement_timeout: `${SESSION_MS.statement}`,
  idle_session_timeout: `${SESSION_MS.idle}`,
  lock_timeout: `${SESSION_MS.lock}`,
};

/** Those that take sessions, the oldest first. */
export async function listDatabases(connection: SqlConnection): Promise<ListedDatabase[]> {
  const rows = await connection.query(DATABASES);
  return rows.map(([oid = '', hex = '', locale = '']) => {
    const name = Buffer.from(hex, 'hex');
    return { oid, name: name.toString(), startupName: name.toString('latin1'), locale };
  });
}

/**
 * The session never takes one of `max_connections`. The login has no deadline: it waits while the database is being copied, and
 * each further attempt would leave one more process waiting.
 */
export async function visit<Result>(
  server: ServerProcess,
  { startupName }: Pick<ListedDatabase, 'startupName'>,
  work: (connection: SqlConnection) => Promise<Result>,
  more: ServerParameters = {},
): Promise<Result> {
  server.checkRunning();
  // A trigger on logins would run as the superuser.
  const newer = server.directory.programs.major >= 17 && { event_triggers: 'off' };
  const startup = server.memberStartup({ ...CHECK_SESSION, ...newer, ...more, database: startupName });
  const connection = await SqlConnection.open(server.directory.connect(), startup);
  return work(connection).finally(() => connection.close());
}

/** Runs a statement that the server has composed, and sent in hex. So names reach it again byte for byte. */
export function runComposed(connection: SqlConnection, hex: string): Promise<string[][]> {
  return connection.exchange(message(REQUEST.query, Buffer.from(hex, 'hex'), ''));
}
