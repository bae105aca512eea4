/** The events of buckets on their way to real queues. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { FileBackup } from '../../../src/capabilities/files/backup/file-backup.ts';
import type { Host } from '../../../src/host/host.ts';
import { backUp, restoredCluster, temporaryDirectory } from '../../backup/test-backups.ts';
import { run } from '../../cli/client/recorded-terminal.ts';
import { TestCluster, type TestMember } from '../../member/test-cluster.ts';
import { TestQueue } from '../queues/queue-client.ts';
import { ANY_PORT, clientAt, queueMember } from '../queues/queue-member.ts';
import { DoorClient } from './door-client.ts';
import { addUserWithKey, SETTINGS, synod, untilOutcome } from './served-doors.ts';

const BOTH = '<Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event>';
const doorAt = ({ running }: TestMember, name = 's3') => new DoorClient(running!.protocolPorts[name]![0]!);
const filterOf = (name: string, value: string) =>
  `<Filter><S3Key><FilterRule><Name>${name}</Name><Value>${value}</Value></FilterRule></S3Key></Filter>`;

function ruleFor(name: string, rest = BOTH): string {
  const rule = `<Queue>arn:aws:sqs:us-east-1:000000000000:${name}</Queue>${rest}`;
  return `<NotificationConfiguration><QueueConfiguration>${rule}</QueueConfiguration></NotificationConfiguration>`;
}

async function watch(s3: DoorClient, rule: string): Promise<void> {
  await untilOutcome(s3, 'GET /_health', '200');
  await s3.ok('PUT /team');
  await until(async () => (await s3.send('PUT /team?notification', {}, rule)).status === 200);
}

/** Receives until the event of this key has come. */
async function recordsUntil(queue: TestQueue, lastKey: string) {
  const records: { eventName: string; s3: { object: { key: string; size?: number; eTag?: string } } }[] = [];
  await until(`the event of ${lastKey} arrives`, async () => {
    const messages = await queue.receive({ VisibilityTimeout: 600 }).catch(() => []);
    for (const { Body } of messages) records.push(...JSON.parse(Body).Records);
    return records.some(({ s3 }) => s3.object.key === lastKey);
  });
  return records;
}

test('every door and rule makes events, and health tells of a target that is gone', async (context) => {
  const { member, client, metrics, endpoint } = await queueMember(context, { files: SETTINGS });
  const [s3, dav, queue] = [doorAt(member), doorAt(member, 'webdav'), await client.queue()];
  await watch(s3, ruleFor(queue.name, BOTH + filterOf('prefix', 'in/')));
  await s3.play([
    ['PUT /team?notification', '400 InvalidArgument', {}, ruleFor('none')],
    [
      'PUT /team?notification',
      '400 InvalidArgument',
      {},
      ruleFor(queue.name, '<Event>s3:Replication:*</Event>'),
    ],
    ['PUT /team?notification', '400 MalformedXML', {}, ruleFor(queue.name, `${BOTH}<Prefix>in/</Prefix>`)],
    ['PUT /team/out', 200],
    ['PUT /team/in/old/a%20%C3%BC%2B', 200, {}, 'data'],
  ]);
  await dav.ok('MOVE /team/in/old/', { destination: '/team/in/new/' });
  const expiry = '<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>';
  await s3.ok(
    'PUT /team?lifecycle',
    {},
    `<LifecycleConfiguration><Rule><Filter><Prefix>in/new/</Prefix></Filter><Status>Enabled</Status>${expiry}</Rule></LifecycleConfiguration>`,
  );
  await untilOutcome(s3, 'HEAD /team/in/new/a%20%C3%BC%2B', '404');
  await s3.ok('PUT /team/in/end');
  const records = await recordsUntil(queue, 'in/end');
  assert.deepEqual(
    records.map(({ eventName, s3 }) => `${eventName} ${s3.object.key} ${s3.object.size}`),
    [
      'ObjectCreated:Put in/old/a+%C3%BC%2B 4',
      'ObjectCreated:Copy in/new/a+%C3%BC%2B 4',
      'ObjectRemoved:Delete in/old/a+%C3%BC%2B undefined',
      'ObjectRemoved:Delete in/new/a+%C3%BC%2B undefined',
      'ObjectCreated:Put in/end 0',
    ],
  );

  await until(async () => /^synod_files_events_waiting 0$/m.test(await metrics()));
  await queue.call('DeleteQueue');
  await s3.ok('PUT /team/in/late');
  await until(async () => /^synod_files_events_waiting 1$/m.test(await metrics()));
  await until(async () =>
    /Events of buckets wait.*not exist/.test((await run(['health', `--endpoints=${endpoint}`])).stdout),
  );
  await client.call('CreateQueue', { QueueName: queue.name });
  assert.equal((await recordsUntil(queue, 'in/late')).length, 1);
});

