/** Who a client of a namespace is, in a cluster with TLS, web tokens and authentication. Its fourth member is a witness. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { connect as connectPlainly } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { type ConnectionOptions, connect } from 'node:tls';
import { hasManyLoopbacks, NEEDS_LOOPBACKS } from '@synod/network/test/system-needs.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { OPCODE } from '../../src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../src/capabilities/zookeeper/records/records.ts';
import { FrameClient } from '../capabilities/zookeeper/frame-client.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';
import {
  assertRefused,
  type CreatedNamespace,
  enableAuth,
  freeNamespacePort,
  portAt,
  synod,
  synodJson,
  through,
} from './test-namespaces.ts';

const endings: (() => unknown)[] = [];
const ending = { after: (job: () => unknown) => endings.unshift(job) };
const authority = new TestAuthority();
const folder = new CertificateFolder(ending);
const authoritiesFile = folder.write('ca.pem', authority.certificate);
const auditLog = folder.write('audit.log', '');
const trust = `--cacert=${authoritiesFile}`;
/** A client on another address than the members', if the system has one. */
const STRANGER = {
  host: '127.0.0.1',
  localAddress: hasManyLoopbacks ? '127.0.0.2' : '127.0.0.1',
  ca: authority.certificate,
};

let cluster: TestCluster;
/** `door` is drained, so it passes all connections on. */
let [door, host]: TestMember[] = [];
let admin: string[];
const made: Record<string, CreatedNamespace> = {};

before(async () => {
  // The members' certificates must not make a client root.
  const own = folder.issued('member', authority.issue({ commonName: 'root' }));
  const common = {
    own,
    authoritiesFile,
    requiresCertificate: true,
    checksAddress: false,
    versionMin: 'TLSv1.2',
  } as const;
  const certificatePorts = { etcd: 'optional', zookeeper: 'optional', consul: 'optional' } as const;
  const privateKeyFile = folder.write('token.key', 'a secret that signs the tokens of this test');
  cluster = await TestCluster.create(ending, {
    protocol: PROTOCOLS[0]!,
    size: 4,
    sqs: { groups: 1 },
    tokens: { kind: 'jwt', signMethod: 'HS256', ttlMs: 600_000, privateKeyFile, publicKeyFile: undefined },
    tlsOf: () => ({
      clientTls: { ...common, commonNameIsUser: true, certificatePorts },
      peerTls: { ...common, commonNameIsUser: false },
    }),
  });
  [door, host] = cluster.members;
  for (const { config } of cluster.members)
    Object.assign(config, { auditLog, advertiseClientUrls: [`https://${config.name}.test:2379`] });
  const witness = { isWitness: true, leaderRank: 0, listenClientUrls: [], advertiseClientUrls: [] };
  Object.assign(cluster.members[3]!.config, witness);
  await cluster.startAll();
  admin = [trust, `--endpoints=https://127.0.0.1:${host!.running!.clientPorts[0]}`];
  await enableAuth(...admin);
  admin.push('--user=root:secret');
  await synod(...admin, 'member', 'drain', 'm1');
  for (const [name, protocol] of Object.entries({
    red: 'etcd',
    blue: 'etcd',
    tree: 'zookeeper',
    kv: 'consul',
  }))
    made[name] = await synodJson(
      ...admin,
      'namespace',
      'create',
      name,
      `--protocol=${protocol}`,
      `--port=${await freeNamespacePort()}`,
    );
});
after(async () => {
  for (const job of endings) await job();
});

interface Sending {
  readonly body?: unknown;
  readonly headers?: Record<string, string>;
  readonly tls?: Pick<ConnectionOptions, 'cert' | 'key'>;
}

async function send(port: number, line: string, { body, headers, tls }: Sending = {}) {
  const [method, path] = line.split(' ');
  const sent = request({ ...STRANGER, port, method, path, headers, agent: false, ...tls });
  const [response] = await once(sent.end(body === undefined ? '' : JSON.stringify(body)), 'response');
  return { status: response.statusCode as number, text: await text(response) };
}

async function znodeClient(member: TestMember, wish: Parameters<FrameClient['begin']>[0] = {}) {
  const client = new FrameClient(connect({ ...STRANGER, port: portAt(member, made['tree']!) }).unref());
  return { client, session: await client.begin({ timeOut: 30_000, ...wish }) };
}

