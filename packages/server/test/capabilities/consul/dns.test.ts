/** The catalogue over DNS: which instances clients find, and what they are told when there are none. */
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { after, afterEach, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { type DnsHandler, DnsListener } from '@synod/network/dns/dns-listener.ts';
import { DNS_TYPES } from '@synod/network/dns/dns-message.ts';
import { askOverUdp, headerOf, type QueryFacts, queryBytes } from '../../../../network/test/dns/raw-query.ts';
import { ANONYMOUS } from '../../../src/capabilities/consul/acl/token-users.ts';
import { hexOfAddress, reversedAddress, topicOf } from '../../../src/capabilities/consul/dns/dns-name.ts';
import { AuthClient } from '../../member/auth-client.ts';
import { type ConsulClient, clientOf, consulCluster } from './consul-client.ts';

const LIMIT = { timeout: 60_000 };
const HOST = '127.0.0.1';

const ending: (() => unknown)[] = [];
let consul: ConsulClient;
let resolver: Resolver;
let dnsPort: number;
let accounts: AuthClient;

async function recursor(handler: DnsHandler): Promise<{ host: string; port: number }> {
  const listener = await DnsListener.open({
    address: { host: HOST, port: 0 },
    handler,
    onTrouble: assert.fail,
  });
  ending.push(() => listener.close());
  return { host: HOST, port: listener.port };
}

/** The member reads them at every question, so tests may change them. */
const settings = {
  listenAddresses: [{ host: HOST, port: 0 }],
  domain: 'consul',
  altDomain: 'home.arpa',
  datacenter: 'dc1',
  recursors: [
    await recursor((_, answer) => answer({ failure: 'serverFailure' })),
    await recursor(({ name }, answer) => {
      const length = name === 'many.test' ? 150 : 1;
      answer({
        answers: Array.from({ length }, (_, at) => ({
          type: 'A',
          name,
          ttlSeconds: 1,
          address: `192.0.2.${99 + at}`,
        })),
      });
    }),
  ],
  nodeTtlSeconds: 7,
  serviceTtls: [{ name: 'web', ttlSeconds: 9 }],
  negativeTtlSeconds: 0,
  onlyPassing: false,
  marksTruncated: false,
  udpAnswersMax: 3,
  addressesMax: 0,
};
const USUAL = { ...settings };
afterEach(() => Object.assign(settings, USUAL));

before(async () => {
  const cluster = await consulCluster({ after: (job) => void ending.push(job) }, { dns: settings });
  const [member] = cluster.members;
  consul = clientOf(member!);
  while ((await consul.send('/v1/health/service/consul?passing')).text === '[]') await delay(50);
  dnsPort = member!.running!.protocolPorts['consulDns']![0]!;
  accounts = new AuthClient(member!);
  resolver = new Resolver();
  resolver.setServers([`${HOST}:${dnsPort}`]);
  await register('foo', '192.0.2.1', {
    Service: 'web',
    Port: 80,
    Tags: ['v1', 'blue.green'],
    Weights: { Passing: 5, Warning: 2 },
  });
  await register('bar', '192.0.2.2', { Service: 'web', Port: 81, Address: '198.51.100.2' }, 'warning');
  await register('baz', '192.0.2.3', { Service: 'web', Port: 82 }, 'critical');
  await register('six', '2001:db8::5', { Service: 'six', Port: 6 });
  await register('named', 'real.example.org', { Service: 'cname', Port: 1 });
});
after(async () => {
  for (const job of ending) await job();
});

async function register(Node: string, Address: string, Service: object, Status = 'passing'): Promise<void> {
  const Check = { Name: 'alive', Status };
  const body = JSON.stringify({ Node, Address, Service, Check, NodeMeta: { os: 'linux', 'a=b': 'c' } });
  assert.equal((await consul.send('PUT /v1/catalog/register', { body })).text, 'true');
}

const codeOf = (question: Promise<unknown>): Promise<unknown> =>
  question.then(
    () => 'answered',
    (error: NodeJS.ErrnoException) => error.code,
  );

test('only healthy instances, by name, tag and datacenter', LIMIT, async () => {
  const found = async (name: string) => (await resolver.resolve4(name)).sort();
  assert.deepEqual(await found('web.service.consul'), ['192.0.2.1', '198.51.100.2']);
  assert.deepEqual(await found('web.service.dc1.consul'), ['192.0.2.1', '198.51.100.2']);
  assert.deepEqual(await found('V1.Web.service.consul'), ['192.0.2.1']);
  assert.deepEqual(await found('blue.green.web.service.consul'), ['192.0.2.1']);
  assert.deepEqual(await resolver.resolve6('six.service.consul'), ['2001:db8::5']);
  assert.deepEqual(
    await resolver.resolve4('web.service.consul', { ttl: true }).then((all) => all[0]!.ttl),
    9,
  );
});

test('SRV records have ports, weights, and targets that can be resolved', LIMIT, async () => {
  for (const name of ['_web._tcp.service.consul', '_web._tcp.consul', 'web.service.consul']) {
    const found = (await resolver.resolveSrv(name)).sort((a, b) => a.port - b.port);
    assert.deepEqual(
      found.map(({ name: target, port, weight }) => [target, port, weight]),
      [
        ['foo.node.dc1.consul', 80, 5],
        ['c6336402.addr.dc1.consul', 81, 1],
      ],
    );
  }
  assert.deepEqual(await resolver.resolve4('c6336402.addr.dc1.consul'), ['198.51.100.2']);
  assert.deepEqual(await resolver.resolve4('foo.node.dc1.consul'), ['192.0.2.1']);
});

test('absent names, absent types, and other datacenters', LIMIT, async () => {
  for (const name of [
    'none.service.consul',
    'web.service.dc2.consul',
    'none.node.consul',
    'x.consul',
    'zz.addr.consul',
  ])
    assert.equal(await codeOf(resolver.resolve4(name)), 'ENOTFOUND', name);
  assert.equal(await codeOf(resolver.resolve6('web.service.consul')), 'ENODATA');
  const soa = await resolver.resolveSoa('consul');
  assert.deepEqual([soa.nsname, soa.hostmaster, soa.minttl], ['ns.consul', 'hostmaster.consul', 0]);
  assert.deepEqual(await resolver.resolveNs('consul'), ['m1.node.dc1.consul']);
});

test('metadata, reverse names, and names for addresses', LIMIT, async () => {
  assert.deepEqual((await resolver.resolveTxt('foo.node.consul')).flat().sort(), ['a`=b=c', 'os=linux']);
  assert.deepEqual(await resolver.reverse('192.0.2.1'), ['foo.node.dc1.consul']);
  assert.deepEqual(await resolver.reverse('2001:db8::5'), ['six.node.dc1.consul']);
  assert.deepEqual(await resolver.reverse('198.51.100.2'), ['web.service.dc1.consul']);
  assert.deepEqual(await resolver.resolveCname('cname.service.consul'), ['real.example.org']);
  assert.equal(reversedAddress('1.2.0.192.in-addr.arpa'), '192.0.2.1');
  assert.equal(hexOfAddress('2001:db8::1'), '20010db8000000000000000000000001');
  assert.equal(topicOf('a.test', { domain: 'consul', datacenter: 'dc1' }), 'outside');
});

test('other names are those of the recursors', LIMIT, async () => {
  assert.deepEqual(await resolver.resolve4('example.org'), ['192.0.2.99']);
});

const ask = async (name: string, facts?: QueryFacts) =>
  headerOf(await askOverUdp(dnsPort, queryBytes(name, facts)));

test(
  'a truncated answer of a recursor leads to TCP, and no recursor is asked unless the client wants it',
  LIMIT,
  async () => {
    assert.equal((await resolver.resolve4('many.test')).length, 150);
    assert.equal((await ask('other.test', { flags: 0 })).code, 5);
    assert.equal((await ask('77.2.0.192.in-addr.arpa', { flags: 0, type: DNS_TYPES.PTR })).code, 3);
  },
);

test('a service whose address is a name leads to the addresses of that name', LIMIT, async () => {
  await register('inner', 'six.service.consul.', { Service: 'inner', Port: 1 });
  await register('circle', 'circle.service.consul', { Service: 'circle' });
  assert.deepEqual(await resolver.resolve4('cname.service.consul'), ['192.0.2.99']);
  assert.deepEqual(await resolver.resolve6('inner.service.consul'), ['2001:db8::5']);
  assert.equal((await resolver.resolveSrv('inner.service.consul'))[0]!.name, 'six.service.consul');
  assert.equal((await ask('circle.service.consul')).code, 2);
  settings.udpAnswersMax = 1;
  assert.equal((await ask('cname.service.consul')).answers, 2, 'the limit does not cut the address off');
});

test('the names on the way to a service exist, for resolvers that ask label by label', LIMIT, async () => {
  for (const name of ['service', 'dc1', 'node.dc1', '_tcp', '_v1.service'])
    assert.equal(await codeOf(resolver.resolve4(`${name}.consul`)), 'ENODATA', name);
});

test('answers are as long as the client and the settings allow', LIMIT, async () => {
  await Promise.all(
    Array.from({ length: 60 }, (_, at) => register(`n${at}`, `203.0.113.${at}`, { Service: 'big' })),
  );
  const name = 'big.service.consul';
  const type = DNS_TYPES.SRV;
  assert.deepEqual(await ask(name, { type }), { code: 0, isTruncated: false, answers: 3, additionals: 3 });
  assert.equal((await ask(name, { udpBytes: 512 })).answers, 3);
  assert.equal((await ask(name, { type, udpBytes: 8_192 })).answers, 60);
  settings.marksTruncated = true;
  assert.equal((await ask(name)).isTruncated, true);
  assert.equal((await resolver.resolveSrv(name)).length, 60);
  settings.addressesMax = 2;
  assert.deepEqual(await ask(name), { code: 0, isTruncated: false, answers: 2, additionals: 0 });
});

test(
  'a second domain, instances without a warning, and TTLs of absent and reverse names',
  LIMIT,
  async () => {
    Object.assign(settings, { onlyPassing: true, negativeTtlSeconds: 4 });
    const found = await resolver.resolveSrv('web.service.home.arpa');
    assert.deepEqual(
      found.map(({ name }) => name),
      ['foo.node.dc1.home.arpa'],
    );
    assert.equal((await resolver.resolveSoa('home.arpa')).minttl, 4);
    const question = queryBytes('1.2.0.192.in-addr.arpa', { type: DNS_TYPES.PTR });
    assert.equal((await askOverUdp(dnsPort, question)).readUInt32BE(question.length + 6), 7);
  },
);

test('names and addresses that DNS cannot say disturb no answer', LIMIT, async () => {
  await register('My Büro', '192.0.2.50', { Service: 'Odd', Port: 1 });
  await register('Host.Example', '192.0.2.51', { Service: 'odd', Port: 2, Address: 'fe80::1%eth0' });
  await register('long', '192.0.2.52', {
    Service: Array(4).fill('x'.repeat(60)).join('.'),
    Address: '192.0.2.53',
  });
  assert.equal((await resolver.resolveSrv('odd.service.consul')).length, 2);
  assert.deepEqual(await resolver.resolve4('host.example.node.consul'), ['192.0.2.51']);
  assert.deepEqual(await resolver.reverse('192.0.2.52'), ['long.node.dc1.consul']);
  assert.equal((await ask('53.2.0.192.in-addr.arpa', { flags: 0, type: DNS_TYPES.PTR })).code, 3);
});

// The last test, because authentication stays enabled.
test('with authentication, DNS tells only what the anonymous token may read', LIMIT, async () => {
  await accounts.texts(
    ['Auth/UserAdd', { name: 'root', password: 'secret' }],
    ['Auth/UserGrantRole', { user: 'root', role: 'root' }],
    ['Auth/AuthEnable', {}],
  );
  const names = ['web.service.consul', 'foo.node.consul', '1.2.0.192.in-addr.arpa', 'six.service.consul'];
  const counts = () =>
    Promise.all(names.map(async (name) => (await ask(name, { flags: 0, type: DNS_TYPES.ANY })).answers));
  assert.deepEqual(await counts(), [0, 0, 0, 0]);
  const put = (path: string, body: object) =>
    consul.json(`PUT /v1/acl/${path}`, { token: 'root:secret', body: JSON.stringify(body) });
  const Rules = ['service "web"', 'node "foo"', 'node "six"']
    .map((name) => `${name} { policy = "read" }`)
    .join('\n');
  await put('policy', { Name: 'dns', Rules });
  await put(`token/${ANONYMOUS}`, { Policies: [{ Name: 'dns' }] });
  assert.deepEqual(await counts(), [1, 3, 1, 0]);
});
