/** Real members with injected free space and faults: the floor across members, and a group that goes down alone. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { MIB } from '@synod/runtime/volume/limits.ts';
import { GroupDisk } from '../../src/engine/groups/group-disk.ts';
import type { Host } from '../../src/host/host.ts';
import { DoorClient } from '../capabilities/files/door-client.ts';
import { SETTINGS, untilOutcome } from '../capabilities/files/served-doors.ts';
import { ANY_PORT, clientAt, queueMember } from '../capabilities/queues/queue-member.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { PATIENT, TestCluster, type TestMember } from '../member/test-cluster.ts';

const put = ({ running }: TestMember, value: string) =>
  run([`--endpoints=127.0.0.1:${running!.clientPorts[0]}`, 'put', 'key', value]);

for (const protocol of PROTOCOLS)
  test(`${protocol}: one member's floor stops bulk writes at another, until it has room`, async (t) => {
    const cluster = await TestCluster.create(t, { protocol, size: 2, sqs: { ...ANY_PORT, groups: 1 } });
    const [roomy, full] = cluster.members as [TestMember, TestMember];
    let freeBytes = 500 * MIB;
    const diskSpace = () => ({ totalBytes: 500 * MIB, freeBytes });
    const begun = await Promise.all([cluster.start(roomy), cluster.start(full, { ...PATIENT, diskSpace })]);
    await Promise.all(begun.map(({ ready }) => ready));
    const queue = await clientAt(roomy).queue();
    freeBytes = 90 * MIB;
    const message = new RegExp(`disk of member ${full.config.name} is too full.*purge queues`);
    await assert.rejects(
      until(() => queue.send('x').then(() => false)),
      { code: 'RequestThrottled', message },
    );
    assert.match((await put(roomy, 'x'.repeat(10_000))).stderr, message);
    assert.equal((await put(roomy, 'small')).code, 0);
    await queue.call('PurgeQueue', {});
    freeBytes = 500 * MIB;
    await until(() => queue.send('x').catch(() => false));
  });

test('a group whose journal fails or whose apply throws goes down alone, and returns', async (t) => {
  const { client, member, metrics, services } = await queueMember(t);
  const queue = await client.queue();
  await queue.send('kept');
  const broken = t.mock.method(GroupDisk.prototype, 'writeDurably', ((path, _offset, _chunks, done) =>
    setImmediate(done, { kind: 'failed', path, detail: 'EIO' })) as GroupDisk['writeDurably']);
  await assert.rejects(queue.send('lost'), { code: 'ServiceUnavailable' });
  await assert.rejects(queue.send('lost'), { message: /queues-1 is down at this member.*EIO/ });
  assert.match(await metrics(), /synod_group_is_down\{group="queues-1"\} 1/);
  assert.equal((await put(member, '1')).code, 0);
  broken.mock.restore();
  await until(() => queue.send('second').catch(() => false));

  const { Queues } = await import('@synod/coordination/queues/queues.ts');
  const opened = services.length;
  const { apply } = Queues.prototype;
  // A tick must not take the group down before the message is in its log.
  const throwing = t.mock.method(
    Queues.prototype,
    'apply',
    function (this: unknown, ...[entry, command]: Parameters<typeof apply>) {
      return command.kind === 'send' ? assert.fail('a bug') : apply.call(this, entry, command);
    },
  );
  await assert.rejects(queue.send('third'), { code: 'ServiceUnavailable' });
  throwing.mock.restore();
  assert.equal((await put(member, '2')).code, 0);
  await until(() => services.length > opened);
  await until(async () => (await queue.counts().catch(() => [0]))[0] === 3);
  assert.deepEqual((await queue.bodies()).sort(), ['kept', 'second', 'third']);
  assert.match(await metrics(), /synod_group_is_down\{group="queues-1"\} 0/);
});

test('the file store returns after its store could not be opened, and after its thread has died', async (t) => {
  const listening = t.mock.method(Worker.prototype, 'on');
  let host: Host | undefined;
  const onHost = (given: Host): void => {
    host = given;
    writeFileSync(join(given.groups.directoryOf('files-blobs'), '..', 'files'), 'not a directory');
  };
  const cluster = await TestCluster.started(t, { size: 1, files: SETTINGS, onHost });
  const member = cluster.members[0]!;
  const { groups } = host!;
  assert.match(await until(() => groups.faultOf('files')), /cannot be opened/);
  rmSync(join(member.config.dataDirectory, 'groups', 'files'));
  await untilOutcome(new DoorClient(member.running!.protocolPorts['s3']![0]!), 'PUT /team', '200');
  await (
    listening.mock.calls.findLast(({ arguments: [event] }) => event === 'exit')!.this as Worker
  ).terminate();
  assert.match(await until(() => groups.faultOf('files')), /the thread has ended/);
  assert.equal((await put(member, '1')).code, 0);
  const list = () => run([`--endpoints=127.0.0.1:${member.running!.clientPorts[0]}`, 'files', 'ls']);
  await until(async () => (await list()).stdout.includes('team'));
});
