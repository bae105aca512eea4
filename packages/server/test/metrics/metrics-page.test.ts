/** Compares docs/reference/metrics.md with the code and with etcd: each metric of etcd is served, or listed with the reason. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { connectedMetrics, metricWorld } from './metric-world.ts';
import { namesUnder } from './metrics-page.ts';

const etcdNames = readFileSync(new URL('wire/etcd-metrics.tsv', import.meta.url), 'utf8')
  .split('\n')
  .slice(1)
  .filter((line) => line !== '')
  .map((line) => line.split('\t')[0]!);

function served(): ReadonlyMap<string, { readonly type: string; readonly help: string }> {
  const metrics = connectedMetrics(metricWorld());
  const all = metrics.registry.getMetricsAsArray().map((metric) => {
    const { name, help, type } = metric as unknown as { name: string; help: string; type: string };
    return [name, { type: String(type), help }] as const;
  });
  return new Map(all.filter(([name]) => /^(etcd|grpc|os|synod)_/.test(name)));
}

test('the page lists exactly the metrics that are served, each with a help text', () => {
  const names = [...served().keys()].sort();
  assert.ok(names.length >= 90);
  assert.deepEqual([...namesUnder('Served')].sort(), names);
  for (const [name, { help }] of served()) assert.ok(help.endsWith('.'), name);
});

test('each metric of etcd is either served, or listed with an alternative', () => {
  assert.ok(etcdNames.length > 90);
  const known = served();
  const missing = etcdNames.filter((name) => !known.has(name)).sort();
  assert.deepEqual([...namesUnder('Not served')].sort(), missing);
});
