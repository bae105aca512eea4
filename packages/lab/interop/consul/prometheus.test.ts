/**
 * Prometheus and dig follow three services at one member, while another member checks them. Debian 12 builds Prometheus without its
 * discovery for Consul, so that one reads SRV records. `PROMETHEUS=PATH` names a complete build, which then uses Consul's API.
 */
import assert from 'node:assert/strict';
import { execFile, spawn, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual, promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { CACHE } from '../../harness/paths.ts';
import { consulCluster, describeConsul } from './cluster.ts';

const COMPLETE_BUILD = process.env['PROMETHEUS'];
const DEBIAN_BUILD = join(CACHE, 'prometheus/usr/bin/prometheus');
const HOST = '127.0.0.1';
const NAMES = ['api', 'shop', 'web'];
/** Shorter than Prometheus' blocking queries, so a query that is not woken fails the test. */
const WAIT_MAX_MS = 90_000;

/** Prometheus asks only port 53 of the servers in /etc/resolv.conf, so the member gets a loopback address of its own. */
const DNS_HOST = `127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`;
const skip =
  spawnSync('unshare', ['--mount', 'true']).status !== 0 && 'needs root, for port 53 and a mount namespace';

const [webPort] = await freePorts(1);

describeConsul('Prometheus and dig', () => {
  const { port, cluster } = consulCluster((place) =>
    place === 1 && !skip ? [`--listen-dns-urls=dns://${DNS_HOST}:53`] : [`--consul-check-targets=${HOST}`],
  );

  test('find three services, and see one die and come back', { skip }, async (t) => {
    let alive = NAMES;
    for (const Name of NAMES) {
      const server = createServer((_, response) =>
        alive.includes(Name) ? response.end() : response.destroy(),
      );
      t.after(() => server.close());
      await once(server.listen(0, HOST), 'listening');
      const Port = (server.address() as AddressInfo).port;
      const body = JSON.stringify({ Name, Port, Check: { HTTP: `http://${HOST}:${Port}/`, Interval: '1s' } });
      assert.ok(
        (await fetch(`http://${HOST}:${port(0)}/v1/agent/service/register`, { method: 'PUT', body })).ok,
      );
    }
    startPrometheus(t, cluster().directory, port(1));
    await msUntil(targets, NAMES);
    for (const [event, names] of [
      ['died', ['api', 'shop']],
      ['came back', NAMES],
    ] as const) {
      alive = [...names];
      const [listedMs, digMs] = await Promise.all([
        // Prometheus passes what it has heard to its list only every 5 s.
        msUntil(targets, names),
        msUntil(dig, alive.includes('web') ? HOST : ''),
      ]);
      t.diagnostic(`${event}: Prometheus after ${listedMs} ms, dig after ${digMs} ms`);
    }
  });
});

function startPrometheus(t: TestContext, directory: string, consulPort: number): void {
  const file = join(directory, 'prometheus.yml');
  writeFileSync(file, `scrape_configs:\n  - job_name: services${discovery(consulPort)}\n`);
  const resolvers = join(directory, 'resolv.conf');
  writeFileSync(resolvers, `nameserver ${DNS_HOST}\n`);
  // Only this process sees the other file.
  const withResolvers = ['--mount', 'sh', '-c', 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolvers];
  const flags = [
    `--config.file=${file}`,
    `--storage.tsdb.path=${join(directory, 'prometheus')}`,
    `--web.listen-address=${HOST}:${webPort}`,
    '--log.level=error',
  ];
  const child = spawn('unshare', [...withResolvers, COMPLETE_BUILD ?? DEBIAN_BUILD, ...flags], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(child, 'close');
  t.after(async () => {
    child.kill('SIGKILL');
    await ended;
  });
}

function discovery(consulPort: number): string {
  if (COMPLETE_BUILD === undefined)
    return `
    dns_sd_configs: [{ names: [${NAMES.map((name) => `${name}.service.consul`)}], refresh_interval: 500ms }]
    relabel_configs: [{ source_labels: [__meta_dns_name], regex: "([a-z]+).*", target_label: service }]`;
  return `
    consul_sd_configs: [{ server: "${HOST}:${consulPort}", services: [${NAMES}], refresh_interval: 100ms }]
    relabel_configs:
      - { source_labels: [__meta_consul_health], regex: passing, action: keep }
      - { source_labels: [__meta_consul_service], target_label: service }`;
}

async function targets(): Promise<readonly string[]> {
  const response = await fetch(`http://${HOST}:${webPort}/api/v1/targets`);
  const { data } = (await response.json()) as { data: { activeTargets: { labels: { service: string } }[] } };
  return data.activeTargets.map(({ labels }) => labels.service).sort();
}

async function dig(): Promise<string> {
  const { stdout } = await promisify(execFile)('dig', [`@${DNS_HOST}`, '+short', 'web.service.consul']);
  return stdout.trim();
}

async function msUntil(look: () => Promise<unknown>, wanted: unknown): Promise<number> {
  for (const startedMs = performance.now(); ; await delay(100)) {
    const found = await look().catch(String);
    const tookMs = Math.round(performance.now() - startedMs);
    if (isDeepStrictEqual(found, wanted)) return tookMs;
    if (tookMs > WAIT_MAX_MS) assert.deepEqual(found, wanted);
  }
}
