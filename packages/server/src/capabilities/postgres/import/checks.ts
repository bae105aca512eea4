/** What an import checks before it changes anything. It reports all problems at once. */
import { sleep } from '@synod/runtime/time/waiting.ts';
import { SqlFailure } from '../wire/messages.ts';
import { ClientPrograms } from './client-programs.ts';
import { databaseStatements, dropDatabase, READS_PASSWORDS } from './definitions.ts';
import { PACE, SLOTS_NEEDED, SOURCE_MAJOR_MIN } from './limits.ts';
import { column, majorAt, type Sides } from './sides.ts';
import { literal, namesText } from './sql-text.ts';
import { connectionOf } from './subscription.ts';
import { followable, LEFT_OUT, tablesAt, USER_RELATIONS, weighPause } from './tables.ts';

/** A query of the source, and what to say if it finds names. */
type Finding = readonly [sql: string, text: (names: string) => string];

const THIS_DATABASE = '(select oid from pg_database where datname = current_database())';
const PROBLEMS: readonly Finding[] = [
  ['select 1 where pg_is_in_recovery()', () => 'The source is a standby. Name its primary.'],
  [
    "select setting from pg_settings where name = 'wal_level' and setting <> 'logical'",
    (level) =>
      `The source has wal_level = ${level}. Set it to logical (on RDS: rds.logical_replication = 1), and restart the source.`,
  ],
  [
    `select name from pg_settings where ${SLOTS_NEEDED} > case name
      when 'max_replication_slots' then setting::int - (select count(*) from pg_replication_slots)
      when 'max_wal_senders' then setting::int - (select count(*) from pg_stat_replication) end`,
    (names) =>
      `The import needs ${SLOTS_NEEDED} free slots and WAL senders at the source. Raise ${names}, and restart the source.`,
  ],
  [
    `select distinct owner::regrole from (
        select relowner from ${USER_RELATIONS} and e.oid is null and relkind in ('r', 'p', 'S', 'm')
        union select datdba from pg_database where datname = current_database()
        union select lomowner from pg_largeobject_metadata) owners (owner)
      where not pg_has_role(owner, 'usage')`,
    (names) =>
      `The source's role needs the rights of those that own the database and its data. Grant it these roles: ${names}.`,
  ],
  [
    `select c.oid::regclass from ${USER_RELATIONS} and relkind = 'r' and row_security_active(c.oid)`,
    (names) => `Row security hides rows of ${names} from the source's role. Give the role BYPASSRLS.`,
  ],
];
const NOTES: readonly Finding[] = [
  [
    `select c.oid::regclass from ${USER_RELATIONS} and relkind in ('r', 'S') and relpersistence = 'u'`,
    (names) => `Every change of the cluster's primary empties what is unlogged: ${names}.`,
  ],
  [
    `select 'the extension ' || extname from pg_extension where extname = any('{${Object.keys(LEFT_OUT)}}')
      union all select format('the publication %I', pubname) from pg_publication where not starts_with(pubname, 'synod_import_')
      union all select format('the subscription %I', subname) from pg_subscription where subdbid = ${THIS_DATABASE}
      union all select distinct format('the tablespace %I', spcname) from pg_class join pg_tablespace t on t.oid = reltablespace where not relisshared`,
    (names) => `The import leaves out ${names}.`,
  ],
  [
    "select 1 from pg_settings where name = 'max_slot_wal_keep_size' and setting = '-1'",
    () =>
      'The source keeps all WAL that the cluster has not read. End the import with --finish or --cancel, or set max_slot_wal_keep_size there.',
  ],
];
/** The cluster must have what the first query finds at the source. */
const NEEDS = [
  [
    `select extname from pg_extension where extname <> all('{${Object.keys(LEFT_OUT)}}')`,
    'select name from pg_available_extensions',
    (names: string) =>
      `The cluster lacks the extensions ${names}. Install them on every member, or drop them at the source.`,
  ],
  [
    `select distinct collname from pg_depend join pg_collation c on c.oid = refobjid
      where refclassid = 'pg_collation'::regclass and collnamespace = 'pg_catalog'::regnamespace`,
    'select collname from pg_collation',
    (names: string) =>
      `The cluster lacks the collations ${names}. Use others at the source, or found the cluster on machines that have these locales.`,
  ],
] as const;