test('events need the rights to read the bucket and to send to the queue', async (context) => {
  const { member, client, endpoint } = await queueMember(context, { files: SETTINGS });
  const queue = await client.queue();
  await watch(doorAt(member), ruleFor(queue.name));
  const ann = doorAt(member).signingWith(await addUserWithKey(endpoint, 'ann'));
  const asRoot = (line: string) => synod(endpoint, `${line} --user=root:root`);
  for (const line of ['user add root:root', 'role add ann', 'user grant-role ann ann', 'auth enable'])
    await synod(endpoint, line);
  for (const [grant, outcome] of [
    ['write --prefix //files/team/', '403 AccessDenied'],
    ['readwrite --prefix //files/team/', '400 InvalidArgument'],
    [`write //queue/${queue.name}`, '200'],
  ] as const) {
    await asRoot(`role grant-permission ann ${grant}`);
    await ann.play([['PUT /team?notification', outcome, {}, ruleFor(queue.name)]]);
  }
});

test('F18 no batch is taken while a backup holds the events', async (context) => {
  let host!: Host;
  const onHost = (given: Host) => (host = given);
  const cluster = await TestCluster.started(context, { size: 1, files: SETTINGS, sqs: ANY_PORT, onHost });
  const [s3, queue] = [doorAt(cluster.members[0]!), await clientAt(cluster.members[0]!).queue()];
  await watch(s3, ruleFor(queue.name));
  const hold = (forMs: number) =>
    host.members.ask(
      host.service.memberId,
      { name: 'hold-events', timeoutMs: 60_000 },
      { id: 'test', forMs },
    );
  await hold(600_000);
  await s3.ok('PUT /team/held');
  assert.deepEqual(await queue.receive({ WaitTimeSeconds: 1 }), []);
  await hold(0);
  await recordsUntil(queue, 'held');
});

test('F18 a cluster that is restored from a backup amid writes has one event for each file', async (context) => {
  const options = { size: 1, files: SETTINGS, sqs: ANY_PORT };
  const member = (await TestCluster.started(context, options)).members[0]!;
  const [s3, queue] = [doorAt(member), await clientAt(member).queue()];
  await watch(s3, ruleFor(queue.name));
  await s3.ok('PUT /team/a');
  const quiet = context.mock.method(FileBackup.prototype, 'quiet');
  const target = temporaryDirectory(context);
  const backup = backUp(member, target);
  for (let number = 0; number < 100; number++) await s3.ok(`PUT /team/a${number}`);
  const { id } = await backup;
  assert.ok(quiet.mock.callCount() > 0, 'the backup holds the events');

  const restored = (await restoredCluster(context, { target, id }, options)).members[0]!;
  await untilOutcome(doorAt(restored), 'GET /_health', '200');
  await doorAt(restored).ok('PUT /team/end');
  const records = await recordsUntil(new TestQueue(clientAt(restored), queue.name), 'end');
  assert.deepEqual(
    records.map((record) => record.s3.object.key).sort(),
    (await doorAt(restored).ok('GET /team')).all('Key'),
  );
});
