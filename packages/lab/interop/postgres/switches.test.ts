/** Reading PostgreSQL's memory and pausing its processes, each switched off and on. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { PACING } from '@synod/coordination/postgres/limits.ts';
import { parseLsn } from '@synod/coordination/postgres/log/positions.ts';
import { WalPacer } from '../../../server/src/capabilities/postgres/replication/wal-pacer.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import {
  connect,
  eventually,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skip,
  valueAt,
} from './cluster.ts';
import { behindGate } from './faults.ts';

const load = (megabytes: number): string =>
  `select count(pg_logical_emit_message(true, '', repeat('x', 50000))) from generate_series(1, ${megabytes * 20})`;
const isPaused = (id: string): boolean => /^State:\s+T/m.test(readFileSync(`/proc/${id}/status`, 'utf8'));

let cluster: PostgresCluster;
let member: PostgresMember;

/** Sends the statement on a session of its own. */
async function running(sql: string) {
  const session = await connect(member.url);
  const id = await session.value('select pg_backend_pid()');
  return {
    id,
    ended: session.query(sql).then(
      () => session.close(),
      () => {},
    ),
  };
}

async function answersWaitForTheLog(): Promise<void> {
  const sql = "set synchronous_commit = off; select pg_logical_emit_message(true, '', '')";
  for (let count = 0; count < 5; count++)
    assert.ok(parseLsn(await valueAt(member.url, sql)) < (await member.metric('wal_position_bytes')));
}

describe('the tricks of the platform', { skip, timeout: SUITE_TIMEOUT_MS }, () => {
  before(async () => {
    cluster = await PostgresCluster.prepare({
      memberCount: 1,
      extraFlags: ['--postgres-read-memory=false', '--postgres-pause-writers=false'],
    });
    member = await cluster.start();
  });
  after(() => cluster.destroy());

  test('PG1 switched off, nothing is read or paused, and answers wait for the log', async () => {
    await answersWaitForTheLog();
    assert.equal(await member.metric('reads_memory'), 0);
    assert.doesNotMatch(member.log(), /memory cannot be read/);
    await valueAt(member.url, load(100));
    assert.equal(await member.metric('paused_statements_total'), 0);
  });

  test('a pacer whose log stands still pauses only the load, and outside the locks of the WAL', async (context) => {
    const limits = { ...PACING };
    Object.assign(PACING, { pauseMsMax: Infinity, nudgeBytes: Infinity, hiddenBytes: Infinity });
    context.after(() => Object.assign(PACING, limits));
    const writer = await behindGate(member);
    const withConnection = async (work: (connection: SqlConnection) => Promise<void>) => {
      const connection = await behindGate(member);
      await work(connection).finally(() => connection.close());
    };
    const readers = [
      await running('select pg_sleep(600)'),
      await running('do $$ begin loop end loop; end $$'),
    ];
    const server = { directory: { programs: {} }, withConnection };
    for (let round = 0; round < 6; round++) {
      const pacer = new WalPacer(server as never, { acceptedLsn: 1 } as never, () => false);
      context.after(() => pacer.close());
      pacer.sawFlushed(2 * PACING.writersBytes);
      const loader = await running(load(1_000));
      await eventually('the load is paused', () => isPaused(loader.id));
      let hasCommitted = false;
      void writer.query("select pg_logical_emit_message(true, '', '')").then(() => (hasCommitted = true));
      await eventually('another session commits', () => hasCommitted && isPaused(loader.id));
      assert.ok(!readers.some(({ id }) => isPaused(id)));
      await writer.query(`select pg_terminate_backend(${loader.id})`);
      pacer.close();
      await loader.ended;
    }
    for (const { id } of readers) await writer.query(`select pg_terminate_backend(${id})`);
    writer.close();
  });

  test('PG1 switched on, both are in use, and answers wait for the log', async (context) => {
    await member.stop();
    member.addFlags('--postgres-read-memory=true', '--postgres-pause-writers=true');
    await cluster.start();
    const outcome = await eventually('the member tries the memory', async () =>
      (await member.metric('reads_memory')) === 1
        ? 'read'
        : /memory cannot be read: .*/.exec(member.log())?.[0],
    );
    // The system may forbid the reading.
    assert.doesNotMatch(outcome, /not where Synod expects/);
    context.diagnostic(outcome);
    await answersWaitForTheLog();
    await eventually('a load is paused', async () => {
      await valueAt(member.url, load(100));
      return member.metric('paused_statements_total');
    });
  });
});
