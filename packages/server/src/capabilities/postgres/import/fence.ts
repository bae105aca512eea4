/**
 * Stops all writes to the source. The database becomes read-only by default, which also covers sequences, large objects and DDL.
 * A client can override that, so every table gets a trigger too. Creating the trigger waits for the table's last writer.
 */
import { CUT_WAIT_MS } from './limits.ts';
import { runDdl, type Sides } from './sides.ts';
import { identifier, literal } from './sql-text.ts';
import { USER_RELATIONS } from './tables.ts';

const READ_ONLY = 'default_transaction_read_only';
const OWN_SETTING = `select split_part(setting, '=', 2) from pg_db_role_setting, unnest(setconfig) setting
  where setrole = 0 and setdatabase = (select oid from pg_database where datname = current_database())
    and starts_with(setting, '${READ_ONLY}=')`;
/** A session reads the database's defaults only at its login. The triggers stop a session that this role may not end. */
const END_SESSIONS = `do $$ declare other int; begin
  for other in select pid from pg_stat_activity where datname = current_database() and usesysid is not null
    and pid <> pg_backend_pid() and pid not in (select pid from pg_stat_replication)
  loop begin perform pg_terminate_backend(other); exception when insufficient_privilege then null; end; end loop; end $$`;
/** The user's event triggers may write when the import runs DDL. */
const REFUSE = `if current_setting('application_name') <> 'synod_import' then
  raise read_only_sql_transaction using message = 'this database has moved to a Synod cluster, and takes no writes'; end if;`;
const UNFENCED = `select c.oid::regclass from ${USER_RELATIONS} and e.oid is null and relkind in ('r', 'p')
  and not exists (select from pg_trigger where tgrelid = c.oid and tgname = 'synod_import')`;

export async function fence(sides: Sides): Promise<void> {
  const { source } = sides;
  sides.hasFenced = true;
  await sides.record({ phase: 'pausing', readOnly: await source.value(OWN_SETTING) });
  await runDdl(source, `${triggerFunction(REFUSE)}; ${alterDatabase(sides)} set ${READ_ONLY} = on`);
  await source.query(END_SESSIONS);
  await forEachTable(sides, UNFENCED, [
    'create trigger synod_import before insert or update or delete or truncate on %s execute function synod_import.refuse()',
    'alter table only %s enable always trigger synod_import',
  ]);
}

/** Does nothing unless a pause has begun. Writes work again before the triggers are dropped, which needs locks. */
export async function liftFence(sides: Sides): Promise<void> {
  const { source, state } = sides;
  if (state === undefined || state.phase === 'following') return;
  await sides.record({ phase: 'pausing' });
  const setting = state.readOnly ? `set ${READ_ONLY} = ${literal(state.readOnly)}` : `reset ${READ_ONLY}`;
  await runDdl(source, `${triggerFunction('')}; ${alterDatabase(sides)} ${setting}`);
  await source.query(END_SESSIONS);
  sides.say('The source takes writes again.');
  const fenced = "select tgrelid::regclass from pg_trigger where tgname = 'synod_import'";
  await forEachTable(sides, fenced, ['drop trigger synod_import on %s']);
  await sides.record({ phase: 'following' });
}

/** For the operator, after an import that has finished. */
export function howToReopen(sides: Sides): string {
  return `To let the source take writes again, run there: begin read write; drop schema synod_import cascade; ${alterDatabase(sides)} reset ${READ_ONLY}; commit;`;
}

/** A transaction for each table cannot deadlock with writers. The next record of the state flushes the commits. */
async function forEachTable({ source }: Sides, tables: string, statements: readonly string[]): Promise<void> {
  const body = statements.map((statement) => `execute format('${statement}', one);`).join(' ');
  await source.query(`do $$ declare one regclass; begin for one in ${tables} loop
    set local lock_timeout = ${CUT_WAIT_MS}; set local synchronous_commit = off; set local search_path to default;
    ${body} commit; end loop; end $$`);
}

function triggerFunction(body: string): string {
  return `create or replace function synod_import.refuse() returns trigger language plpgsql as $$ begin ${body} return null; end $$`;
}

function alterDatabase({ plan }: Sides): string {
  return `alter database ${identifier(plan.sourceUrl.database)}`;
}
