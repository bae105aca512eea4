/** `synod dev` as a process: starts, restarts members, stops, continues with its data, and reports what prevents a start. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, readFileSync } from 'node:fs';
import { createServer as createHttpServer, request } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { describe, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { until } from '@synod/network/test/until.ts';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { FullPipe } from './full-pipe.ts';
import { freeBasePort, MAIN_FILE, portIfFree, SynodProcess } from './synod-process.ts';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));

interface Place {
  readonly basePort: number;
  readonly directory: string;
}

function dev(context: TestContext, { basePort, directory }: Place, ...more: string[]): SynodProcess {
  return new SynodProcess(context, ['dev', '--base-port', `${basePort}`, '--data-dir', directory, ...more]);
}

/** Another process may take a free port first; then tries another one. */
async function started(
  context: TestContext,
  members: number,
  { directory = scratchDirectory(context), options = [] }: { directory?: string; options?: string[] } = {},
): Promise<Place & { readonly cluster: SynodProcess }> {
  for (;;) {
    const basePort = await freeBasePort(members);
    const cluster = dev(context, { basePort, directory }, '--members', `${members}`, ...options);
    try {
      await cluster.line(/The cluster is ready/);
      return { basePort, directory, cluster };
    } catch (error) {
      if (!/is taken/.test(cluster.said)) throw error;
    }
  }
}

function processId(directory: string, member: string): number {
  return Number(readFileSync(join(directory, member, 'synod.pid'), 'utf8'));
}

function health(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    request({ host: '127.0.0.1', port, path: '/health', agent: false }, (answer) => {
      let text = '';
      answer.on('data', (chunk) => {
        text += chunk;
      });
      answer.on('end', () => resolve(text));
    })
      .on('error', reject)
      .end();
  });
}

