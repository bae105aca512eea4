/** A member with a damaged store: the others find and name it, and it serves no keys. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { run as runInProcess } from '../cli/client/recorded-terminal.ts';
import { run } from '../cli/synod-process.ts';
import { loseStore, tamperWith } from './tampered-store.ts';
import { type ClusterOptions, type Ending, TestCluster, type TestMember } from './test-cluster.ts';

const LIMIT = { timeout: 300_000 };
const CORRUPT = /corrupt cluster/;
const OFTEN_MS = 100;
/** The check before serving skips members that it cannot reach in time. A long election timeout leaves enough on a busy machine. */
const PATIENT_ELECTION_MS = 10_000;
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

/** Waits until a member reports alarms, and returns them. */
async function alarmsOnceRaised(member: TestMember): Promise<readonly TableMessage[]> {
  for (;;) {
    const { alarms } = await member.client.call('Maintenance', 'Alarm', {});
    if (alarms !== undefined) return alarms as readonly TableMessage[];
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Three members with the same keys, and then one follower with another value for the last key. */
async function tampered(ending: Ending, options: ClusterOptions) {
  const cluster = await TestCluster.started(ending, options);
  const { leader, followers } = await cluster.roles(cluster.members[0]!);
  const [victim, witness] = [followers[0]!, followers[1]!];
  for (let i = 0; i < 10; i++) await leader.client.put(`key ${i}`, `value ${i}`);
  await cluster.stop(victim);
  await tamperWith(victim);
  await (await cluster.start(victim)).ready;
  return { cluster, leader, victim, witness };
}

async function assertNamed({ leader, victim, witness }: Awaited<ReturnType<typeof tampered>>): Promise<void> {
  const named = [{ memberID: BigInt(`0x${victim.config.memberId}`), alarm: 2n }];
  for (const member of [leader, witness, victim]) assert.deepEqual(await alarmsOnceRaised(member), named);
  const ask = (member: TestMember, serializable: boolean) =>
    member.client.call('KV', 'Range', { key: bytes('key 1'), serializable });
  for (const serializable of [true, false]) {
    for (const healthy of [leader, witness])
      assert.equal((await ask(healthy, serializable))['count'], 1n, 'reads go on elsewhere');
    await assert.rejects(ask(victim, serializable), CORRUPT);
  }
  for (const member of [leader, witness, victim]) await assert.rejects(member.client.put('k', 'v'), CORRUPT);
  await assert.rejects(victim.client.call('Lease', 'LeaseLeases', {}), CORRUPT);
  await assert.rejects(victim.client.call('Lease', 'LeaseTimeToLive', { ID: 1n }), CORRUPT);
  await assert.rejects(victim.client.call('KV', 'Txn', {}), CORRUPT);
  assert.equal(((await victim.client.call('Cluster', 'MemberList', {}))['members'] as unknown[]).length, 3);
  assert.match(((await victim.client.status())['errors'] as string[])[0] ?? '', /alarm:CORRUPT/);
}

for (const protocol of PROTOCOLS) {
  test(
    `K8 ${protocol}: a member that compares its data before it serves does not serve if they differ`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.started(t, {
        protocol,
        corruptionChecks: { atStart: true },
        electionTimeoutMs: PATIENT_ELECTION_MS,
      });
      const { leader, followers } = await cluster.roles(cluster.members[0]!);
      const victim = followers[0]!;
      for (let i = 0; i < 10; i++) await leader.client.put(`key ${i}`, `value ${i}`);
      await cluster.stop(victim);
      await leader.client.put('meanwhile', 'it was away');
      await (await cluster.start(victim)).ready;
      assert.equal(await victim.client.get('meanwhile'), 'it was away');

      await cluster.stop(victim);
      await tamperWith(victim);
      const refused = await cluster.start(victim);
      const served = refused.ready.then(() => 'it serves');
      assert.match(
        await Promise.race([refused.failed, served]),
        /found data inconsistency with peers.*synod rebuild/,
      );
      assert.deepEqual(refused.clientPorts, []);
      await leader.client.put('the others', 'go on');
    },
  );

  test(
    `K2 ${protocol}: the periodic check names the member that differs, and that member stops serving keys`,
    LIMIT,
    async (t) => {
      const scene = await tampered(t, { protocol, corruptionChecks: { periodMs: OFTEN_MS } });
      await assertNamed(scene);
      assert.ok(
        scene.cluster.members.some(({ lines }) =>
          lines.all.some((line) => line === 'members hold different data at one revision'),
        ),
      );
    },
  );

  test(`K6 ${protocol}: the check after a compaction does the same`, LIMIT, async (t) => {
    const scene = await tampered(t, { protocol, corruptionChecks: { compactionPeriodMs: OFTEN_MS } });
    const { header } = await scene.leader.client.put('after', 'the corruption');
    await scene.leader.client.call('KV', 'Compact', { revision: (header as TableMessage)['revision']! });
    await assertNamed(scene);
  });
}

/** The hash of `etcdctl endpoint hashkv`, once all members have applied the same entries. */
async function assertEqual(cluster: TestCluster): Promise<void> {
  const { header } = await cluster.members[0]!.client.put('last', 'of all');
  const { revision } = header as TableMessage;
  const hashes = await Promise.all(
    cluster.members.map(async ({ client }) => {
      await client.get('last');
      const { hash, compact_revision } = await client.call('Maintenance', 'HashKV', { revision: revision! });
      return `${hash} ${compact_revision}`;
    }),
  );
  assert.equal(new Set(hashes).size, 1, hashes.join(', '));
}

for (const protocol of PROTOCOLS) {
  test(
    `K9 ${protocol}: one command rebuilds a member that was named, and all are equal again`,
    LIMIT,
    async (t) => {
      const scene = await tampered(t, { protocol, corruptionChecks: { periodMs: OFTEN_MS } });
      const { cluster, leader, victim } = scene;
      const [named] = await alarmsOnceRaised(victim);
      const command = ['rebuild', '--data-dir', victim.config.dataDirectory];
      const inUse = await run(t, [...command, '--yes']);
      assert.deepEqual([inUse.code, inUse.stdout], [1, '']);
      assert.match(inUse.stderr, /is in use by process \d+\. Stop that member first/);
      await cluster.stop(victim);
      const unsure = await run(t, command);
      assert.deepEqual([unsure.code, unsure.stdout], [1, '']);
      assert.match(unsure.stderr, /add --yes/);
      const done = await run(t, [...command, '--yes']);
      assert.deepEqual([done.code, done.stderr], [0, '']);
      assert.match(done.stdout, /state\.replaced\.lmdb; the journal is as it was/);

      await (await cluster.start(victim)).ready;
      assert.ok(victim.lines.all.some((line) => line.startsWith('took the state of another member')));
      await assert.rejects(victim.client.get('key 1'), CORRUPT, 'until the alarm is cleared');
      await leader.client.call('Maintenance', 'Alarm', {
        action: 2n,
        memberID: named!['memberID']!,
        alarm: 2n,
      });
      // The list needs a quorum round, after which this member has applied the change.
      assert.equal((await victim.client.call('Maintenance', 'Alarm', {}))['alarms'], undefined);
      await assertEqual(cluster);
      assert.equal(await victim.client.get('key 9'), 'value 9');
      // Several more checks find no difference and raise no alarm.
      const passed = (line: string): boolean => line.startsWith('finished corruption check');
      const before = cluster.members.reduce((sum, { lines }) => sum + lines.count(passed), 0);
      await Promise.race(cluster.members.map(({ lines }) => lines.until(passed, lines.count(passed) + 3)));
      assert.ok(cluster.members.reduce((sum, { lines }) => sum + lines.count(passed), 0) > before);
      assert.equal((await leader.client.call('Maintenance', 'Alarm', {}))['alarms'], undefined);

      await cluster.stop(victim);
      await (await cluster.start(victim)).ready;
      await assertEqual(cluster);
    },
  );

  test(
    `K9 ${protocol}: a member without its store gets its state from the others, or says what to do`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.started(t, { protocol, snapshotCount: 500 });
      const { leader, followers } = await cluster.roles(cluster.members[0]!);
      const victim = followers[0]!;
      for (let round = 0; round < 30; round++)
        await Promise.all(
          Array.from({ length: 200 }, (_, i) => leader.client.put(`key ${i}`, `${round} ${'x'.repeat(100)}`)),
        );
      await cluster.stop(victim);
      loseStore(victim);
      Object.assign(victim.config, { autoRepair: false });
      await assert.rejects(cluster.start(victim), /the log begins after entry \d+.*synod rebuild/);
      const rebuild = ['rebuild', '--data-dir', victim.config.dataDirectory, '--from-journal', '--yes'];
      assert.match((await run(t, rebuild)).stderr, /the journal begins after entry \d+: it no longer has/);
      Object.assign(victim.config, { autoRepair: true });
      await cluster.startRepaired(victim);
      await assertEqual(cluster);
    },
  );
}

