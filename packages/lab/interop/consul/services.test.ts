/**
 * Services and their health with existing clients: py-consul's own tests of agent, catalogue, health and events, npm's consul, and dig.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { CACHE, pythonPackages } from '../../harness/paths.ts';
import { consulCluster, describeConsul } from './cluster.ts';
import { connectConsul } from './npm-client.ts';

const FIXTURES = fileURLToPath(new URL('./conftest.py', import.meta.url));

/** Tests of the mesh, of an agent's own tokens and process, and of metrics as JSON. */
const NOT_SERVED = [
  'service_connect',
  'gateway_services',
  'agent_reload',
  'agent_metrics',
  'agent_monitor',
  'agent_token_set',
  'agent_leave',
].join(' or ');
const INTERVAL_MS = 1_000;

const [dnsPort] = await freePorts(1);

async function msUntil(what: string, isSo: () => Promise<boolean>, withinMs = 60_000): Promise<number> {
  const startedMs = performance.now();
  await until(what, isSo, { withinMs, everyMs: 50 });
  return performance.now() - startedMs;
}

const FLAGS = ['--consul-check-targets=127.0.0.1,::1', '--consul-script-checks'];

// They expect a server alone.
describeConsul('py-consul, with one member', () => {
  const { port } = consulCluster(() => FLAGS, 1);

  for (const name of ['agent', 'catalog', 'health', 'event', 'status'])
    test(name, async () => {
      const directory = join(CACHE, 'py-consul');
      copyFileSync(FIXTURES, join(directory, 'conftest.py'));
      const own = join(directory, 'tests', 'api', `test_${name}.py`);
      const adapted = join(directory, 'tests', 'api', `test_synod_${name}.py`);
      // The tests check the health of their own server at its default port, and have times that a busy machine cannot keep.
      const text = readFileSync(own, 'utf8')
        .replaceAll(':8500', `:${port(0)}`)
        .replace('"ttl_check", Check.ttl("100ms")', '"ttl_check", Check.ttl("2s")')
        .replace('time.sleep(1.5)', 'time.sleep(3)')
        .replace('time.sleep(120 / 1000.0)', 'time.sleep(4)');
      writeFileSync(adapted, text);
      const env = {
        ...process.env,
        CONSUL_PORT: String(port(0)),
        PYTHONPATH: `${pythonPackages('consul')}:${directory}`,
      };
      const options = ['-m', 'pytest', '-o', 'addopts=', '--quiet', '-p', 'no:cacheprovider'];
      const args = [...options, '-k', `not (${NOT_SERVED})`, adapted];
      const { error, stdout } = await new Promise<{ error: Error | null; stdout: string }>((resolve) =>
        execFile('python3', args, { cwd: directory, env }, (failure, output) =>
          resolve({ error: failure, stdout: output }),
        ),
      );
      assert.equal(error, null, stdout);
      assert.match(stdout, /\d+ passed/);
    });
});

describeConsul('services and their health', () => {
  const { port } = consulCluster((place) =>
    place === 2 ? [...FLAGS, `--listen-dns-urls=dns://127.0.0.1:${dnsPort}`] : FLAGS,
  );

  test('npm consul: a service is registered, found, and gone', async () => {
    const { agent, catalog, health } = connectConsul(port(0));
    await agent.service.register({ name: 'from-npm', tags: ['a'], check: { ttl: '60s' } });
    assert.ok('from-npm' in (await agent.services()));
    await agent.check.pass('service:from-npm');
    const [entry] = await health.service({ service: 'from-npm', passing: true });
    assert.deepEqual(entry?.Checks.map(({ CheckID }) => CheckID).sort(), ['serfHealth', 'service:from-npm']);
    assert.deepEqual((await catalog.services())['from-npm'], ['a']);
    await agent.service.deregister('from-npm');
    assert.equal('from-npm' in (await agent.services()), false);
  });

  test('clients of another member see one of three services die and come back', async (t) => {
    const { agent } = connectConsul(port(0));
    const { health } = connectConsul(port(1));
    const servers = await Promise.all([1, 2, 3].map(() => openPage(0)));
    const ports = servers.map((server) => (server.address() as AddressInfo).port);
    t.after(() => {
      for (const server of servers) server.close();
    });
    for (const [at, page] of ports.entries())
      await agent.service.register({
        name: 'web',
        id: `web-${at}`,
        port: page,
        check: { http: `http://127.0.0.1:${page}/`, interval: `${INTERVAL_MS}ms` },
      });
    const healthy = async (): Promise<number> =>
      (await health.service({ service: 'web', passing: true })).length;
    await msUntil('all are healthy', async () => (await healthy()) === 3);
    await closePage(servers[0]!);
    const died = await msUntil('one dies', async () => (await healthy()) === 2);
    servers[0] = await openPage(ports[0]!);
    const back = await msUntil('it comes back', async () => (await healthy()) === 3);
    t.diagnostic(`died after ${died.toFixed(0)} ms, came back after ${back.toFixed(0)} ms`);
    assert.ok(Math.max(died, back) < INTERVAL_MS + 2_000, `${died} ms and ${back} ms`);
  });

  test('dig gets healthy instances only', async () => {
    const { agent } = connectConsul(port(0));
    for (const id of ['one', 'four', 'three'])
      await agent.service.register({
        name: 'db',
        id,
        address: '192.0.2.1',
        port: id.length,
        check: { ttl: '10m' },
      });
    for (const id of ['one', 'three']) await agent.check.pass(`service:${id}`);
    const dig = async (...question: string[]): Promise<string[]> => {
      const args = ['@127.0.0.1', '-p', String(dnsPort), '+short', ...question];
      const { stdout } = await promisify(execFile)('dig', args);
      return stdout.trim().split('\n').sort();
    };
    await msUntil(
      'the member with DNS knows them',
      async () => (await dig('db.service.consul', 'SRV')).length === 2,
    );
    assert.deepEqual(await dig('db.service.consul', 'SRV'), [
      '1 1 3 c0000201.addr.dc1.consul.',
      '1 1 5 c0000201.addr.dc1.consul.',
    ]);
    assert.deepEqual(await dig('+tcp', 'db.service.consul'), ['192.0.2.1']);
  });
});

async function openPage(at: number): Promise<Server> {
  const server = createServer((_, response) => response.end('up'));
  await new Promise<void>((resolve) => server.listen(at, '127.0.0.1', resolve));
  return server;
}

function closePage(server: Server): Promise<void> {
  const closed = new Promise<void>((resolve) => server.close(() => resolve()));
  server.closeAllConnections();
  return closed;
}
