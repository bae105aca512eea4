/** Published faults in the access control of etcd, Consul, ZooKeeper and MinIO do not occur here. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DoorClient, presigned } from '../capabilities/files/door-client.ts';
import { reveals } from './authority-table.ts';
import { putConsul, seedCatalogue, sendConsul } from './consul-requests.ts';
import { seedKeys, sendEtcd } from './etcd-requests.ts';
import { seedBucket, sendS3 } from './file-requests.ts';
import { digestOf, GuardedMember, SECRET } from './guarded-member.ts';
import type { Reply, Sender } from './secure-requests.ts';
import { aclEntry, ZnodeClient } from './zookeeper-requests.ts';

const member = new GuardedMember();

/** The request is refused for this caller. It works for root, so the refusal is about rights. */
async function refusedFor(
  name: string,
  status: string,
  send: (sender: Sender) => Promise<Reply>,
): Promise<void> {
  const reply = await send(member.sender(name));
  assert.deepEqual([reply.status, reveals(reply)], [status, false], reply.text);
  const permitted = await send(member.root);
  assert.match(permitted.status, /^(ok|200|304)$/, permitted.text);
}

test('etcd CVE-2018-16886: no certificate is a user of the gateway, not even that of a member named root', async () => {
  const sender = member.sender('none', 'root');
  assert.equal((await sendEtcd(member, sender, 'UserList', {})).status, 'ok');
  const { text } = await sender.tls.http(member.port('clients'), 'POST /v3/auth/user/list', { body: {} });
  assert.match(text, /user name is empty/);
});

test('etcd CVE-2023-32082: one readable key of a lease does not reveal the others', async () => {
  const { lease } = await seedKeys(member);
  await member.etcd('Put', { key: btoa('other'), lease });
  await refusedFor('other', 'denied', (sender) =>
    sendEtcd(member, sender, 'LeaseTimeToLive', { ID: lease, keys: true }),
  );
});

test('etcd GHSA-rfx7-8w68-q57q: nested transactions are checked', async () => {
  const { key } = await seedKeys(member);
  for (const operation of ['request_range', 'request_put', 'request_delete_range'])
    await refusedFor('other', 'denied', (sender) =>
      sendEtcd(member, sender, 'Txn', {
        success: [{ request_txn: { success: [{ [operation]: { key } }] } }],
      }),
    );
});

test('etcd CVE-2026-44283: a put in a transaction needs the rights for prev_kv and for its lease', async () => {
  const { key, lease } = await seedKeys(member);
  const put = (request_put: object) => (sender: Sender) =>
    sendEtcd(member, sender, 'Txn', { success: [{ request_put }] });
  await member.addUser('writer', ['app'], 'WRITE');
  await member.signIn('writer');
  await refusedFor('writer', 'denied', put({ key, prev_kv: true }));
  await refusedFor('other', 'denied', put({ key: btoa('other'), lease }));
});

test('Consul pull request 23560: a transaction needs the rights to the service that an id names', async () => {
  await seedCatalogue(member);
  const Node = SECRET;
  const operations = [
    {
      Check: {
        Verb: 'set',
        Check: { Node, CheckID: 'c', Name: 'c', ServiceID: 'app', ServiceName: 'other' },
      },
    },
    { Service: { Verb: 'set', Node, Service: { ID: 'app', Service: 'other' } } },
    { Service: { Verb: 'set', Node, Service: { ID: 'consul', Service: 'consul' } } },
  ];
  for (const operation of operations)
    await refusedFor('other', '403', (sender) => sendConsul(member, sender, 'PUT txn', [operation]));
});

test('Consul CVE-2020-25864: a browser does not run a raw value', async () => {
  await putConsul(member, 'kv/page', '<html></html>');
  const { text } = await sendConsul(member, member.root, 'kv/page?raw');
  for (const header of [/content-type text\/plain/, /nosniff/, /content-security-policy sandbox/])
    assert.match(text, header);
});

test('Consul: a filter on services tells nothing about a node that the caller may not read', async () => {
  await seedCatalogue(member);
  await member.addUser('services', ['//service/'], 'READ');
  const user = await member.signIn('services');
  const finds = async (sender: Sender, query: string) =>
    (await sendConsul(member, sender, `catalog/services?${query}`)).text.includes('"app"');
  for (const query of [`node-meta=a:${SECRET}`, `filter=Node==${SECRET}`])
    assert.deepEqual([await finds(user, query), await finds(member.root, query)], [false, true], query);
  assert.ok(await finds(user, 'filter=ServiceName==app'));
});

test('ZooKeeper CVE-2019-0201: only an admin of a znode sees the hashes in its access list', async () => {
  const path = await (await ZnodeClient.signedIn(member, member.root)).seed('/hashes');
  for (const name of ['none', 'reader', 'owner']) {
    const { text } = await (await ZnodeClient.signedIn(member, member.sender(name))).call('getAcl', path);
    assert.equal(text.includes(digestOf('owner')), name === 'owner', name);
  }
});

test('ZooKeeper CVE-2024-23944: a recursive watch leaves out unreadable children', async () => {
  const root = await ZnodeClient.signedIn(member, member.root);
  const reader = await ZnodeClient.signedIn(member, member.sender('reader'));
  await reader.call('addWatch', await root.seed('/parent'));
  await root.call('create', '', { path: '/parent/hidden', acl: [aclEntry('owner')] });
  await root.call('delete', '', { path: '/parent/hidden' });
  await root.call('create', '', { path: '/parent/open' });
  assert.equal(await reader.heard.until((line) => line.startsWith('event')), 'event 1 /parent/open');
});

const UNSIGNED_CHUNKS = {
  headers: {
    'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
    'content-encoding': 'aws-chunked',
  },
  body: '1\r\na\r\n0\r\n\r\n',
};

test('MinIO CVE-2025-31489: an upload in unsigned chunks needs the right secret', async () => {
  const line = `PUT /${await seedBucket(member)}/file`;
  const headers = { ...UNSIGNED_CHUNKS.headers, 'x-amz-decoded-content-length': '1' };
  await refusedFor('wrong', '403', (sender) => sendS3(member, sender, line, { ...UNSIGNED_CHUNKS, headers }));
});

test('MinIO CVE-2026-41145: so does one whose credentials are in the query', async () => {
  const [path, port, { tls, key }] = [
    `/${await seedBucket(member)}/file`,
    member.port('s3'),
    member.sender('wrong'),
  ];
  const { text } = await tls.http(
    port,
    presigned(key!, new DoorClient(port), `PUT ${path}`),
    UNSIGNED_CHUNKS,
  );
  assert.match(text, /SignatureDoesNotMatch/);
  assert.equal((await sendS3(member, member.root, `GET ${path}`)).body, SECRET);
});

test('MinIO CVE-2024-36107: rights are checked before conditions', async () => {
  const line = `GET /${await seedBucket(member)}/file`;
  const headers = { 'if-modified-since': new Date().toUTCString() };
  for (const name of ['none', 'other'])
    await refusedFor(name, '403', (sender) => sendS3(member, sender, line, { headers }));
});
