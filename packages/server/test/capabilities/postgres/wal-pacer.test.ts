/** The pacer with a real process and its real shell. No pause ends by its length. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, type TestContext, test } from 'node:test';
import { PACING } from '@synod/coordination/postgres/limits.ts';
import { until } from '@synod/network/test/until.ts';
import { WalPacer } from '../../../src/capabilities/postgres/replication/wal-pacer.ts';
import { WalWriters } from '../../../src/capabilities/postgres/replication/wal-writers.ts';

const BACKLOG_LSN = 2 * PACING.writersBytes;

async function pausedWriter(context: TestContext) {
  const limits = { ...PACING };
  Object.assign(PACING, { pauseMsMax: Number.POSITIVE_INFINITY });
  const writer = spawn('sleep', ['600'], { stdio: 'ignore' });
  const connection = { query: async () => [['0/0', String(writer.pid), '', 't', 't', ':']], close() {} };
  const server = {
    directory: { programs: {} },
    withConnection: (work: (opened: object) => Promise<void>) => work(connection),
  };
  const reign = { acceptedLsn: 1, isInDoubt: false };
  const pacer = new WalPacer(server as never, reign as never, () => reign.isInDoubt);
  context.after(() => {
    Object.assign(PACING, limits);
    pacer.close();
    writer.kill('SIGKILL');
  });
  pacer.sawFlushed(BACKLOG_LSN);
  const isPaused = () => /^State:\s+T/m.test(readFileSync(`/proc/${writer.pid}/status`, 'utf8'));
  await until('the writer is paused', isPaused);
  return { pacer, reign, writer, resumed: () => until('the writer runs', () => !isPaused()) };
}

describe('a paused writer', { skip: process.platform !== 'linux' }, () => {
  test('runs again when the log has caught up', async (context) => {
    const { reign, resumed } = await pausedWriter(context);
    reign.acceptedLsn = BACKLOG_LSN;
    await resumed();
  });

  test('runs again when the pacer closes', async (context) => {
    const { pacer, resumed } = await pausedWriter(context);
    pacer.close();
    await resumed();
  });

  test("runs again when the pacer's shell is killed", async (context) => {
    const { resumed } = await pausedWriter(context);
    const children = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').trim().split(' ');
    for (const id of children)
      if (readFileSync(`/proc/${id}/cmdline`, 'utf8').includes('synod-pacer'))
        process.kill(Number(id), 'SIGKILL');
    await resumed();
  });

  test('PG10 can be ended when the quorum is in doubt', async (context) => {
    const { reign, writer } = await pausedWriter(context);
    writer.kill('SIGTERM');
    reign.isInDoubt = true;
    await until('the writer ends', () => writer.signalCode);
  });
});

test('a pacer without a connection is a problem for as long as the backlog lasts', async () => {
  const server = { withConnection: () => Promise.reject(new Error('too many clients')) };
  const reign = { acceptedLsn: 1 };
  const pacer = new WalPacer(server as never, reign as never, () => false);
  pacer.sawFlushed(BACKLOG_LSN);
  assert.match(await until('it fails', () => pacer.problem), /cannot be slowed: too many clients/);
  reign.acceptedLsn = BACKLOG_LSN;
  assert.equal(pacer.problem, undefined);
});

/** Long statements without a transaction id, by process: what each waits for. */
const sample = (lsn: string, waits: Record<string, string>, start = 'noon'): string[][] =>
  Object.entries(waits).map(([id, wait]) => [lsn, id, start, 't', 'f', wait]);

test('a statement without a transaction id counts as a writer from its first write of WAL to its end', () => {
  const writers = new WalWriters();
  writers.see(
    sample('0/0', { scan: 'IO:WalWrite', reader: 'IO:DataFileRead', queued: 'LWLock:WALWrite' }),
    0,
  );
  writers.see(sample('0/0', { scan: ':', reader: ':' }), 1);
  assert.deepEqual(writers.ids, ['scan']);
  writers.see(sample('0/0', { scan: ':' }, 'later'), 2);
  assert.deepEqual(writers.ids, []);
});

test('WAL that keeps growing without a known writer counts against all statements that work', () => {
  const writers = new WalWriters();
  const idsAt = (lsn: string, nowMs: number) => {
    writers.see(sample(lsn, { busy: ':', vacuum: 'Timeout:VacuumDelay', asleep: 'Timeout:PgSleep' }), nowMs);
    return writers.ids;
  };
  idsAt('0/0', 0);
  assert.deepEqual(idsAt('1/0', PACING.hiddenMs), []);
  writers.knownOnesRun();
  assert.deepEqual(idsAt('2/0', 2 * PACING.hiddenMs), []);
  assert.deepEqual(idsAt('2/0', 4 * PACING.hiddenMs), []);
  assert.deepEqual(idsAt('3/0', 4 * PACING.hiddenMs), ['busy', 'vacuum']);
});

test('a paused process is in the way if it shows a lock, and all are if another one stays blocked', () => {
  const writers = new WalWriters();
  const inTheWayAt = (nowMs: number, lsn = '0/0') => {
    writers.see(sample(lsn, { a: 'IO:WALWrite', b: ':', other: 'LWLock:WALInsert' }), nowMs);
    return writers.inTheWay(['a', 'b'], nowMs);
  };
  assert.deepEqual(inTheWayAt(0), ['a']);
  assert.deepEqual(inTheWayAt(PACING.blockedMs + 1), ['a', 'b']);
  assert.deepEqual(inTheWayAt(PACING.blockedMs + 2, '1/0'), [], 'their WAL is bounded');
});
