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
import { behindGate, killBackend, whilePaused } from './faults.ts';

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
    cluster = await PostgresCluster.prepare({ isCuttable: true });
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

  test('PG9 a primary whose backend is killed recovers in place, and gives no answer from before', async () => {
    const primary = await cluster.settled();
    const counts = (): Promise<number[]> =>
      Promise.all(['rebuilds_total', 'takeovers_total'].map((name) => primary.metric(name)));
    const before = await counts();
    const writer = await sessionAfter("create table notes as select 'answered' as note", primary.url);
    const inside = await behindGate(primary);
    const flushers = await inside.query(
      "select pid from pg_stat_activity where backend_type = 'walwriter' or query = 'execute probe'",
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
      assert.match(old.log(), /ended 1 sessions with advisory locks/);
    } finally {
      cluster.network.heal();
    }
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
