/** `synod postgres upgrade` at two members and a witness. `SYNOD_POSTGRES_BIN=OLD:NEW` names version 15, and 17 or later. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { SYNOD_JS } from '../../harness/paths.ts';
import {
  connect,
  eventually,
  execute,
  followingBackup,
  POSTGRES_BIN,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skip,
  synodPostgres,
  valueAt,
} from './cluster.ts';

const [OLD, NEW] = POSTGRES_BIN.split(delimiter);
const SETTINGS =
  '--postgres-settings=wal_level=logical;max_prepared_transactions=5;shared_preload_libraries=pg_stat_statements;max_slot_wal_keep_size=1GB';
const ROWS = 'select md5(string_agg(word, $$$$ order by id)) from words';

let cluster: PostgresCluster;
let servers: PostgresMember[];
let rows: string;
const sql = (text: string): Promise<string> => valueAt(cluster.url, text);
const upgrade = (...flags: string[]) =>
  execute(process.execPath, [SYNOD_JS, 'postgres', 'upgrade', '--url', cluster.url, ...flags]);

async function untilRole(member: PostgresMember, role: string): Promise<void> {
  await eventually(role, async () => (await member.role()) === role);
}

async function restartStandby(...flags: string[]): Promise<void> {
  const [standby] = cluster.others(await cluster.settled(servers));
  await standby!.stop();
  standby!.addFlags(...flags);
  await standby!.start();
  await cluster.settled(servers);
}

describe('a major upgrade', {
  skip: skip || (NEW === undefined && 'needs SYNOD_POSTGRES_BIN=OLD:NEW'),
  timeout: SUITE_TIMEOUT_MS,
}, () => {
  before(async () => {
    cluster = await PostgresCluster.prepare();
    servers = cluster.members.slice(0, 2);
    for (const member of servers) member.addFlags(SETTINGS);
    Object.assign(cluster.members[2]!.options, { extraFlags: ['--witness=true'] });
    await Promise.all(cluster.members.map((member) => member.start()));
    await cluster.settled(servers);
    await sql(`create extension pg_stat_statements; create collation german (provider = icu, locale = 'de');
      create table words (id serial primary key, word text collate german unique);
      insert into words (word) select md5(n::text) from generate_series(1, 20000) n;
      create statistics pairs on id, word from words`);
    await sql(`create database "it's ü" template template0 locale_provider icu icu_locale 'sv'`);
    rows = await sql(ROWS);
  });
  after(() => cluster.destroy());

  test('the checks name the member that is not ready', async () => {
    await assert.rejects(upgrade('--to', '18.1'), /must be a major version/);
    await assert.rejects(upgrade('--to', '14'), /no way back/);
    await restartStandby(`--postgres-bin=${OLD}`);
    await assert.rejects(upgrade(), /m\d: it has no PostgreSQL \d+. Install/);
    await restartStandby(`--postgres-bin=${POSTGRES_BIN}`, `${SETTINGS};vacuum_defer_cleanup_age=1`);
    await assert.rejects(upgrade(), /m\d: .*"vacuum_defer_cleanup_age". Change --postgres-settings/);
    await restartStandby(SETTINGS);
  });

  test('the checks name what the databases would lose, and end no session', async () => {
    const session = await connect(cluster.url);
    for (const [make, refusal, remove] of [
      [
        "select pg_create_logical_replication_slot('reader', 'pgoutput')",
        /slot reader would be lost/,
        "select pg_drop_replication_slot('reader')",
      ],
      [
        "create subscription feed connection '' publication p with (connect = false, slot_name = none)",
        /subscription feed would lose/,
        'drop subscription feed',
      ],
      ['create extension adminpack', /lacks the extension adminpack, a library/, 'drop extension adminpack'],
      ["begin; prepare transaction 'open'", /contains prepared transactions/, "rollback prepared 'open'"],
      ['create table odd (call regproc)', /public\.odd\.call/, 'drop table odd'],
    ] as const) {
      await session.query(make);
      await assert.rejects(upgrade(), refusal);
      await session.query(remove);
    }
    assert.match((await upgrade('--check')).stdout, /All checks have passed/);
    assert.match(await session.value('show server_version'), /^15/);
    session.close();
  });

  test('PG15 the old version serves on after pg_upgrade has failed', async () => {
    await sql('create view outdated as select checkpoints_timed from pg_stat_bgwriter');
    await assert.rejects(
      upgrade(),
      /does not accept the schema:\nview public.outdated in the database "postgres": .*checkpoints_timed.*\nChange/,
    );
    await assert.rejects(
      upgrade('--no-rehearsal'),
      /stays at PostgreSQL 15.*pg_upgrade has failed.*checkpoints_timed/s,
    );
    await cluster.settled(servers);
    await sql('drop view outdated');
    assert.equal(await sql(ROWS), rows);
  });

  test('PG15 clients hear of the upgrade, a standby serves reads, and Ctrl-C cancels', async () => {
    const primary = await cluster.settled(servers);
    const [standby] = cluster.others(primary);
    const idle = await connect(standby!.url);
    const running = upgrade('--no-rehearsal');
    await untilRole(primary, 'upgrading');
    await assert.rejects(idle.next(), { code: '57P01', message: /is being upgraded/ });
    await assert.rejects(sql('select'), /is being upgraded/);
    assert.equal(await valueAt(standby!.readUrl, ROWS), rows);
    running.child.kill('SIGINT');
    await assert.rejects(running, /stays at PostgreSQL 15.*was cancelled/s);
    await cluster.settled(servers);
    assert.equal(await sql(ROWS), rows);
    assert.deepEqual(readdirSync(primary.pathOf('server/upgrade')), []);
  });

  test('PG15 an upgrade outlasts its command, and brings rows, statistics and indexes to every member', async (context) => {
    const primary = await cluster.settled(servers);
    const file = join(cluster.base.directory, 'followed.backup');
    const backup = followingBackup(context, file, cluster.url);
    const following = assert.rejects(backup, /upgraded.*Begin a new backup/);
    const indexFile = "select pg_relation_filenode('words_word_key')";
    const oldIndexFile = await sql(indexFile);
    const first = upgrade();
    await untilRole(primary, 'upgrading');
    first.child.kill('SIGKILL');
    await assert.rejects(first);
    const { stdout } = await upgrade();
    assert.match(stdout, /ALTER EXTENSION pg_stat_statements UPDATE.*The upgrade is complete/s);
    assert.doesNotMatch(stdout, /failed/);
    await following;
    for (const { readUrl } of servers) {
      assert.doesNotMatch(await valueAt(readUrl, 'show server_version'), /^15/);
      assert.equal(await valueAt(readUrl, ROWS), rows);
    }
    assert.equal(await sql('select count(*) from pg_stats_ext'), '1');
    assert.equal((await sql(indexFile)) !== oldIndexFile, stdout.includes('ICU'));
    await synodPostgres('hand-over', '--url', cluster.url);
    await sql("insert into words (word) values ('new')");
    await restartStandby(`--postgres-bin=/removed${delimiter}${NEW}`);
    assert.match((await upgrade()).stdout, /no member knows a later version/);
  });
});
