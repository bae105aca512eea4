/** Consul's tokens and policies, and the rights to services, nodes, sessions and events that they give. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { MEMBER_CALLER } from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { aclRoutes } from '../../../src/capabilities/consul/acl/acl-routes.ts';
import { ANONYMOUS } from '../../../src/capabilities/consul/acl/token-users.ts';
import { CONSUL_ROUTES } from '../../../src/capabilities/consul/route-list.ts';
import type { Host } from '../../../src/host/host.ts';
import { submit } from '../../../src/host/service-calls.ts';
import { AuthClient } from '../../member/auth-client.ts';
import { type ConsulClient, clientOf, consulCluster, type Reply } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };
const ROOT = 'root:secret';
const NODE = { Node: 'vault-node', Address: 'a', ID: '11111111-2222-3333-4444-555555555555' };

let consul: ConsulClient;
let host: Host;
let session: string;
const cleanUps: (() => unknown)[] = [];

function ask(token: string, line: string, body?: unknown): Promise<Reply> {
  return consul.send(line, { token, body: body === undefined ? '' : JSON.stringify(body) });
}

async function asRoot(line: string, body?: unknown): Promise<Record<string, string>> {
  const { status, text } = await ask(ROOT, line, body);
  assert.equal(status, 200, `${line}: ${text}`);
  return JSON.parse(text || '{}');
}

async function tokenWith(Name: string, Rules: string): Promise<string> {
  await asRoot('PUT /v1/acl/policy', { Name, Rules });
  return (await asRoot('PUT /v1/acl/token', { Policies: [{ Name }] }))['SecretID']!;
}

async function expect(
  token: string,
  status: number,
  requests: readonly (readonly [string, unknown?])[],
): Promise<void> {
  for (const [line, body] of requests) {
    const reply = await ask(token, line, body);
    assert.equal(reply.status, status, `${line} ${JSON.stringify(body)}: ${reply.text}`);
  }
}

// Everything that others must not see or change has `vault` in its name.
before(async () => {
  const { members } = await consulCluster(
    { after: (job) => void cleanUps.push(job) },
    {
      onHost: (given) => {
        host = given;
      },
    },
  );
  consul = clientOf(members[0]!);
  const etcd = new AuthClient(members[0]!);
  await etcd.texts(
    ['Auth/UserAdd', { name: 'root', password: 'secret' }],
    ['Auth/UserGrantRole', { user: 'root', role: 'root' }],
    ['Auth/UserAdd', { name: 'cook', password: 'words' }],
    ['Auth/RoleAdd', { name: 'cook' }],
    ['Auth/UserGrantRole', { user: 'cook', role: 'cook' }],
    [
      'Auth/RoleGrantPermission',
      { name: 'cook', perm: { permType: 2n, key: Buffer.from('//service/café') } },
    ],
    ['Auth/AuthEnable', {}],
  );
  etcd.close();
  await asRoot('PUT /v1/agent/service/register', { Name: 'vault', Check: { TTL: '1h', Status: 'passing' } });
  await asRoot('PUT /v1/catalog/register', { ...NODE, Service: { Service: 'vault' }, Check: { Name: 'up' } });
  await asRoot('PUT /v1/event/fire/vault');
  session = (await asRoot('PUT /v1/session/create', { Name: 'vault' }))['ID']!;
});
after(async () => {
  for (const job of cleanUps) await job();
});

test('without a token, only four endpoints answer', LIMIT, async () => {
  const open: string[] = [];
  for (const { method, path } of [...CONSUL_ROUTES, ...aclRoutes('')])
    if ((await ask('', `${method} ${path}`)).status !== 403) open.push(path);
  assert.deepEqual(open, [
    '/v1/status/leader',
    '/v1/status/peers',
    '/v1/agent/version',
    '/v1/catalog/datacenters',
  ]);
});

test('no read shows what a token may not read', LIMIT, async () => {
  const token = await tokenWith('own-node', 'node "m1" { policy = "read" }');
  const guarded = new Set<string>();
  for (const { path } of CONSUL_ROUTES.filter(({ method }) => method === 'GET'))
    for (const name of ['vault', 'vault-node', 'm1', 'any', session]) {
      const line = path.replace(/\*.*/, name);
      const isShown = async (to: string) => {
        const { status, text } = await ask(to, line);
        return status === 200 && text.includes('vault');
      };
      assert.equal(await isShown(token), false, line);
      if (await isShown(ROOT)) guarded.add(path);
    }
  assert.equal(guarded.size, 18, 'root sees it at so many endpoints');
  assert.equal(
    (await ask(token, '/v1/catalog/services')).headers['x-consul-results-filtered-by-acls'],
    'true',
  );
});

