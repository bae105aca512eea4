/** `synod import-consul` makes the keys and services of one member equal to those of another, and fails where it cannot. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { run, SynodProcess } from '../../cli/synod-process.ts';
import { mutualTls } from '../../member/mutual-tls.ts';
import { type ConsulClient, clientOf, consulCluster, SETTINGS } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };

async function twoSides(t: TestContext, valueBytesMax = SETTINGS.valueBytesMax) {
  const clusters = await Promise.all([
    consulCluster(t, { consul: { ...SETTINGS, valueBytesMax } }),
    consulCluster(t, { protocol: 'paxos' }),
  ]);
  const [source, target] = clusters.map(({ members }) => clientOf(members[0]!)) as [
    ConsulClient,
    ConsulClient,
  ];
  return {
    source,
    target,
    words: ['import-consul', `127.0.0.1:${source.port}`, `http://127.0.0.1:${target.port}`],
  };
}

async function keysOf(side: ConsulClient): Promise<string> {
  return (await side.send('/v1/kv/?recurse')).text.replace(/"Session":"[^"]*",/g, '');
}

test('copies values, flags and indexes, and follows changes and deletions', LIMIT, async (t) => {
  const { source, target, words } = await twoSides(t);
  await source.send('PUT /v1/kv/a/%C3%A9%20%25?flags=3304740253564472344', { body: Buffer.from([0, 255]) });
  for (const name of ['a%2F%2Fb', 'tokens/revoked', 'b', 'gone']) await source.send(`PUT /v1/kv/${name}`);
  await source.send('PUT /v1/kv/b', { body: '"},{\\' });
  await source.send(`PUT /v1/kv/locked?acquire=${await source.session()}`);
  await source.send('DELETE /v1/kv/gone');
  const command = new SynodProcess(t, [...words, '--follow']);
  await command.line(/^following/);
  assert.equal(await keysOf(target), await keysOf(source));

  await source.send('DELETE /v1/kv/tokens/revoked');
  await source.send('PUT /v1/kv/b', { body: 'new' });
  await until('the changes are copied', async () => (await keysOf(target)) === (await keysOf(source)));
  await source.send(`PUT /v1/kv/ephemeral?acquire=${await source.session({ Behavior: 'delete' })}`);
  command.child.kill('SIGINT');
  const { code, stdout, stderr } = await command.ended;
  assert.equal(code, 0, stderr);
  assert.match(stdout, /1 that end with a session .*: ephemeral\n1 that sessions .*: locked\nverified/);
  const [absent, last] = await Promise.all([
    target.send('/v1/kv/ephemeral'),
    source.send('/v1/kv/ephemeral'),
  ]);
  assert.deepEqual([absent.status, absent.index], [404, last.index]);
});

test('deletes what it has brought, and what others have written only if it is told to', LIMIT, async (t) => {
  const { source, target, words } = await twoSides(t, 1_000_000);
  for (const name of ['in/revoked', 'in/taken', 'in/edited'])
    await source.send(`PUT /v1/kv/${name}`, { body: 'new' });
  for (const name of ['in/taken', 'in/theirs', 'out'])
    await target.send(`PUT /v1/kv/${name}`, { body: 'old' });
  await source.send('PUT /v1/kv/in/large', { body: 'x'.repeat(600_000) });
  const copy = (...flags: string[]) => run(t, [...words, '--prefix=in/', ...flags]);
  const first = await copy();
  assert.equal(first.code, 1);
  assert.match(first.stderr, /--overwrite replaces them\): in\/taken\n/);
  assert.match(first.stderr, /--others delete\): in\/theirs\n/);
  assert.match(first.stderr, /raise --consul-kv-max-value-size\): in\/large\n/);
  assert.equal((await target.send('/v1/kv/in/taken?raw')).text, 'old');

  for (const name of ['revoked', 'edited', 'large']) await source.send(`DELETE /v1/kv/in/${name}`);
  await target.send('PUT /v1/kv/in/edited', { body: 'by a client' });
  assert.equal((await copy('--overwrite', '--others=keep')).code, 0);
  assert.deepEqual(await target.json('/v1/kv/?keys'), ['in/edited', 'in/taken', 'in/theirs', 'out']);
  assert.equal((await target.send('/v1/kv/in/taken?raw')).text, 'new');
  assert.equal((await copy('--others=delete')).code, 0);
  assert.deepEqual(await target.json('/v1/kv/?keys'), ['in/taken', 'out']);
});

test('makes external nodes equal, and copies the services of agents only if asked', LIMIT, async (t) => {
  const { source, target, words } = await twoSides(t);
  const put = (side: ConsulClient, path: string, body: object) =>
    side.send(`PUT /v1/${path}`, { body: JSON.stringify(body) });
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
  for (const Node of ['db', 'old'])
    await put(source, 'catalog/register', { Node, Address: 'db', NodeMeta: { d: 'e' }, Service, Checks });
  await put(source, 'agent/service/register', { Name: 'web' });
  await put(target, 'agent/service/register', { Name: 'own' });
  const gateway = { Service: 'gate', Kind: 'terminating-gateway' };
  await put(source, 'catalog/register', { Node: 'db', SkipNodeUpdate: true, Service: gateway });
  const instances = async (side: ConsulClient) =>
    (await side.send('/v1/health/service/sql')).text.replace(/Index":\d+/g, '');
  const first = await run(t, words);
  assert.match(`${first.code} ${first.stdout}`, /^0 .*1 services of agents.*: m1\/service\/web\n/s);
  assert.equal(await instances(target), await instances(source));
  assert.deepEqual(await target.json('/v1/catalog/service/web'), []);
  assert.match(first.stdout, /1 proxies and gateways .*: db\/service\/gate\n/);

  await put(source, 'catalog/deregister', { Node: 'old' });
  await put(source, 'catalog/deregister', { Node: 'db', CheckID: 'ping' });
  await put(target, 'catalog/register', { Node: 'theirs', Address: 'a' });
  for (let port = 1; port < 40; port++)
    await put(source, 'agent/service/register', { Name: 'web', Port: port });
  const { code, stderr } = await run(t, [...words, '--catalog=all']);
  assert.match(`${code} ${stderr}`, /^1 .*1 that only the target has.*: theirs\n$/);
  assert.equal(await instances(target), await instances(source));
  const [original, copy] = await Promise.all(
    [source, target].map((side) => side.send('/v1/catalog/service/web')),
  );
  assert.match(copy!.text, /"ServicePort":39/);
  assert.ok(copy!.index > original!.index, 'a client that waits at the index of the source hears of changes');
});

test('all three commands show client certificates', LIMIT, async (t) => {
  const sides = [mutualTls(t), mutualTls(t)] as const;
  const consul = { ...SETTINGS, listenUrls: ['https://127.0.0.1:0'] };
  const clusters = await Promise.all(sides.map(({ tls }) => consulCluster(t, { consul, tls })));
  const [from, to] = clusters.map(({ members }) => `https://127.0.0.1:${clientOf(members[0]!).port}`) as [
    string,
    string,
  ];
  const own = [`--address=${from}`, ...sides[0].flags('--')];
  const copied = await run(t, [
    'import-consul',
    from,
    to,
    ...sides[0].flags('--source-'),
    ...sides[1].flags('--target-'),
  ]);
  assert.equal(copied.code, 0, copied.stderr);
  const [listed, checked, without] = await Promise.all([
    run(t, ['services', ...own]),
    run(t, ['check-health', 'absent', ...own]),
    run(t, ['services', ...own.slice(0, 2)]),
  ]);
  assert.equal(listed.code, 0, listed.stderr);
  assert.equal(checked.stdout, 'absent: 0 of 0 healthy\n');
  assert.match(`${without.code} ${without.stderr}`, /^1 .*give --cert and --key\n$/);
});

test('says in a line what is wrong', LIMIT, async (t) => {
  const cluster = await consulCluster(t);
  const { port } = clientOf(cluster.members[0]!);
  const here = `127.0.0.1:${port}`;
  const etcdPort = cluster.members[0]!.running!.clientPorts[0];
  const cases: readonly (readonly [args: readonly string[], code: number, text: RegExp])[] = [
    [['a b', here], 2, /the source is no address/],
    [[`127.0.0.1:${etcdPort}`, here], 1, /404/],
  ];
  for (const [args, code, text] of cases) {
    const ended = await run(t, ['import-consul', ...args]);
    assert.equal(ended.code, code, ended.stderr);
    assert.match(ended.stderr, text);
    assert.equal(ended.stderr.trim().split('\n').length, 1);
  }
});
