/** The events of a bucket in real processes that are killed while clients write (F18). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { untilOutcome } from '../../../server/test/capabilities/files/served-doors.ts';
import { QueueClient } from '../../../server/test/capabilities/queues/queue-client.ts';
import { Cluster } from '../../harness/cluster.ts';
import { target } from '../../harness/target.ts';
import { doorOf } from './cluster.ts';

test('each stored file has one event, although every member is killed in turn', {
  skip: target.name === 'etcd',
}, async (t) => {
  const ports = await freePorts(6);
  const cluster = await Cluster.start({
    flagsOf: (place) => [
      `--listen-s3-urls=http://127.0.0.1:${ports[place]}`,
      `--listen-sqs-urls=http://127.0.0.1:${ports[3 + place]}`,
    ],
  });
  t.after(() => cluster.destroy());
  const doors = cluster.members.map(doorOf);
  const s3 = doors[0]!;
  await untilOutcome(s3, 'GET /_health', '200');
  const queue = await new QueueClient(ports[3]!).queue();
  const rule = `<Queue>${(await queue.attributes())['QueueArn']}</Queue><Event>s3:ObjectCreated:*</Event>`;
  await s3.ok('PUT /team');
  await s3.ok(
    'PUT /team?notification',
    {},
    `<NotificationConfiguration><QueueConfiguration>${rule}</QueueConfiguration></NotificationConfiguration>`,
  );
  for (const [at, member] of cluster.members.entries()) {
    const door = doors[(at + 1) % 3]!;
    let done = 0;
    const write = async (_: unknown, writer: number): Promise<void> => {
      for (let number = 0; number < 40; number++, done++)
        await door.send(`PUT /team/${at}-${writer}-${number}`);
    };
    const writing = Promise.all(Array.from({ length: 8 }, write));
    await until('some files are stored', () => done > 60);
    await member.kill();
    await Promise.all([writing, member.start()]);
    await untilOutcome(doors[at]!, 'GET /_health', '200');
  }
  await s3.ok('PUT /team/end');
  const keys: string[] = [];
  await until('the last event arrives', async () => {
    for (const { Body } of await queue.receive({ VisibilityTimeout: 600 }))
      keys.push(JSON.parse(Body).Records[0].s3.object.key);
    return keys.includes('end');
  });
  assert.deepEqual(keys.sort(), (await s3.ok('GET /team')).all('Key'));
  t.diagnostic(`${keys.length} events`);
  await Promise.all(cluster.members.slice(1).map((member) => member.kill()));
  await s3.play([
    ['GET /_health', 503],
    ['GET /minio/health/ready', 503],
    ['GET /minio/health/live', 200],
  ]);
});
