/** The rows of a worker on its member's page. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricFamilies } from '@synod/runtime/metrics/families.ts';

test('another process writes its rows in steps, and they join the family of the same name', async () => {
  const [member, worker] = [new MetricFamilies(), new MetricFamilies()];
  const queues = Array.from({ length: 2_000 }, (_, at) => `q${at}`);
  member.gauges('messages', 'Messages.', () => [[{ queue: 'own' }, 1]]);
  worker.gauges('messages', 'Messages.', () => queues.map((queue) => [{ queue }, 2]));
  let stepCount = 0;
  member.include(
    { worker: '1' },
    {
      collect: (name) => worker.collect(name),
      async written(labels) {
        const steps = await worker.written(labels);
        for (let step = steps.next(); ; step = steps.next(), stepCount++) if (step.done) return step.value;
      },
    },
  );
  assert.deepEqual([...(await member.page())].join('').split('\n'), [
    '# HELP messages Messages.',
    '# TYPE messages gauge',
    'messages{queue="own"} 1',
    ...queues.map((queue) => `messages{queue="${queue}",worker="1"} 2`),
    '',
  ]);
  assert.ok(stepCount > 1);
  assert.deepEqual((await member.collect('messages'))[0]?.values[1]?.labels, { queue: 'q0', worker: '1' });
});
