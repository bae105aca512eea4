/** Consul's agent, catalogue and health endpoints, with the answers that clients depend on. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { untilReading } from '@synod/network/test/until.ts';
import { type ConsulClient, clientOf, consulCluster, type Reply } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };

let consul: ConsulClient;
const ending: (() => unknown)[] = [];

before(async () => {
  const cluster = await consulCluster({ after: (job) => void ending.push(job) });
  consul = clientOf(cluster.members[0]!);
  await untilReading(
    () => rows('/v1/health/node/m1'),
    (checks) => checks.length === 1,
  );
});
after(async () => {
  for (const job of ending) await job();
});
beforeEach(async () => {
  for (const id of Object.keys((await consul.json('/v1/agent/services')) as object))
    await put(`/v1/agent/service/deregister/${encodeURIComponent(id)}`);
  for (const id of Object.keys((await consul.json('/v1/agent/checks')) as object))
    await put(`/v1/agent/check/deregister/${encodeURIComponent(id)}`);
});

type Row = Readonly<Record<string, unknown>>;

async function rows(path: string): Promise<Row[]> {
  return (await consul.json(path)) as Row[];
}

function put(path: string, body?: unknown): Promise<Reply> {
  return consul.send(`PUT ${path}`, body === undefined ? {} : { body: JSON.stringify(body) });
}

async function refusal(path: string, body?: unknown): Promise<string> {
  const { status, text } = await put(path, body);
  return `${status} ${text}`;
}

test('a service with its defaults, in each of its views', LIMIT, async () => {
  const registered = await put('/v1/agent/service/register', { name: 'web', Port: 80, tags: ['a'] });
  assert.deepEqual(
    [registered.status, registered.text, registered.headers['content-type']],
    [200, '', undefined],
  );
  const agent = (await consul.json('/v1/agent/services')) as Record<string, Row>;
  assert.deepEqual(agent, {
    web: {
      ID: 'web',
      Service: 'web',
      Tags: ['a'],
      Meta: {},
      Port: 80,
      Address: '',
      Weights: { Passing: 1, Warning: 1 },
      EnableTagOverride: false,
      Datacenter: 'dc1',
    },
  });
  const [entry] = (await rows('/v1/health/service/web')) as [{ Node: Row; Service: Row; Checks: Row[] }];
  const { CreateIndex: created, ModifyIndex: modified, ...service } = entry.Service;
  assert.equal(created, modified);
  assert.deepEqual(service, {
    ID: 'web',
    Service: 'web',
    Tags: ['a'],
    Address: '',
    Meta: {},
    Port: 80,
    Weights: { Passing: 1, Warning: 1 },
    EnableTagOverride: false,
    Proxy: { Mode: '', MeshGateway: {}, Expose: {} },
    Connect: {},
    PeerName: '',
  });
  assert.deepEqual(
    [entry.Node['Node'], entry.Node['Address'], entry.Node['Datacenter']],
    ['m1', '127.0.0.1', 'dc1'],
  );
  assert.deepEqual(
    entry.Checks.map(({ CheckID, Status, Definition }) => [CheckID, Status, Definition]),
    [['serfHealth', 'passing', {}]],
  );
  const [node] = await rows('/v1/catalog/service/web');
  assert.deepEqual([node!['ServiceID'], node!['ServiceMeta'], node!['ServicePort']], ['web', {}, 80]);
  assert.deepEqual(await consul.json('/v1/catalog/services'), { consul: [], web: ['a'] });
});

test('absent things: null, [] or 404, with an index where a client may wait', LIMIT, async () => {
  for (const [path, body] of [
    ['/v1/catalog/node/none', 'null'],
    ['/v1/catalog/service/none', '[]'],
    ['/v1/health/service/none', '[]'],
    ['/v1/health/checks/none', '[]'],
    ['/v1/health/connect/none', '[]'],
    ['/v1/coordinate/nodes', '[]'],
  ] as const) {
    const { status, text, index } = await consul.send(path);
    assert.deepEqual([status, text], [200, body], path);
    assert.ok(index > 0, path);
  }
  assert.equal(
    await refusal('/v1/agent/service/deregister/none'),
    '404 Unknown service ID "none". Ensure that the service ID is passed, not the service name.',
  );
  assert.equal(
    await refusal('/v1/agent/check/pass/none'),
    '404 Unknown check ID "none". Ensure that the check ID is passed, not the check name.',
  );
  const { status, text } = await consul.send('/v1/agent/service/none');
  assert.deepEqual([status, text], [404, 'unknown service ID: none']);
  assert.equal((await put('/v1/catalog/deregister', { Node: 'none' })).text, 'true');
});

test('bad registrations are refused with their cause', LIMIT, async () => {
  const service = (fields: object) => refusal('/v1/agent/service/register', { Name: 'x', ...fields });
  assert.equal(await service({ Name: '' }), '400 Missing service name');
  assert.equal(await service({ Address: '0.0.0.0' }), '400 Invalid service address');
  assert.match(await service({ Meta: { 'a b': 'c' } }), /^400 Invalid Service Meta: /);
  assert.match(await service({ Weights: { Passing: 0, Warning: 1 } }), /^400 Invalid Weights: /);
  assert.match(await service({ Tags: 'a' }), /^400 Request decode failed: /);
  assert.match(
    await service({ Check: { TTL: '1s', Interval: '1s' } }),
    /^400 Invalid check: Interval and TTL/,
  );
  assert.match(
    await service({ Check: { HTTP: 'http://127.0.0.1:0' } }),
    /^400 Invalid check: Interval must be > 0/,
  );
  assert.match(
    await service({ Check: { HTTP: 'ftp://127.0.0.1:0', Interval: '1s' } }),
    /^400 Invalid check: .*no http/,
  );
  assert.match(await service({ Check: { TCP: 'x', Interval: '1s' } }), /^400 Invalid check: .*no host:port/);
  assert.match(
    await service({ Check: { Args: ['true'], Interval: '1s' } }),
    /^400 Invalid check: Scripts are disabled/,
  );
  assert.match(await service({ Check: { TTL: '1s', Status: 'fine' } }), /^400 Status for checks must/);
  assert.match(await refusal('/v1/agent/check/register', { TTL: '1s' }), /^400 Missing check name/);
  assert.equal(
    await refusal('/v1/agent/check/register', { Name: 'c', TTL: '1s', ServiceID: 'none' }),
    '404 ServiceID "none" does not exist',
  );
  assert.equal(await refusal('/v1/catalog/register', { Address: 'a' }), '500 Must provide node');
  assert.match(await refusal('/v1/catalog/register', { Node: 'n' }), /^500 Must provide address/);
  assert.match(
    await refusal('/v1/agent/service/maintenance/x?enable=maybe'),
    /^400 Invalid value for enable: "maybe"/,
  );
  assert.equal(
    await refusal('/v1/catalog/register', { Node: 'n', Address: 'a', Datacenter: 'dc2' }),
    '500 No path to datacenter',
  );
  for (const path of ['/v1/health/service/web?passing=maybe', '/v1/health/service/web?filter=('])
    assert.ok((await consul.send(path)).status >= 400, path);
  assert.deepEqual(await consul.json('/v1/agent/services'), {});
});

test('checks with a TTL: what clients say, and silence', LIMIT, async () => {
  await put('/v1/agent/service/register', { Name: 'web', Check: { ttl: '600ms' } });
  const check = async () => ((await consul.json('/v1/agent/checks')) as Record<string, Row>)['service:web']!;
  assert.deepEqual([(await check())['Status'], (await check())['Name']], ['critical', "Service 'web' check"]);
  assert.deepEqual(await rows('/v1/health/service/web?passing'), []);
  assert.equal((await put('/v1/agent/check/warn/service:web?note=slow')).status, 200);
  assert.deepEqual([(await check())['Status'], (await check())['Output']], ['warning', 'slow']);
  const { index } = await consul.send('/v1/health/service/web');
  const waiting = consul.send(`/v1/health/service/web?passing&index=${index}`);
  await put('/v1/agent/check/update/service:web', { Status: 'passing', Output: 'well' });
  const woken = await waiting;
  assert.equal((JSON.parse(woken.text) as Row[]).length, 1);
  const late = await consul.send(`/v1/health/service/web?index=${woken.index}`);
  assert.match(late.text, /TTL expired \(last output before timeout follows\): well/);
  await put('/v1/agent/check/register', { Name: 'web page', HTTP: 'http://127.0.0.1:0', Interval: '1h' });
  assert.match(await refusal('/v1/agent/check/pass/web%20page'), /^500 .*does not have associated TTL/);
  assert.match(
    await refusal('/v1/agent/check/update/service:web', { Status: 'x' }),
    /^400 Invalid check status: 'x'/,
  );
});

test('several checks have numbers, and a new definition keeps results', LIMIT, async () => {
  const definition = {
    Name: 'web',
    Check: { TTL: '1m' },
    Checks: [{ TTL: '1m', CheckID: 'own' }, { TTL: '1m' }],
  };
  await put('/v1/agent/service/register', definition);
  const ids = async () => Object.keys((await consul.json('/v1/agent/checks')) as object);
  assert.deepEqual(await ids(), ['own', 'service:web:1', 'service:web:3']);
  await put('/v1/agent/check/pass/own');
  await put('/v1/agent/service/register', { ...definition, Port: 81 });
  assert.equal(((await consul.json('/v1/agent/checks')) as Record<string, Row>)['own']!['Status'], 'passing');
  await put('/v1/agent/service/register?replace-existing-checks=true', { Name: 'web', Check: { TTL: '1m' } });
  assert.deepEqual(await ids(), ['service:web']);
});

test('maintenance keeps clients away, and shows in the aggregated health', LIMIT, async () => {
  await put('/v1/agent/service/register', { Name: 'web' });
  const health = async () => {
    const { status, headers } = await consul.send('/v1/agent/health/service/id/web');
    return [status, headers['x-consul-reason']];
  };
  assert.deepEqual(await health(), [200, 'passing']);
  await put('/v1/agent/service/maintenance/web?enable=true&reason=new%20disk');
  assert.deepEqual(await health(), [503, 'maintenance']);
  assert.deepEqual(await rows('/v1/health/service/web?passing'), []);
  const checks = (await consul.json('/v1/agent/checks')) as Record<string, Row>;
  assert.equal(checks['_service_maintenance:web']!['Notes'], 'new disk');
  await put('/v1/agent/service/maintenance/web?enable=false');
  await put('/v1/agent/maintenance?enable=true');
  assert.deepEqual(await health(), [503, 'maintenance']);
  await put('/v1/agent/maintenance?enable=false');
  assert.deepEqual(await health(), [200, 'passing']);
  assert.equal((await consul.send('/v1/agent/health/service/name/none')).status, 404);
});

test('nodes that others describe: filters, tags, metadata and order', LIMIT, async (t) => {
  t.after(async () => {
    for (const Node of ['foo', 'bar']) await put('/v1/catalog/deregister', { Node });
  });
  const register = (Node: string, os: string, version: string, Tags: string[]) =>
    put('/v1/catalog/register', {
      Node,
      Address: '192.0.2.1',
      NodeMeta: { os },
      Service: { Service: 'redis', ID: `redis-${version}`, Tags, Meta: { version }, Port: 6379 },
      Check: {
        Name: 'alive',
        CheckID: `alive-${version}`,
        ServiceID: `redis-${version}`,
        Status: version === '1' ? 'passing' : 'warning',
      },
    });
  assert.equal((await register('foo', 'linux', '1', ['v1', 'Primary'])).text, 'true');
  await register('foo', 'linux', '2', ['v2']);
  await register('bar', 'windows', '1', ['v1']);
  const found = async (query: string) =>
    (await rows(`/v1/health/service/redis?${query}`)).map(({ Node, Service }) => [
      (Node as Row)['Node'],
      (Service as Row)['ID'],
    ]);
  assert.deepEqual(await found(''), [
    ['bar', 'redis-1'],
    ['foo', 'redis-1'],
    ['foo', 'redis-2'],
  ]);
  assert.deepEqual(await found('near=foo'), [
    ['foo', 'redis-1'],
    ['foo', 'redis-2'],
    ['bar', 'redis-1'],
  ]);
  assert.deepEqual(await found('passing'), [
    ['bar', 'redis-1'],
    ['foo', 'redis-1'],
  ]);
  assert.deepEqual(await found('tag=v1&tag=primary'), [['foo', 'redis-1']]);
  assert.deepEqual(await found('node-meta=os:windows'), [['bar', 'redis-1']]);
  assert.deepEqual(await found('filter=Service.Meta.version==2'), [['foo', 'redis-2']]);
  assert.deepEqual(await consul.json('/v1/catalog/services?filter=v2+in+ServiceTags'), { redis: ['v2'] });
  const critical = await rows('/v1/health/state/warning');
  assert.deepEqual(
    critical.map(({ CheckID, ServiceID }) => [CheckID, ServiceID]),
    [['alive-2', 'redis-2']],
  );
  await put('/v1/catalog/deregister', { Node: 'foo', ServiceID: 'redis-2' });
  const node = (await consul.json('/v1/catalog/node/foo')) as { Services: Row };
  assert.deepEqual(Object.keys(node.Services), ['redis-1']);
});

test('a blocking read of one service does not wake for another one', LIMIT, async () => {
  await put('/v1/agent/service/register', { Name: 'web' });
  const { index } = await consul.send('/v1/health/service/web');
  const waiting = consul.send(`/v1/health/service/web?index=${index}&wait=10s`);
  await put('/v1/agent/service/register', { Name: 'other' });
  const first = await Promise.race([waiting, consul.send('/v1/health/service/other')]);
  assert.match(first.text, /other/);
  await put('/v1/agent/service/register', { Name: 'web', Port: 81 });
  assert.match((await waiting).text, /"Port":81/);
});

test('an index rises with everything that its answer depends on', LIMIT, async (t) => {
  t.after(() => put('/v1/catalog/deregister', { Node: 'n' }));
  const register = (os: string, tag: string) =>
    put('/v1/catalog/register', {
      Node: 'n',
      Address: 'a',
      NodeMeta: { os },
      Service: { Service: 's', Tags: [tag] },
      Check: { Name: 'c', ServiceID: 's' },
    });
  await register('a', 'a');
  for (const [path, os, tag] of [
    ['/v1/catalog/services?node-meta=os:b', 'b', 'a'],
    ['/v1/health/state/any?node-meta=os:c', 'c', 'a'],
    ['/v1/health/checks/s', 'c', 'b'],
  ] as const) {
    const earlier = await consul.send(path);
    await register(os, tag);
    const later = await consul.send(path);
    assert.ok(later.text !== earlier.text && later.index > earlier.index, path);
  }
});

test('a service’s hash, and waiting until it changes', LIMIT, async () => {
  await put('/v1/agent/service/register', { Name: 'web' });
  const first = await consul.send('/v1/agent/service/web');
  const hash = first.headers['x-consul-contenthash'] as string;
  assert.equal((JSON.parse(first.text) as Row)['ContentHash'], hash);
  const waiting = consul.send(`/v1/agent/service/web?hash=${hash}`);
  await put('/v1/agent/service/register', { Name: 'web', Port: 82 });
  assert.equal((JSON.parse((await waiting).text) as Row)['Port'], 82);
});

test('events reach all, and their index is made from their id', LIMIT, async () => {
  const fired = (await consul.json('PUT /v1/event/fire/deploy?node=m', { body: 'now' })) as Row;
  assert.deepEqual(
    [fired['Name'], fired['Payload'], fired['NodeFilter'], fired['LTime']],
    ['deploy', 'bm93', 'm', 0],
  );
  const { text, index } = await consul.send('/v1/event/list?name=deploy');
  assert.equal((JSON.parse(text) as Row[]).at(-1)!['ID'], fired['ID']);
  const hex = (fired['ID'] as string).replaceAll('-', '');
  assert.equal(BigInt(`0x${hex.slice(0, 16)}`) ^ BigInt(`0x${hex.slice(16)}`), BigInt(index));
  const waiting = consul.send(`/v1/event/list?index=${index}`);
  await consul.send('PUT /v1/event/fire/again');
  assert.match((await waiting).text, /again/);
  assert.equal((await consul.send('PUT /v1/event/fire/large', { body: 'x'.repeat(513) })).status, 500);
});

test('the agent describes itself as the other endpoints do', LIMIT, async () => {
  const self = (await consul.json('/v1/agent/self')) as Record<string, Record<string, Row>>;
  assert.deepEqual([self['Config']!['Datacenter'], self['Config']!['NodeName']], ['dc1', 'm1']);
  assert.equal(self['Stats']!['consul']!['leader_addr'], await consul.json('/v1/status/leader'));
  assert.deepEqual(await consul.json('/v1/agent/members'), [self['Member']]);
  const [node] = await rows('/v1/catalog/nodes');
  assert.equal(node!['ID'], self['Config']!['NodeID']);
});

test('the member puts itself back when somebody removes it', LIMIT, async () => {
  await put('/v1/catalog/deregister', { Node: 'm1' });
  await untilReading(
    () => rows('/v1/health/service/consul?passing'),
    (found) => found.length === 1,
  );
});

test('the member puts back its own check, which new sessions need', LIMIT, async () => {
  await put('/v1/catalog/deregister', { Node: 'm1', CheckID: 'serfHealth' });
  await untilReading(
    () => rows('/v1/health/node/m1'),
    (checks) => checks.length === 1,
  );
});
