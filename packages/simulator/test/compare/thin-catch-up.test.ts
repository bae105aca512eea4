/** Over a thin link, a member that has fallen behind gets each byte once, and nobody campaigns meanwhile (W2). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TRIMMING_DEFAULTS } from '@synod/consensus';
import { key, putCommand } from '@synod/coordination';
import { CalmCluster } from '../../src/compare/calm-cluster.ts';
import { paxosUnderTest, raftUnderTest } from '../../src/index.ts';

const MIB = 1024 * 1024;
const VALUES = 3;
const BYTES_A_SECOND = 100_000;

for (const protocol of [raftUnderTest, paxosUnderTest])
  for (const way of ['entries', 'a snapshot'])
    test(`W2 ${protocol.name}: a member catches up by ${way} at the speed of its link`, () => {
      const short = { snapshotCount: 100, catchUpEntries: 10 };
      const trimming = { ...TRIMMING_DEFAULTS, ...(way === 'entries' ? {} : short) };
      const cluster = new CalmCluster({ protocol, members: 3, seed: 1, delayMs: 1, trimming });
      const { leader, world } = cluster;
      const behind = cluster.member((leader.place + 1) % 3);
      const others = [leader.place, (leader.place + 2) % 3];
      cluster.separate(behind.place, others);
      for (let number = 0; number < VALUES; number++)
        leader.life!.service.submit(putCommand(key(`k${number}`), new Uint8Array(MIB)), { complete() {} });
      cluster.fill(400);
      world.advance(3_000);
      const { commitIndex, trimmedIndex } = leader.life!.replica.status();
      assert.equal(trimmedIndex > 0, way !== 'entries');

      for (const other of others) world.network.setBandwidth(other, behind.place, BYTES_A_SECOND);
      const [before, elections] = [cluster.traffic(), world.checker.elections];
      cluster.join(behind.place, others);
      const tookMs = cluster.until(() => behind.life!.machine.appliedIndex >= commitIndex, 100_000, 100);
      assert.ok(tookMs < (1.2 * VALUES * MIB * 1000) / BYTES_A_SECOND, `it took ${tookMs} ms`);
      assert.ok(cluster.since(before).bytes < 1.2 * VALUES * MIB, `${cluster.since(before).bytes} bytes`);
      assert.equal(world.checker.elections, elections);
    });

test('K4 a member has a hash for the leader, although the question overtakes its entries', () => {
  const cluster = new CalmCluster({ protocol: raftUnderTest, members: 3, seed: 1, delayMs: 1 });
  const life = cluster.leader.life!;
  const behind = cluster.member((cluster.leader.place + 1) % 3);
  cluster.world.network.setBandwidth(cluster.leader.place, behind.place, BYTES_A_SECOND);
  life.service.submit(putCommand(key('k'), new Uint8Array(BYTES_A_SECOND)), { complete() {} });
  cluster.world.advance(100);
  const { revision } = life.machine;
  assert.ok(behind.life!.machine.revision < revision);
  let answer: string | undefined;
  life['corruption']['parts'].hashes.ask(behind.id, { revision, mayBeKept: false }, ({ kind }) => {
    answer = kind;
  });
  cluster.until(() => answer !== undefined, 5_000, 10);
  assert.equal(answer, 'sum');
});
