/** What is open when a right is taken away, and the data of one protocol reached through another. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { DoorClient, presigned } from '../capabilities/files/door-client.ts';
import { scraped } from '../metrics/scraped.ts';
import { reveals } from './authority-table.ts';
import { putConsul, sendConsul } from './consul-requests.ts';
import { openEtcd, STREAM_ENDS, seedKeys, sendEtcd } from './etcd-requests.ts';
import { seedBucket, sendDav, sendS3 } from './file-requests.ts';
import { APP_PREFIXES, below, GuardedMember, SECRET } from './guarded-member.ts';
import { seedQueue, sendSqs } from './queue-requests.ts';
import { grpcReply, type Reply, type Sender } from './secure-requests.ts';
import { aclEntry, ZnodeClient } from './zookeeper-requests.ts';

const member = new GuardedMember();
const value = btoa(SECRET);

async function newUser(prefixes = APP_PREFIXES): Promise<Sender> {
  const name = member.newName();
  await member.addUser(name, prefixes);
  return await member.signIn(name);
}

async function refused(sent: Promise<Reply>, status: RegExp): Promise<void> {
  const reply = await sent;
  assert.match(reply.status, status, reply.text);
  assert.ok(!reveals(reply), reply.text);
}

/** Resolves after the first answer. */
async function opened(user: Sender, call: string, body: object, end = STREAM_ENDS[call]) {
  const { stream, frame } = openEtcd(member, user, call, body);
  const reply = grpcReply(stream, end);
  await once(stream, 'data');
  return { reply, repeat: () => stream.end(frame) };
}

function untilMetric(line: string): Promise<true> {
  return until(line, async () => (await scraped(member.host.metricsPage)).includes(`${line}\n`));
}

const REVOCATIONS = {
  'the role is revoked': ({ name }: Sender) => member.etcd('UserRevokeRole', { name, role: name }),
  'the user is deleted': ({ name }: Sender) => member.etcd('UserDelete', { name }),
};

for (const [how, revoke] of Object.entries(REVOCATIONS))
  describe(`after ${how}`, () => {
    test('A12 a watch ends, and that of another user goes on', async () => {
      const [user, key] = [await newUser(), btoa(member.newName())];
      const lost = await opened(user, 'Watch', { create_request: { key } });
      const kept = await opened(member.sender('reader'), 'Watch', { create_request: { key } });
      await revoke(user);
      await member.etcd('Put', { key, value });
      await refused(lost.reply, /denied/);
      assert.ok(reveals(await kept.reply));
    });

    test('A12 an observer hears no proclamation', async () => {
      const [user, { key, leader }] = [await newUser(), await seedKeys(member)];
      await member.etcd('Proclaim', { leader });
      const { reply } = await opened(user, 'Observe', { name: key }, new RegExp(SECRET));
      await revoke(user);
      await member.etcd('Proclaim', { leader, value });
      await refused(reply, /denied|empty/);
    });

    test('A11 a stream of keep-alives renews nothing', async () => {
      const [user, { lease }] = [await newUser(), await seedKeys(member)];
      const { reply, repeat } = await opened(user, 'LeaseKeepAlive', { ID: lease });
      await revoke(user);
      repeat();
      await refused(reply, /denied|token/);
    });

    test('a blocking query is refused, and a session is not renewed', async () => {
      const [user, { name, key, revision }] = [await newUser(), await seedKeys(member)];
      const { ID } = JSON.parse((await sendConsul(member, user, 'PUT session/create', { Checks: [] })).body!);
      const reply = sendConsul(member, user, `kv/${name}?index=${revision}`);
      await untilMetric('consul_rpc_queries_blocking 1');
      await revoke(user);
      await member.etcd('Put', { key, value });
      await refused(reply, /403/);
      await refused(sendConsul(member, user, `PUT session/renew/${ID}`), /403/);
    });

    test('a long poll takes no message', async () => {
      const [user, QueueUrl] = [await newUser(), member.newName()];
      const receive = (sender: Sender) =>
        sendSqs(member, sender, 'ReceiveMessage', { QueueUrl, WaitTimeSeconds: 20 });
      await member.own('queues CreateQueue', { QueueName: QueueUrl });
      const reply = receive(user);
      const { Queues } = (await member.own('queues DescribeQueues', { QueueNamePrefix: QueueUrl })) as {
        Queues: [{ Id: number }];
      };
      await untilMetric(`synod_queue_waiting_receives{queue="#${Queues[0].Id}"} 1`);
      assert.ok(!(await scraped(member.host.metricsPage)).includes(`"${QueueUrl}"`), 'strangers see no name');
      await revoke(user);
      await member.own('queues SendMessage', { QueueUrl, MessageBody: SECRET });
      await refused(reply, /denied/);
      assert.ok(reveals(await receive(member.root)));
    });
  });

