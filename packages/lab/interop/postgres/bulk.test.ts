/** One statement that writes WAL much faster than the log accepts it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  connect,
  eventually,
  isAlive,
  PostgresCluster,
  SUITE_TIMEOUT_MS,
  skipLong,
  valueAt,
} from './cluster.ts';

/** Writes 300 MB. Returns how many of them the log has lacked at most. `limit i` makes each row read the slot anew. */
const flood = (hasTransactionId: boolean): string => `select max(
    pg_logical_emit_message(${hasTransactionId}, '', repeat('x', 50000) || md5(repeat('y', 50000) || i))
    - (select (pg_get_replication_slots()).restart_lsn limit i)
  ) / 1e6 from generate_series(1, 6000) i`;

test('a long statement stays close to the log, and no process stays paused', {
  skip: skipLong,
  timeout: SUITE_TIMEOUT_MS,
}, async (context) => {
  const cluster = await PostgresCluster.prepare();
  context.after(() => cluster.destroy());
  const primary = await cluster.start();
  for (const hasTransactionId of [true, false]) {
    const aheadMegabytes = Number(await valueAt(primary.url, flood(hasTransactionId)));
    context.diagnostic(`${aheadMegabytes} MB ahead`);
    assert.ok(aheadMegabytes > 0 && aheadMegabytes < 100, `it was ${aheadMegabytes} MB ahead`);
  }

  const session = await connect(primary.url);
  const id = Number(await session.value('select pg_backend_pid()'));
  const isPaused = () => isAlive(id) && /^State:\s+T/m.test(readFileSync(`/proc/${id}/status`, 'utf8'));
  const flooding = assert.rejects(session.query(flood(true)));
  await eventually('the statement is paused', isPaused);
  for (const parent of [primary.processId!, primary.postmasterId]) process.kill(parent, 'SIGKILL');
  await flooding;
  await eventually('its process runs again', () => !isPaused());
});
