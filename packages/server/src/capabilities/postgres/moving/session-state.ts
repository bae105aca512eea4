/** Reads the state of an idle session from one primary, and sets it up at the next. Both run with the client's own rights. */
import {
  executeMessages,
  message,
  parseMessage,
  REQUEST,
  SQL_STATE,
  SqlFailure,
  SYNC,
} from '../wire/messages.ts';
import type { ScramTranscript } from '../wire/scram.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';

export interface SqlSessionState {
  readonly settings: Readonly<Record<string, string>> | null;
  readonly sessionUser: string;
  readonly role: string;
  readonly encoding: string;
  readonly statements:
    | readonly { name: string; statement: string; types: number[]; from_sql: boolean }[]
    | null;
}

export interface MovedSession {
  readonly state: SqlSessionState;
  readonly login: ScramTranscript;
  /** The key that the client has for cancelling, in hex. */
  readonly cancelKey: string;
  /** The body of the Parse message of the unnamed statement, in base64. */
  readonly unnamedStatement: string | undefined;
}

/**
 * SQL that may set a parameter such as `app.tenant` for a whole session. PostgreSQL does not list such parameters, so
 * they cannot be moved. The pattern is valid in PostgreSQL too.
 */
export const SETS_CUSTOM_PARAMETER =
  /set_config"?\s*\((?![^()]*,\s*true\s*\))|(^|\W)set(\s+session)?\s*(\/\*|--|[\s"](\w|%)+"?\s*\.|\s%)/i;

/** Objects that initdb makes have lower ids. */
const FIRST_USER_OID = 16_384;

/** The state is in hex, so that it does not depend on the session's encoding. */
const CAPTURE = `select case
    when exists (select from pg_listening_channels()) then 'it listens for notifications'
    when exists (select from pg_cursors where is_holdable) then 'it has an open cursor'
    when exists (select from pg_locks where pid = pg_backend_pid() and locktype = 'advisory') then 'it holds an advisory lock'
    when exists (select from pg_depend where refclassid = 'pg_namespace'::regclass and refobjid = pg_my_temp_schema())
      then 'it has temporary objects'
    when exists (select from pg_proc where oid >= ${FIRST_USER_OID} and coalesce(pg_get_function_sqlbody(oid), prosrc) ~* $1)
      then 'a function may have set a custom parameter'
  end,
  encode(convert_to(json_build_object(
    'settings', (select json_object_agg(name, setting) from pg_settings where source = 'session' and name not in
      ('client_encoding', 'transaction_isolation', 'transaction_read_only', 'transaction_deferrable')),
    'sessionUser', session_user, 'role', current_setting('role'), 'encoding', current_setting('client_encoding'),
    'statements', (select json_agg(s) from
      (select name, statement, parameter_types::oid[]::int8[] as types, from_sql from pg_prepared_statements) s)
  )::text, 'UTF8'), 'hex')`;

export function cannotMove(reason: string): SqlFailure {
  return new SqlFailure(
    SQL_STATE.shutdown,
    `the primary has moved to another member, and this session cannot follow: ${reason}. Connect again`,
  );
}

/** Rejects with the reason if the session has state that cannot be moved. */
export async function captureSession(connection: SqlConnection): Promise<SqlSessionState> {
  const [obstacle, state = ''] = await connection.row(CAPTURE, SETS_CUSTOM_PARAMETER.source);
  if (obstacle !== '') throw new Error(obstacle);
  return JSON.parse(Buffer.from(state, 'hex').toString());
}

export async function restoreSession(
  connection: SqlConnection,
  { state, unnamedStatement }: MovedSession,
): Promise<void> {
  const run = (sql: string, ...values: string[]): Buffer =>
    Buffer.concat([parseMessage('', sql), executeMessages('', values)]);
  const set = (name: string, value: string): Buffer =>
    run('select pg_catalog.set_config($1, $2, false)', name, value);
  await connection.exchange(
    set('client_encoding', 'UTF8'),
    ...Object.entries(state.settings ?? {}).map(([name, value]) => set(name, value)),
    set('session_authorization', state.sessionUser),
    set('role', state.role),
    // The text of a PREPARE includes what was sent with it. PostgreSQL refuses several statements here, so nothing runs twice.
    ...(state.statements ?? []).map(({ name, statement, types, from_sql }) =>
      from_sql ? run(statement) : parseMessage(name, statement, types),
    ),
    set('client_encoding', state.encoding),
    SYNC,
  );
  // A simple query drops the unnamed statement.
  await connection.query('');
  // If this fails, it would have failed at the old primary too.
  if (unnamedStatement !== undefined)
    await connection
      .exchange(message(REQUEST.parse, Buffer.from(unnamedStatement, 'base64')), SYNC)
      .catch(() => {});
}
