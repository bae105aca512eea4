/** Every kind of health check against servers of the test, and who runs them when members die. */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { after, before, type TestContext, test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import type { CheckTask } from '../../../src/capabilities/consul/checks/check-plan.ts';
import { readPlan, writePlan } from '../../../src/capabilities/consul/checks/check-plan.ts';
import { GuardedDialer } from '../../../src/capabilities/consul/checks/guarded-dialer.ts';
import { type RunnablePlan, runCheck } from '../../../src/capabilities/consul/checks/run-check.ts';
import { SteadyStatus } from '../../../src/capabilities/consul/checks/steady-status.ts';
import { TargetRules } from '../../../src/capabilities/consul/checks/target-rules.ts';
import { type ConsulClient, clientOf, consulCluster, SETTINGS } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };
const HOST = '127.0.0.1';
const dialer = new GuardedDialer(new TargetRules([HOST]));
const closing: (() => unknown)[] = [];

let pages: number;
let healthService: number;

async function opened(server: Server): Promise<number> {
  server.listen(0, HOST);
  await once(server, 'listening');
  closing.push(() => server.close());
  return (server.address() as AddressInfo).port;
}

before(async () => {
  pages = await opened(
    createHttpServer((request, response) => {
      const status = Number(request.url!.slice(1)) || 200;
      response.writeHead(status, status === 302 ? { location: '/204' } : {});
      response.end(`${request.method} ${request.headers['user-agent']}`);
    }),
  );
  const http2 = createHttp2Server();
  // As gRPC's health service: SERVING for the service "up" alone.
  http2.on('stream', (stream) => {
    const chunks: Buffer[] = [];
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('end', () => {
      const isUp = Buffer.concat(chunks).toString('latin1').endsWith('up');
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      stream.end(Buffer.of(0, 0, 0, 0, 2, 0x08, isUp ? 1 : 2));
    });
  });
  healthService = await opened(http2);
});
after(() => {
  for (const close of closing) close();
});

async function outcome(
  task: Exclude<CheckTask, { kind: 'alias' }>,
  timeoutMs = 30_000,
  through = dialer,
): Promise<string> {
  const plan = {
    task,
    intervalMs: 1_000,
    timeoutMs,
    outputBytesMax: 40,
    successesToPass: 0,
    failuresToWarn: 0,
    failuresToFail: 0,
  };
  const { status, output } = await runCheck(readPlan(writePlan(plan)) as RunnablePlan, through);
  return `${status}: ${output}`;
}

const httpTask = (url: string, facts: object = {}) =>
  ({
    kind: 'http',
    url,
    method: 'GET',
    headers: {},
    body: '',
    followsRedirects: true,
    tls: { serverName: '', isUnverified: false },
    ...facts,
  }) as const;

test('http: the status decides, and redirects are followed', LIMIT, async () => {
  const page = (path: string, facts?: object) => outcome(httpTask(`http://${HOST}:${pages}/${path}`, facts));
  assert.match(await page('200'), /^passing: HTTP GET http:.*: 200 OK Output: GET Consul Health Check$/);
  assert.match(await page('429'), /^warning: .*429 Too Many Requests/);
  assert.match(await page('500'), /^critical: .*500 Internal Server Error/);
  assert.match(await page('302'), /^passing: .*204 No Content/);
  assert.match(await page('302', { followsRedirects: false }), /^critical: .*302 Found/);
  assert.match(
    await page('200', { headers: { 'User-Agent': ['mine'] }, method: 'POST', body: 'x' }),
    /POST mine$/,
  );
});

test(
  'https: a server with an unknown certificate gets no request, unless the check skips the verification',
  LIMIT,
  async () => {
    const { certificate: cert, key } = new TestAuthority().issue();
    const paths: unknown[] = [];
    const port = await opened(
      createHttpsServer({ cert, key }, ({ url }, response) => response.end(String(paths.push(url)))),
    );
    assert.match(await outcome(httpTask(`https://${HOST}:${port}/verified`)), /^critical: .*certificate/);
    const tls = { serverName: '', isUnverified: true };
    assert.match(await outcome(httpTask(`https://${HOST}:${port}/unverified`, { tls })), /^passing/);
    assert.deepEqual(paths, ['/unverified']);
  },
);

const redirectingTo = (location: string): Promise<number> =>
  opened(createHttpServer((_, response) => response.writeHead(302, { location }).end()));

