/** A database with a past: what it needs from each machine, its slots and dead rows across changes of the primary, and what health says. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  closeSync,
  copyFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { listNeeds } from '../../../server/src/capabilities/postgres/checks/needs.ts';
import type { PostgresStatus } from '../../../server/src/capabilities/postgres/proxy/operator-requests.ts';
import { faultOf } from '../../../server/src/capabilities/postgres/server/builds.ts';
import {
  connect,
  eventually,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skip,
  synodPostgres,
  valueAt,
} from './cluster.ts';

const SETTINGS = 'wal_level=logical;max_prepared_transactions=2;autovacuum_naptime=1;ssl_ciphers=HIGH';
const SHOP = `the "shop's" é`;
const SHOP_SQL = `"${SHOP.replaceAll('"', '""')}"`;
const CHANGES =
  "select string_agg(data, ' ') from pg_logical_slot_peek_changes('reader', null, null) where data like '%public.orders%'";
const CHANGED = 'table public.orders: UPDATE: id[integer]:1 price[integer]:99';

let cluster: PostgresCluster;
/** It has a directory for each member, which stands for the packages of its machine. */
let packages: string;
let library: string;
/** The first primary. Only it has the library. */
let first: PostgresMember;

const sql = (text: string, database = 'postgres'): Promise<string> =>
  valueAt(cluster.url.replace(/postgres$/, encodeURIComponent(database)), text);
const install = ({ name }: PostgresMember): void => copyFileSync(library, join(packages, name, 'vector.so'));
const handOver = ({ name }: PostgresMember): Promise<string> =>
  synodPostgres('hand-over', name, '--url', cluster.url);
const status = async (): Promise<PostgresStatus> =>
  JSON.parse(await synodPostgres('status', '--json', '--url', cluster.url));

async function health(): Promise<string> {
  const member = cluster.members.find(({ isRunning }) => isRunning)!;
  const { findings } = (await (await fetch(`${member.clientUrl}/health/cluster`)).json()) as HealthVerdict;
  return findings.map(({ severity, problem, remedy }) => `${severity}: ${problem} ${remedy}`).join('\n');
}

function healthSays(pattern: RegExp): Promise<unknown> {
  return eventually(`health says ${pattern}`, async () => {
    assert.match(await health(), pattern);
    return true;
  });
}

/** The statements are rolled back. */
async function needsAfter(statements: string) {
  const session = await connect(cluster.url);
  await session.query(`begin; ${statements}`);
  const database = { oid: '5', name: 'postgres', startupName: 'postgres', locale: 'C C' };
  return listNeeds(session, database, {} as never).finally(() => session.close());
}

/** A standby does this by itself every five minutes. */
async function restartpoint({ readUrl }: PostgresMember): Promise<void> {
  await sql('checkpoint');
  const lsn = await sql('select pg_current_wal_flush_lsn()');
  await eventually('the replay', () =>
    valueAt(readUrl, `select 1 where pg_last_wal_replay_lsn() >= '${lsn}'`),
  );
  await valueAt(readUrl, 'checkpoint');
}