describe('synod dev', { timeout: 900_000 }, () => {
  test('prints the link of a dashboard, and starts without one if its port is taken', async (context) => {
    const place = await started(context, 1, { options: ['--with', 'consul,zookeeper'] });
    const port = place.basePort + 5;
    await place.cluster.line(new RegExp(`zookeeper 127.0.0.1:${place.basePort + 2} `));
    await place.cluster.line(new RegExp(`^Dashboard: http://127.0.0.1:${port}$`));
    assert.match(await (await fetch(`http://127.0.0.1:${port}`)).text(), /src="\.\/assets\/.*\.js"/);
    place.cluster.child.kill('SIGINT');
    await place.cluster.ended;

    const other = createServer().listen(port, '127.0.0.1');
    context.after(() => other.close());
    const again = dev(context, place, '--members', '1');
    await again.line(/The cluster is ready/);
    assert.match(again.said, /m1 has no dashboard, because port \d+ is not free/);
  });

  test('restarts a killed member, stops at Ctrl-C, and continues with its data; a removed member stays down', async (context) => {
    const { cluster, basePort, directory } = await started(context, 3);
    await cluster.line(/m3 {2}clients http:\/\/127\.0\.0\.1:\d+ /);
    await cluster.line(/ETCDCTL_ENDPOINTS=127\.0\.0\.1:\d+,127\.0\.0\.1:\d+,127\.0\.0\.1:\d+$/);
    for (const at of [0, 1, 2]) assert.match(await health(basePort + 10 * at), /"health":"true"/);

    const before = processId(directory, 'm2');
    process.kill(before, 'SIGKILL');
    await cluster.line(/^m2 died \(signal SIGKILL\)\. It starts again in 1 s\.$/);
    await cluster.line(/^m2 serves again\.$/);
    assert.notEqual(processId(directory, 'm2'), before);
    assert.match(await health(basePort + 10), /"health":"true"/);

    cluster.child.kill('SIGINT');
    const ending = await cluster.ended;
    assert.equal(ending.code, 0);
    assert.match(ending.stdout, /^Stopping …\nStopped\.$/m);
    for (const at of [0, 1, 2]) assert.notEqual(await portIfFree(basePort + 10 * at), undefined);

    const again = dev(context, { basePort, directory });
    await again.line(/The cluster is ready/);
    assert.match(await health(basePort), /"health":"true"/);

    const synod = (...args: string[]) =>
      new SynodProcess(context, ['--endpoints', `127.0.0.1:${basePort}`, ...args]).ended;
    const { stdout } = await synod('member', 'list');
    const id = /^([0-9a-f]+), started, m3,/m.exec(stdout)![1]!;
    for (;;) {
      const { code, stderr } = await synod('member', 'remove', id);
      if (code === 0) break;
      // The cluster refuses until all members have been connected for five seconds.
      assert.match(stderr, /unhealthy cluster(: |\. The other voters need a majority)/);
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    }
    await again.line(/^m3 stopped \(this member has been removed .*\)\. It stays down\.$/);
    process.kill(processId(directory, 'm2'), 'SIGTERM');
    await again.line(/^m2 died \(exit code 0.*\)\. It starts again in 1 s\.$/);
    await again.line(/^m2 serves again\.$/);
  });

  test('--no-restart does not restart members, and ends when the last one died', async (context) => {
    const { cluster, directory } = await started(context, 2, { options: ['--no-restart'] });
    for (const member of ['m2', 'm1']) {
      process.kill(processId(directory, member), 'SIGKILL');
      await cluster.line(
        new RegExp(`^${member} died \\(signal SIGKILL\\)\\. It stays down, as --no-restart asks\\.$`),
      );
    }
    const ending = await cluster.ended;
    assert.equal(ending.code, 1);
    assert.equal(ending.stderr, 'synod dev: no member is left\n');
    assert.doesNotMatch(ending.stdout, /serves again/);
  });

  test('if a port is taken, starts no member, prints one line and exits with 1; another port works', async (context) => {
    const other = createServer().listen({ host: '127.0.0.1', port: 0 });
    context.after(() => other.close());
    await once(other, 'listening');
    const { port } = other.address() as AddressInfo;
    const directory = scratchDirectory(context);
    const refused = dev(context, { basePort: port - 10, directory }, '--members', '2');
    const { code, stdout, stderr } = await refused.ended;
    assert.deepEqual({ code, stdout }, { code: 1, stdout: '' });
    // Another process may have one of the first member's ports.
    assert.match(
      stderr,
      /^synod dev: m[12] could not start: the address for (clients|peers) is taken \(http:\S+:\d+\)\. Stop what listens there, or choose another\.\n$/,
    );
    await started(context, 2, { directory });
  });

  for (const signal of ['SIGTERM', 'SIGHUP'] as const)
    test(`${signal} to npm ends \`npm start\` and its members`, async (context) => {
      const { directory, basePort, npm } = await startedByNpm(context);
      const member = processId(directory, 'm1');
      npm.kill(signal);
      // The output ends when every process that could write to it has ended.
      await once(npm.stdout!.resume(), 'end');
      assert.ok(await gone(member), 'the member still runs');
      assert.notEqual(await portIfFree(basePort), undefined);
      // A killed member would leave this file behind.
      assert.ok(!existsSync(join(directory, 'm1', 'synod.pid')));
    });

  test('a reader that stops reading blocks neither the members nor their restarts', async (context) => {
    const directory = scratchDirectory(context);
    const pipe = new FullPipe(directory);
    const basePort = await freeBasePort(1);
    const output = pipe.open();
    const options = ['--members=1', `--base-port=${basePort}`, `--data-dir=${directory}`, '--verbose'];
    const cluster = spawn(process.execPath, [MAIN_FILE, 'dev', ...options], {
      stdio: ['ignore', output, output],
    });
    context.after(() => cluster.kill('SIGTERM'));
    closeSync(output);
    await untilHealthy(basePort, cluster);
    const first = processId(directory, 'm1');
    process.kill(first, 'SIGKILL');
    assert.ok(await gone(first));
    await untilHealthy(basePort, cluster);
    assert.notEqual(processId(directory, 'm1'), first);

    const { said } = await pipe.read();
    cluster.kill('SIGTERM');
    const all = await said;
    assert.match(all, /^m1 died \(signal SIGKILL\)\. /m);
    assert.match(all, /\nStopped\.\n$/);
  });

  test('refuses a data directory in use; when `synod dev` is killed, its members stop', async (context) => {
    const { cluster, basePort, directory } = await started(context, 1);
    const otherPort = await freeBasePort(1);
    const { code, stderr } = await dev(context, { basePort: otherPort, directory }, '--members', '1').ended;
    assert.equal(code, 1);
    assert.match(
      stderr,
      /^synod dev: m1 could not start: the data directory .* is in use by process \d+\. .*\n$/,
    );

    const member = processId(directory, 'm1');
    cluster.child.kill('SIGKILL');
    await cluster.ended;
    assert.ok(await gone(member), 'the member still runs');
    assert.notEqual(await portIfFree(basePort), undefined);
  });
});

