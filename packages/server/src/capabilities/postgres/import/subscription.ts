/** The publication, slot and subscription of an import: creates them, watches them, and drops them. */
import { bytesText } from '@synod/dashboard/text/quantities.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { DatabaseUrl } from '../commands/database-url.ts';
import { SqlFailure } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { CAUGHT_UP_MS, POLL_MS, PROGRESS_MS, RECOVERY_MS } from './limits.ts';
import { column, majorAt, runDdl, type Sides } from './sides.ts';
import { literal } from './sql-text.ts';
import { followable, tablesAt } from './tables.ts';

const SUBSCRIPTION = `pg_subscription s where subname = 'synod_import'
  and subdbid = (select oid from pg_database where datname = current_database())`;
export const SUBSCRIBED_TABLES = `select srrelid::regclass from pg_subscription_rel where srsubid = (select oid from ${SUBSCRIPTION})`;
const PROGRESS = `select subenabled,
    (select count(*) from pg_subscription_rel where srsubid = s.oid and srsubstate = 'r'),
    (select count(*) from pg_subscription_rel where srsubid = s.oid),
    (select apply_error_count + sync_error_count from pg_stat_subscription_stats where subid = s.oid),
    (select coalesce(sum(bytes_processed), 0) from pg_stat_progress_copy where datid = subdbid),
    exists (select from pg_stat_subscription where subid = s.oid and pid is not null)
  from ${SUBSCRIPTION}`;
/** PostgreSQL 12 has no `wal_status`. */
const LAG = `select pg_current_wal_lsn() - confirmed_flush_lsn from pg_replication_slots s
  where slot_name = $1 and to_jsonb(s) ->> 'wal_status' is distinct from 'lost'`;
const SENDER_OPTIONS =
  '-c statement_timeout=0 -c lock_timeout=0 -c idle_in_transaction_session_timeout=0 -c row_security=off';
const OBJECT_IN_USE = '55006';

/** Of the publication and the slot. */
function nameOf({ begun }: Sides): string {
  return `synod_import_${begun.id}`;
}

/** As a literal of SQL. The member's log leaves out the values of a statement about a subscription. */
export function connectionOf({ hosts, user, password = '', database, options }: DatabaseUrl): string {
  const given = { ...hosts[0], user, password, dbname: database, ...Object.fromEntries(options) };
  const all = { connect_timeout: 10, ...given, options: `${SENDER_OPTIONS} ${options.get('options') ?? ''}` };
  const pairs = Object.entries(all).map(
    ([key, value]) => `${key}='${String(value).replace(/['\\]/g, '\\$&')}'`,
  );
  return literal(pairs.join(' '));
}

/** Does the steps that are not done yet. */
export async function subscribe(sides: Sides, copy: SqlConnection): Promise<void> {
  const { source, plan } = sides;
  const name = nameOf(sides);
  if (sides.begun.subscription === undefined) {
    const tables = (await followable(source, await tablesAt(source))).map((table) => `only ${table.name}`);
    await dropSubscription(copy);
    await dropPublication(sides);
    await runDdl(source, `create publication ${name} ${tables.length > 0 ? `for table ${tables}` : ''}`);
    // Row security and revoked rights would stop a table's owner.
    const asSuperuser = (await majorAt(copy)) >= 16 ? ', run_as_owner = true' : '';
    await copy.query(`create subscription synod_import connection ${connectionOf(plan.publisherUrl)} publication ${name}
      with (enabled = false, create_slot = false, slot_name = ${name}, streaming = off, synchronous_commit = on${asSuperuser})`);
    if ((await column(copy, SUBSCRIBED_TABLES)).length !== tables.length)
      throw new Error(
        'the members reach another database than this command. Name the source with --source-for-members',
      );
    sides.say('Creating a slot at the source. This waits for the transactions that are open there.');
    await source.query("select pg_create_logical_replication_slot($1, 'pgoutput')", name);
    await sides.record({ subscription: await copy.value(`select oid from ${SUBSCRIPTION}`) });
    // A later run must not enable it again. A restore turns it off, and the slot is then ahead of the copy.
    await copy.query('alter subscription synod_import enable');
  } else if (plan.publisherUrl !== plan.sourceUrl)
    await copy.query(`alter subscription synod_import connection ${connectionOf(plan.publisherUrl)}`);
  if (plan.isFast) await copy.query('alter subscription synod_import set (synchronous_commit = off)');
}

