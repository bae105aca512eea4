/** Upgrades a cluster of each earlier release one member at a time, under load and without loss. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SHIPPED_MODULES } from '@synod/coordination';
import { JOBS_VERSION } from '@synod/coordination/queues/limits.ts';
import { FIRST_TRIAL_VERSION } from '@synod/coordination/versions/versions-module.ts';
import { until } from '@synod/network/test/until.ts';
import { connect } from '@synod/sdk';
import { Cluster } from '../../harness/cluster.ts';
import { EARLIER_RELEASES, earlierRelease } from '../../harness/earlier-release.ts';
import { MemberProcess } from '../../harness/member-process.ts';
import { isOnce, target } from '../../harness/target.ts';
import { expectNothingLost } from '../keys/nothing-lost.ts';
import { Writer } from '../keys/writer.ts';

const IN_FLIGHT = 20;
/** Between two upgrades: old and new members work together meanwhile. */
const MIXED_MS = 1_500;
/** `--once` and `--short` upgrade only from the oldest and the newest release. */
const RELEASES = Object.entries(EARLIER_RELEASES).filter(
  (_, at, all) => !isOnce || at === 0 || at === all.length - 1,
);

function upgradedMember({ options }: MemberProcess, trial: string): MemberProcess {
  return new MemberProcess({ ...options, target, extraFlags: [`--upgrade-trial=${trial}`] });
}

for (const [version, commit] of RELEASES)
  test(`upgrades a cluster of version ${version} one member at a time, under load`, {
    skip: target.name === 'etcd' && 'it is about releases of Synod',
  }, async (context) => {
    const release = earlierRelease(commit);
    context.after(() => rmSync(release.directory, { recursive: true, force: true }));
    const cluster = await Cluster.start({ target: release.target });
    context.after(() => cluster.destroy());
    const writer = new Writer(cluster.members, { prefix: 'upgrade/', inFlight: IN_FLIGHT });
    context.after(() => writer.stop());
    await writer.nextAcknowledged();
    if (version !== '1') await cluster.untilVersion(Number(version));
    // Queues have groups, and so versions, of their own.
    await using synod = await connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
    const queue = synod.queue<string>('mail');
    const ids: string[] = [];
    const sendJobs = async (): Promise<void> => {
      if (Number(version) < JOBS_VERSION) return;
      const more = [`${ids.length}`, `${ids.length + 1}`];
      ids.push(...(await Promise.all(more.map((id) => queue.send(id, { id })))));
      for (const message of await queue.receive()) await message.finish(message.data);
    };
    await sendJobs();
    for (const [place, old] of [...cluster.members.entries()]) {
      await old.stop();
      const upgraded = upgradedMember(old, place === 0 ? 'never' : '0');
      cluster.members[place] = upgraded;
      await upgraded.start();
      await writer.nextAcknowledged();
      await sleep(MIXED_MS);
      await sendJobs();
    }
    const heldVersion = Math.max(Number(version), FIRST_TRIAL_VERSION - 1);
    // The longest trial counts. The first member then ends its own.
    await cluster.untilVersion(heldVersion);
    await sleep(MIXED_MS);
    await cluster.untilVersion(heldVersion);
    await cluster.members[0]!.stop();
    cluster.members[0] = upgradedMember(cluster.members[0]!, '1s');
    await cluster.members[0].start();
    await cluster.untilVersion(SHIPPED_MODULES.version);
    await writer.stop();
    await cluster.leader();
    await expectNothingLost(cluster.members, writer, 2);
    await queue.work(({ data }) => data);
    assert.deepEqual(await Promise.all(ids.map((id) => queue.result(id))), ids);
  });

test('a worker of this release serves a cluster of version 4, and its messages outlast the upgrade', {
  skip: target.name === 'etcd' && 'it is about releases of Synod',
}, async (context) => {
  const release = earlierRelease(EARLIER_RELEASES[4]);
  context.after(() => rmSync(release.directory, { recursive: true, force: true }));
  const cluster = await Cluster.start({ target: release.target, memberCount: 1 });
  context.after(() => cluster.destroy());
  const old = cluster.members[0]!;
  await using synod = await connect({ endpoints: old.clientUrl, timeoutMs: 30_000 });
  const queue = synod.queue<string>('mail', { attempts: 2 });
  await assert.rejects(queue.send('job', { id: 'a' }), /Upgrade all members/);
  await queue.send('later', { delayMs: 86_400_000 });
  const id = await queue.send('fails');
  let isDown = true;
  await queue.work(() => assert.ok(!isDown), { backoffSeconds: () => 0, onError() {} });
  await until(async () => (await synod.queue('mail-dead').counts()).ready === 1);

  await old.stop();
  cluster.members[0] = upgradedMember(old, '0');
  await cluster.members[0].start();
  await cluster.untilVersion(SHIPPED_MODULES.version);
  const { state, data, attempts } = (await queue.job(id))!;
  assert.deepEqual([state, data, attempts], ['failed', 'fails', 2]);
  isDown = false;
  assert.equal(await queue.retryFailed(), 1);
  await until(async () => (await queue.job(id)) === undefined);
  assert.deepEqual(await queue.counts(), { ready: 0, inFlight: 0, delayed: 1 });
});
