/** What the dashboard refuses: other sites, bad requests, and whatever a user's roles do not permit. */

import assert from 'node:assert/strict';
import { type IncomingMessage, request } from 'node:http';
import { after, before, describe, test } from 'node:test';
import { FREE_TRIES } from '../../src/base/passwords/limits.ts';
import { senderOf } from '../../src/base/passwords/sign-in-pace.ts';
import type { Host } from '../../src/host/host.ts';
import { SIGN_IN_IDLE_MS, SIGN_IN_LIFE_MS } from '../../src/host/page-calls/limits.ts';
import { SignIns } from '../../src/services/dashboard/http/sign-ins.ts';
import { SETTINGS as CONSUL_SETTINGS, clientOf } from '../capabilities/consul/consul-client.ts';
import { TEST_SETTINGS } from '../capabilities/zookeeper/served-cluster.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { callNames } from './call-names.ts';
import { DashboardClient, SETTINGS } from './dashboard-client.ts';

test('only the dashboard’s own page may call it, and only under a known name', async (t) => {
  const { url } = await DashboardClient.started(t, { hosts: ['ops.test'] });
  const cases: readonly (readonly [headers: Record<string, string>, status: number, method?: string])[] = [
    [{ origin: url }, 200],
    [{ host: 'localhost:9' }, 200],
    [{ host: '[::1]:9' }, 200],
    [{ host: 'OPS.test' }, 200],
    [{ origin: 'https://proxy.test', 'sec-fetch-site': 'same-origin' }, 200],
    [{ host: 'rebound.test', origin: 'http://rebound.test' }, 421],
    [{ host: '127.0.0.1.rebound.test' }, 421],
    [{ origin: 'http://127.0.0.1:9' }, 403],
    [{ origin: 'null' }, 403],
    [{ 'sec-fetch-site': 'same-site' }, 403],
    [{ 'content-type': 'text/plain; application/json' }, 400],
    [{ origin: 'http://other.test' }, 403, 'OPTIONS'],
  ];
  for (const [given, status, method = 'POST'] of cases) {
    const headers = { 'content-type': 'application/json', 'content-length': 2, ...given };
    const response = await new Promise<IncomingMessage>((resolve) =>
      request(`${url}/api/v1/visit`, { method, headers }, resolve).end('{}'),
    );
    assert.equal(response.resume().statusCode, status, JSON.stringify(given));
    assert.equal(response.headers['access-control-allow-origin'], undefined);
    assert.match(
      String(response.headers['content-security-policy']),
      /^default-src 'none'; script-src 'self';/,
    );
  }
});

test('a dashboard changes nothing and gives no backup unless it is allowed to', async (t) => {
  const page = await DashboardClient.started(t, { allowed: [] });
  await page.synod('put a 1');
  for (const name of ['putKey', 'deleteKey', 'backupTicket'])
    assert.equal(await page.status(name, { key: 'a', value: '2', modRevision: 2 }), 403);
  assert.equal(await page.member.client.get('a'), '1');
});

test('the dashboard shows znodes only to an identity of a scheme that ZooKeeper’s settings require', async (t) => {
  for (const [scheme, statuses] of Object.entries({ digest: [403, 200], sasl: [403, 403] })) {
    const zookeeper = { ...TEST_SETTINGS, requiredSchemes: [scheme] };
    const { members } = await TestCluster.started(t, { size: 1, dashboard: SETTINGS, zookeeper });
    const page = new DashboardClient(members[0]!);
    const request = { path: '/', prefix: '/', from: '' };
    for (const name of ['znode', 'znodes'])
      assert.deepEqual(
        await Promise.all(['', 'a:b'].map((digest) => page.status(name, { ...request, digest }))),
        statuses,
        `${name} ${scheme}`,
      );
  }
});

test('bad requests are refused', async (t) => {
  const page = await DashboardClient.started(t);
  const put = { key: 'a', value: '', modRevision: 0 };
  for (const bad of [
    null,
    7,
    { ...put, key: '' },
    { ...put, key: '€' },
    { ...put, value: 1 },
    { ...put, modRevision: -1 },
  ])
    assert.equal(await page.status('putKey', bad), 400, JSON.stringify(bad));
  assert.equal(await page.status('putKey', { ...put, value: 'x'.repeat(2_000_000) }), 413);
  assert.equal(await page.status('signIn', { name: 'x'.repeat(100_000) }), 413);
  assert.equal(await page.status('key', { key: 'a', revision: 99 }), 400);
  assert.equal(await page.status('constructor'), 404);
  assert.equal(await page.status('znode', { path: '/', digest: '' }), 404);
});

