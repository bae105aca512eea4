/** Although Prometheus's library is loaded in parts, a member reports all of its metrics about the process. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectDefaultMetrics, Registry } from 'prom-client';
import { ProcessFamilies } from '../../src/base/metrics/process-families.ts';
import { addProcessMetrics } from '../../src/base/metrics/process-metrics.ts';

test('all names and types of Prometheus’s library are present', () => {
  const whole = new Registry();
  collectDefaultMetrics({ register: whole });
  const families = new ProcessFamilies();
  addProcessMetrics(families);
  const kinds = (registry: Registry): string[] =>
    registry.getMetricsAsArray().map((metric) => {
      const { name, type } = metric as unknown as { readonly name: string; readonly type: string };
      return `${name} ${type}`;
    });
  const told = new Set(kinds(families.registry));
  assert.ok(kinds(whole).length >= 20);
  assert.deepEqual(
    kinds(whole).filter((kind) => !told.has(kind)),
    [],
  );
});

test('processor time counts from the start of the process, not from the creation of the metrics', async () => {
  const families = new ProcessFamilies();
  addProcessMetrics(families);
  const { user } = process.cpuUsage();
  const page = await families.registry.metrics();
  const told = Number(/^process_cpu_user_seconds_total (\S+)$/m.exec(page)?.[1]);
  assert.ok(told >= user / 1e6, `${told} s, and the process had used ${user} µs`);
});