test('a presigned link ends with the role, the user or the access key', async () => {
  const [line, port] = [`GET /${await seedBucket(member)}/file`, member.port('s3')];
  const users = [await newUser(), await newUser(), await newUser()];
  const deleteKey = ({ key }: Sender) => member.own('access-keys delete', key);
  await Promise.all(
    [...Object.values(REVOCATIONS), deleteKey].map(async (revoke, at) => {
      const user = users[at]!;
      const link = presigned(user.key!, new DoorClient(port), line);
      assert.ok(reveals(await user.tls.http(port, link)));
      await revoke(user);
      await until('the link is refused', async () =>
        /needs a role|InvalidAccessKeyId/.test((await user.tls.http(port, link)).text),
      );
    }),
  );
});

test('a watch of ZooKeeper is silent once the access list has changed', async () => {
  const root = await ZnodeClient.signedIn(member, member.root);
  const reader = await ZnodeClient.signedIn(member, member.sender('reader'));
  const path = await root.seed(`/${member.newName()}`);
  await reader.call('addWatch', path);
  await root.call('setData', path);
  await root.call('setAcl', path, { acl: [aclEntry('owner')] });
  await root.call('setData', path);
  await reader.call('sync', path);
  assert.equal(
    reader.heard.count((line) => line.startsWith('event')),
    1,
  );
});

describe('through another protocol', () => {
  test('a role for the keys below / reaches no queue and no file', async () => {
    const [QueueUrl, bucket] = [await seedQueue(member), await seedBucket(member)];
    const reads = async (user: Sender) =>
      (
        await Promise.all([
          sendSqs(member, user, 'PeekMessages', { QueueUrl }),
          sendEtcd(member, user, 'Range', below(`/synod.queues/${QueueUrl}/`)),
          member.page(user, 'messages', { queue: QueueUrl }),
          sendS3(member, user, `GET /${bucket}/file`),
          sendDav(member, user, `GET /${bucket}/file`),
        ])
      ).map(reveals);
    assert.deepEqual(await reads(await newUser(['/'])), Array(5).fill(false));
    assert.deepEqual(await reads(await newUser(['//'])), Array(5).fill(true));
  });

  test('a transaction on keys deletes no message for a user who may not receive it', async () => {
    const QueueUrl = member.newName();
    await member.own('queues CreateQueue', { QueueName: QueueUrl, tags: { 'synod:group': '0' } });
    await member.own('queues SendMessage', { QueueUrl, MessageBody: SECRET });
    const { Messages } = await member.own<{ Messages: [{ ReceiptHandle: string }] }>(
      'queues ReceiveMessage',
      { QueueUrl },
    );
    const key = btoa(`/synod.queues/${Messages[0].ReceiptHandle}`);
    await refused(
      sendEtcd(member, member.sender('reader'), 'Txn', { success: [{ request_delete_range: { key } }] }),
      /denied/,
    );
    assert.ok(reveals(await sendEtcd(member, member.root, 'Range', { key })));
  });

  test('the lease of a Consul session is guarded by the keys that it has locked', async () => {
    const { ID: session } = await putConsul(member, 'session/create', { TTL: '1h', Checks: [] });
    await putConsul(member, `kv/${member.newName()}?acquire=${session}`);
    const ID = String(BigInt.asIntN(64, BigInt(`0x${session!.replaceAll('-', '').slice(0, 16)}`)));
    await refused(sendEtcd(member, member.sender('reader'), 'LeaseRevoke', { ID }), /denied/);
    await member.etcd('LeaseRevoke', { ID });
  });

  test('a token of the dashboard is valid nowhere else', async () => {
    const sender = { ...member.root, token: member.root.pageToken! };
    await refused(sendEtcd(member, sender, 'UserList', {}), /token/);
    await refused(sendConsul(member, sender, 'acl/policies'), /403/);
  });
});
