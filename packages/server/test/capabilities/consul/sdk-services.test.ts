/** Services of the SDK and of Consul's clients are one registry, within the rights of each user. */
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { type TestContext, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { type ConnectOptions, connect, type Synod } from '@synod/sdk';
import { callAsRoot, enableUsers, tokenOf } from '../../member/auth-client.ts';
import type { TestMember } from '../../member/test-cluster.ts';
import { type ConsulClient, clientOf, consulCluster } from './consul-client.ts';

const DNS = {
  listenAddresses: [{ host: '127.0.0.1', port: 0 }],
  domain: 'consul',
  altDomain: '',
  datacenter: 'dc1',
  recursors: [],
  nodeTtlSeconds: 0,
  serviceTtls: [],
  negativeTtlSeconds: 0,
  onlyPassing: false,
  marksTruncated: false,
  udpAnswersMax: 3,
  addressesMax: 0,
};

async function sdkAt(context: TestContext, member: TestMember, options: ConnectOptions = {}): Promise<Synod> {
  const synod = await connect({ ...options, endpoints: `127.0.0.1:${member.running!.clientPorts[0]}` });
  context.after(() => synod.close({ graceMs: 0 }));
  return synod;
}

async function registerAt(
  consul: ConsulClient,
  Node: string,
  Address: string,
  Status = 'passing',
): Promise<void> {
  const Service = { Service: 'shop--api', Port: 81, Meta: { zone: 'b' } };
  const body = JSON.stringify({
    Node,
    Address,
    Service,
    Check: { Name: 'up', Status, ServiceID: 'shop--api' },
  });
  assert.equal(await consul.json('PUT /v1/catalog/register', { body }), true);
}

test("Consul's DNS and HTTP API find the SDK's instances, and the SDK finds Consul's healthy ones", async (context) => {
  const [member] = (await consulCluster(context, { dns: DNS })).members as [TestMember];
  const consul = clientOf(member);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${member.running!.protocolPorts['consulDns']![0]}`]);
  const synod = await sdkAt(context, member, { prefix: 'shop/' });
  const metadata = { zone: 'a', weight: 2, half: '\ud800', deep: {} };
  const own = await synod.register('api', { address: '192.0.2.1:80', metadata });
  await synod.register('api', { address: 'unix:/run/api' });
  const health = async () =>
    (await consul.json('/v1/health/service/shop--api?passing')) as { Service: Record<string, unknown> }[];
  const { Address, Port, Meta } = (await until(async () => (await health())[0])).Service;
  assert.deepEqual([Address, Port, Meta], ['192.0.2.1', 80, { half: '\ufffd', weight: '2', zone: 'a' }]);
  await registerAt(consul, 'well', '192.0.2.2');
  await registerAt(consul, 'ill', '192.0.2.3', 'critical');
  assert.deepEqual((await resolver.resolve4('shop--api.service.consul')).sort(), ['192.0.2.1', '192.0.2.2']);

  const api = await synod.service('api');
  assert.deepEqual(api.instances.slice(1), [
    { address: 'unix:/run/api' },
    { address: '192.0.2.2:81', metadata: { zone: 'b' } },
  ]);
  let told = '';
  api.onChange((instances) => {
    told = instances.map(({ address }) => address).join();
  });
  await registerAt(consul, 'well', '192.0.2.2', 'critical');
  await registerAt(consul, 'ill', '192.0.2.3');
  await own.close();
  await until(() => told === 'unix:/run/api,192.0.2.3:81');
  await until(async () => !(await consul.send('/v1/catalog/nodes')).text.includes('synod-sdk-'));
  assert.deepEqual(await resolver.resolve4('shop--api.service.consul'), ['192.0.2.3']);
});

test('the right to keys neither registers a service of the catalogue nor reads one', async (context) => {
  const [member] = (await consulCluster(context)).members as [TestMember];
  const consul = clientOf(member);
  await until(async () => (await consul.send('/v1/catalog/service/consul')).text !== '[]');
  await registerAt(consul, 'well', '192.0.2.2');
  const grant = (prefix: string) => {
    const perm = { permType: 2n, key: Buffer.from(prefix), range_end: Buffer.from(`${prefix}~`) };
    return ['Auth/RoleGrantPermission', { name: 'shop', perm }] as const;
  };
  await enableUsers(member);
  await callAsRoot(member, grant('services/shop--'));
  const root = await sdkAt(context, member, { user: { name: 'root', password: 'r' } });
  const shop = await sdkAt(context, member, { user: { name: 'u', password: 'u' }, prefix: 'shop/' });
  const catalogue = async (name: string) =>
    (await consul.send(`/v1/catalog/service/${name}`, { token: await tokenOf(member, 'root', 'r') })).text;
  await shop.register('api', { address: '192.0.2.1:80' });
  // Once this later one is copied, the first would be, too.
  await root.register('later', { address: '192.0.2.9:80' });
  await until(async () => (await catalogue('later')).includes('192.0.2.9'));
  assert.doesNotMatch(await catalogue('shop--api'), /192\.0\.2\.1/);
  assert.equal((await shop.service('api')).instances.length, 1);
  await callAsRoot(member, grant('//service/shop--'));
  await until(async () => (await catalogue('shop--api')).includes('192.0.2.1'));
  const api = await shop.service('api');
  assert.equal(api.instances.length, 1, 'its node is hidden');
  await callAsRoot(member, grant('//node/'));
  await until(() => api.instances.length === 2);
});