const logIn = (client: FrameClient, password: string) =>
  client.reply(
    client.send(
      OPCODE.auth,
      REQUESTS.auth,
      { type: 0, scheme: 'digest', auth: Buffer.from(`root:${password}`) },
      -4,
    ),
  );

test('NS3 a namespace of a cluster with authentication begins with a root of its own, and only root makes one', async () => {
  const red = made['red']!;
  for (const member of [door!, host!]) {
    await assertRefused(/user name is empty/, trust, through(member, red), 'get', 'k');
    await assertRefused(
      /authentication failed/,
      trust,
      through(member, red),
      '--user=root:secret',
      'get',
      'k',
    );
    await synod(trust, through(member, red), `--user=root:${red.password}`, 'put', 'k', 'v');
  }
  await synod(...admin, 'user', 'add', 'guest:guest');
  await assertRefused(/root role/, ...admin, '--user=guest:guest', 'namespace', 'delete', 'red', '--yes');
  assert.equal(
    await synod(trust, through(door!, red), `--user=root:${red.password}`, 'user', 'list'),
    'root\n',
  );
  const lines = readFileSync(auditLog, 'utf8');
  assert.match(lines, /"user":"root".*create.*"name":"red"/);
  assert.ok(!lines.includes(red.password!));
});

test('the command that create suggests names the authority, and replaces the cluster’s variables', async () => {
  const output = await synod(...admin, 'namespace', 'create', 'new', `--port=${await freeNamespacePort()}`);
  assert.equal(
    /^Try it: ETCDCTL_ENDPOINTS=https:\S+ (.*)/m.exec(output)?.[1],
    `ETCDCTL_CACERT=${authoritiesFile} ETCDCTL_USER=root:PASSWORD synod put greeting hello`,
  );
  await synod(...admin, 'namespace', 'delete', 'new', '--yes');
});

test('NS3 a new password replaces the former one, and one that the tenant sets stays', async () => {
  const blue = made['blue']!;
  const at = [trust, through(host!, blue)];
  made['blue'] = await synodJson(...admin, 'namespace', 'set', 'blue', '--new-root-password');
  await assertRefused(/authentication failed/, ...at, `--user=root:${blue.password}`, 'get', 'k');
  await synod(...at, `--user=root:${made['blue']!.password}`, 'user', 'add', 'second:second');
  await synod(...admin, 'namespace', 'set', 'blue', '--rate=1000');
  await synod(...at, '--user=second:second', 'user', 'get', 'second');
});

test('a file gives the same password however an editor has saved it', async () => {
  const setFrom = (content: string | Buffer) => [
    ...admin,
    ...['namespace', 'set', 'blue', `--root-password-file=${folder.write('password', content)}`],
  ];
  for (const encoding of ['utf8', 'utf16le'] as const) {
    const password = `pässword in ${encoding}`;
    await synod(...setFrom(Buffer.from(`\ufeff${password} \r\n\r\n`, encoding)));
    await synod(trust, through(host!, made['blue']!), `--user=root:${password}`, 'get', 'k');
    made['blue'] = { ...made['blue']!, password };
  }
  for (const content of ['', 'two\nlines', Buffer.from('pässword', 'latin1')])
    await assertRefused(/must have one line of UTF-8 or UTF-16/, ...setFrom(content));
});

test('NS2 a web token holds only where it was issued', async () => {
  const places = [
    { port: host!.running!.clientPorts[0]!, password: 'secret' },
    ...[made['red']!, made['blue']!].map((one) => ({ port: portAt(host!, one), password: one.password })),
  ];
  for (const issuer of places) {
    const body = { name: 'root', password: issuer.password };
    const { token } = JSON.parse((await send(issuer.port, 'POST /v3/auth/authenticate', { body })).text);
    for (const place of places) {
      const { status } = await send(place.port, 'POST /v3/auth/user/list', {
        body: {},
        headers: { authorization: token },
      });
      assert.equal(status, place === issuer ? 200 : 401);
    }
  }
});

