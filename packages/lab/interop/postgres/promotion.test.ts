/** Where a plain PostgreSQL would start, a member becomes the primary (PG20). */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  connect,
  eventually,
  POSTGRES_BIN,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skip,
  synodPostgres,
  valueAt,
} from './cluster.ts';

const SETTINGS = '--postgres-settings=wal_level=logical;max_prepared_transactions=2';
const STOPPED = /not accepting commands/;

let cluster: PostgresCluster;
const sql = (text: string): Promise<string> => valueAt(cluster.url, text);

/** Leaves a transaction open whose subtransactions a standby cannot know if it starts again. */
async function overflow(primary: PostgresMember): Promise<void> {
  const importer = await connect(primary.url);
  await importer.query(`begin; ${'savepoint next; insert into orders values (0);'.repeat(100)}`);
  await sql('checkpoint');
  const count = await sql('with added as (insert into orders values (1)) select count(*) + 1 from orders');
  for (const { readUrl } of cluster.others(primary)) {
    await eventually(
      'the replay',
      async () => (await valueAt(readUrl, 'select count(*) from orders')) === count,
    );
    await valueAt(readUrl, 'checkpoint');
  }
}

/** Ageing one table in the catalogue stands in for two billion transactions. A prepared transaction holds up the vacuum. */
async function reachWraparoundStop(old: string): Promise<void> {
  await valueAt(old, 'create table aged ()');
  await valueAt(old, "begin; lock aged in share update exclusive mode; prepare transaction 'forgotten'");
  const frozen = await valueAt(old, 'select pg_current_xact_id()::text::int8 + 2147483648 + 3000000');
  await valueAt(
    old,
    `update pg_class set relfrozenxid = '${frozen}' where relname = 'aged';
    update pg_database set datfrozenxid = '${frozen}' where datname = 'old'`,
  );
  await sql('vacuum freeze');
  // A standby takes an age that has jumped only from the checkpoint of a clean stop.
  await synodPostgres('hand-over', '--url', cluster.url);
  await assert.rejects(sql('insert into orders values (1)'), STOPPED);
}

async function cure(url: string): Promise<void> {
  for (const statement of ["rollback prepared 'forgotten'", 'vacuum'])
    await valueAt(url.replace(/postgres$/, 'old'), statement);
  await eventually('a write', () =>
    valueAt(url, 'insert into orders values (1) returning id').catch(() => ''),
  );
}

describe('PG20 a promotion', { skip, timeout: SUITE_TIMEOUT_MS }, () => {
  before(async () => {
    cluster = await PostgresCluster.prepare({ extraFlags: [SETTINGS] });
    await cluster.start();
    await sql('create table orders (id int)');
  });
  after(() => cluster.destroy());

  test('needs no open standby, when it restarts for a slot or after all have died', async () => {
    await sql("select pg_create_logical_replication_slot('reader', 'pgoutput')");
    const first = await cluster.settled();
    await overflow(first);
    await first.kill();
    await cluster.primary(cluster.others(first));
    await sql("select pg_drop_replication_slot('reader')");

    const second = await cluster.start();
    await overflow(second);
    await cluster.killAll();
    for (const member of cluster.others(second)) member.spawn();
    await cluster.primary(cluster.others(second));
    assert.equal(await sql("select string_agg(id::text, ' ') from orders"), '1 1');
  });

  test('is not stopped by what readers and role defaults have done', async () => {
    const [next] = cluster.others(await cluster.start());
    await valueAt(
      next!.readUrl,
      "select pg_create_physical_replication_slot('mine_' || n) from generate_series(1, 10) n",
    );
    await valueAt(next!.readUrl, 'select pg_wal_replay_pause()');
    await sql(
      "alter role postgres set local_preload_libraries from current; alter role all set local_preload_libraries = 'missing'",
    );
    await synodPostgres('hand-over', next!.name, '--url', cluster.url);
    assert.equal(await cluster.settled(), next);
    assert.doesNotMatch(next!.log(), /starts PostgreSQL again.*(slots|missing)/);
    await sql('alter role all reset all');
  });

  test('works at the wraparound stop, also for a restored backup, and a VACUUM cures it', async (t) => {
    await sql('create database old');
    await reachWraparoundStop(cluster.url.replace(/postgres$/, 'old'));
    const old = await cluster.settled();
    await old.kill();
    await cluster.start();
    await assert.rejects(sql('insert into orders values (1)'), STOPPED);
    if (POSTGRES_BIN !== 'npm') assert.doesNotMatch(old.log(), /cannot use the files/);

    const file = join(cluster.base.directory, 'backup');
    await synodPostgres('backup', file, '--url', cluster.url);
    await cure(cluster.url);
    await cluster.killAll();

    const restored = await PostgresCluster.prepare({ memberCount: 1, extraFlags: [SETTINGS] });
    t.after(() => restored.destroy());
    const [member] = restored.members;
    await synodPostgres(
      'restore',
      file,
      '--data-dir',
      member!.options.dataDir,
      '--postgres-bin',
      POSTGRES_BIN,
    );
    await restored.start();
    assert.equal(await valueAt(restored.url, 'show max_logical_replication_workers'), '0');
    assert.match(await synodPostgres('status', '--url', restored.url), /runs no subscriptions and jobs/);
    await cure(restored.url);
    await member!.stop();
    await restored.start();
    assert.notEqual(await valueAt(restored.url, 'show max_logical_replication_workers'), '0');
  });
});
