/** The pacer with a real process and its real shell. No pause ends by its length. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, type TestContext, test } from 'node:test';
import { PACING } from '@synod/coordination/postgres/limits.ts';
import { until } from '@synod/network/test/until.ts';
import { WalPacer } from '../../../src/capabilities/postgres/replication/wal-pacer.ts';

async function pausedWriter(context: TestContext) {
  const limits = { ...PACING };
  Object.assign(PACING, { pauseMsMax: Number.POSITIVE_INFINITY });
  const writer = spawn('sleep', ['600'], { stdio: 'ignore' });
  const connection = { query: async () => [[String(writer.pid), 't']], close() {} };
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
  pacer.sawFlushed(PACING.allBytes);
  const isPaused = () => /^State:\s+T/m.test(readFileSync(`/proc/${writer.pid}/status`, 'utf8'));
  await until('the writer is paused', isPaused);
  return { pacer, reign, writer, resumed: () => until('the writer runs', () => !isPaused()) };
}

describe('a paused writer', { skip: process.platform !== 'linux' }, () => {
  test('runs again when the log has caught up', async (context) => {
    const { reign, resumed } = await pausedWriter(context);
    reign.acceptedLsn = PACING.allBytes;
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
  pacer.sawFlushed(PACING.allBytes);
  assert.match(await until('it fails', () => pacer.problem), /cannot be slowed: too many clients/);
  reign.acceptedLsn = PACING.allBytes;
  assert.equal(pacer.problem, undefined);
});
