/** The table's requests for Consul's HTTP API and its DNS. */

import { mock } from 'node:test';
import { catalogueModule } from '@synod/coordination';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { until } from '@synod/network/test/until.ts';
import { askOverUdp, headerOf, queryBytes } from '../../../network/test/dns/raw-query.ts';
import { ANONYMOUS } from '../../src/capabilities/consul/acl/token-users.ts';
import type { ConsulRoute } from '../../src/capabilities/consul/calls/route.ts';
import { RouteTable } from '../../src/capabilities/consul/http/route-table.ts';
import { stateOf } from '../member/module-state.ts';
import { namesInSource, type Surface, withoutRemark } from './authority-table.ts';
import { type GuardedMember, SECRET } from './guarded-member.ts';
import { type HttpParts, type Reply, type Sender, succeeded } from './secure-requests.ts';

const routed = mock.method(RouteTable.prototype as unknown as { add(route: ConsulRoute): void }, 'add');

/** @param line as in the table */
export function sendConsul(
  member: GuardedMember,
  { tls, token = '' }: Sender,
  line: string,
  body?: HttpParts['body'],
): Promise<Reply> {
  const whole = (line.includes(' ') ? line : `GET ${line}`).replace(' ', ' /v1/');
  return tls.http(member.port('consul'), whole, { headers: { 'x-consul-token': token }, body });
}

export function putConsul(member: GuardedMember, path: string, body?: HttpParts['body']) {
  return succeeded(sendConsul(member, member.root, `PUT ${path}`, body));
}

/** The service `app` on a node whose name is protected. */
export function seedCatalogue(member: GuardedMember): Promise<unknown> {
  return putConsul(member, 'catalog/register', {
    Node: SECRET,
    Address: '192.0.2.1',
    NodeMeta: { a: SECRET },
    Service: { Service: 'app', Tags: ['tag'], Port: 1 },
  });
}

export async function consulSurface(member: GuardedMember): Promise<Surface> {
  const { service } = member.host;
  const [catalogue, sessions] = await Promise.all([
    stateOf(service, catalogueModule),
    stateOf(service, sessionsModule),
  ]);
  await until('the member has registered itself', () => catalogue.instancesOf('consul').length > 0);
  await seedCatalogue(member);
  let [name, id] = ['', ''];
  return {
    served: () =>
      routed.mock.calls.map(({ arguments: [{ method, path }] }) =>
        `${method} ${path}`.replace(/GET |\/v1\//g, '').replace('*', ':'),
      ),
    state: () => [
      service.revision,
      service.authRevision,
      catalogue.indexes,
      catalogue.events,
      sessions.index,
    ],
    async prepare(call) {
      name = member.newName();
      id = (await seedFor(member, call, name)) ?? name;
    },
    send(call, sender) {
      const values: Record<string, string> = { id, node: 'm1', address: 'm1', state: 'any' };
      const line = withoutRemark(call).replace(/:(\w+)/, (_, parameter) => values[parameter] ?? name);
      const query = /\((\w+)\)/.exec(call)?.[1] ?? 'enable=true&format=prometheus';
      return sendConsul(member, sender, `${line}?${query}`, bodiesFor(name)[call]);
    },
  };
}

export async function dnsSurface(member: GuardedMember): Promise<Surface> {
  const [SOA, PTR, SRV, ANY] = [6, 12, 33, 255];
  const questions: Record<string, readonly [string, number]> = {
    service: ['app.service.consul', SRV],
    'service (tag)': ['tag.app.service.consul', SRV],
    'service (RFC 2782)': ['_app._tcp.consul', SRV],
    node: ['app.node.consul', ANY],
    'node (reverse)': ['1.2.0.192.in-addr.arpa', PTR],
    branch: ['service.consul', ANY],
    address: ['c0000201.addr.consul', ANY],
    domain: ['consul', SOA],
  };
  await seedCatalogue(member);
  await putConsul(member, 'catalog/register', { Node: 'app', Address: '192.0.2.2', NodeMeta: { a: SECRET } });
  return {
    writesToSend: true,
    served: () => namesInSource('capabilities/consul/dns/dns-name.ts', /readonly kind: '(\w+)'/g),
    async send(call, { user }) {
      const [name, type] = questions[call]!;
      await putConsul(member, `acl/token/${ANONYMOUS}`, { Policies: user ? [{ Name: user }] : [] });
      const answer = await askOverUdp(member.port('consulDns'), queryBytes(name, { type }));
      await putConsul(member, `acl/token/${ANONYMOUS}`, {});
      const { code } = headerOf(answer);
      return { status: { 0: 'ok', 3: 'NXDOMAIN' }[code] ?? String(code), text: answer.toString() };
    },
  };
}

/** Resolves to the id of what it created, if the server chose that. */
async function seedFor(member: GuardedMember, call: string, Name: string): Promise<string | undefined> {
  const put = (path: string, body?: HttpParts['body']) => putConsul(member, path, body);
  if (call.includes('session')) return (await put('session/create', { Name: SECRET }))['ID'];
  if (call.includes('acl/polic')) return (await put('acl/policy', { Name, Description: SECRET }))['ID'];
  if (call.includes('acl/token')) return (await put('acl/token', { Description: SECRET }))['AccessorID'];
  if (call.includes('agent/maintenance')) await put('agent/maintenance?enable=false');
  else if (call.includes('event')) await put(`event/fire/${Name}`, SECRET);
  else if (/kv|txn/.test(call)) await Promise.all([put(`kv/${Name}`, SECRET), put(`kv/${Name}/${SECRET}`)]);
  else
    await put('agent/service/register', {
      Name,
      Tags: [SECRET],
      Check: { CheckID: Name, TTL: '1000h', Status: call.includes('/pass/') ? 'warning' : 'passing' },
    });
  return undefined;
}

function bodiesFor(name: string): Readonly<Record<string, object>> {
  const Name = `${name}-new`;
  return {
    'PUT txn': [{ KV: { Verb: 'set', Key: name } }],
    'PUT txn (get)': [{ KV: { Verb: 'get', Key: name } }],
    'PUT catalog/register': { Node: Name, Address: '192.0.2.3' },
    'PUT catalog/deregister': { Node: 'm1', ServiceID: name },
    'PUT agent/service/register': { Name },
    'PUT agent/check/register': { Name, ServiceID: name, TTL: '1000h' },
    'PUT agent/check/update/:id': { Status: 'critical' },
    'PUT acl/policy': { Name },
    'PUT import/keys': {
      source: 1,
      revision: 0,
      keys: [{ name: Name, value: '', createRevision: 1, modRevision: 1 }],
    },
    'PUT import/catalogue/:source': { prints: [name] },
  };
}