test('http: a host name and credentials reach their server, and no other', LIMIT, async () => {
  const echo = await opened(
    createHttpServer(({ headers }, response) => response.end(`${headers.host} ${headers.authorization}`)),
  );
  const headers = { host: ['shop'], Authorization: ['secret'] };
  assert.match(await outcome(httpTask(`http://${HOST}:${echo}`, { headers })), /Output: shop secret$/);
  assert.match(await outcome(httpTask(`http://me:p%40@${HOST}:${echo}`)), /me:\*\*\*@.* Basic bWU6cEA=$/);
  const moved = await redirectingTo(`http://${HOST}:${echo}`);
  assert.match(await outcome(httpTask(`http://${HOST}:${moved}`, { headers })), /:\d+ undefined$/);
});

test('http: a server that switches protocols ends the run', LIMIT, async () => {
  const headers = { connection: 'upgrade', upgrade: 'websocket' };
  const port = await opened(createHttpServer((_, response) => response.writeHead(101, headers).end()));
  assert.match(await outcome(httpTask(`http://${HOST}:${port}`)), /^critical: .*101 Switching/);
});

// Even with a broken guard, these connections would reach only the servers of this test.
test('no kind of check reaches a closed address, and no redirect does', LIMIT, async (t) => {
  const place = { host: HOST, port: pages };
  const udp = createSocket('udp4').bind(0, HOST);
  t.after(() => udp.close());
  await once(udp, 'listening');
  const tasks = [
    httpTask(`http://${HOST}:${pages}`),
    { kind: 'tcp', place },
    { kind: 'h2ping', place },
    { kind: 'grpc', place, service: '' },
    { kind: 'udp', place: { host: HOST, port: udp.address().port } },
  ] as const;
  for (const task of tasks)
    assert.match(
      await outcome(task, 30_000, new GuardedDialer(new TargetRules([]))),
      /^critical: .* is closed/,
    );
  const toOwnServers = new GuardedDialer(new TargetRules([HOST]), {
    addressesOf: () => Promise.resolve([{ address: '127.0.0.2', family: 4 }]),
    connect: ({ port }) => connect(port, HOST),
    staggerMs: 1,
  });
  const moved = await redirectingTo(`http://localhost:${pages}`);
  assert.match(await outcome(httpTask(`http://${HOST}:${moved}`), 30_000, toOwnServers), /0\.2 is closed/);
});

test('the timeout may be any duration, and covers the lookup of a name', LIMIT, async () => {
  for (const timeoutMs of [30_000.5, 2 ** 40])
    assert.match(await outcome({ kind: 'tcp', place: { host: HOST, port: pages } }, timeoutMs), /^passing/);
  let lookups = 0;
  const hanging = new GuardedDialer(new TargetRules([]), {
    addressesOf: () => new Promise(() => lookups++),
    connect: () => assert.fail('there is no address'),
    staggerMs: 1,
  });
  const place = { host: 'localhost', port: pages };
  for (const kind of ['tcp', 'udp'] as const)
    assert.equal(await outcome({ kind, place }, 20, hanging), 'critical: no answer within 20 ms');
  assert.equal(lookups, 1);
});

test('tcp, udp, h2ping and grpc', LIMIT, async () => {
  const place = { host: HOST, port: pages };
  const closed = (await freePorts(1))[0]!;
  assert.equal(await outcome({ kind: 'tcp', place }), `passing: TCP connect ${HOST}:${pages}: Success`);
  assert.match(
    await outcome({ kind: 'tcp', place: { host: HOST, port: closed } }),
    /^critical: .*ECONNREFUSED/,
  );
  const udp = createSocket('udp4').bind(0, HOST);
  closing.push(() => udp.close());
  await once(udp, 'listening');
  const silent = { host: HOST, port: udp.address().port };
  assert.match(await outcome({ kind: 'udp', place: silent }, 200), /^passing: UDP connect .*: Success$/);
  const http2 = { host: HOST, port: healthService };
  assert.equal(await outcome({ kind: 'h2ping', place: http2 }), 'passing: HTTP2 ping was successful');
  assert.match(await outcome({ kind: 'h2ping', place }, 1_000), /^critical: /);
  assert.match(
    await outcome({ kind: 'grpc', place: http2, service: 'up' }),
    /^passing: gRPC check .*\/up: success$/,
  );
  assert.match(await outcome({ kind: 'grpc', place: http2, service: 'down' }), /^critical: .*NOT_SERVING$/);
});

test('scripts: the exit status decides, and a late one is ended', LIMIT, async () => {
  const script = (text: string, timeoutMs?: number) =>
    outcome({ kind: 'script', args: ['/bin/sh', '-c', text] }, timeoutMs);
  assert.equal(await script('echo well'), 'passing: well\n');
  assert.equal(await script('echo busy >&2; exit 1'), 'warning: busy\n');
  assert.match(await script('exit 2'), /^critical: /);
  assert.match(await script('sleep 60', 200), /^critical: Timed out \(0.2s\)/);
  assert.match(await script('seq 100'), /^passing: Captured 40 of 292 bytes\n\.\.\.\n/);
  assert.match(await outcome({ kind: 'script', args: ['/no/such/program'] }), /^critical: .*ENOENT/);
});

