/** PostgreSQL under faults: no client is told what a quorum lacks, and all that a client was told stays (docs/internals/spec/postgres.md). */
import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { connect as connectSocket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { int32, message, OPENING } from '../../../server/src/capabilities/postgres/wire/messages.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { removeData } from '../../harness/remove-data.ts';
import { Bank } from './bank.ts';
import {
  connect,
  eventually,
  execute,
  PostgresCluster,
  SUITE_TIMEOUT_MS,
  skip,
  skipLong,
  valueAt,
} from './cluster.ts';
import { behindGate, FAULTS, senderOf, whilePaused } from './faults.ts';

const outcomeOf = (answer: Promise<unknown>): Promise<string> =>
  answer.then(
    () => 'answered',
    ({ code }) => code,
  );

describe('PostgreSQL under faults', { skip, timeout: SUITE_TIMEOUT_MS }, () => {
  let cluster: PostgresCluster;
  let bank: Bank;
  before(async () => {
    cluster = await PostgresCluster.prepare({ isCuttable: true });
    await cluster.start();
    bank = new Bank(cluster);
    await bank.create();
    await valueAt(cluster.url, 'create table marks (name text primary key)');
  });
  after(() => cluster.destroy());

  test('PG1 a commit that the log lacks is not answered and not seen, however it got past PostgreSQL’s own wait', async () => {
    const primary = await cluster.settled();
    const open = (): Promise<SqlConnection> => connect(primary.url);
    const [hasty, cancelled, reader, clasher, listener, inside] = await Promise.all([
      open(),
      open(),
      open(),
      open(),
      open(),
      behindGate(primary),
    ]);
    await listener.query('listen news');
    const sender = await senderOf(primary);
    process.kill(sender, 'SIGSTOP');
    const outcomes = [
      outcomeOf(listener.next()),
      outcomeOf(
        hasty.query(
          "select set_config('synchronous_commit', 'off', false); insert into marks values ('hasty'); notify news",
        ),
      ),
      outcomeOf(
        cancelled.query(
          "set synchronous_commit = on; set client_min_messages = error; insert into marks values ('cancelled')",
        ),
      ),
    ];
    await eventually('the commit waits', () =>
      inside.value("select 1 from pg_stat_activity where wait_event = 'SyncRep'"),
    );
    await connectSocket(primary.port, '127.0.0.1')
      .end(message('', int32(OPENING.cancel), Buffer.from(cancelled.cancelKey, 'hex')))
      .toArray();
    await eventually(
      'PostgreSQL shows both',
      async () => (await inside.value('select count(*) from marks')) === '2',
    );
    outcomes.push(
      outcomeOf(reader.query('table marks')),
      outcomeOf(clasher.query("insert into marks values ('hasty')")),
    );
    const answered =
      "select count(*) from pg_stat_activity where usename = 'postgres' and state = 'idle' and query like '%marks%'";
    await eventually('PostgreSQL has answered all', async () => (await inside.value(answered)) === '4');
    // This passes the quorum after the answers, so they have had their chance.
    await primary.isHealthy();
    process.kill(sender, 'SIGKILL');
    assert.deepEqual(await Promise.all(outcomes), ['57P01', '08007', '08007', '08007', '08007']);
    // The primary recovers, and may still commit them.
    await valueAt((await cluster.settled()).url, 'truncate marks');
  });

  test('PG14 an open transaction is answered while the tap stands still, until it takes a number from a sequence', async (context) => {
    const primary = await cluster.settled();
    await valueAt(primary.url, "create sequence numbers; insert into marks values ('first page')");
    if (/memory cannot be read: E(ACCES|PERM)/.test(primary.log()))
      return context.skip('the system forbids the lookout');
    const session = await connect(primary.url);
    const sender = await senderOf(primary);
    const isAnswered = (answer: Promise<unknown>): Promise<boolean> =>
      Promise.race([answer.then(() => true), sleep(500, false)]);
    let hasLeaked = false;
    // The member's own regular probe waits for all WAL, and may come in between.
    await eventually('answers without the tap', async () => {
      await session.query('rollback; alter sequence numbers restart; commit; begin');
      const { isQuick, last } = await whilePaused([sender], async () => {
        const written = session.query("insert into marks values ('open'); table marks");
        if (!(await isAnswered(written))) return { isQuick: false, last: written };
        const number = session.query("select nextval('numbers')");
        hasLeaked = await isAnswered(number);
        return { isQuick: true, last: number };
      });
      await last;
      return isQuick;
    });
    await session.query('rollback; truncate marks');
    session.close();
    assert.equal(hasLeaked, false);
  });

  test('PG2 a primary that is cut off serves no stale read', async () => {
    const old = await cluster.settled();
    const [reader, inside] = await Promise.all([connect(old.url), behindGate(old)]);
    cluster.network.cut(old.id);
    const next = await cluster.settled(cluster.others(old));
    await valueAt(next.url, "insert into marks values ('new')");
    const outcome = outcomeOf(reader.query('table marks'));
    await eventually('PostgreSQL has answered', () =>
      inside.value("select 1 from pg_stat_activity where state = 'idle' and query = 'table marks'"),
    );
    cluster.network.heal();
    assert.equal(await outcome, '08007');
    assert.equal(await eventually('a read', () => valueAt(old.url, 'table marks')), 'new');
  });

  test('the sessions through a member that is cut off end at both sides, and release their locks', {
    skip: skipLong,
  }, async () => {
    const primary = await cluster.settled();
    const entry = cluster.others(primary)[0]!;
    const holder = await connect(entry.url);
    await holder.query('begin; lock table marks');
    cluster.network.cut(entry.id);
    try {
      await valueAt(primary.url, "set lock_timeout = '40s'; table marks");
      assert.equal(await outcomeOf(holder.next()), '57P01');
    } finally {
      cluster.network.heal();
    }
  });

  test('PG1 without a quorum commits wait, and then clients and the log say why', {
    skip: skipLong,
  }, async () => {
    const primary = await cluster.settled();
    const writer = await connect(primary.url);
    await whilePaused(
      cluster.others(primary).map(({ processId }) => processId),
      async () => {
        await assert.rejects(
          writer.query("insert into marks values ('alone')"),
          /no quorum.*may or may not take effect/,
        );
        await assert.rejects(valueAt(primary.readUrl, 'table marks'), /no quorum/);
        assert.match(primary.log(), /no quorum confirms PostgreSQL's answers/);
      },
    );
  });

  for (const [name, fault] of Object.entries(FAULTS))
    test(`PG3 no transfer is lost when ${name}`, {
      skip: !/promotion|delayed/.test(name) && skipLong,
    }, async () => {
      await bank.during(async () => {
        await fault(cluster, await cluster.settled());
        await cluster.start();
      });
      await bank.verify();
    });

  test('answers go on when the probe is ended and clients take all connections', async (context) => {
    const primary = await cluster.settled();
    const client = await connect(primary.url);
    const sessions = [client];
    context.after(() => {
      for (const session of sessions) session.close();
    });
    const fill = (): Promise<void> =>
      assert.rejects(async () => {
        for (;;) sessions.push(await behindGate(primary));
      }, /too many clients/);
    await fill();
    await sessions[1]!.query(
      "select pg_terminate_backend(pid, 60000) from pg_stat_activity where application_name like 'synod_member%'",
    );
    await fill();
    assert.equal(await client.value('select 1'), '1');
  });

  test('a standby whose readers hold all connections takes over at its first attempt', {
    skip: skipLong,
  }, async () => {
    const old = await cluster.settled();
    const standbys = cluster.others(old);
    const logLengths = standbys.map((standby) => standby.log().length);
    const readers: SqlConnection[] = [];
    for (const { readUrl } of standbys)
      await assert.rejects(async () => {
        for (;;) {
          const reader = await connect(readUrl);
          readers.push(reader);
          // A busy session does not notice that its client has gone.
          reader.query('select pg_sleep(600)').catch(() => {});
        }
      }, /too many clients/);
    await old.kill();
    const next = await cluster.primary(standbys);
    for (const [at, standby] of standbys.entries())
      assert.doesNotMatch(standby.log().slice(logLengths[at]), /starts PostgreSQL again: sorry/);
    for (const reader of readers) reader.close();
    await standbys.find((standby) => standby !== next)!.stop();
    await cluster.start();
  });

  test('a PostgreSQL that hangs is replaced', { skip: skipLong }, async () => {
    const primary = await cluster.settled();
    await bank.during(async () =>
      whilePaused([await senderOf(primary)], () => cluster.settled(cluster.others(primary))),
    );
    await eventually('the log says why', () => primary.log().includes('does not send its WAL'));
    await bank.verify();
  });

  test('a primary whose main process hangs is replaced, although its sessions work', {
    skip: skipLong,
  }, async () => {
    const primary = await cluster.settled();
    await bank.during(() =>
      whilePaused([primary.postmasterId], async () => {
        await eventually('health says so', async () =>
          /does not answer new connections/.test(
            await (await fetch(`${primary.clientUrl}/health/cluster`)).text(),
          ),
        );
        await cluster.primary(cluster.others(primary));
      }),
    );
    assert.match(primary.log(), /takes no connections/);
    await bank.verify();
  });

  test('a primary whose files are removed is replaced, and builds them again', {
    skip: skipLong,
  }, async () => {
    const primary = await cluster.settled();
    await bank.during(async () => {
      await removeData(primary.pathOf('server/data'));
      await cluster.primary(cluster.others(primary));
    });
    await bank.verify();
  });

  test('a standby whose WAL and lock file are empty starts again by itself', { skip: skipLong }, async () => {
    const standby = cluster.others(await cluster.settled())[0]!;
    await standby.stop();
    for (const path of [
      ...globSync(standby.pathOf('server/data/pg_wal/0*')),
      standby.pathOf('server/data/postmaster.pid'),
    ])
      writeFileSync(path, '');
    await bank.during(() => cluster.start());
    await bank.verify();
  });

  test('PG4 planted bug: the checks find a deposed primary that comes back with its old files', {
    skip: skipLong,
  }, async () => {
    const old = await cluster.settled();
    const mark = readFileSync(cluster.others(old)[0]!.pathOf('server/trusted'));
    // A later vacuum or hint bit at the next primary would log whole pages, which repair the damage.
    await valueAt(old.url, 'vacuum (freeze, analyze) accounts');
    await valueAt(old.url, 'checkpoint');
    const control = readFileSync(old.pathOf('server/data/global/pg_control'));
    const inside = await behindGate(old);
    cluster.network.cut(old.id);
    await inside.query('update accounts set balance = 0');
    // Frozen rows are visible whatever becomes of their transaction's id. The first checkpoint lets them freeze.
    for (const sql of ['checkpoint', 'vacuum (freeze) accounts', 'checkpoint']) await inside.query(sql);
    const next = await cluster.settled(cluster.others(old));
    await old.kill();
    await inside.stream.toArray().catch(() => {});
    cluster.network.heal();
    await valueAt(next.url, 'create table filler as select generate_series(1, 50000)');
    const timeline = await valueAt(next.url, 'select left(pg_walfile_name(pg_current_wal_lsn()), 8)');
    // The worst case, in which PostgreSQL notices nothing: pages were written without a checkpoint, and the new WAL is there.
    writeFileSync(old.pathOf('server/data/global/pg_control'), control);
    await execute('cp', [
      '-a',
      ...globSync(next.pathOf(`server/data/pg_wal/${timeline}*`)),
      old.pathOf('server/data/pg_wal'),
    ]);
    writeFileSync(old.pathOf('server/trusted'), mark);
    await cluster.start();
    assert.equal(await old.metric('rebuilds_total'), 0);
    await assert.rejects(bank.verify(), new RegExp(`${old.name} differs from the primary`));
  });
});
