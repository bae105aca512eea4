/** `--finish`: does all that it can while the source takes writes, then makes the cut, and opens the copy. */
import { randomBytes } from 'node:crypto';
import { present } from '@synod/coordination/state/present.ts';
import { counted } from '@synod/dashboard/text/quantities.ts';
import { SqlFailure } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { ClientPrograms } from './client-programs.ts';
import { compareUnderLoad, differing, digestOf } from './comparison.ts';
import { copyRoles, refuseChangedSchema, schemaObjects } from './definitions.ts';
import { fence, howToReopen } from './fence.ts';
import { CUT_WAIT_MS } from './limits.ts';
import { type CopyState, column, type Sides, stateAt, writeState } from './sides.ts';
import { identifier, literal, namesText } from './sql-text.ts';
import { arrives, catchUp, dropPublication, dropSubscription, SUBSCRIBED_TABLES } from './subscription.ts';
import { type SourceTable, tablesAt, USER_RELATIONS, weighPause } from './tables.ts';

/** These would write past the fence. */
const HIDDEN_WRITERS = `select format('The source''s subscription %I still writes. Disable it.', subname) from pg_subscription
    where subenabled and subdbid = (select oid from pg_database where datname = current_database())
  union all select format('The source has the prepared transaction %L. Commit it, or roll it back.', gid) from pg_prepared_xacts
    where database = current_database() and prepared < now() - interval '${CUT_WAIT_MS} ms'`;
const SEQUENCES = `select c.oid::regclass from ${USER_RELATIONS} and relkind = 'S'`;
const FILLED_VIEWS = `select c.oid::regclass from ${USER_RELATIONS} and relkind = 'm' and relispopulated order by c.oid`;
/** A value holds at most 1 GB, so the comparison ends after the first 256 MiB of each. */
const LARGE_OBJECTS = digestOf({
  name: 'pg_largeobject_metadata',
  columns: `oid, sha256(lo_get(oid, 0, ${2 ** 28}))`,
  filter: '',
});
const NOT_POPULATED = '55000';

/** Rejects with the source fenced if it fails in the pause. */
export async function finish(sides: Sides, copy: SqlConnection): Promise<void> {
  const state = present(await stateAt<CopyState>(copy), 'a copy that follows has its state');
  const programs = await ClientPrograms.find(sides, state.toolsMajor);
  const objects = sides.plan.acceptsSchema ? await schemaObjects(sides, programs) : state.objects;
  await refuseChangedSchema(sides, programs, objects);
  const compared = await prepare(sides, copy, programs);
  await catchUp(sides, copy);
  await refuseNewPrimary(sides);

  sides.say('Stopping the writes at the source.');
  const pausedMs = performance.now();
  await fence(sides);
  await refuseChangedSchema(sides, programs, objects);
  await copyTheRest(sides, copy, programs, compared);
  const cut = randomBytes(8).toString('hex');
  await writeState(copy, { ...state, cut });
  await refuseNewPrimary(sides);
  await sides.record({ phase: 'cut', cut });
  await openCopy(sides, copy);
  sides.say(`Nobody could write for ${((performance.now() - pausedMs) / 1_000).toFixed(1)} s.`);
  await conclude(sides);
}

/**
 * With `--fast`, a change of primary may lose rows after their table was compared. The command then reconnects, and compares again.
 * An answer from the same primary also shows that a quorum has all rows so far.
 */
async function refuseNewPrimary(sides: Sides): Promise<void> {
  if (await sides.hasLostCluster())
    throw new Error('the cluster’s primary has changed. Run the command again');
}

/** After the cut. Does the steps that are not done yet. */
export async function openCopy(sides: Sides, copy: SqlConnection): Promise<void> {
  const { cluster, copyUrl, database } = sides;
  const state = await stateAt<CopyState>(copy);
  if (!sides.isComplete(state))
    throw new Error(
      `the import has finished, but this cluster has only an earlier state of its copy, as from a backup. Restore a later backup. Or pass --cancel to drop this copy, and import the source anew. ${howToReopen(sides)}`,
    );
  await dropSubscription(copy);
  await copy.query(['begin', ...state.postponed].join(';'));
  await writeState(copy, { ...state, postponed: [] });
  await copy.query('commit');
  copy.close();
  await cluster.query(
    'select pg_terminate_backend(pid) from pg_stat_activity where datname = $1',
    copyUrl.database,
  );
  await cluster.query(`alter database ${copyUrl.database} rename to ${identifier(database)}`);
}

/** After the copy has its name. */
export async function conclude(sides: Sides): Promise<void> {
  const opened = await sides.enterCopy(sides.database);
  if (sides.isComplete(await stateAt<CopyState>(opened))) await opened.query('drop schema synod_import');
  opened.close();
  await dropPublication(sides);
  sides.say(`The import is complete. Point the applications at the cluster's database ${sides.database}.`);
  sides.say(`The source stays read-only, and its slot is dropped. ${howToReopen(sides)}`);
}

