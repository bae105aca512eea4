/** `synod agent` against three members: its node, its rights, its registrations, and what it does when members fail. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Relay } from '@synod/network/test/relay.ts';
import { until } from '@synod/network/test/until.ts';
import { accessorOf } from '../../../src/capabilities/consul/acl/token-users.ts';
import { agentWorld, ask, ROOT } from './agent-world.ts';

const LIMIT = { timeout: 120_000 };
const { members, direct, asRoot, enrol, newHost } = await agentWorld({ after });

type Rows = Record<string, string>[];
const checksOn = async (node: string): Promise<string> =>
  (await asRoot<Rows>(`/v1/health/node/${node}`))
    .map(({ CheckID, Status }) => `${CheckID} ${Status}`)
    .join(', ');
const becomes = (read: () => Promise<string>, expected: string) =>
  until(expected, async () => (await read()) === expected);

test(
  'an agent is the node of its host, runs its checks, and answers DNS with their results',
  LIMIT,
  async (t) => {
    const web = await new Relay().listen();
    t.after(() => web.close());
    // The members of this cluster run no scripts.
    const { api, resolve } = await newHost(
      t,
      'a',
      'node_meta { rack = 9 }\ncheck { id = "own", args = ["true"], interval = "1h" }',
    );
    const { Config, Member, Meta } = await ask<Record<string, Rows[0]>>(api, '/v1/agent/self');
    assert.deepEqual(
      [Config!['NodeName'], Config!['Server'], Member!['Addr'], Meta],
      ['a', false, '192.0.2.7', { rack: '9' }],
    );
    assert.deepEqual((await ask<Rows>(api, '/v1/agent/members')).map(({ Name }) => Name).sort(), [
      'a',
      'm1',
      'm2',
      'm3',
    ]);
    assert.match((await api.send('/v1/agent/metrics?format=prometheus')).text, /^consul_members_clients 1$/m);
    await ask(api, 'PUT /v1/agent/service/register', {
      Name: 'web',
      Check: { TCP: new URL(web.url).host, Interval: '1s' },
    });
    await becomes(() => resolve('web.service.consul'), '192.0.2.7');
    await asRoot('PUT /v1/catalog/register', { Node: 'Far', Address: '192.0.2.9' });
    await becomes(() => resolve('far.node.consul'), '192.0.2.9');
    await asRoot('PUT /v1/catalog/deregister', { Node: 'Far' });
    await becomes(() => resolve('far.node.consul'), 'ENOTFOUND');
    web.close();
    await becomes(() => resolve('web.service.consul'), 'ENOTFOUND');
    assert.equal(await checksOn('a'), 'own passing, serfHealth passing, service:web critical');
  },
);

test(
  'AG4: an agent has the rights of its node, and a request with a token those of the token',
  LIMIT,
  async (t) => {
    const { api, secret } = await newHost(t, 'b');
    await enrol('other');
    const Service = { Service: 'db' };
    const refused: readonly (readonly [string, unknown?])[] = [
      ['PUT /v1/kv/private'],
      ['PUT /v1/session/create', { Node: 'other' }],
      ['PUT /v1/catalog/register', { Node: 'other', SkipNodeUpdate: true, Service }],
      ['PUT /v1/txn', [{ Service: { Verb: 'set', Node: 'other', Service } }]],
      ['PUT /v1/catalog/deregister', { Node: 'm1', ServiceID: 'consul' }],
      ['PUT /v1/host/heartbeat', { address: '192.0.2.7' }],
    ];
    for (const [line, body] of refused)
      assert.equal((await api.send(line, { body: JSON.stringify(body) ?? '' })).status, 403, line);
    assert.equal(
      (await direct.send('PUT /v1/agent/service/register', { token: secret, body: '{"Name": "db"}' })).status,
      403,
    );
    assert.equal((await api.send('PUT /v1/agent/check/deregister/serfHealth')).status, 404);
    assert.equal((await ask(api, '/v1/acl/token/self'))['SecretID'], '<hidden>');
    await ask(api, 'PUT /v1/kv/app/granted');
    await ask(api, 'PUT /v1/kv/private', 1, ROOT);
    const token = (await asRoot('PUT /v1/acl/token', {}))['SecretID']!;
    for (const path of ['service/register', 'leave', 'reload'])
      assert.equal(
        (await api.send(`PUT /v1/agent/${path}`, { token, body: '{"Name": "db"}' })).status,
        403,
        path,
      );
    await ask(api, 'PUT /v1/agent/reload');
    assert.deepEqual(await ask(api, '/v1/agent/services'), {});
    const body = JSON.stringify({ Name: 'run', Args: ['true'], Interval: '1s' });
    assert.match(
      (await api.send('PUT /v1/agent/check/register', { token: ROOT, body })).text,
      /define the check in a file/,
    );
    const pages = [
      { origin: 'https://page.example' },
      { 'sec-fetch-site': 'cross-site' },
      { host: 'page.example:8500' },
    ];
    const answers = await Promise.all(pages.map((headers) => api.send('/v1/kv/app/granted', { headers })));
    assert.deepEqual(
      answers.map(({ status }) => status),
      [403, 403, 421],
    );
  },
);

test('AG5: a name has one owner, and a replaced or revoked agent ends', LIMIT, async (t) => {
  const { agent, secret, start } = await newHost(t, 'c', '', 300);
  await asRoot('PUT /v1/catalog/register', { Node: 'printer', Address: '192.0.2.9' });
  await assert.rejects(enrol('m2'), /name of a member/);
  await assert.rejects(enrol('c'), /the live agent at 192.0.2.7/);
  await enrol('c', { mayRename: true, address: '192.0.2.99' });
  await assert.rejects(enrol('c-192-0-2-99'), /the live agent at 192.0.2.99/);
  await assert.rejects(enrol('printer'), /a node without an agent/);
  await assert.rejects(enrol('thief', { secret }), /a new UUID/);
  const race = await Promise.allSettled([enrol('twin'), enrol('twin')]);
  assert.deepEqual(race.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
  const copy = await start('192.0.2.8');
  assert.match(copy.lines.join(), /alive at 192.0.2.7/);
  copy.agent.stop();
  await enrol('c', { formerSecret: secret });
  assert.equal(await agent.ended, 'revoked');
  const other = await newHost(t, 'd', '', 300);
  await asRoot(`DELETE /v1/acl/token/${accessorOf(other.secret)}`);
  assert.equal(await other.agent.ended, 'revoked');
});

// hashicorp/consul 693, 1001, 7318 and 21518.
test(
  'a reload and a restart keep the status of checks and their sessions; leaving ends them',
  LIMIT,
  async (t) => {
    const service = (name: string, more = ''): string =>
      `service { name = "${name}" ${more} check { ttl = "1h" } }\n`;
    const first = await newHost(t, 'e', service('kept') + service('old'));
    await ask(first.api, 'PUT /v1/agent/check/pass/service:kept');
    const session = await first.api.session({ ServiceChecks: [{ ID: 'service:kept' }] });
    writeFileSync(first.file, '\nservice {');
    assert.match((await first.api.send('PUT /v1/agent/reload')).text, /services.hcl:2: expected }/);
    assert.match(await checksOn('e'), /service:old/);
    writeFileSync(first.file, service('denied', 'token = "root:wrong"') + service('kept', 'port = 80'));
    assert.match(
      (await first.api.send('PUT /v1/agent/reload')).text,
      /"denied" of .*hcl:1: ACL not found. Correct its token/,
    );
    first.agent.stop();
    const { api, agent } = await first.start();
    assert.equal(await checksOn('e'), 'serfHealth passing, service:kept passing');
    assert.equal((await ask(api, '/v1/agent/service/kept'))['Port'], 80);
    await ask(api, `PUT /v1/session/renew/${session}`);
    await ask(api, 'PUT /v1/agent/leave');
    assert.deepEqual(
      [await agent.ended, await checksOn('e'), await asRoot('/v1/session/node/e')],
      ['left', '', []],
    );
  },
);

test(
  'AG6: registrations survive a restart, and are put back when the cluster has lost them',
  LIMIT,
  async (t) => {
    const first = await newHost(t, 'f');
    const register = (body: object, query = '') =>
      ask(first.api, `PUT /v1/agent/service/register${query}`, body);
    await register({ Name: 'a/b', Checks: [{ TTL: '1h' }, { TTL: '2h' }] });
    await register({ Name: 'a/b', Check: { TTL: '1h' } }, '?replace-existing-checks');
    await register({ Name: 'gone', Check: { TTL: '1h' } });
    await ask(first.api, 'PUT /v1/agent/service/deregister/gone');
    await ask(first.api, 'PUT /v1/agent/service/maintenance/a%2Fb?enable=true&reason=paint');
    first.agent.stop();
    await asRoot('PUT /v1/catalog/deregister', { Node: 'f' });
    const { api } = await first.start();
    const expected = '_service_maintenance:a/b critical, serfHealth passing, service:a/b critical';
    assert.equal(await checksOn('f'), expected);
    await asRoot('PUT /v1/catalog/deregister', { Node: 'f', ServiceID: 'a/b' });
    await asRoot('PUT /v1/catalog/register', {
      Node: 'f',
      SkipNodeUpdate: true,
      Check: { Name: 'stranger' },
    });
    await becomes(() => checksOn('f'), expected);
    assert.match((await api.send('/v1/agent/checks')).text, /paint/);
  },
);

test('AG8: a node that returns after a failure needs new results of its checks', LIMIT, async (t) => {
  const web = await new Relay().listen();
  t.after(() => web.close());
  const checks = [
    `check { id = "dead", tcp = "${new URL(web.url).host}", interval = "1h" }`,
    'check { id = "live", args = ["true"], interval = "1h" }',
    'service { name = "told", check { ttl = "1h" } }',
  ];
  const { api, secret } = await newHost(t, 'k', checks.join('\n'), 300);
  await ask(api, 'PUT /v1/agent/check/pass/service:told');
  await becomes(() => checksOn('k'), 'dead passing, live passing, serfHealth passing, service:told passing');
  web.close();
  // As the leader does after ten seconds of silence.
  const body = JSON.stringify({ results: [{ id: 'serfHealth', status: 'critical' }] });
  await direct.send('PUT /v1/host/results', { headers: { 'x-synod-agent': secret }, body });
  await until('the node returns', async () => (await checksOn('k')).includes('serfHealth passing'));
  assert.match(await checksOn('k'), /dead critical.*told critical/);
  await until('a new result', async () => (await checksOn('k')).includes('live passing'));
  await ask(api, 'PUT /v1/agent/check/pass/service:told');
  assert.equal(await checksOn('k'), 'dead critical, live passing, serfHealth passing, service:told passing');
});

test('a starting agent does not answer from its saved names while the cluster answers', LIMIT, async (t) => {
  const { agent, start, resolve } = await newHost(t, 'l', '', 20_000);
  await asRoot('PUT /v1/catalog/register', { Node: 'gone', Address: '192.0.2.9' });
  await becomes(() => resolve('gone.node.consul'), '192.0.2.9');
  agent.stop();
  await asRoot('PUT /v1/catalog/deregister', { Node: 'gone' });
  const starting = start(undefined, agent.ports.dns);
  for (let answer = ''; answer !== 'ENOTFOUND'; answer = await resolve('gone.node.consul'))
    assert.notEqual(answer, '192.0.2.9');
  await starting;
});

test('overridden tags stay, and a service that was critical for too long stays away', LIMIT, async (t) => {
  const { api, resolve } = await newHost(
    t,
    'g',
    'service { name = "db", enable_tag_override = true, address = "192.0.2.5" }',
  );
  await ask(api, 'PUT /v1/agent/service/register', {
    Name: 'sick',
    Check: { TTL: '1h', DeregisterCriticalServiceAfter: '1m' },
  });
  await ask(api, 'PUT /v1/agent/reload');
  // As the leader does after the minute.
  await asRoot('PUT /v1/catalog/deregister', { Node: 'g', ServiceID: 'sick' });
  await asRoot('PUT /v1/catalog/register', {
    Node: 'g',
    SkipNodeUpdate: true,
    Service: { Service: 'db', Tags: ['primary'] },
  });
  await ask(api, 'PUT /v1/agent/reload');
  assert.deepEqual(Object.keys(await ask(api, '/v1/agent/services')), ['db']);
  await becomes(() => resolve('primary.db.service.consul'), '192.0.2.5');
  await ask(api, 'PUT /v1/agent/service/deregister/db');
  await becomes(() => resolve('db.service.consul'), 'ENOTFOUND');
});

test(
  'AG7: when its member falls silent, reads and connections move on, and a write is not repeated',
  LIMIT,
  async (t) => {
    const { api, agent } = await newHost(t, 'h', '', 500);
    const piped = connect(agent.ports.etcd!, '127.0.0.1');
    piped.write('GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n');
    assert.match(String(await once(piped, 'data')), /etcdserver/);
    const closed = once(piped, 'close');
    const used = members.filter(({ relay }) => relay.links.size > 0).slice(-2);
    for (const { relay } of used) relay.isMute = true;
    t.after(() => {
      for (const { relay } of used) relay.isMute = false;
    });
    const [write, read] = await Promise.all([
      api.send('PUT /v1/session/create'),
      api.send('/v1/kv/app/none?index=999999&wait=300ms'),
    ]);
    assert.match(write.text, /may or may not have taken effect/);
    assert.equal(read.status, 404);
    assert.equal((await ask<Rows>(api, '/v1/session/node/h')).length, 1);
    await closed;
  },
);

test('changes that an agent takes while the cluster is away reach the catalogue later', LIMIT, async (t) => {
  const { api } = await newHost(t, 'j');
  const register = (Name: string) =>
    ask(api, 'PUT /v1/agent/service/register', {
      Name,
      Check: { TTL: '1h', DeregisterCriticalServiceAfter: '1m' },
    });
  await register('old');
  await register('reaped');
  await ask(api, 'PUT /v1/agent/reload');
  for (const { relay } of members) {
    relay.isHidden = true;
    relay.disconnect();
  }
  await asRoot('PUT /v1/catalog/deregister', { Node: 'j', ServiceID: 'reaped' });
  await register('reaped');
  await register('new');
  await ask(api, 'PUT /v1/agent/service/deregister/old');
  await ask(api, 'PUT /v1/agent/maintenance?enable=true');
  assert.match((await api.send('/v1/agent/self')).text, /"NodeName":"j"/);
  assert.deepEqual(Object.keys(await ask(api, '/v1/agent/services')), ['reaped', 'new']);
  assert.deepEqual(Object.keys(await ask(api, '/v1/agent/checks?filter=ServiceName==new')), ['service:new']);
  const body = JSON.stringify({ Name: 'orphan', ServiceID: 'old', TTL: '1h' });
  for (const path of ['service/deregister/old', 'service/maintenance/old?enable=true', 'check/register'])
    assert.equal((await api.send(`PUT /v1/agent/${path}`, { body })).status, 404, path);
  for (const { relay } of members) relay.isHidden = false;
  await becomes(
    () => checksOn('j'),
    '_node_maintenance critical, serfHealth passing, service:new critical, service:reaped critical',
  );
});

// The damaged files are those of hashicorp/consul 1221 and 19720.
test('DNS answers while the cluster is away, also after a restart of the agent', LIMIT, async (t) => {
  const first = await newHost(t, 'i', 'service { name = "mail" }');
  for (const { relay } of members) relay.close();
  assert.match((await first.api.send('/v1/catalog/nodes')).text, /no member answers/);
  assert.equal(await first.resolve('mail.service.dc1.consul'), '192.0.2.7');
  first.agent.stop();
  assert.equal(await (await first.start()).resolve('mail.service.consul'), '192.0.2.7');
  writeFileSync(join(first.directory.path, 'names.json'), '');
  assert.equal(await (await first.start()).resolve('mail.service.consul'), 'ESERVFAIL');
  writeFileSync(join(first.directory.path, 'registrations.json'), '\0\0');
  await assert.rejects(first.start(), /registrations.json is damaged.*delete it/);
});
