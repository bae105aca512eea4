/** Policies that require TLS, at a member that serves buckets and queues both with and without it. */
import assert from 'node:assert/strict';
import { request } from 'node:https';
import { test } from 'node:test';
import type { SecureVersion } from 'node:tls';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { until } from '@synod/network/test/until.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { answerOf, DoorClient, type Fields } from './files/door-client.ts';
import { SETTINGS, untilOutcome } from './files/served-doors.ts';
import { QueueClient } from './queues/queue-client.ts';
import { queueMember } from './queues/queue-member.ts';
import { TestTopic } from './queues/topic-client.ts';
import { denial, policyOf } from './tls-policy.ts';

const BOTH = ['http://127.0.0.1:0', 'https://127.0.0.1:0'];

test('requests with TLS pass, by its version', async (t) => {
  const own = new CertificateFolder(t).issued('member', new TestAuthority().issue());
  const cluster = await TestCluster.started(t, {
    size: 1,
    files: { ...SETTINGS, s3Urls: BOTH, webdavUrls: BOTH },
    sqs: { listenUrls: BOTH, groups: 1 },
    tls: {
      own,
      requiresCertificate: false,
      commonNameIsUser: false,
      checksAddress: false,
      versionMin: 'TLSv1.2',
    },
  });
  const { protocolPorts, clientPorts } = cluster.members[0]!.running!;
  const secure = async (name: string, maxVersion: SecureVersion, path: string, headers: Fields = {}) => {
    const port = protocolPorts[name]![1];
    const options = {
      host: '127.0.0.1',
      port,
      path,
      headers,
      maxVersion,
      rejectUnauthorized: false,
      agent: false,
    };
    return (await answerOf(request(options).end())).status;
  };
  const s3 = new DoorClient(protocolPorts['s3']![0]!);
  await untilOutcome(s3, 'PUT /safe', '200');
  for (const key of ['key', 'new/key']) await s3.ok(`PUT /safe/${key}`);
  const newest = { Condition: { NumericLessThan: { 's3:TlsVersion': 1.3 } } };
  const policy = policyOf(
    denial('s3:*', 'arn:aws:s3:::safe/*'),
    denial('s3:*', 'arn:aws:s3:::safe/new/*', newest),
  );
  await until(async () => (await s3.send('PUT /safe?policy', {}, policy)).status === 204);
  for (const door of ['s3', 'webdav'])
    assert.deepEqual(
      [
        await secure(door, 'TLSv1.2', '/safe/key'),
        await secure(door, 'TLSv1.2', '/safe/new/key'),
        await secure(door, 'TLSv1.3', '/safe/new/key'),
        await secure(door, 'TLSv1.3', '/safe/key', { 'x-forwarded-proto': 'http' }),
        await secure(door, 'TLSv1.3', '/safe/key', { 'x-forwarded-proto': 'https' }),
      ],
      [200, 403, 200, 403, 200],
    );

  const queue = await new QueueClient(protocolPorts['sqs']![0]!).queue({
    Policy: policyOf(denial('sqs:*', '*')),
  });
  await assert.rejects(queue.sendAll('plain'), { code: 'AccessDenied' });
  assert.equal(await secure('sqs', 'TLSv1.2', `/0/${queue.name}?Action=SendMessage&MessageBody=a`), 200);
  const endpoint = [`--endpoints=https://127.0.0.1:${clientPorts[0]}`, '--insecure-skip-tls-verify'];
  assert.partialDeepStrictEqual(await run([...endpoint, 'queue', 'send', queue.name, 'a']), { code: 0 });
});

test('what an earlier release would not enforce waits for the cluster version', async (t) => {
  const { client, host, member } = await queueMember(t, { files: SETTINGS });
  const s3 = new DoorClient(member.running!.protocolPorts['s3']![0]!);
  await untilOutcome(s3, 'PUT /safe', '200');
  const [queue, topic] = [await client.queue(), await TestTopic.created(client)];
  const version = t.mock.method(host, 'clusterVersion', () => 12);
  const Policy = policyOf(denial('*', '*'));
  const changes = () => [
    s3.ok('PUT /safe?policy', {}, Policy),
    queue.call('SetQueueAttributes', { Attributes: { Policy } }),
    topic.call('SetTopicAttributes', {
      AttributeName: 'Policy',
      AttributeValue: policyOf(denial('sns:Publish', '*')),
    }),
    topic.call('SetTopicAttributes', { AttributeName: 'MaximumMessageSize', AttributeValue: '1024' }),
  ];
  await Promise.all(changes().map((change) => assert.rejects(change, /synod upgrade finish/)));
  const waiting = Promise.all(changes());
  version.mock.resetCalls();
  await until(async () => version.mock.callCount() > 8);
  version.mock.restore();
  await waiting;
});
