/** Backups while messages move between groups, while blobs are deleted, and at members that lack something. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  BASE_MODULES,
  BackupImage,
  ConnectedOutputs,
  CoordinationMachine,
  createMachine,
  MemoryBackend,
  StateModules,
  UNCHANGED_REVISION,
} from '@synod/coordination';
import type { QueueStore } from '@synod/coordination/queues/queue-store.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { eventually, persistently, until } from '@synod/network/test/until.ts';
import { QueueBackup } from '../../src/capabilities/queues/queue-backup.ts';
import type { HostedGroups } from '../../src/engine/groups/hosted-groups.ts';
import type { Host } from '../../src/host/host.ts';
import type { BegunBackup } from '../../src/services/backup/repository/backup-feed.ts';
import { BackupRepository } from '../../src/services/backup/repository/repository.ts';
import { HostHolds } from '../../src/services/backup/taking/backup-holds.ts';
import { DirectoryTarget } from '../../src/services/backup/targets/directory-target.ts';
import { SETTINGS } from '../capabilities/files/served-doors.ts';
import { ANY_PORT, clientAt } from '../capabilities/queues/queue-member.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';
import { backUp, endpointOf, restoredCluster, s3At, temporaryDirectory } from './test-backups.ts';

const MESSAGES = 40;
const PERSIST = CoordinationMachine.prototype.persist;
const BACKUPS = 10;
const OPTIONS = { files: SETTINGS, sqs: ANY_PORT, electionTimeoutMs: 1_000 };

/** Those in queues, and the letters that will still arrive. */
async function messagesIn(target: string, id: string): Promise<number> {
  const repository = await BackupRepository.open(new DirectoryTarget(target), []);
  const modules = new StateModules([...BASE_MODULES, queuesModule as never]);
  const stores = new Map<number, QueueStore>();
  for (const part of (await repository.manifest(id)).parts.slice(1)) {
    const backend = new MemoryBackend();
    const image = new BackupImage(backend, UNCHANGED_REVISION, { modules });
    for await (const piece of repository.read(part)) image.write(piece);
    const machine = createMachine({ backend, modules, outputs: new ConnectedOutputs(), founders: [] });
    stores.set(Number(part.name.at(-1)), machine.state(queuesModule).store);
  }
  let count = 0;
  for (const [from, { parts, outbox }] of stores) {
    for (const { counts } of parts.values()) count += counts.ready + counts.inFlight + counts.delayed;
    const { last } = stores.get(3 - from)!.outbox.adoptedFrom(from);
    count += outbox
      .lettersTo(3 - from, Number.POSITIVE_INFINITY)
      .filter(({ sequence }) => sequence > last).length;
  }
  return count;
}

test('B2 while messages move between two groups, no backup loses or doubles one', async (t) => {
  const hosts = new Map<string, Host>();
  const sqs = { ...ANY_PORT, groups: 2 };
  const cluster = await TestCluster.started(t, {
    sqs,
    protocol: 'paxos',
    electionTimeoutMs: 2_000,
    onHost: (host) => hosts.set(host.config.name, host),
  });
  const client = clientAt(cluster.members[0]!);
  const left = await client.queue({}, { 'synod:group': '1' });
  const right = await client.queue(left.asDeadLetters(1), { 'synod:group': '2' });
  await client.call('SetQueueAttributes', { QueueUrl: left.name, Attributes: right.asDeadLetters(1) });
  const bodies = Array.from({ length: MESSAGES }, (_, at) => `m${at}`).sort();
  for (const body of bodies) await left.send(body);

  // At a member that leads neither group, each of them in turn hears nothing for a while.
  const leadsNone = ({ config }: TestMember) =>
    hosts
      .get(config.name)!
      .groups.list()
      .every(({ status }) => status?.role !== 'leader');
  const asked = cluster.members.findLast(leadsNone)!;
  const groups = hosts.get(asked.config.name)!.groups as HostedGroups;
  const receive = groups.receive.bind(groups);
  const held: Parameters<typeof receive>[] = [];
  let turn = 0;
  groups.receive = (...message) => (message[0] === turn % 3 ? held.push(message) > 0 : receive(...message));
  const timer = setInterval(() => {
    turn++;
    for (const message of held.splice(0)) receive(...message);
  }, 60);
  let isMoving = true;
  const loads = [left, right].map(async (queue) => {
    while (isMoving) await queue.receive({ VisibilityTimeout: 0, MaxNumberOfMessages: 3 });
  });
  const target = temporaryDirectory(t);
  let id = '';
  try {
    for (let round = 0; round < BACKUPS; round++) {
      ({ id } = await backUp(asked, target));
      assert.equal(await messagesIn(target, id), MESSAGES);
    }
    // The planted bug: only a bad moment suits. On a busy machine, a backup seldom meets one by chance.
    const { obstacle } = QueueBackup.prototype;
    const bug = t.mock.method(QueueBackup.prototype, 'obstacle', function (this: QueueBackup) {
      return obstacle.call(this) === undefined ? 'the groups agree' : undefined;
    });
    await eventually(
      'the bug loses or doubles a message',
      async () => (await messagesIn(target, (await backUp(asked, target)).id)) !== MESSAGES,
    );
    bug.mock.restore();
  } finally {
    isMoving = false;
    await Promise.all(loads);
    clearInterval(timer);
  }

  const restored = clientAt((await restoredCluster(t, { target, id }, { sqs, size: 1 })).members[0]!);
  const urls = [left, right].map(({ name }) => name);
  for (const QueueUrl of urls)
    await restored.call('SetQueueAttributes', { QueueUrl, Attributes: { RedrivePolicy: '' } });
  const found: string[] = [];
  await until(async () => {
    const before = found.length;
    for (const QueueUrl of urls) {
      const { Messages = [] } = await restored.call('ReceiveMessage', {
        QueueUrl,
        MaxNumberOfMessages: 10,
        VisibilityTimeout: 600,
      });
      found.push(...Messages.map(({ Body }) => Body));
    }
    return found.length >= MESSAGES && found.length === before;
  });
  assert.deepEqual(found.sort(), bodies);
});