test(
  'K10 a member that waits for a state can be stopped, and waits again at its next start',
  LIMIT,
  async (t) => {
    const cluster = await TestCluster.started(t);
    const { leader, followers } = await cluster.roles(cluster.members[0]!);
    const victim = followers[0]!;
    await leader.client.put('k', 'v');
    await cluster.stop(victim);
    const command = ['rebuild', '--data-dir', victim.config.dataDirectory, '--yes'];
    assert.equal((await run(t, command)).code, 0);
    for (const member of cluster.members) await cluster.stop(member);
    const alone = await cluster.start(victim);
    assert.deepEqual(alone.clientPorts, []);
    await cluster.stop(victim);
    const begun = await Promise.all(cluster.members.map((member) => cluster.start(member)));
    await Promise.all(begun.map(({ ready }) => ready));
    await assertEqual(cluster);
  },
);

test('K9 a member with a separate journal directory is rebuilt like any other', LIMIT, async (t) => {
  const cluster = await TestCluster.create(t);
  for (const member of cluster.members) {
    const journalDirectory = `${member.config.dataDirectory}-wal`;
    Object.assign(member, { config: { ...member.config, journalDirectory } });
  }
  await cluster.startAll();
  const [victim, other] = cluster.members;
  await other!.client.put('k', 'v');
  await cluster.stop(victim!);
  const done = await run(t, ['rebuild', '--data-dir', victim!.config.dataDirectory, '--yes']);
  assert.equal(done.stderr, '');
  await (await cluster.start(victim!)).ready;
  assert.equal(await victim!.client.get('k'), 'v');
});

