/** Which survivors a recovery keeps, if one of them has its own removal in its log (RC9). */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { submit } from '@synod/coordination/control/ports.ts';
import { summaryOf } from '@synod/coordination/control/recovery/recovery-plan.ts';
import { type ProtocolUnderTest, paxosUnderTest, raftUnderTest } from '../../src/index.ts';
import { OperatedCluster } from '../../src/operations/operated-cluster.ts';

const settle = () => new Promise<void>((resolve) => process.nextTick(resolve));

/** Of five members, m1 is removed just before all but the survivors are destroyed. Resolves to the members that serve in the end. */
async function recovered(protocol: ProtocolUnderTest, survivors: readonly number[], witness?: number) {
  const cluster = new OperatedCluster({ seed: 1, protocol, members: 5, observers: 0, faults: [] }, settle);
  const { hosts, time } = cluster;
  for (const host of hosts) Object.assign(host, { isWitness: host.place === witness }).start();
  cluster.addGroup(cluster.everywhere);
  await time.advance(5_000);
  const removed = hosts[1]!;
  const removal = submit(removed.life!, { module: 'members', kind: 'remove', id: removed.id });
  const lost = hosts.filter(({ place }) => !survivors.includes(place));
  await time.until(removal.then(() => lost.map((host) => Object.assign(host, { isLost: true }).destroy())));
  await time.advance(10_000);
  cluster.agreed = await time.until(removed.coordinator!.plan([]));
  await time.until(removed.coordinator!.carryOut([], summaryOf(cluster.agreed)));
  await time.advance(20_000);
  return cluster.listed.map(({ name, isServing }) => (isServing ? name : `${name} is down`));
}

for (const protocol of [raftUnderTest, paxosUnderTest])
  describe(protocol.name, () => {
    test('RC9 the last survivor stays', async () => {
      assert.deepEqual(await recovered(protocol, [1]), ['m1']);
    });

    test('RC9 the last survivor that serves clients stays beside a witness', async () => {
      assert.deepEqual(await recovered(protocol, [0, 1], 0), ['m0', 'm1']);
      assert.deepEqual(await recovered(protocol, [1, 2], 2), ['m1', 'm2']);
    });

    test('RC9 a removal holds if another survivor serves clients', async () => {
      assert.deepEqual(await recovered(protocol, [1, 2]), ['m2']);
    });
  });