async function startedByNpm(context: TestContext): Promise<Place & { readonly npm: ChildProcess }> {
  const directory = scratchDirectory(context);
  for (;;) {
    const basePort = await freeBasePort(1);
    const options = ['--members=1', `--base-port=${basePort}`, `--data-dir=${directory}`];
    const npm = spawn('npm', ['start', '--', ...options], { cwd: ROOT, stdio: ['ignore', 'pipe', 'pipe'] });
    context.after(() => npm.kill('SIGTERM'));
    for await (const line of createInterface({ input: npm.stdout! }))
      if (line.startsWith('The cluster is ready')) return { directory, basePort, npm };
    assert.match(await text(npm.stderr!), /is taken/);
  }
}

async function untilHealthy(port: number, cluster: ChildProcess): Promise<void> {
  while (!/"true"/.test(await health(port).catch(() => ''))) {
    assert.equal(cluster.exitCode, null);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

function gone(processId: number): Promise<boolean> {
  return until(`process ${processId} has ended`, () => {
    try {
      return !process.kill(processId, 0);
    } catch {
      return true;
    }
  });
}

test('serves no web page and no foreign host, and checks the health of services on this machine', async (context) => {
  const options = ['--with', 'consul', '--no-dashboard'];
  const { basePort } = await started(context, 1, { options });
  const ask = (port: number, line: string, headers = {}, body = '') =>
    new Promise<string>((resolve, reject) => {
      const [method, path] = line.split(' ');
      request({ host: '127.0.0.1', port, method, path, headers, agent: false }, async (answer) =>
        resolve(`${answer.statusCode} ${await text(answer)}`),
      )
        .on('error', reject)
        .end(body);
    });
  const [put, consul] = ['{"key":"YQ=="}', basePort + 3];
  assert.match(await ask(basePort, 'POST /v3/kv/put', { origin: 'https://page.example' }, put), /^403/);
  assert.match(await ask(basePort, 'POST /v3/kv/put', { host: 'page.example' }, put), /^421/);
  assert.match(await ask(consul, 'GET /v1/kv/?keys', { host: 'page.example' }), /^421/);
  assert.match(await ask(basePort, 'POST /v3/kv/put', { host: 'app.localhost' }, put), /^200/);

  const service = createHttpServer((_, response) => response.end()).listen(0, '127.0.0.1');
  context.after(() => service.close());
  await once(service, 'listening');
  const Check = { HTTP: `http://127.0.0.1:${(service.address() as AddressInfo).port}/`, Interval: '1s' };
  await ask(consul, 'PUT /v1/agent/service/register', {}, JSON.stringify({ Name: 'web', Check }));
  await until(async () => /"passing"/.test(await ask(consul, 'GET /v1/health/checks/web')));
});

test('observers follow the members’ ports, and Consul’s clients take them for client agents', async (context) => {
  const options = ['--members=1', '--observers=1', '--with=consul,queues'];
  const { basePort } = await started(context, 2, { options });
  const answer = await fetch(`http://127.0.0.1:${basePort + 13}/v1/agent/members`);
  const agents = (await answer.json()) as { Name: string; Tags: { role: string } }[];
  assert.deepEqual(
    agents.map(({ Name, Tags }) => `${Name} ${Tags.role}`),
    ['m1 consul', 'o1 node'],
  );
});