test('the only member of a cluster cannot be rebuilt from others', LIMIT, async (t) => {
  const cluster = await TestCluster.started(t, { size: 1 });
  const [only] = cluster.members;
  await only!.client.put('k', 'v');
  await cluster.stop(only!);
  const refused = await run(t, ['rebuild', '--data-dir', only!.config.dataDirectory, '--yes']);
  assert.deepEqual([refused.code, refused.stdout], [1, '']);
  assert.match(refused.stderr, /only member of its cluster/);
  await (await cluster.start(only!)).ready;
  assert.equal(await only!.client.get('k'), 'v');
  const nowhere = await run(t, ['rebuild', '--data-dir', `${only!.config.dataDirectory}.not`, '--yes']);
  assert.equal(nowhere.code, 1);
});

test(
  'with a password, the commands for the alarm work although the named member is the first endpoint',
  LIMIT,
  async (t) => {
    const cluster = await TestCluster.started(t);
    const named = cluster.members[0]!;
    const endpoints = cluster.members.map(({ running }) => `127.0.0.1:${running!.clientPorts[0]}`).join();
    const synod = async (line: string): Promise<string> => {
      const { code, stdout, stderr } = await runInProcess([
        `--endpoints=${endpoints}`,
        '--command-timeout=60s',
        ...line.split(' '),
      ]);
      assert.equal(code, 0, `${line}: ${stderr}`);
      return stdout;
    };
    for (const line of ['user add root:secret', 'role add root', 'user grant-role root root'])
      await synod(line);
    const alarm = { action: 1n, alarm: 2n, memberID: BigInt(`0x${named.config.memberId}`) };
    await named.client.call('Maintenance', 'Alarm', alarm);
    await runInProcess([`--endpoints=${endpoints.split(',')[1]}`, 'auth', 'enable']);
    await assert.rejects(synod('alarm disarm'));
    assert.match(await synod('--user=root:secret alarm list'), /CORRUPT/);
    await synod('--user=root:secret alarm disarm');
    assert.equal(await synod('--user=root:secret alarm list'), '');
  },
);
