/** A busy Raft leader that is replaced with all other members hands over, although the new ones have only just met. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { raftUnderTest } from '../../src/checkers/raft/raft-under-test.ts';
import { CalmCluster } from '../../src/compare/calm-cluster.ts';

test('pitfall 32 a new member leads before an election timeout has passed', () => {
  const cluster = new CalmCluster({ protocol: raftUnderTest, members: 3, seed: 1, delayMs: 10 });
  const { world, leader } = cluster;
  const voters = [1, 2, 3].map(() => world.recruit().id);
  world.advance(100);
  leader.life!.replica.changeMembership({ voters, learners: [] });
  const isReplaced = (): boolean => {
    cluster.put(leader, () => {});
    return (world.leader() ?? leader) !== leader;
  };
  assert.ok(cluster.until(isReplaced, cluster.electionTimeoutMs, 1) < cluster.electionTimeoutMs);
});
