/**
 * Changes of membership in whole clusters: from any set to any other, also without the leader, and who hears of it
 * last.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PaxosMessage } from '../../src/paxos/messages.ts';
import { epoch, logIndex, type MemberId } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { seededRandom } from '../harness/seeded-random.ts';
import { Cluster } from './cluster.ts';

const ELECTION_TIMEOUT_TICKS = 10;

function tickAll(cluster: Cluster, ticks: number): void {
  for (let tick = 0; tick < ticks; tick++)
    for (const id of cluster.members.keys()) {
      cluster.step(id, { kind: 'tick' });
      cluster.settle();
    }
}

function electedCluster(voters: readonly number[], spares: readonly number[]): Cluster {
  const random = seededRandom(3);
  const cluster = new Cluster({ voters, spares, random, electionTimeoutTicks: ELECTION_TIMEOUT_TICKS });
  tickAll(cluster, 3 * ELECTION_TIMEOUT_TICKS);
  return cluster;
}

function change(cluster: Cluster, voters: readonly number[]): void {
  const leader = cluster.leader()!;
  const members = { voters: voters.map(idOf), learners: [] as MemberId[] };
  cluster.step(leader, { kind: 'changeMembership', change: members });
}

test('P13 P17 any set of voters can follow any other, with or without the leader, and nothing is lost', () => {
  const cluster = electedCluster([1, 2, 3], [4, 5, 6]);
  const sets = [[4, 5, 6], [1], [1, 2, 3, 4, 5, 6], [2, 6], [3, 4, 5], [1, 2, 3]];
  for (const voters of sets) {
    cluster.step(cluster.leader()!, { kind: 'propose', payloads: [Uint8Array.of(voters.length)] });
    change(cluster, voters);
    tickAll(cluster, 4 * ELECTION_TIMEOUT_TICKS);
    const leader = cluster.leader();
    assert.ok(leader !== undefined && voters.map(idOf).includes(leader), `${voters} have a leader`);
    assert.deepEqual(cluster.member(leader).core.status().membership.voters, voters.map(idOf));
    assert.equal(cluster.member(leader).core.status().appliedIndex, cluster.oracle.commitIndex);
  }
});

test('P17 a change behind an open slot, and the commands behind the change, wait for no tick', () => {
  const cluster = electedCluster([1, 2, 3], [4]);
  const propose = () => cluster.step(cluster.leader()!, { kind: 'propose', payloads: [Uint8Array.of(1)] });
  const before = cluster.oracle.commitIndex;
  propose();
  const learners = [idOf(4)];
  cluster.step(cluster.leader()!, {
    kind: 'changeMembership',
    change: { voters: [1, 2, 3].map(idOf), learners },
  });
  propose();
  cluster.settle();
  assert.equal(cluster.oracle.commitIndex, before + 3);
});

test('P17 a new member learns from removed ones that it was added, if the leader crashed before telling it', () => {
  const cluster = electedCluster([1], [9]);
  change(cluster, [9]);
  const nine = cluster.member(idOf(9));
  // 9 accepts the change and acknowledges it, but does not hear that it is chosen.
  for (let round = 0; cluster.oracle.commitIndex < 1 && round < 50; round++) {
    cluster.durable(idOf(1));
    cluster.durable(idOf(9));
    for (let at = cluster.network.length - 1; at >= 0; at--) cluster.deliver(0);
  }
  assert.equal(cluster.oracle.commitIndex, 1);
  assert.equal(nine.core.state.commitIndex, 0);
  cluster.network = [];
  // With its next write, 1 records that the change is chosen.
  const prepare: PaxosMessage = { kind: 'prepare', ballot: epoch(2 ** 40), from: logIndex(1) };
  cluster.step(idOf(1), { kind: 'message', from: idOf(9), message: prepare });
  cluster.durable(idOf(1));
  cluster.crash(idOf(1));
  cluster.network = [];
  cluster.restart(idOf(1));
  assert.equal(cluster.member(idOf(1)).core.status().role, 'learner');
  tickAll(cluster, 4 * ELECTION_TIMEOUT_TICKS);
  assert.equal(cluster.leader(), idOf(9));
});

test('P17 R21 once removed members may be shut down, the leader may be lost for good, since the others know of the change after a restart', () => {
  const cluster = electedCluster([1, 2, 3], [4]);
  const leader = cluster.leader()!;
  const [lost, kept] = [1, 2, 3].map(idOf).filter((id) => id !== leader) as [MemberId, MemberId];
  const voters = [leader, kept, idOf(4)];
  cluster.step(leader, { kind: 'changeMembership', change: { voters, learners: [] } });
  for (let tick = 0; cluster.member(leader).core.status().changingMembership && tick < 50; tick++)
    tickAll(cluster, 1);
  // The change is complete, so the removed member is shut down. Then the leader's disk is lost.
  cluster.crash(lost);
  cluster.crash(leader);
  cluster.network = [];
  for (const id of [kept, idOf(4)]) {
    cluster.crash(id);
    cluster.restart(id);
  }
  tickAll(cluster, 6 * ELECTION_TIMEOUT_TICKS);
  assert.ok(cluster.leader() !== undefined, 'two of three voters elect a leader');
  assert.deepEqual(cluster.member(cluster.leader()!).core.status().membership.voters, voters.sort());
});

test('P17 a new leader does not change the membership again before enough members know of the last change', () => {
  const cluster = electedCluster([1, 2, 3], [4]);
  const first = cluster.leader()!;
  change(cluster, [1, 2, 3, 4]);
  cluster.settle();
  const successor = [1, 2, 3].map(idOf).find((id) => id !== first)!;
  cluster.step(first, { kind: 'transferLeadership', to: successor });
  for (let round = 0; cluster.member(successor).core.status().role !== 'leader' && round < 1_000; round++) {
    for (const id of cluster.members.keys()) cluster.durable(id);
    cluster.deliver(0);
  }
  assert.equal(cluster.member(successor).core.status().changingMembership, true);
  tickAll(cluster, 5);
  assert.equal(cluster.member(successor).core.status().changingMembership, false);
});

test('leadership can be transferred to any voter and back', () => {
  const cluster = electedCluster([1, 2, 3, 4], []);
  for (const to of [1, 2, 3, 4, 1]) {
    cluster.step(cluster.leader()!, { kind: 'transferLeadership', to: idOf(to) });
    cluster.settle();
    tickAll(cluster, 3);
    assert.equal(cluster.leader(), idOf(to));
  }
});