export async function check(sides: Sides): Promise<void> {
  const { source, cluster, database } = sides;
  const [from, to] = [await majorAt(source), await majorAt(cluster)];
  if (from < SOURCE_MAJOR_MIN)
    throw new Error(
      `the source has PostgreSQL ${from}, and an import needs ${SOURCE_MAJOR_MIN} or later. Move it with pg_dump`,
    );
  if (from > to)
    throw new Error(
      `the source has PostgreSQL ${from}, and the cluster only ${to}. Run "synod postgres upgrade" first`,
    );
  const programs = await ClientPrograms.find(sides);
  const problems: (string | undefined)[] = await findings(sides, PROBLEMS);
  // These read the tables, and need the rights that were just checked.
  if (problems.length === 0) {
    const tables = await tablesAt(source);
    const followed = new Set(await followable(source, tables));
    problems.push(
      await weighPause(
        sides,
        tables.filter((table) => !followed.has(table)),
      ),
    );
  }
  for (const [used, available, text] of NEEDS) {
    const had = await column(cluster, available);
    const lacking = (await column(source, used)).filter((name) => !had.includes(name));
    if (lacking.length > 0) problems.push(text(namesText(lacking)));
  }
  if (await sides.hasDatabase(database))
    problems.push(
      `The cluster has a database ${database} already. Drop it, or choose another name with --database.`,
    );
  problems.push(await tryLocale(sides, programs), await tryPublisher(sides));
  const notes = [await findings(sides, NOTES), await roleNotes(sides), await paceNotes(sides)];
  for (const note of notes.flat()) sides.say(note);
  const found = problems.filter((problem) => problem !== undefined);
  if (found.length > 0) throw new Error(`the import cannot begin.\n${found.join('\n')}`);
  sides.say(`The checks have passed: PostgreSQL ${from} to ${to}, with pg_dump ${programs.major}.`);
}

async function findings({ source }: Sides, list: readonly Finding[]): Promise<string[]> {
  const texts = [];
  for (const [sql, text] of list) {
    const names = await column(source, sql);
    if (names.length > 0) texts.push(text(namesText(names)));
  }
  return texts;
}

async function roleNotes(sides: Sides): Promise<string[]> {
  const { source, cluster } = sides;
  const roles = "select rolname from pg_roles where rolname !~ '^pg_'";
  const had = await column(cluster, roles);
  const common = (await column(source, roles)).filter((name) => had.includes(name));
  const kept =
    common.length === 0
      ? []
      : [
          `The cluster has these roles already, and they keep their passwords and rights: ${namesText(common)}.`,
        ];
  if ((await source.value(READS_PASSWORDS)) !== 't')
    return [
      ...kept,
      'The source does not show its passwords. Set them in the cluster with ALTER ROLE before --finish.',
    ];
  const md5: Finding = [
    `select rolname from pg_authid where rolcanlogin and rolpassword ~ '^md5' and rolname <> all(array[${common.map(literal)}]::name[])`,
    (names) =>
      `The cluster accepts no MD5 passwords. Set those of ${names} there with ALTER ROLE before --finish.`,
  ];
  return [...kept, ...(await findings(sides, [md5]))];
}

/** A subscription waits for a quorum at each commit. So the operator learns now, and not after the first copy, if it cannot keep up. */
async function paceNotes({ source, cluster, plan }: Sides): Promise<string[]> {
  if (plan.isFast) return [];
  const nextId = async () => Number(await source.value('select txid_snapshot_xmax(txid_current_snapshot())'));
  const [firstId, startMs] = [await nextId(), performance.now()];
  const perSecond = (count: number): number => Math.round((1_000 * count) / (performance.now() - startMs));
  await cluster.query(`do $$ begin for n in 1..${PACE.commits} loop
    set local synchronous_commit = on; perform pg_logical_emit_message(true, '', ''); commit; end loop; end $$`);
  const applied = perSecond(PACE.commits);
  await sleep(PACE.sampleMs);
  const written = perSecond((await nextId()) - firstId);
  if (written < applied) return [];
  return [
    `The source's server commits about ${written} transactions a second, and the cluster applies about ${applied}. If most of them are in this database, the copy falls behind. Then pass --fast.`,
  ];
}

/** Only CREATE DATABASE knows whether a locale exists and suits an encoding. */
async function tryLocale(sides: Sides, programs: ClientPrograms): Promise<string | undefined> {
  const name = `${sides.copyUrl.database}_check`;
  const [create = ''] = await databaseStatements(programs, name);
  await dropDatabase(sides, name);
  const refusal = await refusalOf(sides.cluster.query(create));
  await dropDatabase(sides, name);
  return (
    refusal &&
    `The cluster cannot create a database like the source's: ${refusal}. Install the locale on every member, and restart them.`
  );
}

/** The primary connects as a subscription would. */
async function tryPublisher({ cluster, plan }: Sides): Promise<string | undefined> {
  const refusal = await refusalOf(
    cluster.query(`begin; create subscription synod_import_check connection ${connectionOf(plan.publisherUrl)}
      publication synod_import_check with (create_slot = false, enabled = false)`),
  );
  await cluster.query('rollback');
  return (
    refusal &&
    `The cluster's primary cannot replicate from the source: ${refusal}\nThe source's role needs REPLICATION (on RDS: rds_replication), and pg_hba.conf must admit every member. If the members need another address or other TLS files, pass --source-for-members.`
  );
}

async function refusalOf(statement: Promise<unknown>): Promise<string | undefined> {
  try {
    await statement;
    return undefined;
  } catch (error) {
    if (error instanceof SqlFailure) return error.message;
    throw error;
  }
}
