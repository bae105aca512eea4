/** Consul's sessions and locks: their answers, who sees a lock, and when it ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientOf, consulCluster } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };
const NOBODY = '00000000-0000-0000-0000-000000000000';

test('a session has the fields that clients test, and locks are seen at every member', LIMIT, async (t) => {
  const cluster = await consulCluster(t, { size: 3 });
  const [one, two] = cluster.members.map(clientOf) as [
    ReturnType<typeof clientOf>,
    ReturnType<typeof clientOf>,
  ];
  const ID = await one.session({ name: 'n', ttl: '10.0s', LockDelay: 0, behavior: 'delete' });
  const expected = {
    ID,
    Name: 'n',
    Node: 'm1',
    LockDelay: 0,
    Behavior: 'delete',
    TTL: '10.0s',
    NodeChecks: ['serfHealth'],
    ServiceChecks: null,
    CreateIndex: 2,
    ModifyIndex: 2,
  };
  for (const path of [`info/${ID}`, 'list', 'node/m1'])
    assert.deepEqual(await two.json(`/v1/session/${path}`), [expected]);
  assert.deepEqual(await two.json(`PUT /v1/session/renew/${ID}`), [expected]);
  const other = await two.session({ LockDelay: 0 });
  assert.equal((await one.send(`PUT /v1/kv/lock?acquire=${ID}`, { body: 'me' })).text, 'true');
  assert.equal((await two.send(`PUT /v1/kv/lock?acquire=${other}`, { body: 'you' })).text, 'false');
  const [held] = (await two.json('/v1/kv/lock')) as [Record<string, unknown>];
  assert.deepEqual([held['Session'], held['LockIndex']], [ID, 1]);
  const waiting = two.send(`/v1/kv/lock?index=${held['ModifyIndex']}&wait=1m`);
  assert.equal((await one.send(`PUT /v1/session/destroy/${ID}`)).text, 'true');
  assert.equal((await waiting).status, 404, 'the key is deleted with the session');
  assert.equal((await two.send(`PUT /v1/kv/lock?acquire=${other}`, { body: 'you' })).text, 'true');
});

test('after a lock is lost, nobody gets it for the lock-delay, at any member', LIMIT, async (t) => {
  const cluster = await consulCluster(t, { size: 3 });
  const clients = cluster.members.map(clientOf);
  const [first, ...others] = clients as [ReturnType<typeof clientOf>, ...ReturnType<typeof clientOf>[]];
  const lost = await first.session({ LockDelay: '1s' });
  const next = await first.session();
  await first.send(`PUT /v1/kv/k?acquire=${lost}`);
  const startedMs = performance.now();
  await first.send(`PUT /v1/session/destroy/${lost}`);
  const results = await Promise.all(others.map((client) => client.send(`PUT /v1/kv/k?acquire=${next}`)));
  // On a busy machine the delay may be over by now.
  if (performance.now() - startedMs < 1000)
    assert.deepEqual(
      results.map(({ text }) => text),
      ['false', 'false'],
    );
  while ((await others[0]!.send(`PUT /v1/kv/k?acquire=${next}`)).text !== 'true');
  assert.ok(performance.now() - startedMs >= 1000);
  await first.send(`PUT /v1/kv/k?release=${next}`);
  const third = await first.session();
  assert.equal((await first.send(`PUT /v1/kv/k?acquire=${third}`)).text, 'true', 'a release leaves no delay');
});

test('a session without renewals ends after twice its TTL', LIMIT, async (t) => {
  const cluster = await consulCluster(t);
  const consul = clientOf(cluster.members[0]!);
  const ID = await consul.session({ TTL: '10s' });
  await consul.send(`PUT /v1/kv/k?acquire=${ID}`);
  const { leases } = await cluster.members[0]!.client.call('Lease', 'LeaseLeases', {});
  const [lease] = leases as unknown as [{ ID: bigint }];
  const { grantedTTL } = await cluster.members[0]!.client.call('Lease', 'LeaseTimeToLive', { ID: lease.ID });
  assert.equal(Number(grantedTTL), 20);
  await cluster.members[0]!.client.call('Lease', 'LeaseRevoke', { ID: lease.ID });
  assert.deepEqual(await consul.json(`/v1/session/info/${ID}`), []);
  assert.equal((await consul.send(`PUT /v1/session/renew/${ID}`)).status, 404);
});

/** Bad requests and what Consul answers. */
const REFUSED: readonly (readonly [line: string, status: number, text: RegExp | string, body?: string])[] = [
  [`PUT /v1/session/renew/${NOBODY}`, 404, `Session id '${NOBODY}' not found`],
  [`PUT /v1/session/destroy/${NOBODY}`, 200, 'true'],
  ['PUT /v1/session/destroy/', 400, 'Missing session'],
  ['/v1/session/node/', 400, 'Missing node name'],
  [`/v1/session/info/${NOBODY}`, 200, '[]'],
  ['PUT /v1/session/create', 400, /^Request decode failed: /, '{'],
  ['PUT /v1/session/create', 400, /^Request decode failed: .*TTL/, '{"TTL":10}'],
  [
    'PUT /v1/session/create',
    500,
    "Invalid Session TTL '1000000000', must be between [10s=24h0m0s]",
    '{"TTL":"1s"}',
  ],
  ['PUT /v1/session/create', 500, /^Invalid Session TTL 'x'/, '{"TTL":"x"}'],
  ['PUT /v1/session/create', 500, "Invalid Behavior setting 'x'", '{"Behavior":"x"}'],
  ['PUT /v1/session/create', 500, 'Missing node registration', '{"Node":"x"}'],
  ['PUT /v1/session/create', 500, "Missing check 'x' registration", '{"NodeChecks":["x"]}'],
];

test('bad requests get Consul’s status and text', LIMIT, async (t) => {
  const cluster = await consulCluster(t);
  const consul = clientOf(cluster.members[0]!);
  for (const [line, status, expected, body = ''] of REFUSED) {
    const reply = await consul.send(line, { body });
    assert.equal(reply.status, status, `${line}: ${reply.text}`);
    if (typeof expected === 'string') assert.equal(reply.text, expected, line);
    else assert.match(reply.text, expected, line);
  }
  assert.equal(await consul.json('/v1/status/leader'), '127.0.0.1:8300');
  assert.deepEqual(await consul.json('/v1/status/peers'), ['127.0.0.1:8300']);
});
