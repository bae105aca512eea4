/** `synod postgres import` from a plain PostgreSQL. `SYNOD_POSTGRES_BIN=OLD:NEW` names the source's programs and the cluster's. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { identifier, literal } from '../../../server/src/capabilities/postgres/import/sql-text.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { SYNOD_JS } from '../../harness/paths.ts';
import { PlainPostgres, SOURCE_PASSWORD } from '../../harness/plain-postgres.ts';
import {
  connect,
  eventually,
  POSTGRES_BIN,
  PostgresCluster,
  SUITE_TIMEOUT_MS,
  skip,
  synodPostgres,
  valueAt,
} from './cluster.ts';

const [OLD = '', NEW] = POSTGRES_BIN.split(delimiter);
const SHOP = `it's a "shöp"`;
const ROLES = `
  set password_encryption = 'scram-sha-256'; create role "app ""one""; --" login password 'secret' connection limit 50
    valid until '2099-01-02 00:00Z';
  alter role "app ""one""; --" set search_path = "Odd one", public;
  create role readers; grant readers, postgres to "app ""one""; --";
  set password_encryption = md5; create role ancient login password 'x';
  create role synod_member nologin; alter role postgres set work_mem = '7MB'`;
const SCHEMA = `
  alter database ${identifier(SHOP)} set datestyle = 'German';
  alter database ${identifier(SHOP)} set timezone = 'Asia/Kolkata';
  alter database ${identifier(SHOP)} set statement_timeout = '1h';
  alter role readers in database ${identifier(SHOP)} set work_mem = '9MB';
  revoke temporary on database ${identifier(SHOP)} from public;
  create extension citext; create schema "Odd one";
  create table orders (id int generated always as identity primary key, note citext, at timestamptz default now(),
    twice int generated always as (id * 2) stored);
  create table "Odd one"."ä'""*" (id serial primary key, value float8);
  create table keyless (n int); create table late (n int primary key deferrable);
  create table whole (n int); alter table whole replica identity full;
  create table unequal (doc json); alter table unequal replica identity full;
  create table computed (n int, id int generated always as (n + 1) stored primary key);
  create table parts (n int primary key) partition by range (n);
  create table low partition of parts for values from (0) to (10); create table high partition of parts default;
  create table parent (n int primary key); create table child (m int) inherits (parent); alter table parent add later int;
  create unlogged table cache (n int primary key);
  create table secrets (n int primary key); alter table secrets owner to readers;
  alter table secrets enable row level security, force row level security;
  create table audit (id serial primary key, what text);
  create function audit() returns trigger language plpgsql as 'begin insert into public.audit (what) values (tg_op); return null; end';
  create trigger audit after insert on orders for each row execute function audit(); alter table orders enable always trigger audit;
  create table ddl (tag text);
  create function ddl() returns event_trigger language plpgsql as 'begin insert into ddl values (tg_tag); end';
  insert into orders (note) values ('a'); insert into "Odd one"."ä'""*" (value) values (0.1);
  insert into keyless values (1); insert into late values (1); insert into whole values (1); insert into unequal values ('{}');
  insert into computed values (1); insert into parts values (1), (20); insert into parent values (1); insert into child values (2, 3, 4);
  insert into cache values (1); insert into secrets values (1); select lo_from_bytea(4711, 'large'); create sequence unused start 7;
  alter table parent add check (n > 5) not valid; comment on constraint parent_n_check on parent is 'it''s new';
  create domain small as int; create table sizes (n small primary key); insert into sizes values (9);
  alter domain small add check (value < 5) not valid;
  create materialized view totals as select sum(n) from keyless; create materialized view doubled as select sum * 2 as n from totals;
  create event trigger ddl on ddl_command_end execute function ddl()`;
const CHANGES = `insert into orders (note) values ('b'); update keyless set n = 2; update late set n = 2; update whole set n = 2;
  update unequal set doc = '[]'; update computed set n = 2; update parts set n = 30 where n = 1; update parent set later = 9, n = n + 5;
  update secrets set n = 2; select lo_put(4711, 0, 'L')`;
const CONTENTS = `set timezone = 'UTC';
  ${[
    'orders',
    `"Odd one"."ä'""*"`,
    'keyless',
    'late',
    'whole',
    'unequal',
    'computed',
    'parts',
    'parent',
    'child',
    'cache',
    'secrets',
    'audit',
  ]
    .map((name) => `select to_jsonb(t) from ${name} t order by 1;`)
    .join('')}
  select lo_get(4711); select sequencename, last_value from pg_sequences order by 1;
  select datdba::regrole, has_database_privilege('ancient', oid, 'temporary'), datcollate from pg_database where datname = current_database();
  select setrole::regrole, array_remove(setconfig, 'default_transaction_read_only=on') from pg_db_role_setting
    where setrole <> 'postgres'::regrole order by setrole::regrole::text;
  select extract(epoch from rolvaliduntil) from pg_roles where rolvaliduntil is not null;
  select conname, conislocal, obj_description(oid, 'pg_constraint') from pg_constraint where not convalidated order by 1, 2;
  select tgname, tgenabled from pg_trigger where tgname = 'audit'`;
const TRACES = `select slot_name from pg_replication_slots union all select pubname from pg_publication
  union all select nspname from pg_namespace where nspname = 'synod_import'`;
const COPIES = "select datname from pg_database where datname ~ '^synod_import'";

describe('synod postgres import', {
  skip: skip || (NEW === undefined && 'needs SYNOD_POSTGRES_BIN=OLD:NEW'),
  timeout: SUITE_TIMEOUT_MS,
}, () => {
  let cluster: PostgresCluster;
  let source: PlainPostgres;

  before(async () => {
    [cluster, source] = await Promise.all([
      PostgresCluster.prepare({ memberCount: 1 }),
      PlainPostgres.create(OLD),
    ]);
    cluster.members[0]!.addFlags(`--postgres-bin=${NEW}`);
    await Promise.all([cluster.start(), source.start()]);
  });
  after(() => Promise.all([cluster.destroy(), source.destroy()]));

  const rowsOf = async (opening: Promise<SqlConnection>, sql: string): Promise<string[]> => {
    const session = await opening;
    return (await session.query(sql).finally(() => session.close())).map(String);
  };
  const atSource = (database: string, sql: string, user?: string) =>
    rowsOf(source.connect(database, user), sql);
  const inCluster = (database: string, sql: string) =>
    rowsOf(connect(cluster.url.replace(/postgres$/, encodeURIComponent(database))), sql);

  function start(url: string, ...words: string[]) {
    const env = {
      ...process.env,
      DATABASE_URL: cluster.url,
      SOURCE_PGPASSWORD: SOURCE_PASSWORD,
      PGPASSWORD: 'other',
    };
    const { promise, resolve } = Promise.withResolvers<string>();
    const child = execFile(
      process.execPath,
      [SYNOD_JS, 'postgres', 'import', url, ...words],
      { env },
      (_, out, errors) => resolve(`${out}${errors}exit ${child.exitCode}`),
    );
    return { child, output: promise };
  }

  async function expect(code: number, [url, ...words]: string[], ...patterns: RegExp[]): Promise<void> {
    const output = await start(url!, ...words).output;
    for (const pattern of [new RegExp(`exit ${code}$`), ...patterns]) assert.match(output, pattern);
  }

  test('the checks name all problems at once, and change nothing', async () => {
    await source.stop();
    await source.start('replica');
    await atSource(
      'postgres',
      `create role weak login password ${literal(SOURCE_PASSWORD)}; create table t (n int);
      alter table t enable row level security`,
    );
    await expect(
      1,
      [source.url('postgres', 'weak')],
      /wal_level = replica/,
      /these roles: postgres/,
      /BYPASSRLS/,
      /database postgres already/,
      /cannot replicate/,
    );
    assert.deepEqual(await atSource('postgres', TRACES), []);
    await source.stop();
    await source.start();
    await atSource(
      'postgres',
      `alter table t add pad char(1000) default ''; insert into t select generate_series(1, 35000);
      create extension adminpack`,
    );
    await expect(
      1,
      [source.url('postgres'), '--check', '--database=other'],
      /lacks the extensions adminpack/,
      /public\.t \(.*--long-pause/s,
    );
    await atSource('postgres', 'drop extension adminpack');
    const busy = await source.connect('postgres');
    const writing = busy
      .query('do $$ begin loop perform txid_current(); commit; end loop; end $$')
      .catch(() => {});
    await expect(
      0,
      [source.url('postgres'), '--check', '--database=other', '--long-pause'],
      /commits about \d+ transactions a second.*checks have passed/s,
    );
    await atSource('postgres', "select pg_terminate_backend(pid) from pg_stat_activity where query ~ '^do'");
    await writing;
    assert.deepEqual([await atSource('postgres', TRACES), await inCluster('postgres', COPIES)], [[], []]);
  });

  test('a database with a past arrives whole, and its source takes no more writes', async () => {
    const url = source.url(SHOP);
    await atSource('postgres', ROLES);
    await atSource('postgres', `create database ${identifier(SHOP)} owner readers`);
    await atSource(SHOP, SCHEMA);
    await expect(
      0,
      [url],
      /MD5 passwords.*ancient/,
      /unlogged: public.cache/,
      /Skipped "GRANT postgres/,
      /caught up/,
    );
    await atSource(SHOP, CHANGES);
    const stubborn = await source.connect(SHOP);
    await stubborn.query('begin; insert into keyless values (99)');
    await expect(0, [url, '--finish'], /cannot log in.*ancient/, /import is complete/);

    await assert.rejects(stubborn.query('commit'));
    for (const sql of [
      "select nextval('unused')",
      'begin read write; insert into low values (2)',
      'begin read write; truncate late',
    ])
      await assert.rejects(atSource(SHOP, sql), { code: '25006' });
    assert.deepEqual(await inCluster(SHOP, CONTENTS), await atSource(SHOP, CONTENTS));
    assert.deepEqual(await inCluster(SHOP, 'table doubled'), ['4']);
    const app = cluster.url.replace(/postgres:[^/]*@/, `${encodeURIComponent('app "one"; --')}:secret@`);
    assert.equal(
      await valueAt(app, "select pg_has_role('readers', 'usage') and not pg_has_role('postgres', 'member')"),
      't',
    );
    assert.deepEqual(await atSource(SHOP, TRACES), ['synod_import']);
    assert.deepEqual(
      await inCluster(
        SHOP,
        `${TRACES.replace('pg_replication_slots', 'pg_replication_slots where false')}; table pg_subscription`,
      ),
      [],
    );
    assert.doesNotMatch(cluster.members[0]!.log(), /pass\\+word/);

    await expect(0, [url, '--finish'], /import is complete/);
    const reopen = /run there: (.*)/.exec(await start(url, '--cancel').output)![1]!;
    assert.deepEqual(await inCluster(SHOP, 'select count(*) from orders'), ['2']);
    await atSource(SHOP, reopen);
    await atSource(SHOP, 'insert into low values (2)');
  });

  test('--finish gives the source back when it fails or is killed, also without a superuser', async () => {
    const url = source.url('rented', 'tenant');
    const write = () => atSource('rented', 'insert into notes default values', 'tenant');
    await atSource('postgres', `create role tenant login replication password ${literal(SOURCE_PASSWORD)}`);
    await atSource('postgres', "create database rented owner tenant encoding 'SQL_ASCII' template template0");
    await atSource(
      'rented',
      "create table notes (id serial primary key, body text); create table log (line text); insert into log values (E'\\xff')",
      'tenant',
    );
    await write();
    await expect(0, [url, '--database=bought'], /does not show its passwords/);
    const [copy = ''] = await inCluster('postgres', COPIES);

    await inCluster(copy, "update notes set body = 'changed'");
    await expect(1, [url, '--finish'], /differs from the source in public.notes/);
    await inCluster(copy, 'update notes set body = null');
    const migration = 'create table added (n int primary key)';
    await atSource('rented', `${migration}; insert into added values (1)`, 'tenant');
    await expect(1, [url, '--finish'], /schema has changed: table public.added/);
    await expect(
      1,
      [url, '--finish', '--schema-changed'],
      /takes writes again.*"public.added" does not exist/s,
    );
    await write();
    await inCluster(copy, migration);

    // The lock holds the command in the pause.
    const holder = await connect(cluster.url.replace(/postgres$/, copy));
    await holder.query('begin; select from log for update');
    for (const signal of ['SIGINT', 'SIGKILL'] as const) {
      const { child, output } = start(url, '--finish', '--schema-changed');
      await eventually(
        'the source is fenced',
        async () =>
          (await atSource('rented', "select from pg_trigger where tgname = 'synod_import'")).length === 3,
      );
      child.kill(signal);
      await output;
      await (signal === 'SIGINT' ? write() : assert.rejects(write(), { code: '25006' }));
    }
    holder.close();
    await expect(0, [url, '--finish', '--schema-changed'], /import is complete/);
    assert.deepEqual(
      await inCluster(
        'bought',
        "table added; select nextval('notes_id_seq'), count(*) from notes; select line = E'\\xff' from log",
      ),
      ['1', '4,3', 't'],
    );
  });

  test('--fast waits for no quorum, and --finish refuses a copy with a gap', async () => {
    const url = source.url('busy');
    const write = (count: number) =>
      atSource(
        'busy',
        `do $$ begin for n in 1..${count} loop set local synchronous_commit = off; insert into t default values; commit; end loop; end $$`,
      );
    await atSource('postgres', 'create database busy');
    await atSource('busy', 'create table t (n serial primary key)');
    await expect(0, [url]);
    await write(20_000);
    await expect(0, [url, '--fast'], /caught up/);
    const [copy = ''] = await inCluster('postgres', COPIES);
    // A new primary reviews the subscriptions at once.
    await cluster.members[0]!.stop();
    await cluster.start();
    await expect(0, [url]);
    assert.deepEqual(
      await inCluster(copy, 'select subsynccommit from pg_subscription; select count(*) from t'),
      ['off', '20000'],
    );

    // This stands for transactions that the source has had confirmed, and a crash has lost.
    await inCluster(copy, 'delete from t where n > 19990');
    await write(10);
    await expect(1, [url, '--finish'], /differs from the source in public.t.*--fast/);
    await expect(0, [url, '--cancel']);
  });

  test('a copy from a backup is neither resumed nor opened, and its source stays read-only', async (t) => {
    const url = source.url('moved');
    await atSource('postgres', 'create database moved');
    await atSource('moved', 'create table t (n int primary key); create table log as select 1 as n');
    await expect(0, [url]);
    const file = join(cluster.base.directory, 'backup');
    await synodPostgres('backup', file, '--url', cluster.url);
    const restored = await PostgresCluster.prepare({ memberCount: 1 });
    t.after(() => restored.destroy());
    const [member] = restored.members;
    member!.addFlags(`--postgres-bin=${NEW}`);
    await synodPostgres('restore', file, '--data-dir', member!.options.dataDir, `--postgres-bin=${NEW}`);
    await restored.start();
    const there = [url, '--url', restored.url];

    await expect(1, there, /subscription is turned off.*from a backup/);
    await expect(0, [url, '--finish']);
    await expect(1, [...there, '--finish'], /only an earlier state of its copy/);
    await expect(0, [...there, '--cancel'], /Dropped the copy.*stays read-only/s);
    await assert.rejects(atSource('moved', 'insert into t values (1)'), { code: '25006' });
    assert.deepEqual(await inCluster('moved', "table log; select to_regnamespace('synod_import')"), [
      '1',
      '',
    ]);
  });

  test('--cancel cleans the side that answers, and names the other', async () => {
    const url = source.url('brief');
    await atSource('postgres', 'create database brief');
    await atSource('brief', 'create table t (n int primary key)');
    await expect(0, [url]);
    await source.stop();
    await expect(1, [url, '--cancel'], /Dropped the copy.*Skipped the source/s);
    assert.deepEqual(await inCluster('postgres', COPIES), []);
    await source.start();
    await expect(1, [url], /copy this cluster lacks/);
    await expect(0, [url, '--cancel']);

    await expect(0, [url]);
    await expect(
      1,
      [url, '--cancel', '--url', cluster.url.replace(/postgres$/, 'missing')],
      /Dropped the slot.*Skipped the cluster/s,
    );
    assert.deepEqual(await atSource('brief', TRACES), []);
    await expect(0, [url, '--cancel'], /Dropped the copy/);
    assert.deepEqual(await inCluster('postgres', COPIES), []);
  });
});
