/** Lasting tasks and single attempts, on a fake clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AssertionFailure } from '@synod/consensus';
import { bestEffort, Tasks } from '../../src/waiting/tasks.ts';
import { fakeClock, WALL_CLOCK_START_MS as START_MS } from './fake-clock.ts';

function setUp() {
  const clock = fakeClock();
  const warnings: string[] = [];
  const log = { warn: (message: string) => void warnings.push(message) };
  return { ...clock, log, warnings, tasks: new Tasks(clock, log) };
}

test('`repeat` runs now and after drawn pauses, and `every` keeps its rate', async () => {
  const { tasks, sleep, pass, nowMs } = setUp();
  const begun = { repeat: [] as number[], every: [] as number[] };
  for (const way of ['repeat', 'every'] as const)
    tasks[way](way, 100, () => {
      begun[way].push(nowMs());
      return sleep(120);
    });
  await pass(300);
  assert.deepEqual(begun, { repeat: [0, 270], every: [100, 200, 300] });
});

test('a task keeps its last success and its last error, and logs an error once while it lasts', async () => {
  const { tasks, pass, warnings } = setUp();
  const errors = ['full', 'full', 'gone', undefined, 'gone', undefined];
  tasks.every('save', 10, () => {
    const message = errors.shift();
    if (message !== undefined) throw new Error(message);
  });
  assert.deepEqual(await tasks.list(), [{ task: 'save' }]);
  await pass(30);
  assert.deepEqual([...tasks.troubles], [['save', 'gone']]);
  await pass(30);
  assert.equal(tasks.troubles.size, 0);
  assert.deepEqual(warnings, ['could not save: full', 'could not save: gone', 'could not save: gone']);
  const lastError = { message: 'gone', atMs: START_MS + 50 };
  assert.deepEqual(await tasks.list(), [
    { task: 'save', runningSinceMs: undefined, lastSuccessMs: START_MS + 60, lastError },
  ]);
});

test('a stop leaves no timer, even of a run under way, whose failure is not logged', async () => {
  const { tasks, sleep, pass, timers, warnings } = setUp();
  let runs = 0;
  tasks.repeat('pausing', 100, () => runs++);
  tasks.repeat('running', 100, () => sleep(20).then(() => assert.fail('closed')));
  tasks.every('waiting', 100, () => runs++);
  await pass(10);
  tasks.stop();
  tasks.repeat('late', 100, () => runs++);
  tasks.every('late', 100, () => runs++);
  await pass(10);
  assert.deepEqual([runs, timers.size, warnings], [1, 0, []]);
});

test('one task ends alone, also from within its run', async () => {
  const { tasks, pass, timers } = setUp();
  const end = tasks.every('twin', 10, () => end());
  tasks.every('twin', 10, () => {});
  await pass(50);
  assert.deepEqual([(await tasks.list()).length, timers.size], [1, 1]);
});

test('a run that hangs shows, although later runs of its task end', async () => {
  const { tasks, sleep, pass } = setUp();
  const lengthsMs = [35, 1, 100];
  tasks.every('save', 10, () => sleep(lengthsMs.shift() ?? 1));
  await pass(25);
  assert.equal((await tasks.list())[0]!.runningSinceMs, START_MS + 10);
  await pass(30);
  assert.equal((await tasks.list())[0]!.runningSinceMs, START_MS + 30);
});

test('a task that has ended leaves no trouble, even of a run under way', async () => {
  const { tasks, sleep, pass } = setUp();
  const end = tasks.every('save', 10, () => sleep(5).then(() => assert.fail('closed')));
  await pass(22);
  assert.equal(tasks.troubles.size, 1);
  end();
  await pass(10);
  assert.equal(tasks.troubles.size, 0);
});

test('a failed assertion in a task stops the member', async () => {
  const { tasks, pass, crashes, warnings } = setUp();
  const bug = new AssertionFailure('a bug');
  tasks.repeat('one', 100, () => Promise.reject(bug));
  tasks.every('other', 100, () => Promise.reject(bug));
  await pass(100);
  assert.deepEqual([crashes, warnings], [[bug, bug], []]);
});

test('a tracked run keeps its outcome, and shows while it hangs', async () => {
  const { tasks, pass, warnings } = setUp();
  assert.equal(await tasks.track('copy', () => 7), 7);
  await assert.rejects(
    tasks.track('copy', () => assert.fail('refused')),
    /refused/,
  );
  await pass(5);
  void tasks.track('copy', () => new Promise(() => {}));
  tasks.others.push(
    async () => undefined,
    async () => [{ task: 'elsewhere' }],
  );
  const lastError = { message: 'refused', atMs: START_MS };
  assert.deepEqual(await tasks.list(), [
    { task: 'copy', runningSinceMs: START_MS + 5, lastSuccessMs: START_MS, lastError },
    { task: 'elsewhere' },
  ]);
  assert.deepEqual(warnings, []);
});

test('`bestEffort` logs a failure, and passes on a result or a failed assertion', async () => {
  const { log, warnings } = setUp();
  assert.equal(await bestEffort(log, 'count', Promise.resolve(7)), 7);
  assert.equal(await bestEffort(log, 'save', Promise.reject(new Error('full'))), undefined);
  await assert.rejects(bestEffort(log, 'save', Promise.reject(new AssertionFailure('a bug'))), /a bug/);
  assert.deepEqual(warnings, ['could not save: full']);
});