test('members that lack something', async (t) => {
  const hosts = new Map<string, Host>();
  const cluster = await TestCluster.started(t, {
    ...OPTIONS,
    onHost: (host) => hosts.set(host.config.name, host),
  });
  const [first, second, third] = cluster.members as [TestMember, TestMember, TestMember];
  const synod = (member: TestMember, line: string) => run([endpointOf(member), ...line.split(' ')]);
  const blobsAt = ({ config }: TestMember) => globSync(join(config.dataDirectory, 'groups/files-blobs/??/*'));
  const content = randomBytes(2_500_000);
  const put = async (path: string): Promise<void> => {
    await persistently(() => s3At(first).ok(`PUT /${path.split('/')[0]}`));
    await s3At(first).ok(`PUT /${path}`, {}, content);
  };
  const hasFile = async (target: string, id = ''): Promise<TestMember> => {
    const restored = (await restoredCluster(t, { target, id }, { ...OPTIONS, size: 1 })).members[0]!;
    assert.ok((await persistently(() => s3At(restored).ok('GET /photos/cat'))).bytes.equals(content));
    return restored;
  };

  await t.test('B3 no member deletes a blob while a backup is under way', async () => {
    await put('gone/a');
    await until(() => cluster.members.every((member) => blobsAt(member).length === 1));
    const call = (action: string, input: object) =>
      hosts.get('m1')!.calls.call({ service: 'backup', action, input, caller: undefined });
    const { session } = (await call('begin', {})) as BegunBackup;
    const asked = t.mock.getter(HostHolds.prototype, 'isHeld');
    await s3At(first).ok('DELETE /gone/a');
    assert.equal((await synod(first, 'files empty-trash gone')).code, 0);
    const blobCount = () => cluster.members.flatMap(blobsAt).length;
    await until('each member has wanted to delete it twice', () => {
      const counts = Map.groupBy(asked.mock.calls, (one) => one.this);
      return blobCount() < 3 || (counts.size === 3 && [...counts.values()].every(({ length }) => length > 1));
    });
    assert.equal(blobCount(), 3);
    await call('end', { session });
    await until(() => blobCount() === 0, { withinMs: 20_000 });
  });

  await put('photos/cat');
  await until(() => cluster.members.every((member) => blobsAt(member).length === 1));

  await t.test(
    'B1 one with a capability off passes the backup on, and one without a blob fetches it',
    async () => {
      await cluster.stop(third);
      Object.assign(third.config.capabilities, { files: undefined });
      await (await cluster.start(third)).ready;
      const target = temporaryDirectory(t);
      assert.notEqual((await backUp(third, target)).member, 'm3');
      rmSync(blobsAt(second)[0]!);
      await hasFile(target, (await backUp(second, target)).id);
    },
  );

  await t.test(
    'a survivor that has started without a quorum gives its stores and their journals',
    async () => {
      const queue = await clientAt(first).queue();
      // As in a crash, the stores get none of the last entries.
      const commit = t.mock.method(
        CoordinationMachine.prototype,
        'persist',
        function (this: CoordinationMachine, done: (error: undefined) => void) {
          if (this.modules.has('groups')) PERSIST.call(this, done as never);
          else done(undefined);
        },
      );
      await queue.send('last');
      await s3At(first).ok('PUT /photos/last', {}, 'last');
      await Promise.all(cluster.members.map((member) => cluster.stop(member)));
      commit.mock.restore();
      await cluster.start(first);
      const target = temporaryDirectory(t);
      assert.equal((await backUp(first, target)).withoutQuorum.length, 3);
      const restored = await hasFile(target);
      assert.equal(await s3At(restored).text('/photos/last'), 'last');
      assert.match((await synod(restored, `queue receive ${queue.name}`)).stdout, /last/);
    },
  );

  await t.test(
    'B1 data that no running member has is refused, or left out if the operator says so',
    async () => {
      rmSync(blobsAt(first)[0]!);
      const target = temporaryDirectory(t);
      const [refused, allowed] = await Promise.all([
        synod(first, `backup create ${target}/a`),
        synod(first, `backup create ${target}/b --allow-incomplete`),
      ]);
      assert.equal(refused.code, 1);
      assert.match(refused.stderr, /would lack the data of files.*Start the members.*--allow-incomplete/);
      assert.equal(allowed.code, 0);
      assert.match(allowed.stderr, /Warning: the backup lacks the data of files/);
      assert.match(
        (await run(['backup', 'restore', `${target}/b`])).stderr,
        /newest backup lacks.*--backup /,
      );
    },
  );
});
