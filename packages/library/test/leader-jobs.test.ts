/** When a job of `whileLeader` starts and ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { LeaderJobs } from '../src/leader-jobs.ts';
import { libraryLog } from '../src/library-log.ts';

function scene() {
  let epoch: number | undefined;
  const reads: ((failure: string | undefined) => void)[] = [];
  const errors: string[] = [];
  const runs: ({ signal: AbortSignal } & PromiseWithResolvers<void>)[] = [];
  const jobs = new LeaderJobs({
    leadingEpoch: () => epoch,
    catchUp: (done) => reads.push(done),
    retryTicks: 2,
    log: libraryLog('a', { ...console, error: (line) => errors.push(line) }),
  });
  const stop = jobs.add((signal) => {
    runs.push({ signal, ...Promise.withResolvers<void>() });
    return runs.at(-1)!.promise;
  });
  const lead = (next: number | undefined): void => {
    epoch = next;
    jobs.review();
  };
  return {
    jobs,
    runs,
    errors,
    stop,
    lead,
    answer: (failure?: string) => setImmediate(reads.shift()!(failure)),
  };
}

test('a job waits until the leader has caught up in its present epoch', async () => {
  const { jobs, runs, lead, answer } = scene();
  lead(1);
  lead(2);
  await answer();
  await answer('timeout');
  jobs.tick();
  assert.equal(runs.length, 0);
  await answer();
  assert.equal(runs.length, 1);
});

test('a run that ignores its signal delays the next one', async () => {
  const { runs, errors, lead, answer } = scene();
  lead(1);
  await answer();
  lead(2);
  await answer();
  assert.deepEqual(
    runs.map(({ signal }) => signal.aborted),
    [true],
  );
  await setImmediate(runs[0]!.reject(runs[0]!.signal.reason));
  assert.deepEqual([runs.length, errors], [2, []]);
});

test('a job that throws runs again after a pause, and one that returns keeps its signal', async () => {
  const { jobs, runs, errors, stop, lead, answer } = scene();
  lead(1);
  await answer();
  await setImmediate(runs[0]!.reject(new Error('no mail')));
  assert.match(errors.join(), /`whileLeader` threw.*no mail/);
  jobs.tick();
  assert.equal(runs.length, 1);
  jobs.tick();
  await setImmediate(runs[1]!.resolve());
  assert.deepEqual(
    runs.map(({ signal }) => signal.aborted),
    [true, false],
  );
  await setImmediate(stop());
  assert.deepEqual(
    runs.map(({ signal }) => signal.aborted),
    [true, true],
  );
});
