/** `synod import-consul` copies keys and services between two members that serve Consul's clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../cli/synod-process.ts';
import { clientOf, consulCluster } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };

test('copies values, flags and names of any kind, and leaves what the target has', LIMIT, async (t) => {
  const [source, target] = (await Promise.all([consulCluster(t), consulCluster(t)])).map(({ members }) =>
    clientOf(members[0]!),
  ) as [ReturnType<typeof clientOf>, ReturnType<typeof clientOf>];
  const bytes = Buffer.from([0, 255, 10]);
  await source.send('PUT /v1/kv/a/%C3%A9%20%25?flags=3304740253564472344', { body: bytes });
  await source.send('PUT /v1/kv/a/empty');
  await source.send('PUT /v1/kv/b', { body: 'new' });
  const session = await source.session();
  await source.send(`PUT /v1/kv/a/locked?acquire=${session}`);
  await target.send('PUT /v1/kv/b', { body: 'old' });
  const places = [`127.0.0.1:${source.port}`, `http://127.0.0.1:${target.port}`];

  const first = await run(t, ['import-consul', ...places]);
  assert.deepEqual(
    [first.code, first.stdout],
    [
      0,
      'copied 3 keys\nleft 1 that the target has already (--overwrite replaces them): b\n' +
        '1 were locked by sessions of the source; the copies are not locked\ncopied 0 nodes, 0 services and 0 checks\n',
    ],
  );
  const [copy] = (await target.json('/v1/kv/a/%C3%A9%20%25')) as [{ Value: string }];
  assert.equal(copy.Value, bytes.toString('base64'));
  assert.match((await target.send('/v1/kv/a/%C3%A9%20%25')).text, /"Flags":3304740253564472344/);
  assert.equal((await target.send('/v1/kv/b?raw')).text, 'old');

  const second = await run(t, ['import-consul', ...places, '--overwrite', '--prefix', 'b']);
  assert.equal(second.stdout, 'copied 1 keys\n');
  assert.equal((await target.send('/v1/kv/b?raw')).text, 'new');
});

test('copies external nodes, and the services of agents only if asked', LIMIT, async (t) => {
  const source = clientOf((await consulCluster(t)).members[0]!);
  const target = clientOf((await consulCluster(t)).members[0]!);
  const Service = {
    Service: 'sql',
    Tags: ['a'],
    Port: 5432,
    Meta: { b: 'c' },
    Weights: { Passing: 3 },
    Proxy: {},
  };
  const Checks = [
    { Name: 'ping' },
    { Name: 'open', ServiceID: 'sql', Status: 'warning', Definition: { TCP: 'db:1', Interval: '5s' } },
  ];
  await source.send('PUT /v1/catalog/register', {
    body: JSON.stringify({ Node: 'db', Address: 'db', NodeMeta: { d: 'e' }, Service, Checks }),
  });
  await source.send('PUT /v1/agent/service/register', { body: '{"Name": "web"}' });
  await target.send('PUT /v1/agent/service/register', { body: '{"Name": "own"}' });
  const copy = (...flags: string[]) =>
    run(t, ['import-consul', `127.0.0.1:${source.port}`, `127.0.0.1:${target.port}`, ...flags]);

  assert.match(
    (await copy()).stdout,
    /copied 1 nodes, 1 services and 2 checks\nleft the services of 1 agents.*: m1\n$/,
  );
  const [original, copied] = await Promise.all(
    [source, target].map(async (side) =>
      (await side.send('/v1/health/service/sql')).text.replace(/Index":\d+/g, ''),
    ),
  );
  assert.equal(copied, original);
  assert.deepEqual(await target.json('/v1/catalog/service/web'), []);

  await source.send('PUT /v1/kv/a%2F%2Fb');
  const { code, stdout, stderr } = await copy('--catalog', 'all');
  assert.match(stdout, /copied 0 nodes, 1 services and 0 checks\nleft 3 .*: db db\/sql m1\n$/);
  assert.match((await target.send('/v1/catalog/service/web')).text, /"ServiceID":"web"/);
  assert.match(`${code} ${stderr}`, /^1 .*1 keys were not copied.*"a\/\/b"/);
});

test('says in a line what is wrong', LIMIT, async (t) => {
  const cluster = await consulCluster(t);
  const { port } = clientOf(cluster.members[0]!);
  const here = `127.0.0.1:${port}`;
  const etcdPort = cluster.members[0]!.running!.clientPorts[0];
  const cases: readonly (readonly [args: readonly string[], code: number, text: RegExp])[] = [
    [['a b', here], 2, /a b is no address/],
    [[`127.0.0.1:${etcdPort}`, here], 1, /404/],
  ];
  for (const [args, code, text] of cases) {
    const ended = await run(t, ['import-consul', ...args]);
    assert.equal(ended.code, code, ended.stderr);
    assert.match(ended.stderr, text);
    assert.equal(ended.stderr.trim().split('\n').length, 1);
  }
});