describe('with authentication', () => {
  const endings: (() => unknown)[] = [];
  let host: Host;
  let stranger: DashboardClient;
  let ann: DashboardClient;
  let ownLease: string;

  before(async () => {
    const cluster = await TestCluster.started(
      { after: (job) => endings.push(job) },
      {
        size: 1,
        dashboard: SETTINGS,
        consul: CONSUL_SETTINGS,
        onHost: (given) => {
          host = given;
        },
      },
    );
    stranger = new DashboardClient(cluster.members[0]!);
    await stranger.synod(
      ...['root', 'ann', 'bob', 'cid'].flatMap((name) => [
        `user add ${name}:secret`,
        `role add ${name}`,
        `user grant-role ${name} ${name}`,
      ]),
      'role grant-permission ann --prefix readwrite app/own/',
      'role grant-permission ann read motd',
      'role grant-permission bob --prefix read news/',
      ...['app/own/a', 'app/hidden', 'hidden/a', 'motd', 'motd2', 'services/hidden/a'].map(
        (key) => `put ${key} {"Addr":"a"}`,
      ),
      'lease grant 600',
      'auth enable',
    );
    ownLease = await stranger.contend('app/own/lock');
    await stranger.contend('hidden/lock');
    ann = await stranger.signedIn('ann');
  });
  after(() => Promise.all(endings.map((job) => job())));

  test('every call needs a sign-in', async () => {
    const names = await callNames(host);
    for (const page of [stranger, new DashboardClient(stranger.member, 'invented')])
      for (const name of [...names, 'watch']) assert.equal(await page.status(name), 401, name);
  });

  test('lists have no trace of what a user may not read', async () => {
    assert.deepEqual((await ann.call('keys', { prefix: '', from: '' })).branches, [
      { below: { prefix: 'app/', count: 2 } },
      { path: 'motd' },
    ]);
    assert.deepEqual((await ann.call('keys', { prefix: 'hidden/', from: '' })).branches, []);
    assert.deepEqual(
      (await ann.call('leases', { filter: '' })).rows.map(({ id }) => id),
      [ownLease],
    );
    assert.deepEqual(
      (await ann.call('locks', { filter: '' })).rows.map(({ name }) => name),
      ['app/own/lock'],
    );
    assert.equal((await ann.call('services', { filter: '' })).total, 0);
    const { users, roles } = await ann.call('accounts', {});
    assert.deepEqual(users, [{ name: 'ann', roles: ['ann'], hasPassword: true }]);
    assert.equal(roles.length, 1);
  });

  test('a user sees the session locks of readable keys, and their holders only with the right to sessions', async () => {
    const consul = clientOf(stranger.member);
    const asRoot = { token: 'root:secret' };
    const created = await consul.send('PUT /v1/session/create', { ...asRoot, body: '{"Name":"payroll"}' });
    const { ID } = JSON.parse(created.text);
    for (const key of ['app/own/held', 'hidden/held'])
      await consul.send(`PUT /v1/kv/${key}?acquire=${ID}`, asRoot);
    const seenBy = async (page: DashboardClient) =>
      (await page.call('locks', { filter: 'held' })).rows.map(
        ({ name, contenders }) => `${name}: ${contenders.rows[0]!.label}`,
      );
    assert.deepEqual(await seenBy(ann), ['app/own/held: a session']);
    assert.deepEqual(await seenBy(await stranger.signedIn('root')), [
      'app/own/held: payroll on m1',
      'hidden/held: payroll on m1',
    ]);
    for (const key of ['app/own/held', 'hidden/held']) await consul.send(`DELETE /v1/kv/${key}`, asRoot);
  });

  test('reads and changes need their permissions', async () => {
    const fields = { prefix: 'app/', value: '', revision: 0, before: 0, fromRevision: 0, modRevision: 0 };
    for (const name of ['key', 'keyHistory', 'watch', 'backupTicket'])
      assert.equal(await ann.status(name, { ...fields, key: 'app/hidden' }), 403, name);
    for (const name of ['putKey', 'deleteKey'])
      assert.equal(await ann.status(name, { ...fields, key: 'motd' }), 403, name);
    assert.equal(await ann.status('putKey', { ...fields, key: 'app/own/b' }), 200);
  });

  test('a watch ends when its permission is revoked', async () => {
    const watch = await (await stranger.signedIn('bob')).post('watch', { prefix: 'news/', fromRevision: 0 });
    assert.equal(watch.status, 200);
    await stranger.synod('user revoke-role bob bob', 'put news/a confidential');
    for await (const chunk of watch.body!) assert.doesNotMatch(Buffer.from(chunk).toString(), /confidential/);
  });

  test('a sign-in ends with a sign-out, another password, or its user', async () => {
    const [left, changed, deleted] = await Promise.all(
      ['ann', 'bob', 'cid'].map((name) => stranger.signedIn(name)),
    );
    await left!.call('signOut', {});
    await stranger.synod('user passwd bob --interactive=false', 'user delete cid', 'user add cid:secret');
    for (const page of [left!, changed!, deleted!]) assert.equal(await page.status('visit'), 401);
    assert.equal(await ann.status('visit'), 200);
  });

  test('sign-ins expire, and wrong passwords slow their sender but lock nobody out', async () => {
    let nowMs = 0;
    const signIns = new SignIns(host, false, () => nowMs);
    const begin = (password: string, address = 'here'): Promise<string> =>
      signIns.begin({ name: 'ann', password, address });
    const use = (token: string) =>
      signIns.visitorOf({ headers: { 'synod-token': token } } as unknown as IncomingMessage);
    for (let tries = 0; tries <= FREE_TRIES; tries++) await assert.rejects(begin('wrong'), { status: 403 });
    await begin('secret');
    // These tries stand for guesses at any other port.
    while (host.passwords.pace.take(senderOf('here', 'ann'), 1) !== undefined);
    await assert.rejects(begin('guess'), { status: 429 });
    const idle = await begin('secret', 'elsewhere');
    nowMs++;
    const busy = await begin('secret');
    const endMs = nowMs + SIGN_IN_LIFE_MS;
    nowMs += SIGN_IN_IDLE_MS;
    await assert.rejects(use(idle), { status: 401 });
    for (; nowMs <= endMs; nowMs += SIGN_IN_IDLE_MS) await use(busy);
    await assert.rejects(use(busy), { status: 401 });
  });

  test('a ticket gives one backup', async () => {
    const { ticket } = await (await stranger.signedIn('root')).call('backupTicket', {});
    for (const status of [200, 403]) {
      const response = await fetch(`${stranger.url}/api/v1/backup?${ticket}`);
      await response.arrayBuffer();
      assert.equal(response.status, status);
    }
  });
});
