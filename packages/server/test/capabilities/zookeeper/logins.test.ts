/** Logins by SASL and by verified digests, and a member that requires one. Real clients are in the interop tests. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { permits, resolvedAcl, SASL_SINCE } from '@synod/coordination/tree/access-lists.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import { ZooKeeperClient } from '../../../src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { ERROR } from '../../../src/capabilities/zookeeper/records/error-codes.ts';
import { OPCODE } from '../../../src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../../src/capabilities/zookeeper/records/records.ts';
import { ClientLogin } from '../../../src/capabilities/zookeeper/rights/client-login.ts';
import { digestAnswer } from '../../../src/capabilities/zookeeper/rights/digest-md5.ts';
import { LoginUsers } from '../../../src/capabilities/zookeeper/rights/login-users.ts';
import { read } from '../../../src/host/service-calls.ts';
import { GuardedMember, PASSWORD } from '../../authority/guarded-member.ts';
import { run } from '../../cli/synod-process.ts';
import { FrameClient } from './frame-client.ts';
import { servedCluster, TEST_SETTINGS, zookeeperPort } from './served-cluster.ts';

const member = new GuardedMember([
  '--zookeeper-require-auth',
  // An address with both schemes serves both.
  '--listen-zookeeper-urls=tcp://127.0.0.1:0,tls://127.0.0.1:0',
  '--client-cert-ports=zookeeper:optional',
]);
const CREATOR_ALL = [{ permissions: 31, scheme: 'auth', id: '' }];
const saslAcl = (id: string) => [{ permissions: 31, scheme: 'sasl', id }];
const pairOf = (user: string): string => `${user}:${member.sender(user).key!.secret}`;

async function loggedIn(
  t: TestContext,
  pair: string,
  port = member.port('zookeeper'),
): Promise<ZooKeeperClient> {
  const client = await ZooKeeperClient.open({ host: '127.0.0.1', port });
  t.after(() => client.close());
  await client.logIn(pair);
  return client;
}

/** Sends the digest and a read without waiting between them. Resolves to the error of the read. */
async function readAfter(client: FrameClient, digest?: string): Promise<number> {
  if (digest !== undefined)
    client.send(OPCODE.auth, REQUESTS.auth, { type: 0, scheme: 'digest', auth: Buffer.from(digest) });
  const { err } = await client.ask(OPCODE.exists, REQUESTS.watch, { path: '/', watch: false });
  client.socket.destroy();
  return err;
}

test('users log in with access keys and own their znodes, and root may do everything', async (t) => {
  await (await loggedIn(t, pairOf('owner'))).create('/own', null, CREATOR_ALL);
  await assert.rejects((await loggedIn(t, pairOf('other'))).getData('/own'), { code: -102 });
  assert.deepEqual(await (await loggedIn(t, pairOf('root'))).getAcl('/own'), saslAcl('owner'));
  for (const [user, status] of Object.entries({ root: '200', owner: '200', other: '403' }))
    assert.equal(
      (await member.page(member.sender(user), 'znode', { path: '/own', digest: '' })).status,
      status,
    );
  await member.addUser('super', []);
  await member.signIn('super');
  for (const pair of [
    `owner:${PASSWORD}`,
    'owner:',
    pairOf('owner').replace('owner', 'root'),
    pairOf('revoked'),
    pairOf('super'),
  ])
    await assert.rejects(loggedIn(t, pair), /needs a valid login/);
});

test('only a verified digest or certificate is a login, and others get no session', async () => {
  for (const [certificate, digest, isServed] of [
    ['no', undefined, false],
    ['no', 'any:thing', false],
    ['no', 'owner:wrong', false],
    ['no', pairOf('owner'), true],
    ['root', undefined, true],
    ['root', pairOf('owner'), true],
  ] as const) {
    const client = new FrameClient(member.sender('none', certificate).tls.connect(member.port('zookeeper')));
    const { sessionId } = await client.begin();
    assert.equal(await readAfter(client, digest), isServed ? ERROR.ok : ERROR.authRequired);
    assert.equal(
      await read(member.host.service, treeModule, true, (tree) => tree.session(sessionId) !== undefined),
      isServed,
    );
  }
});

