/** One statement that writes WAL much faster than the log accepts it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { connect, eventually, PostgresCluster, SUITE_TIMEOUT_MS, skipLong, valueAt } from './cluster.ts';
import { flood, pausedFlood } from './faults.ts';

const NO_PACER =
  "select 1 from pg_stat_activity where query like 'select (select pg_current_wal_insert_lsn()), pid%' having count(*) = 0";

test('a long statement stays close to the log', {
  skip: skipLong,
  timeout: SUITE_TIMEOUT_MS,
}, async (context) => {
  const cluster = await PostgresCluster.prepare({ isCuttable: true });
  context.after(() => cluster.destroy());
  const primary = await cluster.start();
  for (const hasTransactionId of [true, false]) {
    const aheadMegabytes = Number(await valueAt(primary.url, flood(hasTransactionId)));
    context.diagnostic(`${aheadMegabytes} MB ahead`);
    assert.ok(aheadMegabytes > 0 && aheadMegabytes < 100, `it was ${aheadMegabytes} MB ahead`);
  }

  await context.test(
    'PG10 a paused holder of a lock ends, also when clients have filled max_wal_senders',
    async () => {
      const senders: SqlConnection[] = [];
      context.after(() => {
        for (const sender of senders) sender.close();
      });
      await eventually('the pacer has left', () => valueAt(primary.url, NO_PACER));
      await assert.rejects(async () => {
        for (;;) senders.push(await connect(primary.url, { replication: 'database' }));
      }, /max_wal_senders/);
      const holder = await connect(primary.url);
      await holder.query('select pg_advisory_lock(1)');
      const { errorCode } = await pausedFlood(holder);
      cluster.network.cut(primary.id);
      assert.equal(await errorCode, '08007');
      await eventually('the log says why', () =>
        primary.log().includes('ended 1 sessions with advisory locks'),
      );
    },
  );
});