test('a token for one service changes that service and nothing else', LIMIT, async () => {
  const token = await tokenWith(
    'web',
    'service "web" { policy = "write" }\nnode_prefix "web-" { policy = "write" }',
  );
  const ofService = (Verb: string, Service: object) => [{ Service: { Verb, Node: NODE.Node, Service } }];
  await expect(token, 200, [
    ['PUT /v1/agent/service/register', { Name: 'Web', ID: 'w', Check: { TTL: '1h' } }],
    ['PUT /v1/agent/check/pass/service:w'],
    ['PUT /v1/agent/service/maintenance/w?enable=true'],
    ['PUT /v1/agent/service/deregister/w'],
    ['PUT /v1/catalog/register', { ...NODE, Service: { Service: 'web' } }],
    ['PUT /v1/catalog/register', { Node: 'web-1', Address: 'a', Service: { Service: 'web' } }],
    ['PUT /v1/txn', ofService('set', { Service: 'web', Port: 1 })],
  ]);
  assert.equal(JSON.parse((await ask(token, '/v1/health/service/web')).text).length, 1, 'one node is hidden');
  await expect(token, 403, [
    ['PUT /v1/agent/service/register', { Name: 'other' }],
    ['PUT /v1/agent/service/register', { Name: 'web', ID: 'vault' }],
    ['PUT /v1/agent/service/register', { Name: 'web', Check: { CheckID: 'service:vault', TTL: '1h' } }],
    ['PUT /v1/agent/service/register', { Name: 'web', Check: { CheckID: 'serfHealth', TTL: '1h' } }],
    ['PUT /v1/agent/service/register', { Name: 'web', Check: { AliasService: 'vault' } }],
    ['PUT /v1/agent/service/deregister/vault'],
    ['PUT /v1/agent/service/maintenance/vault?enable=true'],
    ['PUT /v1/agent/maintenance?enable=true'],
    ['PUT /v1/agent/check/register', { Name: 'c', TTL: '1h' }],
    ['PUT /v1/agent/check/register', { Name: 'c', TTL: '1h', ServiceID: 'vault' }],
    ['PUT /v1/agent/check/pass/service:vault'],
    ['PUT /v1/agent/check/deregister/service:vault'],
    ['PUT /v1/catalog/register', { ...NODE, Address: 'b' }],
    ['PUT /v1/catalog/register', { ...NODE, Node: 'web-2' }],
    ['PUT /v1/catalog/register', { Node: 'new', SkipNodeUpdate: true }],
    ['PUT /v1/catalog/deregister', NODE],
    ['PUT /v1/catalog/deregister', { ...NODE, ServiceID: 'vault' }],
    ['PUT /v1/catalog/deregister', { ...NODE, CheckID: 'up' }],
    ['PUT /v1/txn', ofService('get', { ID: 'vault' })],
    ['PUT /v1/txn', ofService('delete', { ID: 'vault' })],
    ['PUT /v1/txn', [{ Node: { Verb: 'get', Node: { ID: NODE.ID } } }]],
    ['PUT /v1/event/fire/e'],
    ['PUT /v1/session/create'],
    [`PUT /v1/session/renew/${session}`],
    [`PUT /v1/session/destroy/${session}`],
    ['/v1/operator/raft/configuration'],
    ['/v1/snapshot'],
    ['/v1/acl/tokens'],
    ['PUT /v1/acl/token', {}],
  ]);
});

test('a role from etcd’s API gives rights to a service', LIMIT, async () => {
  await expect('cook:words', 200, [['PUT /v1/agent/service/register', { Name: 'Café' }]]);
  await expect('cook:words', 403, [['PUT /v1/agent/service/register', { Name: 'Cafe' }]]);
});