test('a session that reconnects must log in again', async () => {
  let session = {};
  for (const digest of [pairOf('owner'), undefined, pairOf('owner')]) {
    const client = new FrameClient(member.port('zookeeper'));
    session = await client.begin(session);
    assert.equal(await readAfter(client, digest), digest ? ERROR.ok : ERROR.authRequired);
  }
});

test('a connection ends when its user loses the role root or the access key', async (t) => {
  await member.etcd('UserGrantRole', { user: 'reader', role: 'root' });
  for (const revoke of [
    () => member.etcd('UserRevokeRole', { name: 'reader', role: 'root' }),
    () => member.own('access-keys delete', { id: member.sender('reader').key!.id }),
  ]) {
    const client = await loggedIn(t, pairOf('reader'));
    await revoke();
    await assert.rejects(client.getData('/'), /closed the connection/);
  }
});

test('an answer counts once, for its own challenge, and failures have the codes of ZooKeeper', () => {
  const users = new LoginUsers(member.host, { ...TEST_SETTINGS, saslPasswords: new Map([['root', 'pä€']]) });
  users.follow();
  const open = (more = {}) =>
    new ClientLogin([], { settings: { ...TEST_SETTINGS, ...more }, users, onFailed() {} });
  const first = open();
  const { answer } = digestAnswer(first.sasl(null).token!, { user: 'root', password: 'pä€' });
  assert.deepEqual([first.sasl(answer).error, first.sasl(answer).error], [ERROR.ok, ERROR.authFailed]);
  assert.deepEqual(first.identities, [{ scheme: 'sasl', id: 'root' }], 'a user of the file has no roles');
  for (const [settings, error] of [
    [{}, ERROR.authFailed],
    [{ allowsFailedLogins: true }, ERROR.ok],
    [{ allowsFailedLogins: true, requiresLogin: true }, ERROR.authFailed],
    [{ allowsFailedLogins: true, requiredSchemes: ['sasl'] }, ERROR.authRequired],
  ] as const) {
    const login = open(settings);
    login.sasl(null);
    assert.deepEqual([login.sasl(answer), login.identities], [{ error, token: null }, []]);
  }
});

test('S9: access lists get the scheme sasl only with the cluster version', () => {
  const identities = [{ scheme: 'sasl', id: 'kafka' }];
  for (const acl of [CREATOR_ALL, saslAcl('kafka')]) {
    assert.equal(resolvedAcl(acl, { identities, clusterVersion: SASL_SINCE - 1 }), undefined);
    assert.deepEqual(resolvedAcl(acl, { identities, clusterVersion: SASL_SINCE }), saslAcl('kafka'));
  }
  assert.ok(permits(saslAcl('kafka'), 1, [{ scheme: 'sasl', id: 'super' }]));
});

test('import-znodes logs in at both sides, and says so if it must', async (t) => {
  const { members } = await servedCluster(t, {
    saslPasswords: new Map([['kafka', 'a:b']]),
    requiredSchemes: ['sasl'],
  });
  const ports = [zookeeperPort(members[0]), member.port('zookeeper')];
  await (await loggedIn(t, 'kafka:a:b', ports[0])).create('/kafka', null, CREATOR_ALL);
  const words = [
    'import-znodes',
    ...ports.map((port) => `127.0.0.1:${port}`),
    '--others=keep',
    '--overwrite',
    `--target-sasl=${pairOf('root')}`,
  ];
  assert.match((await run(t, words)).stderr, /needs a valid login: .*--source-sasl/);
  const { code, stderr } = await run(t, [...words, '--source-sasl=kafka:a:b']);
  assert.equal(code, 0, stderr);
  assert.deepEqual(await (await loggedIn(t, pairOf('root'))).getAcl('/kafka'), saslAcl('kafka'));
});

test('while anybody can add users, they count only at a member that requires a login', async () => {
  const users = new LoginUsers(member.host, TEST_SETTINGS);
  users.follow();
  assert.notDeepEqual(users.secretsOf('root'), []);
  await member.etcd('AuthDisable');
  assert.deepEqual(users.secretsOf('root'), []);
  assert.equal(
    (await member.page(member.sender('none'), 'znode', { path: '/', digest: 'a:b' })).status,
    '403',
  );
});
