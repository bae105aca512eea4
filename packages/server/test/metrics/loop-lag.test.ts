/** The lag of the event loop on the metrics page. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { addLoopLag } from '../../src/base/metrics/loop-lag.ts';
import { ProcessFamilies } from '../../src/base/metrics/process-families.ts';

test('a blocked loop shows as lag, until the next scrape', async () => {
  const families = new ProcessFamilies();
  addLoopLag(families);
  const greatest = async (): Promise<number> =>
    Number(/^nodejs_eventloop_lag_max_seconds (.+)$/m.exec(await families.registry.metrics())![1]);
  // Timers fire in order, so the sampling one has fired before this one.
  await sleep(150);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
  await sleep(150);
  const [first, second] = await Promise.all([greatest(), greatest()]);
  assert.ok(first >= 0.29, `${first} s`);
  assert.equal(second, 0);
});