/** Shows the progress until all tables are copied, and the copy is close behind. Resolves to the lag in bytes. */
export async function catchUp(sides: Sides, copy: SqlConnection): Promise<number> {
  let knownFailures: number | undefined;
  const hasCaughtUp = async () => {
    const [[isEnabled, ready, all, failures, copiedBytes, isRunning] = []] = await copy.query(PROGRESS);
    if (isEnabled !== 't')
      throw new Error(
        `the subscription is turned off or gone. If this cluster is from a backup, its copy cannot catch up: pass --cancel, which also ends the original cluster's import, and begin again. Otherwise run ALTER SUBSCRIPTION synod_import ENABLE in the database ${sides.copyUrl.database}`,
      );
    const lag = await sides.source.value(LAG, nameOf(sides));
    if (lag === '')
      throw new Error(
        'the source has lost the slot, by a fail-over or by max_slot_wal_keep_size. Pass --cancel, and begin again',
      );
    if (Number(failures) > (knownFailures ?? Infinity))
      sides.say(
        `The subscription has failed, and tries again. The log of the cluster's primary has the cause. If the source's schema has changed, make the same change in the database ${sides.copyUrl.database}.`,
      );
    knownFailures = Number(failures);
    const copying =
      ready === all
        ? ''
        : `${ready} of ${all} tables are copied, and ${bytesText(Number(copiedBytes))} of the next. `;
    const resting =
      isRunning === 't' ? '' : ' The subscription is not running. If that lasts, see "synod health".';
    sides.show(`${copying}The lag is ${bytesText(Number(lag))}.${resting}`);
    return ready === all && (await arrives(sides, CAUGHT_UP_MS));
  };
  await pollUntil(hasCaughtUp, { everyMs: PROGRESS_MS });
  return Number(await sides.source.value(LAG, nameOf(sides)));
}

/** True: the copy has confirmed, in time, everything that the source had committed before the call. */
export async function arrives(sides: Sides, timeoutMs: number): Promise<boolean> {
  // The transaction's id brings a commit record, so that the WAL of an idle source also passes this position.
  const position = await sides.source.value('select pg_current_wal_insert_lsn(), txid_current()');
  const sql = 'select confirmed_flush_lsn >= $2::pg_lsn from pg_replication_slots where slot_name = $1';
  const isConfirmed = async () => (await sides.source.value(sql, nameOf(sides), position)) === 't';
  return (await pollUntil(isConfirmed, { everyMs: POLL_MS, timeoutMs })) === true;
}

/** Works without the source. */
export async function dropSubscription(copy: SqlConnection): Promise<void> {
  if ((await copy.value(`select oid from ${SUBSCRIPTION}`)) === '') return;
  await copy.query('alter subscription synod_import disable');
  await copy.query('alter subscription synod_import set (slot_name = none)');
  await copy.query('drop subscription synod_import');
}

/** With the slots. Works without the cluster. The subscription's own slot goes first, so that it begins no more copies. */
export async function dropPublication(sides: Sides): Promise<void> {
  const { source, begun } = sides;
  const slots = `from pg_replication_slots where database = current_database()
    and (slot_name = '${nameOf(sides)}' or starts_with(slot_name, 'pg_${begun.subscription}_sync_'))`;
  const areGone = async () => {
    await source.query(`select pg_terminate_backend(active_pid) ${slots}`);
    await source
      .query(`select pg_drop_replication_slot(slot_name) ${slots} order by slot_name desc`)
      .catch((error) => {
        if (!(error instanceof SqlFailure && error.code === OBJECT_IN_USE)) throw error;
      });
    return (await source.value(`select count(*) ${slots}`)) === '0';
  };
  if (!(await pollUntil(areGone, { everyMs: POLL_MS, timeoutMs: RECOVERY_MS })))
    throw new Error(
      `the source's slot ${nameOf(sides)} is still in use, and keeps WAL. Run the command again`,
    );
  await runDdl(source, `drop publication if exists ${nameOf(sides)}`);
}
