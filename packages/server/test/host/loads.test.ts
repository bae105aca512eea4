/** The load of a process with a further thread, in its metrics and its health. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { Admission } from '../../src/base/admission/admission.ts';
import { HealthChecks } from '../../src/host/health.ts';
import { Loads } from '../../src/host/loads.ts';

test('refusals of all threads are counted, and health warns of them for a minute', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const [admission, ofThread] = [new Admission(), new Admission()];
  const [metrics, checks] = [new MetricFamilies(), new HealthChecks()];
  const connections = { refusedCount: 0 };
  const own = { admission, metrics, checks, passwords: { pace: {} }, listeners: { connections } };
  const loads = new Loads({ ...own, tasks: new Tasks(NODE_RUNTIME, { warn: assert.fail }) } as never);
  loads.add('second', { figures: async () => ofThread.figures, load: async () => ofThread.load() });
  const down = () => Promise.reject(new Error('down'));
  loads.add('third', { figures: down, load: down });
  const problems = async () => (await checks.ofMember[0]!(false)).map(({ problem }) => problem);
  const pass = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left -= 10) {
      t.mock.timers.tick(10_000);
      await nextTurn();
    }
  };
  assert.deepEqual(await problems(), []);

  for (const one of [admission, ofThread, ofThread]) one.begin({ name: 'list' }, '10.0.0.1').refuse();
  connections.refusedCount++;
  const [refusals] = await metrics.collect('synod_admission_refusals_total');
  assert.deepEqual(
    refusals!.values.filter(({ value }) => value > 0),
    [
      { labels: { reason: 'busy' }, value: 1 },
      { labels: { reason: 'busy', thread: 'second' }, value: 2 },
    ],
  );
  assert.match([...(await metrics.page())].join(''), /refusals_total\{reason="busy",thread="second"\} 2\n/);
  assert.equal((await loads.tables()).length, 2);
  await pass(60);
  assert.deepEqual(await problems(), [
    'It has refused 3 requests in the last minute.',
    'It has refused 1 connection in the last minute.',
  ]);
  await pass(10);
  assert.deepEqual(await problems(), []);
});
