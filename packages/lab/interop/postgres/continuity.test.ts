/** What sessions, sequences, locks and slots keep when the primary moves, crashes or is cut off. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import {
  executeMessages,
  parseMessage,
  SYNC,
} from '../../../server/src/capabilities/postgres/wire/messages.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { SYNOD_JS } from '../../harness/paths.ts';
import {
  connect,
  eventually,
  execute,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skip,
  skipLong,
  synodPostgres,
  valueAt,
} from './cluster.ts';
import { behindGate, killBackend, senderOf, startComputing, whilePaused } from './faults.ts';

let cluster: PostgresCluster;

async function handOver(): Promise<PostgresMember> {
  const next = cluster.others(await cluster.settled())[0]!;
  await eventually('a hand-over', () => synodPostgres('hand-over', next.name, '--url', cluster.url));
  return next;
}

async function sessionAfter(sql: string, url = cluster.url): Promise<SqlConnection> {
  const session = await connect(url);
  await session.query(sql);
  return session;
}

describe('PostgreSQL across changes of the primary', { skip, timeout: SUITE_TIMEOUT_MS }, () => {
  before(async () => {
    cluster = await PostgresCluster.prepare({
      isCuttable: true,
      extraFlags: [
        '--postgres-settings=wal_level=logical;hot_standby_feedback=on;max_slot_wal_keep_size=48MB;max_prepared_transactions=1',
      ],
    });
    await cluster.start();
  });
  after(() => cluster.destroy());

  test('PG8 a moved session answers as it did before, or with an error', async (context) => {
    const sql = (text: string): Promise<string> => valueAt(cluster.url, text);
    await sql("create table people as select 'ann' as nick, 'mail' as email, 1999 as born");
    await sql("alter role postgres set timezone = 'Asia/Tokyo'; alter role postgres set app.tenant = '1'");
    await sql('create database staging');
    const staging = cluster.url.replace(/postgres$/, 'staging');
    const loader = await sessionAfter('create unlogged table loaded as select 1', staging);
    const columns = await sessionAfter('prepare person as select * from people');
    const values = await sessionAfter('prepare born as select $1::text from people where born = $2');
    const seeded = await sessionAfter('select setseed(0.5)');
    const [named, unnamed, skipped] = [
      await sessionAfter(''),
      await sessionAfter(''),
      await sessionAfter(''),
    ];
    const kept = await sessionAfter('prepare mail as select email from people');
    await named.exchange(parseMessage('year', 'select born from people'), SYNC);
    await unnamed.exchange(parseMessage('', 'select born from people'), SYNC);
    await skipped.exchange(parseMessage('', 'select 1'), SYNC);
    await assert.rejects(skipped.exchange(executeMessages('none', []), parseMessage('', 'select 2'), SYNC));
    await sql('alter table people drop nick, add hash text, alter born type float8');
    await sql(`alter role postgres reset timezone; alter role postgres set app.tenant = '2';
      alter role postgres set datestyle = 'SQL, DMY'`);
    await handOver();
    await sql('alter role postgres reset all');

    const refusals: Record<string, [() => Promise<unknown>, RegExp]> = {
      'other columns': [() => columns.query('execute person'), /must not change result type/],
      'another type': [
        () => named.exchange(executeMessages('year', []), SYNC),
        /must not change result type/,
      ],
      'another parameter': [() => values.query("execute born('', 1)"), /parameters or columns/],
      'the unnamed statement': [() => unnamed.exchange(executeMessages('', []), SYNC), /does not exist/],
      'a skipped statement': [() => skipped.exchange(executeMessages('', []), SYNC), /does not exist/],
      'a random seed': [() => seeded.query('select random()'), /random seed/],
      'an unlogged table': [() => loader.query('table loaded'), /unlogged tables/],
    };
    for (const [name, [ask, reason]] of Object.entries(refusals))
      await context.test(name, () => assert.rejects(ask(), reason));
    assert.deepEqual(
      (await kept.query('execute mail; show timezone; show datestyle; show app.tenant')).flat(),
      ['mail', 'Asia/Tokyo', 'ISO, MDY', '1'],
    );
    for (const session of [kept, unnamed, skipped]) session.close();
  });

  test('PG8 parameters move with a session if their names are known', async () => {
    await valueAt(cluster.url, 'create database tenants');
    const url = cluster.url.replace(/postgres$/, 'tenants');
    await valueAt(
      url,
      `create function enter(id text) returns text return set_config('app.shop', id, false);
      create function put(name text) returns text return set_config(name, '1', false)`,
    );
    const kept = await sessionAfter(
      "set app.id = 'é'; select enter('7'), set_config('jit', 'off', false)",
      url,
    );
    await kept.query('select set_config($1, $2, false)', 'app.bound', '8');
    const plain = await sessionAfter('', url);
    const computed = await sessionAfter("select put('app.other')", url);
    await handOver();
    const shown = await kept.query('show app.id; show app.shop; show jit; show app.bound');
    assert.deepEqual(shown.flat(), ['é', '7', 'off', '8']);
    await assert.rejects(plain.query('show app.shop'), /unrecognized/);
    await assert.rejects(computed.query('select'), /the function put may have set/);
    plain.close();
    await valueAt(url, "create view indirect as select put('app.other')");
    await kept.query('table indirect');
    await handOver();
    await assert.rejects(kept.query('select'), /the function put may have set/);
  });

  test('PG8 a pool follows, in a database with many functions and behind a transaction that stays open', async () => {
    await valueAt(cluster.url, 'create database pool');
    const url = cluster.url.replace(/postgres$/, 'pool');
    await valueAt(
      url,
      `create table accounts (id int); do $$ begin for n in 1..1500 loop
        execute format('create function rule_%s() returns void language plpgsql as %L', n, 'begin '
          || case when n % 20 = 0 then 'perform set_config(''app.actor'', ''1'', true); ' else '' end
          || repeat('update accounts set id = id + 1 where id > 0; ', 40) || 'end');
      end loop; end $$`,
    );
    const pool: SqlConnection[] = [];
    while (pool.length < 60) pool.push(await sessionAfter('', url));
    const behindLock = await sessionAfter('prepare accounts as select count(*) from accounts', url);
    const open = await sessionAfter('begin; lock accounts', url);
    await handOver();
    await assert.rejects(open.next(), { code: '57P01', message: /has not ended within 5 s/ });
    assert.equal(await behindLock.value('execute accounts'), '0');
    for (const session of pool) assert.equal(await session.value('select 1'), '1');
    for (const session of [...pool, behindLock]) session.close();
  });

  test('PG8 a session on its way to a primary that is replaced goes on to the next', async () => {
    const old = await cluster.settled();
    await valueAt(old.url, 'create table carts ()');
    const session = await sessionAfter('prepare wipe as delete from carts', old.url);
    // Describing that statement takes no lock. Preparing it at the next primary does.
    await valueAt(old.url, "begin; lock carts; prepare transaction 'obstacle'");
    const next = await handOver();
    await eventually('the session waits', () =>
      valueAt(
        next.url,
        "select 1 from pg_stat_activity where wait_event = 'relation' and usename = 'postgres'",
      ),
    );
    const last = await whilePaused([next.processId], () => cluster.primary(cluster.others(next)));
    await valueAt(last.url, "rollback prepared 'obstacle'");
    assert.equal(await session.value('execute wipe; select 1'), '1');
    session.close();
  });

  test('PG11 a logical slot gives each change once across a hand-over and a fail-over', async () => {
    const sql = (text: string): Promise<string> => valueAt(cluster.url, text);
    const changes = (): Promise<string> =>
      sql(
        "select string_agg(substring(data from '\\d+$'), ' ') from pg_logical_slot_get_changes('feed', null, null) where data like 'table%'",
      );
    await sql('create table events (id int)');
    await sql(
      "select pg_create_logical_replication_slot(name, 'test_decoding') from unnest('{feed,gone}'::text[]) name",
    );
    // The slot restarts where transactions are open, so it needs its snapshot.
    const first = await sessionAfter('begin; insert into events values (1)');
    await sql('checkpoint');
    assert.equal(await changes(), '');
    const second = await sessionAfter('begin; insert into events values (2)');
    await first.query('commit');
    await sql('checkpoint');
    assert.equal(await changes(), '1');
    await second.query('commit');
    await handOver();
    assert.equal(await changes(), '2');
    // Standbys remove the segment with these changes, and a vacuum would remove their table's columns.
    await sql('insert into events values (3); drop table events; create table events (id int)');
    const old = await cluster.settled();
    for (const step of [
      'select pg_switch_wal()',
      'checkpoint',
      'vacuum pg_class, pg_attribute',
      'checkpoint',
    ])
      await sql(step);
    const lsn = await sql('select pg_current_wal_flush_lsn()');
    for (const { readUrl } of cluster.others(old)) {
      await eventually('the replay', () =>
        valueAt(readUrl, `select 1 where pg_last_wal_replay_lsn() >= '${lsn}'`),
      );
      await valueAt(readUrl, 'checkpoint');
    }
    await sql(
      "select pg_drop_replication_slot('gone'), pg_create_logical_replication_slot('late', 'test_decoding')",
    );
    await old.kill();
    await cluster.primary();
    await sql('insert into events values (4)');
    assert.equal(await changes(), '3 4');
    const logical = "from pg_replication_slots where slot_type = 'logical'";
    assert.equal(await sql(`select string_agg(slot_name, ' ' order by slot_name) ${logical}`), 'feed late');
    await sql(`select pg_drop_replication_slot(slot_name) ${logical}`);
    for (const session of [first, second]) session.close();
    await cluster.start();
  });

  test('max_slot_wal_keep_size ends a slot that nobody reads, and spares the tap', {
    skip: skipLong,
  }, async () => {
    const primary = await cluster.settled();
    const takeovers = await primary.metric('takeovers_total');
    await valueAt(primary.url, "select pg_create_logical_replication_slot('idle', 'test_decoding')");
    const inside = await behindGate(primary);
    const showsLimit = (limit: string) => async () =>
      (await inside.value('show max_slot_wal_keep_size')) === limit;
    await eventually('the limit holds', showsLimit('48MB'));
    await whilePaused([await senderOf(primary)], async () => {
      for (let count = 0; count < 6; count++)
        await inside.query("select pg_logical_emit_message(false, '', ''), pg_switch_wal()");
      await eventually('the limit is lifted', showsLimit('-1'));
      await inside.query('checkpoint');
    });
    inside.close();
    const isLost = "select 1 from pg_replication_slots where slot_name = 'idle' and wal_status = 'lost'";
    await eventually('the slot is lost', () => valueAt(primary.url, `checkpoint; ${isLost}`));
    assert.equal(await primary.metric('takeovers_total'), takeovers);
    await handOver();
    assert.equal(await valueAt(cluster.url, isLost), '1');
    await valueAt(cluster.url, "select pg_drop_replication_slot('idle')");
  });

  test('with hot_standby_feedback a vacuum leaves the rows that a standby reads', async () => {
    const primary = await cluster.settled();
    const { readUrl } = cluster.others(primary)[0]!;
    await valueAt(primary.url, 'create table old as select generate_series(1, 100)');
    await eventually('the replay', () => valueAt(readUrl, 'table old'));
    const reader = await sessionAfter('begin isolation level repeatable read; table old', readUrl);
    const held = (condition: string) => () =>
      valueAt(primary.url, `select 1 from pg_replication_slots where ${condition}`);
    const xmin = await reader.value('select pg_snapshot_xmin(pg_current_snapshot())');
    await valueAt(primary.url, 'delete from old');
    await eventually('the feedback', held(`xmin::text::int8 <= ${xmin}`));
    await valueAt(primary.url, 'vacuum (truncate off) old');
    const lsn = await valueAt(primary.url, 'select pg_current_wal_flush_lsn()');
    await eventually('the replay', () =>
      valueAt(readUrl, `select 1 where pg_last_wal_replay_lsn() >= '${lsn}'`),
    );
    assert.equal(await reader.value('select count(*) from old'), '100');
    reader.close();
    await eventually('the hold moves on', held(`xmin::text::int8 > ${xmin}`));
  });

  test('the log names the user, the database and the client', async () => {
    const primary = await cluster.settled();
    const standby = cluster.others(primary)[0]!;
    const from = String.raw`postgres@postgres from 127\.0\.0\.1\(\d+\)`;
    await assert.rejects(valueAt(standby.url, 'select 1 / 0'));
    await assert.rejects(valueAt(standby.readUrl, 'select 1 / 0'));
    await assert.rejects(valueAt(standby.url.replace(/:[^:]+@/, ':wrong@'), 'select'));
    for (const [member, text] of [
      [primary, 'ERROR: +division by zero'],
      [standby, 'ERROR: +division by zero'],
      [primary, 'is refused: password authentication failed'],
    ] as const)
      await eventually(text, () => new RegExp(`${from} ${text}`).test(member.log()));
  });

  test('PG9 a primary whose backend is killed recovers in place, and gives no answer from before', async () => {
    const primary = await cluster.settled();
    const counts = (): Promise<number[]> =>
      Promise.all(['rebuilds_total', 'takeovers_total'].map((name) => primary.metric(name)));
    const before = await counts();
    const writer = await sessionAfter(
      "set synchronous_commit = off; create table notes as select 'answered' as note",
      primary.url,
    );
    const inside = await behindGate(primary);
    const flushers = await inside.query(
      "select pid from pg_stat_activity where backend_type = 'walwriter' or query like 'execute probe%'",
    );
    const ids = flushers.flat().map(Number);
    // The commit stays in PostgreSQL's memory, and its answer waits at the gate.
    const outcome = await whilePaused(ids, async () => {
      const refused = assert.rejects(writer.query("insert into notes values ('lost')"), { code: '08007' });
      await eventually('the commit', () => inside.value("select 1 from notes where note = 'lost'"));
      for (const id of ids) process.kill(id, 'SIGKILL');
      return { refused };
    });
    await outcome.refused;
    assert.equal(
      await valueAt((await cluster.settled()).url, "select note from notes where note <> 'lost'"),
      'answered',
    );
    assert.deepEqual(await counts(), before);
  });

  test('PG9 a primary whose postmaster is killed recovers in place, although a statement computes', async () => {
    const primary = await cluster.settled();
    const { postmasterId } = primary;
    const takeovers = await primary.metric('takeovers_total');
    await startComputing(primary);
    process.kill(postmasterId, 'SIGKILL');
    await eventually('it starts again', () => primary.postmasterId !== postmasterId);
    assert.equal(await cluster.settled(), primary);
    assert.equal(await primary.metric('takeovers_total'), takeovers);
  });

  test('PG5 a primary that recovers less WAL than the log has does not go on', {
    skip: skipLong,
  }, async () => {
    const primary = await cluster.settled();
    const rebuilds = await primary.metric('rebuilds_total');
    await valueAt(primary.url, 'checkpoint');
    await valueAt(primary.url, "create table fragile as select 'a rare text' as note");
    const segment = await valueAt(primary.url, 'select pg_walfile_name(pg_current_wal_lsn())');
    const path = primary.pathOf(`server/data/pg_wal/${segment}`);
    const wal = readFileSync(path);
    wal.write('X', wal.lastIndexOf('a rare text'));
    writeFileSync(path, wal);
    await killBackend(primary);
    assert.equal(await valueAt((await cluster.settled()).url, 'table fragile'), 'a rare text');
    assert.match(primary.log(), /has recovered its WAL only to/);
    assert.equal(await primary.metric('rebuilds_total'), rebuilds + 1);
  });

  test('PG1 PG10 a primary that is cut off ends its locks, and its numbers are not given again', async () => {
    const old = await cluster.settled();
    await valueAt(old.url, 'create sequence ids');
    const holder = await sessionAfter('select pg_advisory_lock(1)', old.url);
    const ended = assert.rejects(holder.next(), { code: '57P01' });
    // The open transaction logs the next 32 numbers too.
    await sessionAfter("begin; select nextval('ids')", old.url);
    const number = Number(await valueAt(old.url, "select nextval('ids')"));
    const transactionId = await (await sessionAfter('begin', old.url)).value('select pg_current_xact_id()');
    cluster.network.cut(old.id);
    try {
      const next = await cluster.primary(cluster.others(old));
      assert.ok(Number(await valueAt(next.url, "select nextval('ids')")) > number);
      for (let count = 0; count < 3; count++) await valueAt(next.url, 'select pg_current_xact_id()');
      assert.equal(await valueAt(next.url, `select pg_xact_status('${transactionId}')`), 'aborted');
      await eventually('the lock ends', () => holder.stream.destroyed);
      await ended;
      await eventually('the log says why', () => old.log().includes('ended 1 sessions with advisory locks'));
    } finally {
      cluster.network.heal();
    }
  });

  test('PG10 a subscription confirms nothing to its publisher that a fail-over takes back', {
    skip: skipLong,
  }, async (context) => {
    const source = await PostgresCluster.prepare({
      memberCount: 1,
      extraFlags: ['--postgres-settings=wal_level=logical'],
    });
    context.after(() => source.destroy());
    const { url, port } = await source.start();
    const old = await cluster.settled();
    await valueAt(
      url,
      "create table orders (id int); create publication orders for table orders; create role reader superuser login password 'pw'",
    );
    await valueAt(url, 'insert into orders values (1)');
    await valueAt(old.url, 'create table orders (id int)');
    await valueAt(
      old.url,
      `create subscription orders connection 'postgres://reader:pw@127.0.0.1:${port}/postgres' publication orders`,
    );
    await eventually('it is ready', () =>
      valueAt(old.url, "select 1 from pg_subscription_rel where srsubstate = 'r'"),
    );
    await eventually('it waits', () =>
      valueAt(old.url, "select 1 from pg_subscription where subsynccommit = 'on'"),
    );
    cluster.network.cut(old.id);
    await valueAt(url, 'insert into orders values (2)');
    const next = await cluster.primary(cluster.others(old)).finally(() => cluster.network.heal());
    await valueAt(url, 'insert into orders values (3)');
    await eventually('the last order', () => valueAt(next.url, 'select 1 from orders where id = 3'));
    assert.equal(await valueAt(next.url, 'select count(*) from orders'), '3');
    await valueAt(next.url, 'drop subscription orders');
  });

  test('PG10 a primary without a quorum gives up its sessions, workers and role, and resumes without a rebuild', {
    skip: skipLong,
  }, async () => {
    const primary = await cluster.settled();
    const rebuilds = await primary.metric('rebuilds_total');
    const listener = await sessionAfter('listen jobs', primary.url);
    const others = cluster.others(primary);
    for (const other of others) await other.kill();
    await assert.rejects(listener.next(), { code: '57P01' });
    assert.equal(await primary.metric('role{role="primary"}'), 0);
    await eventually('the status says why', async () => {
      const { stdout } = await execute(process.execPath, [
        SYNOD_JS,
        'postgres',
        'status',
        '--url',
        primary.url,
      ]).catch((error) => error);
      return /recovering.*no quorum/.test(stdout);
    });
    const inside = await behindGate(primary);
    assert.equal(await inside.value('show max_logical_replication_workers'), '0');
    inside.close();
    await cluster.start();
    assert.equal(await valueAt(cluster.url, 'show max_logical_replication_workers'), '4');
    assert.equal(await primary.metric('rebuilds_total'), rebuilds);
  });
});