test('to end a session needs the right to write its keys', LIMIT, async () => {
  const token = await tokenWith('locks', '{"session_prefix": {"": {"policy": "write"}}}');
  await asRoot(`PUT /v1/kv/vault?acquire=${session}`);
  await expect(token, 403, [[`PUT /v1/session/destroy/${session}`]]);
  const { ID } = JSON.parse((await ask(token, 'PUT /v1/session/create', { TTL: '1h' })).text);
  await expect(token, 200, [[`PUT /v1/session/renew/${ID}`], [`PUT /v1/session/destroy/${ID}`]]);
});

test(
  'A5 a write whose user is signed out on its way counts only if its password is still right',
  LIMIT,
  async (t) => {
    const { service } = host;
    const submitTo = service.submitTo.bind(service);
    const setPassword = async (password: string) => {
      const passwordHash = await new Promise<string>((done) =>
        host.passwords.hash(password, (hash) => done(hash!)),
      );
      const change = { module: 'auth', kind: 'changePassword', user: 'cook', passwordHash } as const;
      await submit({ submitTo }, authModule, change, MEMBER_CALLER);
    };
    t.after(() => setPassword('words'));
    const { mock } = t.mock.method(service, 'submitTo');
    const register = { Name: 'Café', ID: 'late' };
    // The same password with another salt also signs the user out.
    for (const [next, status] of [
      ['words', 200],
      ['other', 403],
    ] as const) {
      const late: typeof submitTo = (...given) => void setPassword(next).then(() => submitTo(...given));
      mock.mockImplementationOnce(late);
      await expect('cook:words', status, [['PUT /v1/agent/service/register', { ...register, Port: status }]]);
    }
    assert.equal((await asRoot('/v1/agent/service/late'))['Port'], 200);
  },
);

test('the most specific rule decides, and rights to all keys are none to services', LIMIT, async () => {
  const token = await tokenWith(
    'keys',
    `# all but a folder
    key_prefix "" { policy = "write" }
    key_prefix "a/" { policy = "deny" } /* with exceptions */
    key_prefix "a/b/" { policy = "read" }
    key "a/c" { policy = "write" }`,
  );
  await expect(token, 200, [['PUT /v1/kv/a'], ['PUT /v1/kv/a0'], ['PUT /v1/kv/!'], ['PUT /v1/kv/a/c']]);
  await expect(token, 404, [['/v1/kv/a/b/x']]);
  await expect(token, 403, [
    ['/v1/kv/a/x'],
    ['PUT /v1/kv/a/b/x'],
    ['/v1/kv/a/cc'],
    ['DELETE /v1/kv/?recurse'],
    ['/v1/agent/service/vault'],
  ]);
  await expect(await tokenWith('all', 'key_prefix "" { policy = "write" }'), 200, [
    ['DELETE /v1/kv/?recurse'],
  ]);
  const both = await ask(ROOT, 'PUT /v1/acl/token', { Policies: [{ Name: 'keys' }, { Name: 'all' }] });
  assert.match(both.text, /^the rule key_prefix "a\/" takes away/);
});

test('changes of policies and tokens hold at once, also for a read that waits', LIMIT, async () => {
  const token = await tokenWith('brief', 'service_prefix "" { policy = "read" }');
  const policy = await asRoot('/v1/acl/policy/name/brief');
  const own = JSON.parse((await ask(token, '/v1/acl/token/self')).text);
  assert.deepEqual([own.SecretID, own.Policies], [token, [{ ID: policy['ID'], Name: 'brief' }]]);
  assert.deepEqual(await asRoot(`/v1/acl/tokens?policy=${policy['ID']}`), [{ ...own, SecretID: '<hidden>' }]);
  const waiting = ask(
    token,
    `/v1/catalog/services?index=${(await ask(token, '/v1/catalog/services')).index}`,
  );
  await asRoot(`PUT /v1/acl/policy/${policy['ID']}`, {
    ...policy,
    Rules: 'service "new" { policy = "read" }',
  });
  await asRoot('PUT /v1/agent/service/register', { Name: 'new' });
  assert.equal((await waiting).text, '{"new":[]}');
  await asRoot(`PUT /v1/acl/token/${ANONYMOUS}`, { Policies: own.Policies });
  assert.equal((await ask('', '/v1/catalog/services')).text, '{"new":[]}');
  await asRoot(`DELETE /v1/acl/policy/${policy['ID']}`);
  await expect('', 403, [['/v1/catalog/services']]);
  await expect(own.AccessorID, 403, [['/v1/acl/token/self']]);
  await asRoot(`DELETE /v1/acl/token/${own.AccessorID}`);
  assert.equal((await ask(token, '/v1/catalog/services')).text, 'ACL not found');
});

