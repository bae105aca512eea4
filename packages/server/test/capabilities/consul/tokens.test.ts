/** With authentication enabled, Consul's clients have the rights of a user, and a request without a token is nobody's. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AuthClient } from '../../member/auth-client.ts';
import { type ConsulClient, clientOf, consulCluster, type Sent } from './consul-client.ts';

const LIMIT = { timeout: 120_000 };
const ROOT: Sent = { token: 'root:secret' };
const APP: Sent = { token: 'app:words' };

test('no request passes around users and roles', LIMIT, async (t) => {
  const cluster = await consulCluster(t);
  const [member] = cluster.members;
  const consul: ConsulClient = clientOf(member!);
  await consul.send('PUT /v1/kv/app/a', { body: '1' });
  await consul.send('PUT /v1/kv/secret', { body: '2' });
  const free = await consul.session();
  const auth = new AuthClient(member!);
  const perm = { permType: 2n, key: Buffer.from('app/'), range_end: Buffer.from('app0') };
  const texts = await auth.texts(
    ['Auth/UserAdd', { name: 'root', password: 'secret' }],
    ['Auth/UserGrantRole', { user: 'root', role: 'root' }],
    ['Auth/UserAdd', { name: 'app', password: 'words' }],
    ['Auth/RoleAdd', { name: 'app' }],
    ['Auth/UserGrantRole', { user: 'app', role: 'app' }],
    ['Auth/RoleGrantPermission', { name: 'app', perm }],
    ['Auth/AuthEnable', {}],
  );
  auth.close();
  assert.deepEqual(new Set(texts), new Set(['OK']));

  /** The status for nobody, for the application's user, and for root. */
  const cases: readonly (readonly [line: string, nobody: number, app: number, root: number])[] = [
    ['/v1/kv/app/a', 403, 200, 200],
    ['/v1/kv/secret', 403, 403, 200],
    ['/v1/kv/secret?index=1&wait=1ms', 403, 403, 200],
    ['/v1/kv/?recurse', 403, 200, 200],
    ['/v1/kv/?keys&index=1', 403, 200, 200],
    ['/v1/kv/?keys', 403, 200, 200],
    ['PUT /v1/kv/app/b', 403, 200, 200],
    ['PUT /v1/kv/other', 403, 403, 200],
    ['DELETE /v1/kv/other', 403, 403, 200],
    ['DELETE /v1/kv/?recurse&cas', 400, 400, 400],
    ['DELETE /v1/kv/none?recurse', 403, 403, 200],
    ['PUT /v1/session/create', 403, 403, 200],
    ['/v1/session/list', 403, 200, 200],
    [`PUT /v1/session/renew/${free}`, 403, 403, 200],
    ['/v1/status/leader', 200, 200, 200],
  ];
  for (const [line, ...expected] of cases) {
    const replies = await Promise.all([{}, APP, ROOT].map((sent) => consul.send(line, sent)));
    assert.deepEqual(
      replies.map(({ status }) => status),
      expected,
      `${line}: ${replies.map(({ text }) => text).join(' | ')}`,
    );
  }
  assert.deepEqual(await consul.json('/v1/kv/?keys', APP), ['app/a', 'app/b'], 'lists leave out the rest');
  const read = JSON.stringify([{ KV: { Verb: 'get', Key: 'secret' } }]);
  assert.equal((await consul.send('PUT /v1/txn', { ...APP, body: read })).status, 403);
  assert.equal((await consul.send('PUT /v1/txn', { ...ROOT, body: read })).status, 200);

  const wrong = await consul.send('/v1/kv/app/a', { token: 'app:guess' });
  assert.deepEqual([wrong.status, wrong.text], [403, 'ACL not found']);
  const bearer = await consul.send('/v1/kv/app/a', { headers: { authorization: 'Bearer app:words' } });
  assert.equal(bearer.status, 200);
  assert.equal((await consul.send('/v1/kv/app/a?token=app:words')).status, 200);
});
