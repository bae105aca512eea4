/** Reads the state of an idle session from one primary, and sets it up at the next. Both run with the client's own rights. */
import { createHash } from 'node:crypto';
import {
  ANSWER,
  describeMessage,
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
import type { DatabaseTraits } from './database-traits.ts';
import type { SessionTrail } from './session-trail.ts';

export interface SqlSessionState {
  readonly settings: Readonly<Record<string, string>> | null;
  /** Settings that the session has not made itself, with whether each is kept even if only the members differ in it. */
  readonly defaults?: readonly { name: string; value: string | null; is_kept: boolean }[];
  readonly sessionUser: string;
  readonly role: string;
  readonly encoding: string;
  readonly statements:
    | readonly { name: string; statement: string; types: number[]; from_sql: boolean }[]
    | null;
  /** Digests of the statements' parameters and columns. A member of the previous release sends none. */
  readonly shapes?: { readonly named: string; readonly unnamed: string | null };
}

export interface MovedSession {
  readonly state: SqlSessionState;
  readonly login: ScramTranscript;
  /** The key that the client has for cancelling, in hex. */
  readonly cancelKey: string;
  /** The body of the Parse message of the unnamed statement, in base64. */
  readonly unnamedStatement: string | undefined;
}

/** Where the settings of ALTER ROLE and ALTER DATABASE come from. A session keeps those of its login. */
const FROM_LOGIN = "('global', 'database', 'user', 'database user')";

/** The state is in hex, so that it does not depend on the session's encoding. */
const CAPTURE = `with settings as (
    select * from pg_settings where name not in
      ('client_encoding', 'transaction_isolation', 'transaction_read_only', 'transaction_deferrable')
  ), defaults as (
    select name, setting as value,
      source in ${FROM_LOGIN} or name = 'search_path' or category ~ 'Formatting|Compatibility' as is_kept
    from settings where source <> 'session' and (context = 'user' or name = 'session_replication_role')
    union select name, current_setting(name, true), true
    from pg_db_role_setting, unnest(setconfig) pair, split_part(pair, '=', 1) name
    where name like '%.%' and name not in (select name from settings)
  ) select case
    when exists (select from pg_listening_channels()) then 'it listens for notifications'
    when exists (select from pg_cursors where is_holdable) then 'it has an open cursor'
    when exists (select from pg_locks where pid = pg_backend_pid() and locktype = 'advisory') then 'it holds an advisory lock'
    when exists (select from pg_depend where refclassid = 'pg_namespace'::regclass and refobjid = pg_my_temp_schema())
      then 'it has temporary objects'
  end,
  encode(convert_to(json_build_object(
    'settings', (select json_object_agg(name, setting) from settings where source = 'session'),
    'defaults', (select json_agg(defaults) from defaults),
    'sessionUser', session_user, 'role', current_setting('role'), 'encoding', current_setting('client_encoding'),
    'statements', (select json_agg(s) from
      (select name, statement, parameter_types::oid[]::int8[] as types, from_sql from pg_prepared_statements) s)
  )::text, 'UTF8'), 'hex')`;
const CAPTURE_CUSTOM = `select encode(convert_to(coalesce(json_object_agg(name, value), '{}')::text, 'UTF8'), 'hex')
  from json_array_elements_text($1) names (name), current_setting(name, true) value
  where value is not null and name not in (select lower(name) from pg_settings)`;

const RESTORE_DEFAULTS = `select pg_catalog.set_config(name, coalesce(value, ''), false)
  from pg_catalog.json_to_recordset($1) old (name text, value text, is_kept bool)
  left join pg_catalog.pg_settings using (name)
  where (is_kept or source in ${FROM_LOGIN})
  and coalesce(value, '') <> coalesce(setting, pg_catalog.current_setting(name, true), '')`;
const SHAPE: readonly string[] = [ANSWER.parameterTypes, ANSWER.columns, ANSWER.noColumns];

export function cannotMove(reason: string): SqlFailure {
  return new SqlFailure(
    SQL_STATE.shutdown,
    `the primary has moved to another member, and this session cannot follow: ${reason}. Connect again`,
  );
}

/** Rejects with the reason if the session has state that cannot be moved. Afterwards the session is of no more use. */
export async function captureSession(
  connection: SqlConnection,
  trail: SessionTrail,
  traitsOfDatabase: () => Promise<DatabaseTraits>,
): Promise<SqlSessionState> {
  // The next query replaces the unnamed statement.
  const unnamed = await shapeOf(connection, ['']).catch(() => null);
  const [obstacle, hex = ''] = await connection.row(CAPTURE);
  if (obstacle !== '') throw new Error(obstacle);
  const state = fromHex<SqlSessionState>(hex);
  const names = customNames(trail, await traitsOfDatabase());
  const custom =
    names.length > 0 && fromHex<object>(await connection.value(CAPTURE_CUSTOM, JSON.stringify(names)));
  // PostgreSQL refuses a statement whose columns have changed. Prepared anew, it would answer with the new ones.
  const named = await shapeOf(connection, namesIn(state), set('client_encoding', 'UTF8')).catch(
    ({ message }: Error) => {
      throw new Error(`one of its prepared statements is outdated (${message})`);
    },
  );
  return { ...state, settings: { ...state.settings, ...custom }, shapes: { named, unnamed } };
}

/** The custom parameters that the session or a function may have set. @throws Error if they may have left more, or it would lose rows */
function customNames(trail: SessionTrail, { hasUnloggedData, names, hazards }: DatabaseTraits): string[] {
  if (hasUnloggedData)
    throw new Error('its database has unlogged tables or sequences, which begin anew there');
  const hazard = hazards.find(({ name, isUsed }) => isUsed || trail.mayHaveCalled(name));
  if (hazard !== undefined) throw new Error(`the function ${hazard.name} ${hazard.obstacle}`);
  return [...trail.names, ...names];
}

function fromHex<Value>(hex: string): Value {
  return JSON.parse(Buffer.from(hex, 'hex').toString());
}

export async function restoreSession(
  connection: SqlConnection,
  { state, unnamedStatement }: MovedSession,
): Promise<void> {
  const named = await shapeOf(
    connection,
    namesIn(state),
    set('client_encoding', 'UTF8'),
    run(RESTORE_DEFAULTS, JSON.stringify(state.defaults ?? [])),
    ...Object.entries(state.settings ?? {}).map(([name, value]) => set(name, value)),
    set('session_authorization', state.sessionUser),
    set('role', state.role),
    // The text of a PREPARE includes what was sent with it. PostgreSQL refuses several statements here, so nothing runs twice.
    ...(state.statements ?? []).map(({ name, statement, types, from_sql }) =>
      from_sql ? run(statement) : parseMessage(name, statement, types),
    ),
  );
  const { shapes } = state;
  if (shapes !== undefined && named !== shapes.named)
    throw new Error('the parameters or columns of one of its prepared statements have changed');
  await connection.exchange(set('client_encoding', state.encoding), SYNC);
  if (unnamedStatement !== undefined) {
    const parse = message(REQUEST.parse, Buffer.from(unnamedStatement, 'base64'));
    // A statement that no longer parses is dropped below.
    const unnamed = await shapeOf(connection, [''], parse).catch(() => undefined);
    if (unnamed !== undefined && (shapes === undefined || unnamed === shapes.unnamed)) return;
  }
  // A simple query drops the unnamed statement. Few clients use it again, and those get an error.
  await connection.query('');
}

/** A digest of what a client knows of these statements. Drivers encode values and decode rows by it. */
async function shapeOf(
  connection: SqlConnection,
  names: readonly string[],
  ...first: readonly Buffer[]
): Promise<string> {
  const digest = createHash('sha256');
  for (const { type, body } of await connection.answersTo(...first, ...names.map(describeMessage), SYNC))
    if (SHAPE.includes(type)) digest.update(message(type, body));
  return digest.digest('base64');
}

function namesIn({ statements }: SqlSessionState): string[] {
  return (statements ?? []).map(({ name }) => name);
}

function run(sql: string, ...values: readonly string[]): Buffer {
  return Buffer.concat([parseMessage('', sql), executeMessages('', values)]);
}

function set(name: string, value: string): Buffer {
  return run('select pg_catalog.set_config($1, $2, false)', name, value);
}
