/** The lines of the audit log. That every writing call has one, and no read, is checked with the tables of authority. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { test } from 'node:test';
import { RPC } from '@synod/client/rpc.ts';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { until } from '@synod/network/test/until.ts';
import { type AuditEntry, auditLine } from '../../src/base/log/audit-entry.ts';
import { jsonToProtobuf } from '../../src/capabilities/keys/gateway/json-to-protobuf.ts';
import { ZooKeeperClient } from '../../src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { auditedWrites } from '../../src/capabilities/zookeeper/requests/audited-writes.ts';
import { auditOutput } from '../../src/member/open-audit.ts';
import { GuardedMember } from '../authority/guarded-member.ts';
import { grpcFrame } from '../authority/secure-requests.ts';
import { logInto } from '../member/test-cluster.ts';

const member = new GuardedMember(['--audit-log=audit', '--listen-zookeeper-urls=tcp://127.0.0.1:0']);
const HIDDEN = 'hush-hush';
const ENTRY: AuditEntry = { address: undefined, protocol: 'test', action: 'test', outcome: 'ok' };
const fileLines = (): string[] => readFileSync(member.config.auditLog!, 'utf8').split('\n').slice(0, -1);
const znodes = () => ZooKeeperClient.open({ host: '127.0.0.1', port: member.port('zookeeper') });

function consul(line: string, body: string | object = '', token = member.root.token!) {
  return member.root.tls.http(member.port('consul'), line, { headers: { 'x-consul-token': token }, body });
}

/** The lines that the work adds to the file, in short. None may have the hidden word. */
async function linesOf(work: () => Promise<unknown>): Promise<string[]> {
  const from = member.audited.all.length;
  await work();
  await until(() => fileLines().length === member.audited.all.length);
  return fileLines()
    .slice(from)
    .map((line) => {
      assert.doesNotMatch(line, new RegExp(`${HIDDEN}|${btoa(HIDDEN)}`));
      const { user, protocol, action, target, outcome } = JSON.parse(line);
      return `${user} ${protocol} ${action} ${JSON.stringify(target)} ${outcome}`.trim();
    });
}

test('names targets and no values, in a file that only its owner reads', async () => {
  const actions = {
    add: { access: 'user', audit: ['name'] },
    listAll: { access: 'user', audit: 'none' },
  } as const;
  member.host.calls.serveAll({ name: 'later', actions }, async () => ({ token: HIDDEN }));
  const put = { key: btoa('\xc3\xa9\xff'), value: btoa(HIDDEN) };
  const lines = await linesOf(async () => {
    await member.etcd('Put', put);
    await member.etcd('Txn', {
      failure: [{ request_txn: { success: [{ request_put: { ...put, key: btoa('k') } }] } }],
    });
    await member.etcd('UserAdd', { name: 'ann', password: HIDDEN });
    await member.ownCall(member.root, 'later add', { name: 'n', token: HIDDEN, key: HIDDEN, id: HIDDEN });
    await member.ownCall(member.root, 'queues SendMessage', { QueueUrl: 'none', MessageBody: HIDDEN });
    await member.page(member.root, 'putKey', { key: 'page', value: HIDDEN, modRevision: 0 });
    await consul('PUT /v1/kv/txn?cas=99', { Name: HIDDEN });
    await consul('PUT /v1/txn', [{ KV: { Verb: 'set', Key: 'k', Value: btoa(HIDDEN) } }]);
    await consul('PUT /v1/acl/token', { SecretID: HIDDEN, ID: HIDDEN });
    const client = await znodes();
    await client.authenticate(HIDDEN);
    await client.logIn(`owner:${member.sender('owner').key!.secret}`);
    await client.create('/z', Buffer.from(HIDDEN), OPEN_ACL);
    await client.close();
  });
  assert.deepEqual(lines, [
    String.raw`root etcd Put {"key":"é\\xff"} ok`,
    'root etcd Txn {"success":[],"failure":[{"put":"k"}]} ok',
    'root etcd UserAdd {"name":"ann"} ok',
    'root synod later add {"name":"n"} ok',
    'root synod queues SendMessage {"QueueUrl":"none"} failed',
    'root dashboard putKey {"key":"page"} ok',
    'root consul PUT /v1/kv/:key {"key":"txn","options":"cas"} failed',
    'root consul PUT /v1/txn {"body":[{"KV":{"Verb":"set","Key":"k"}}]} ok',
    'root consul PUT /v1/acl/token {"body":{}} unknown',
    'owner digest: zookeeper create {"path":"/z"} ok',
  ]);
  assert.equal(statSync(member.config.auditLog!).mode & 0o777, 0o600);
});