/** Resolves to the tables that are equal. */
async function prepare(sides: Sides, copy: SqlConnection, programs: ClientPrograms): Promise<SourceTable[]> {
  const { source, cluster, database } = sides;
  const { followed, others } = await tablesByWay(sides, copy);
  const problems = [
    ...(await column(source, HIDDEN_WRITERS)),
    await weighPause(sides, others),
    (await sides.hasDatabase(database)) &&
      `The cluster has a database ${database} by now. Rename or drop it.`,
  ].filter(Boolean);
  if (problems.length > 0) throw new Error(`the import cannot finish.\n${problems.join('\n')}`);
  await copyRoles(sides, programs);
  const logins = await column(source, 'select rolname from pg_roles where rolcanlogin');
  const usable = await column(cluster, "select rolname from pg_authid where rolpassword ~ '^SCRAM'");
  const lockedOut = logins.filter((name) => !usable.includes(name));
  if (lockedOut.length > 0)
    sides.say(
      `These roles cannot log in to the cluster until ALTER ROLE sets their password: ${namesText(lockedOut)}.`,
    );
  await catchUp(sides, copy);
  sides.say('Gathering statistics, and comparing the tables. The source still takes writes.');
  await copy.query('analyze');
  refuseDifferences(await compareUnderLoad(sides, copy, followed));
  sides.say(`Compared ${counted(followed.length, 'table')}, and found no difference.`);
  const views = await column(source, FILLED_VIEWS);
  if (views.length > 0) {
    // A view may read the tables that no subscription follows.
    await transfer(sides, copy, programs, others);
    await refresh(copy, views);
    sides.say(`Refreshed ${counted(views.length, 'materialized view')}.`);
  }
  return followed;
}

/** In the pause. */
async function copyTheRest(
  sides: Sides,
  copy: SqlConnection,
  programs: ClientPrograms,
  compared: readonly SourceTable[],
): Promise<void> {
  const { source } = sides;
  if (!(await arrives(sides, CUT_WAIT_MS)))
    throw new Error(
      'the last rows have not arrived. See the log of the cluster’s primary, and run the command again',
    );
  const { followed, others } = await tablesByWay(sides, copy);
  await transfer(sides, copy, programs, others);
  const sequences = await column(source, SEQUENCES);
  const queries = new Map(sequences.map((name) => [name, `select last_value, is_called from ${name}`]));
  const values = await source.query([...queries.values()].join(';'));
  await copy.query(
    values
      .map(
        ([last, isCalled], at) => `select setval(${literal(sequences[at] ?? '')}, '${last}', '${isCalled}')`,
      )
      .join(';'),
  );
  const files = new Set(compared.map(({ file }) => file));
  for (const table of [...others, ...followed.filter(({ file }) => !files.has(file))])
    queries.set(table.name, digestOf(table));
  refuseDifferences(await differing([source, copy], queries.set('large objects', LARGE_OBJECTS)));
  sides.say(
    `Copied and compared ${counted(sequences.length, 'sequence')} and ${counted(others.length, 'other table')}.`,
  );
}

async function tablesByWay(
  { source }: Sides,
  copy: SqlConnection,
): Promise<Record<'followed' | 'others', SourceTable[]>> {
  const subscribed = new Set(await column(copy, SUBSCRIBED_TABLES));
  const isFollowed = ({ name, isPublished }: SourceTable): boolean => isPublished && subscribed.has(name);
  const tables = await tablesAt(source);
  return { followed: tables.filter(isFollowed), others: tables.filter((table) => !isFollowed(table)) };
}

/** Replaces the rows of these tables, and all large objects. */
async function transfer(
  { source }: Sides,
  copy: SqlConnection,
  programs: ClientPrograms,
  tables: readonly SourceTable[],
): Promise<void> {
  const deletions = tables.map(({ name, filter }) => `delete from only ${name} ${filter};`);
  await copy.query(`${deletions.join('')} select count(lo_unlink(oid)) from pg_largeobject_metadata`);
  if (tables.length === 0 && (await source.value('select 1 from pg_largeobject_metadata limit 1')) === '')
    return;
  // That schema has no tables. Without any pattern, pg_dump would take all.
  await programs.transfer(
    '--data-only',
    '--blobs',
    '--schema=synod_import',
    ...tables.map(({ name }) => `--table=${name}`),
  );
}

/** A view that reads an empty one comes again after the others. */
async function refresh(copy: SqlConnection, views: readonly string[]): Promise<void> {
  const later: string[] = [];
  for (const name of views)
    await copy
      .query(
        `set local search_path to default; set local row_security = on; refresh materialized view ${name}`,
      )
      .catch((error) => {
        if (
          !(error instanceof SqlFailure && error.code === NOT_POPULATED) ||
          later.push(name) === views.length
        )
          throw new Error(
            `the materialized view ${name} cannot be refreshed: ${error.message}. Mend it, or empty it at the source with REFRESH … WITH NO DATA`,
          );
      });
  if (later.length > 0) await refresh(copy, later);
}

function refuseDifferences(names: readonly string[]): void {
  if (names.length > 0)
    throw new Error(
      `the copy differs from the source in ${namesText(names)}. If somebody has changed the copy, undo that and run the command again. Otherwise pass --cancel, and begin again. With --fast, a crash of the cluster's primary can cause this`,
    );
}