test(
  "H8 the host gets the client's certificate and address, and never the other member's",
  NEEDS_LOOPBACKS,
  async () => {
    const issued = authority.issue({ commonName: 'root' });
    const { certificateFile, keyFile } = folder.issued('client', issued);
    await synod(
      trust,
      through(door!, made['red']!),
      `--cert=${certificateFile}`,
      `--key=${keyFile}`,
      'user',
      'list',
    );
    const port = portAt(door!, made['kv']!);
    assert.equal((await send(port, 'PUT /v1/kv/routed', { body: 1 })).status, 403);
    const tls = { cert: issued.certificate, key: issued.key };
    assert.equal((await send(port, 'PUT /v1/kv/routed', { body: 1, tls })).text, 'true');
    await until(() =>
      /"user":"root","address":"127.0.0.2","protocol":"consul","namespace":"kv".*routed/.test(
        readFileSync(auditLog, 'utf8'),
      ),
    );
    const { client } = await znodeClient(door!);
    await client.ask(OPCODE.exists, REQUESTS.watch, { path: '/', watch: false });
    assert.deepEqual(client.heard.all.slice(0, 1), ['xid 1 error -124']);
  },
);

test('H8 a hang-up reaches the host', async () => {
  const blocking = async (): Promise<string | undefined> =>
    /^consul_rpc_queries_blocking (\d+)/m.exec(
      (await send(port, 'GET /v1/agent/metrics?format=prometheus', { headers })).text,
    )?.[1];
  const port = portAt(door!, made['kv']!);
  const headers = { 'x-consul-token': `root:${made['kv']!.password}` };
  const waiting = request({
    ...STRANGER,
    port,
    path: '/v1/kv/never?index=999999&wait=5m',
    headers,
    agent: false,
  });
  waiting.on('error', () => {}).end();
  await until(async () => (await blocking()) === '1');
  waiting.destroy();
  await until(async () => (await blocking()) === '0');
});

test('a witness keeps the group and opens no port', async () => {
  const witness = cluster.members[3]!;
  assert.deepEqual(made['red']!.hosts, ['m2', 'm3', 'm4']);
  const [{ code }] = await once(connectPlainly(portAt(witness, made['red']!), '127.0.0.1'), 'error');
  assert.equal(code, 'ECONNREFUSED');
});

test('a session of Consul does not fall back on a member’s node, which a move would take away', async () => {
  const ask = (line: string, token: string, body?: unknown) =>
    send(portAt(host!, made['kv']!), line, { body, headers: { 'x-consul-token': token } });
  const root = `root:${made['kv']!.password}`;
  const sessionWith = async (Name: string) => {
    await ask('PUT /v1/acl/policy', root, { Name, Rules: `session_prefix "${Name}" { policy = "write" }` });
    const token = JSON.parse((await ask('PUT /v1/acl/token', root, { Policies: [{ Name }] })).text);
    return ask('PUT /v1/session/create', token.SecretID, { TTL: '60s' });
  };
  const refused = await sessionWith('m');
  assert.equal(refused.status, 403);
  assert.match(refused.text, new RegExp(`session.*ip-${STRANGER.localAddress.replaceAll('.', '-')}`));
  assert.equal((await sessionWith('ip')).status, 200);
});

test('H8 sessions of ZooKeeper and Consul outlive a move', async () => {
  const { password } = made['tree']!;
  const { client, session } = await znodeClient(host!);
  await logIn(client, password!);
  const acl = [{ scheme: 'world', id: 'anyone', permissions: 31 }];
  assert.equal(
    (await client.ask(OPCODE.create, REQUESTS.create, { path: '/mine', data: null, acl, flags: 1 })).err,
    0,
  );
  const headers = { 'x-consul-token': `root:${made['kv']!.password}` };
  const { ID } = JSON.parse(
    (await send(portAt(host!, made['kv']!), 'PUT /v1/session/create', { headers })).text,
  );
  // Groups move one at a time.
  for (const name of ['red', 'blue']) await synod(...admin, 'namespace', 'delete', name, '--yes');
  await synod(...admin, 'member', 'drain', 'm1', '--undo');
  await synod(...admin, 'member', 'drain', 'm2');
  await client.closed();
  const { client: again } = await znodeClient(host!, {
    sessionId: session.sessionId,
    passwd: session.passwd,
  });
  await logIn(again, password!);
  assert.equal((await again.ask(OPCODE.exists, REQUESTS.watch, { path: '/mine', watch: false })).err, 0);
  const ask = async (line: string) => (await send(portAt(host!, made['kv']!), line, { headers })).text;
  await until(async () => !(await ask('GET /v1/catalog/nodes')).includes('"m2"'));
  assert.match(await ask(`GET /v1/session/info/${ID}`), new RegExp(ID));
});