test('has failed sign-ins, also those of reads', async () => {
  const now = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const wrong = { name: 'root', password: HIDDEN };
  const lines = await linesOf(async () => {
    await assert.rejects(member.etcd('Authenticate', wrong));
    await member.page(member.root, 'signIn', wrong);
    await consul('GET /v1/kv/k', '', `root:${HIDDEN}`);
    await assert.rejects((await znodes()).logIn(`root:${HIDDEN}`));
    for (const [port, authorization] of [
      ['sqs', HIDDEN],
      [
        's3',
        `AWS4-HMAC-SHA256 Credential=${HIDDEN}/${now.slice(0, 8)}/r/s3/aws4_request, SignedHeaders=host;x-amz-content-sha256;x-amz-date, Signature=${'0'.repeat(64)}`,
      ],
      ['webdav', `Basic ${btoa(`root:${HIDDEN}`)}`],
    ] as const) {
      await member.root.tls.http(member.port(port), 'GET /', {
        headers: { authorization, 'x-amz-date': now, 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD' },
      });
      await member.audited.until(({ protocol }) => protocol === port);
    }
  });
  assert.deepEqual(
    lines.map((line) => line.replace(/ signIn .* denied$/, '')),
    ['etcd', 'dashboard', 'consul', 'zookeeper', 'sqs', 's3', 'webdav'],
  );
});

test('leaves out heartbeats, and calls that change nothing', async () => {
  await member.own('queues CreateQueue', { QueueName: 'empty' });
  await consul('PUT /v1/agent/check/register', { Name: 'c', TTL: '1h' });
  const lines = await linesOf(async () => {
    await member.signIn('reader');
    await member.etcd('Txn', { success: [{ request_range: { key: btoa('k') } }] });
    await member.ownCall(member.root, 'queues ReceiveMessage', { QueueUrl: 'empty' });
    await member.ownCall(member.root, 'later listAll', {});
    await consul('PUT /v1/agent/check/pass/c');
    await consul('PUT /v1/agent/check/update/c', { Status: 'passing' });
  });
  assert.deepEqual(lines, []);
});

test('a client that hangs up still gets its line', async () => {
  const [name, { ID: first }, { ID: lease }] = await Promise.all([
    btoa('lock'),
    member.etcd('LeaseGrant', { TTL: 600 }),
    member.etcd('LeaseGrant', { TTL: 600 }),
  ]);
  await member.etcd('Lock', { name, lease: first });
  const { revision } = member.host.service;
  const stream = member.root.tls.openGrpc(member.port('clients'), RPC.lock.path, member.root.token);
  stream.end(grpcFrame(jsonToProtobuf(RPC.lock.request, { name, lease })));
  await until(() => member.host.service.revision > revision);
  stream.destroy();
  await member.audited.until(({ action, outcome }) => action === 'Lock' && outcome === 'unknown');

  const outcomes: string[] = [];
  const writes = auditedWrites({ submit() {}, close() {} }, ({ outcome }) => outcomes.push(outcome), 'sha1');
  writes.submit({ kind: 'multi', operations: [], identities: [] } as never, () => {});
  writes.close();
  assert.deepEqual(outcomes, ['unknown']);
});

test("a client's text can neither forge a line nor make it endless", () => {
  const user = '"}\n{"user":"root\u001b\u009b\u2028';
  const line = auditLine('m1', {
    ...ENTRY,
    user,
    target: { keys: Array(10_000).fill('k'.repeat(5_000)), last: 'kept' },
  });
  assert.match(line, /^[ -~…]{1,300000}\n$/);
  assert.equal(JSON.parse(line).user, user);
  assert.equal(JSON.parse(line).target.last, 'kept');
});

test('counts and tells of lost lines, and refuses a path that cannot be opened', async () => {
  const logged = new RecordedEvents<string>();
  const path = `${member.config.auditLog}.flooded`;
  const output = auditOutput(path, logInto(logged));
  for (let count = 0; count < 20; count++) output.write(`${' '.repeat(2 ** 20 - 1)}\n`);
  await until(() => readFileSync(path).includes('"lostLines":3}'));
  assert.equal(output.lostCount(), 3);
  assert.match(logged.all.join('\n'), /^the audit log loses lines.*$/);
  assert.throws(() => auditOutput(`${path}/below`, logInto(logged)), /cannot open --audit-log: ENOTDIR/);
});

test('counts the lines for an output that is broken', {
  skip: !existsSync('/dev/full') && 'needs /dev/full',
}, () => {
  const output = auditOutput('/dev/full', logInto(new RecordedEvents()));
  for (let count = 0; count < 3; count++) output.write('line\n');
  assert.equal(output.lostCount(), 3);
});