test('a status changes after as many results in a row as the check says', () => {
  const plan = { successesToPass: 2, failuresToWarn: 2, failuresToFail: 3 } as RunnablePlan;
  const steady = new SteadyStatus(plan, true);
  const results = [
    'passing',
    'critical',
    'critical',
    'critical',
    'passing',
    'critical',
    'passing',
    'passing',
  ] as const;
  assert.deepEqual(
    results.map((result) => steady.take(result)),
    ['passing', undefined, 'warning', 'critical', undefined, undefined, undefined, 'passing'],
  );
});

async function statusOf(consul: ConsulClient, service: string): Promise<string> {
  const [check] = (await consul.json(`/v1/health/checks/${service}`)) as { Status: string }[];
  return check?.Status ?? 'none';
}

async function untilStatus(consul: ConsulClient, service: string, wanted: string): Promise<void> {
  while ((await statusOf(consul, service)) !== wanted)
    await new Promise((resolve) => setTimeout(resolve, 50));
}

async function agentOf(t: TestContext, settings = SETTINGS) {
  const cluster = await consulCluster(t, { consul: settings });
  const consul = clientOf(cluster.members[0]!);
  const register = async (body: object): Promise<void> =>
    assert.equal(
      (await consul.send('PUT /v1/agent/service/register', { body: JSON.stringify(body) })).text,
      '',
    );
  return { cluster, consul, register };
}

test('members run checks, and an alias follows them', LIMIT, async (t) => {
  const { consul, register } = await agentOf(t);
  let answer = 200;
  const port = await opened(createHttpServer((_, response) => response.writeHead(answer).end()));
  await register({ Name: 'web', Check: { HTTP: `http://${HOST}:${port}/`, Interval: '1s' } });
  await register({ Name: 'twin', Check: { AliasService: 'web' } });
  for (const service of ['web', 'twin']) await untilStatus(consul, service, 'passing');
  answer = 500;
  for (const service of ['web', 'twin']) await untilStatus(consul, service, 'critical');
  answer = 200;
  for (const service of ['web', 'twin']) await untilStatus(consul, service, 'passing');
});

test('an alias follows maintenance, other aliases, and the end of its service', LIMIT, async (t) => {
  const { consul, register } = await agentOf(t);
  await register({ Name: 'db' });
  await register({ Name: 'api', Checks: [{ AliasService: 'db' }, { AliasService: 'web' }] });
  await register({ Name: 'web', Check: { AliasService: 'api' } });
  await untilStatus(consul, 'web', 'passing');
  for (const [path, status] of [
    ['maintenance?enable=true', 'critical'],
    ['maintenance?enable=false', 'passing'],
    ['service/maintenance/db?enable=true', 'critical'],
    ['service/maintenance/db?enable=false', 'passing'],
    ['service/deregister/db', 'critical'],
  ] as const) {
    await consul.send(`PUT /v1/agent/${path}`);
    await untilStatus(consul, 'web', status);
  }
});

test('very many results with long outputs at one moment all take effect', LIMIT, async (t) => {
  const { consul, register } = await agentOf(t);
  await register({ Name: 'db', Check: { TTL: '1h', Status: 'warning', Output: 'x'.repeat(4_000) } });
  await register({ Name: 'web', Checks: Array.from({ length: 600 }, () => ({ AliasService: 'db' })) });
  for (let index = 0, text = ''; text !== '[]'; )
    ({ index, text } = await consul.send(`/v1/health/state/critical?index=${index}`));
});

test('a member that restarts without the flag for scripts runs none', LIMIT, async (t) => {
  const settings = { ...SETTINGS, allowsScriptChecks: true };
  const { cluster, consul, register } = await agentOf(t, settings);
  await register({ Name: 'job', Check: { Args: ['true'], Interval: '1s' } });
  await untilStatus(consul, 'job', 'passing');
  const member = cluster.members[0]!;
  await cluster.stop(member);
  settings.allowsScriptChecks = false;
  await cluster.start(member);
  await untilStatus(clientOf(member), 'job', 'critical');
});

test('a run ends when a transaction removes its check', LIMIT, async (t) => {
  const { consul, register } = await agentOf(t);
  const server = createServer();
  const connected = once(server, 'connection');
  await register({
    Name: 'web',
    Check: { HTTP: `http://${HOST}:${await opened(server)}`, Interval: '1s', Timeout: '1h' },
  });
  const [socket] = await connected;
  const body = JSON.stringify([{ Check: { Verb: 'delete', Check: { Node: 'm1', CheckID: 'service:web' } } }]);
  await Promise.all([once(socket.resume(), 'close'), consul.send('PUT /v1/txn', { body })]);
});