test('many tokens can be made at once, and one with global-management makes more', LIMIT, async () => {
  await Promise.all(Array.from({ length: 12 }, (_, at) => tokenWith(`p${at}`, 'operator = "read"')));
  await asRoot('PUT /v1/acl/token', { SecretID: NODE.ID, Policies: [{ Name: 'global-management' }] });
  await expect(NODE.ID, 200, [['PUT /v1/acl/token', {}]]);
  await expect(NODE.ID, 500, [['PUT /v1/acl/token', { SecretID: NODE.ID }]]);
});

test('bad requests about tokens and policies', LIMIT, async () => {
  const badRules = [
    'key "a" {',
    '}',
    'key "a" { policy = "all" }',
    'keys "a" { policy = "read" }',
    'key = "read"',
    'acl = "write"',
    '{"key": 1}',
  ];
  const cases: readonly (readonly [line: string, answer: RegExp, body?: object])[] = [
    ['PUT /v1/acl/bootstrap', /^403 Permission denied: ACL bootstrap no longer allowed/],
    [`/v1/acl/token/${NODE.ID}`, /^403 token does not exist: ACL not found$/],
    [`/v1/acl/policy/${NODE.ID}`, /^404 Requested policy does not exist: ACL not found$/],
    ['PUT /v1/acl/token', /^500 No such ACL policy with name "x"$/, { Policies: [{ Name: 'x' }] }],
    ['PUT /v1/acl/token', /^400 ExpirationTTL is not supported/, { ExpirationTTL: '1h' }],
    ['PUT /v1/acl/policy', /^500 .*already exists/, { Name: 'root' }],
    ['PUT /v1/acl/policy', /^500 .*already exists/, { Name: 'cook' }],
    ...badRules.map(
      (Rules) => ['PUT /v1/acl/policy', /^500 Failed to parse ACL rules: /, { Name: 'x', Rules }] as const,
    ),
    ['/v1/acl/policy/name/x', /^404 /],
    ['/v1/acl/roles', /^404 /],
  ];
  for (const [line, answer, body] of cases) {
    const { status, text } = await ask(ROOT, line, body);
    assert.match(`${status} ${text}`, answer, `${line} ${JSON.stringify(body)}`);
  }
});

test('a list of large folders has every name, and tells if one of their keys is hidden', LIMIT, async () => {
  const folders = ['big/a/', 'big/b/', 'big/é/'];
  for (const folder of folders)
    for (const hundred of [1, 2, 3]) {
      const set = (_: unknown, at: number) => ({
        KV: { Verb: 'set', Key: `${folder}${100 * hundred + at}` },
      });
      await asRoot('PUT /v1/txn', Array.from({ length: 100 }, set));
    }
  await asRoot('PUT /v1/kv/big/a0');
  const all = ['big/a/', 'big/a0', 'big/b/', 'big/é/'];
  const list = async (token: string) => {
    const { text, headers, index } = await ask(token, '/v1/kv/big/?keys&separator=/');
    return { names: JSON.parse(text), isFiltered: 'x-consul-results-filtered-by-acls' in headers, index };
  };
  await asRoot('PUT /v1/kv/big/a/399', 'changed');
  const { index } = await ask(ROOT, '/v1/kv/big/a/399');
  await asRoot('PUT /v1/kv/other');
  assert.deepEqual(await list(ROOT), { names: all, isFiltered: false, index });
  const most = await tokenWith(
    'most',
    'key_prefix "big/" { policy = "read" }\nkey "big/b/398" { policy = "deny" }',
  );
  assert.deepEqual(await list(most), { names: all, isFiltered: true, index });
  const one = await tokenWith('one-key', 'key "big/b/398" { policy = "read" }');
  assert.deepEqual(await list(one), { names: ['big/b/'], isFiltered: true, index });
});
