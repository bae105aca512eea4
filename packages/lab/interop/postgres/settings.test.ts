/** The parameters that Synod needs for itself leave the user's subscriptions and jobs alone. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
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
  valueAt,
} from './cluster.ts';

const HAS_CRON = existsSync(join(POSTGRES_BIN, '../lib/pg_cron.so'));
const SETTINGS = `wal_level=logical;wal_receiver_status_interval=3s;${HAS_CRON ? 'shared_preload_libraries=pg_cron' : ''}`;

let cluster: PostgresCluster;
let member: PostgresMember;
const sql = (text: string): Promise<string> => valueAt(member.url, text);

describe("Synod's parameters", { skip, timeout: SUITE_TIMEOUT_MS }, () => {
  before(async () => {
    cluster = await PostgresCluster.prepare({
      memberCount: 1,
      extraFlags: [`--postgres-settings=${SETTINGS}`],
    });
    const commandPrefix = [
      'env',
      `NODE_OPTIONS=--import=${import.meta.resolve('./late-acknowledgement.ts')}`,
    ];
    Object.assign(cluster.members[0]!.options, { commandPrefix });
    member = await cluster.start();
  });
  after(() => cluster.destroy());

  test("a primary's subscriptions retry, time out and report as the user or PostgreSQL says", async () => {
    await eventually('the reload', async () => (await sql('show wal_retrieve_retry_interval')) === '5s');
    assert.equal(await sql('show wal_receiver_timeout'), '1min');
    assert.equal(await sql('show wal_receiver_status_interval'), '3s');
  });

  test('a subscription runs beside a reader, and is no synchronous standby whatever its name', async () => {
    await sql('create database copy');
    const copy = member.url.replace(/postgres$/, 'copy');
    for (const url of [member.url, copy]) await valueAt(url, 'create table orders (id int)');
    await sql("create publication orders for table orders; create role reader superuser login password 'pw'");
    await sql("select pg_create_logical_replication_slot('orders', 'pgoutput')");
    await valueAt(
      copy,
      `create subscription synod_member connection 'postgres://reader:pw@127.0.0.1:${member.port}/postgres' publication orders
        with (create_slot = false, slot_name = orders, copy_data = false)`,
    );
    await eventually('it waits', () => sql("select 1 from pg_subscription where subsynccommit = 'on'"));
    const priority =
      "select sync_priority from pg_stat_replication where usename = 'reader' and state = 'streaming'";
    assert.equal(await eventually('it streams', () => sql(priority)), '0');

    const reader = await connect(copy);
    await sql('do $$ begin for id in 1..200 loop insert into orders values (id); commit; end loop; end $$');
    await eventually('all is applied', async () => {
      for (let count = 0; count < 100; count++) await reader.query('select');
      return (await reader.value('select count(*) from orders')) === '200';
    }).finally(() => reader.close());
  });

  test("pg_cron's jobs run", { skip: !HAS_CRON && 'this PostgreSQL has no pg_cron' }, async () => {
    await sql('create extension pg_cron; create table ticks ()');
    await sql("select cron.schedule('@reboot', 'insert into ticks default values')");
    await cluster.killAll();
    await cluster.start();
    const ended = "select status from cron.job_run_details where status in ('failed', 'succeeded')";
    assert.equal(await eventually('the job ends', () => sql(ended)), 'succeeded');
    assert.equal(await sql('show max_worker_processes'), '14');
  });
});