describe('PostgreSQL with a database that has a past', { skip, timeout: SUITE_TIMEOUT_MS }, () => {
  before(async () => {
    packages = mkdtempSync(join(tmpdir(), 'synod-packages-'));
    chmodSync(packages, 0o755);
    cluster = await PostgresCluster.prepare();
    for (const member of cluster.members) {
      mkdirSync(join(packages, member.name));
      member.addFlags(
        `--postgres-settings=${SETTINGS};dynamic_library_path=$libdir:${join(packages, member.name)}`,
      );
    }
    first = await cluster.start();
    library = join(await sql("select setting from pg_config where name = 'PKGLIBDIR'"), 'fuzzystrmatch.so');
    install(first);
    await sql(`create database ${SHOP_SQL}`);
    await sql(
      `create function soundex(text) returns text language c strict as 'vector';
      create text search dictionary words (template = simple, stopwords = english);
      update pg_ts_dict set dictinitoption = 'stopwords = ''klingon''' where dictname = 'words';
      create table names (name text collate "de-x-icu");
      update pg_collation set collversion = '1.0' where collname = 'de-x-icu'`,
      SHOP,
    );
    await sql("create database swedish template template0 locale_provider libc locale 'C'");
    await sql("update pg_database set datcollate = 'xx_XX' where datname = 'swedish'");
    await sql("create subscription feed connection 'host=/nowhere' publication p with (connect = false)");
    await sql('alter subscription feed enable');
    // The slot has to read a row of the catalogue that the transaction has replaced, and VACUUM FULL has moved.
    await sql('create table orders (id int primary key); insert into orders values (1)');
    await sql("select pg_create_logical_replication_slot('reader', 'test_decoding')");
    await sql('alter table orders add price int; update orders set price = 99');
    await sql('vacuum full');
    assert.equal(await sql(CHANGES), CHANGED);
  });
  after(async () => {
    await cluster.destroy();
    rmSync(packages, { recursive: true });
  });

  test('a standby that lacks a library is not fit, and health and a hand-over say why', async () => {
    for (const { name } of cluster.others(first))
      await healthSays(
        new RegExp(
          `^degraded: PostgreSQL at [^:]*${name}[^:]*: it lacks the library vector for the database ${SHOP}`,
          'm',
        ),
      );
    await assert.rejects(
      handOver(cluster.others(first)[0]!),
      /is not ready to take over: it lacks the library vector/,
    );
    assert.match(
      await synodPostgres('status', '--url', cluster.url),
      /^degraded: .* it lacks the library vector/m,
    );
  });

  test('a dictionary names its library, so that the file is checked before the trial loads it', async () => {
    const needs = await needsAfter(
      'create text search dictionary stems (template = snowball, language = english)',
    );
    assert.match(needs.find(({ what }) => what.endsWith('stems'))?.library ?? '', /dict_snowball$/);
  });

  test('an imported collation is a need, and its version only if an object uses it', async () => {
    const needs = await needsAfter(`delete from pg_collation where collname like 'fr%-x-icu';
      select pg_import_system_collations('pg_catalog');
      create table noms (nom text collate "fr-CA-x-icu")`);
    assert.ok(needs.some(({ what }) => what === 'the collation "fr-BE-x-icu"'));
    assert.deepEqual(
      needs.flatMap(({ what }) => /^version .* of the collation (.*)/.exec(what)?.[1] ?? []),
      ['"fr-CA-x-icu"'],
    );
  });

  test('health warns of what all members lack, a failing subscription, and a setting without effect', async () => {
    await healthSays(/^warning: .* it lacks the text search dictionary public.words .*klingon/m);
    await healthSays(/^warning: .* it lacks version 1.0 of the collation "de-x-icu" .*this machine has \d/m);
    await healthSays(/^warning: .* the subscription feed in the database postgres fails/m);
    await healthSays(/^warning: .* it lacks the locale xx_XX.* for the database swedish/m);
    await sql('drop database swedish');
    await healthSays(/^warning: .* the setting ssl_ciphers has no effect/m);
    await sql('alter subscription feed disable');
  });

  test('PG11 an unfit standby takes over if no other can, and its slot gives the same rows', async () => {
    await sql(`create role owner; create table churn as select generate_series(1, 5000) id; create table slow as select 1 id;
      create function dawdle(int) returns int immutable language plpgsql as $$ begin
        assert not (select rolsuper from pg_roles where rolname = current_user);
        if current_setting('application_name') = 'synod_member' then perform pg_sleep(600); end if;
        return $1; end $$;
      alter table slow owner to owner; create index on slow (dawdle(id));
      create table calm as select generate_series(1, 5000) id`);
    await sql('vacuum freeze calm');
    for (const standby of cluster.others(first)) await restartpoint(standby);
    // So this primary's autovacuum does not get to these dead rows first.
    const session = await connect(cluster.url);
    await session.query('set track_counts = off');
    await session.query('delete from churn where id > 10');
    await first.kill();
    session.close();
    await cluster.settled();
    assert.equal(await sql(CHANGES), CHANGED);
  });

  test('a primary that lacks a library hands over once a standby has it', async () => {
    const primary = await cluster.settled();
    const standby = cluster.others(primary).find((member) => member !== first)!;
    const takeovers = await primary.metric('takeovers_total');
    // A copy that is under way. Loading it would crash the server.
    writeFileSync(join(packages, primary.name, 'vector.so'), readFileSync(library).subarray(0, 5000));
    await healthSays(/it lacks the library vector .*vector\.so is cut short: it has 5000 of \d+ bytes/);
    await restartpoint(standby);
    install(standby);
    await eventually('the hand-over', async () => (await standby.role()) === 'primary');
    assert.equal(await sql("select soundex('Synod')", SHOP), 'S530');
    assert.equal(await sql(CHANGES), CHANGED);
    install(primary);
    await eventually('no member is a misfit', async () =>
      (await status()).members.every(({ misfit }) => misfit === undefined),
    );
    assert.equal(await standby.metric('takeovers_total'), takeovers + 1);
  });

  test('a new primary counts dead rows for autovacuum, and gives way to clients', async () => {
    cluster.spawn();
    await eventually('the slow table is analyzed', () =>
      sql("select 1 from pg_stat_activity where wait_event = 'PgSleep'"),
    );
    await sql("set lock_timeout = '20s'; drop table slow");
    await eventually('autovacuum', () =>
      sql("select 1 from pg_stat_user_tables where relname = 'churn' and autovacuum_count > 0"),
    );
  });

  test('PG11 a slot gives the same rows at a member that has restored its files', async () => {
    await cluster.settled();
    await restartpoint(first);
    // All members still lack the dictionary.
    assert.equal(await sql("select analyze_count from pg_stat_user_tables where relname = 'calm'"), '0');
    await eventually('a hand-over', () => handOver(first));
    assert.equal(await sql(CHANGES), CHANGED);
  });

  test('PG11 a slot whose files cannot be restored gives an error', async () => {
    const next = cluster.others(await cluster.settled())[0]!;
    const at =
      Number(await sql("select restart_lsn - '0/0' from pg_replication_slots where slot_name = 'reader'")) +
      2 ** 15;
    await restartpoint(next);
    for (const path of globSync(next.pathOf('archive/*.wal'))) {
      const file = openSync(path, 'r+');
      writeSync(file, Buffer.alloc(8192), 0, 8192, (at - (at % 8192)) % 2 ** 24);
      closeSync(file);
    }
    await eventually('a hand-over', () => handOver(next));
    await assert.rejects(sql(CHANGES), /can no longer (get changes from|access) replication slot/);
    await sql("select pg_drop_replication_slot('reader')");
  });

  test('on 19.0, health warns of a copy of a template, unless it is marked as mended', async (context) => {
    if (faultOf(await sql('show server_version')) === undefined) return context.skip('needs PostgreSQL 19.0');
    await cluster.settled();
    await sql('create database pattern');
    await sql('create table notes as select 1 as id', 'pattern');
    await sql('vacuum notes', 'pattern');
    await sql('create database mended template pattern strategy file_copy');
    await sql('alter database mended set synod.maps_rebuilt = on');
    await sql('create database copied template mended');
    await healthSays(/^warning: .* the database copied was copied from a template, [^.]*\. Run the/m);
  });

  test('health fails at the wraparound stop, and names what holds the vacuum back', async () => {
    const primary = await cluster.settled();
    await sql('create table aged (id int)', SHOP);
    await sql("begin; lock aged in share update exclusive mode; prepare transaction 'forgotten'", SHOP);
    // Ageing one table stands in for two billion transactions.
    const frozen = Number(await sql('select pg_current_xact_id()')) + 2 ** 31 + 3_000_000;
    await sql(
      `update pg_class set relfrozenxid = '${frozen}' where relname = 'aged';
      update pg_database set datfrozenxid = '${frozen}' where datname = current_database()`,
      SHOP,
    );
    await healthSays(/^failure: .* it refuses all writes .* the "shop's" é .*ROLLBACK PREPARED 'forgotten'/m);
    assert.ok((await primary.metric('transaction_id_age')) > 2e9);
  });
});
