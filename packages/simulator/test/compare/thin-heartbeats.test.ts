/** W9: a large message on a thin link stands for the heartbeats that it crowds out, and keeps no failed leader in place. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { GROUP_ZERO, groupNumber, type Lane } from '@synod/consensus';
import { FRAME_SIGN_TIMEOUTS_MAX } from '@synod/consensus/replica/limits.ts';
import { key, putCommand } from '@synod/coordination';
import { CalmCluster } from '../../src/compare/calm-cluster.ts';
import { type ProtocolUnderTest, paxosUnderTest, raftUnderTest } from '../../src/index.ts';

const LARGE = new Uint8Array(1024 * 1024);
/** The large message takes ten election timeouts. */
const THIN_BYTES_A_SECOND = 100_000;

/** The leader's links are thin, and its small messages get lost until `mend` is called. */
function crowded(protocol: ProtocolUnderTest, bytesPerSecond = THIN_BYTES_A_SECOND, hasLearner = false) {
  const cluster = new CalmCluster({ protocol, members: 3, seed: 1, delayMs: 1 });
  const { leader, world, electionTimeoutMs } = cluster;
  const followers = world.members.filter((member) => member !== leader);
  if (hasLearner) {
    const [voter, learner] = followers.map(({ id }) => id);
    leader.life!.replica.changeMembership({ voters: [leader.id, voter!], learners: [learner!] });
    world.advance(electionTimeoutMs);
  }
  let isCrowded = true;
  for (const follower of followers) {
    world.network.setBandwidth(leader.place, follower.place, bytesPerSecond);
    const receive = follower.receive.bind(follower);
    follower.receive = (from, lane, bytes) => {
      if (!isCrowded || from !== leader.id || bytes.length > LARGE.length) receive(from, lane, bytes);
    };
  }
  const leads = ({ life }: typeof leader): boolean => life?.replica.status().role === 'leader';
  return {
    cluster,
    leader,
    followers,
    mend: () => (isCrowded = false),
    put: (complete: (result: { kind: string }) => void = () => {}) =>
      leader.life!.service.submit(putCommand(key('k'), LARGE), { complete }),
    sendOther(lane: Lane, group = GROUP_ZERO) {
      for (const { id } of followers) world.network.transportOf(leader.place).send(id, lane, LARGE, group);
    },
    /** In election timeouts. */
    untilReplaced: () =>
      cluster.until(() => followers.some(leads), 9 * electionTimeoutMs, 10) / electionTimeoutMs,
  };
}

for (const protocol of [raftUnderTest, paxosUnderTest])
  describe(protocol.name, () => {
    /** How long a silent leader without a large message stays. Later draws of the random timeouts may add one. */
    const usualMax = (): number => crowded(protocol).untilReplaced() + 1;

    test('W9 a leader stays while its large message crowds out the heartbeats', () => {
      const { cluster, leader, put, mend } = crowded(protocol, 2 * THIN_BYTES_A_SECOND);
      const { epoch } = leader.life!.replica.status();
      let outcome: string | undefined;
      put(({ kind }) => (outcome = kind));
      cluster.world.advance(3.5 * cluster.electionTimeoutMs);
      mend();
      cluster.until(() => outcome !== undefined, 20_000, 100);
      const after = leader.life!.replica.status();
      assert.deepEqual([outcome, after.role, after.epoch], ['put', 'leader', epoch]);
    });

    test('W9 a follower that gets the bytes helps no other one to replace the leader', () => {
      const { cluster, leader, followers, put } = crowded(protocol);
      cluster.separate(followers[1]!.place, [leader.place]);
      put();
      cluster.world.advance(3.5 * cluster.electionTimeoutMs);
      assert.equal(followers[0]!.life!.replica.status().leader, leader.id);
    });

    test('W9 a learner keeps its leader too', () => {
      const { cluster, leader, followers, put } = crowded(protocol, THIN_BYTES_A_SECOND, true);
      put();
      cluster.world.advance(3.5 * cluster.electionTimeoutMs);
      const { role, leader: known } = followers[1]!.life!.replica.status();
      assert.deepEqual([role, known], ['learner', leader.id]);
    });

    test('W9 the answers to those bytes confirm no read', () => {
      const { cluster, leader, put } = crowded(protocol);
      let isRead = false;
      put();
      leader.life!.replica.read((failure) => (isRead = failure === undefined));
      cluster.world.advance(3 * cluster.electionTimeoutMs);
      assert.equal(isRead, false);
    });

    test('W9 a trickle, another group and another lane keep no leader in place', () => {
      const trickle = crowded(protocol, 2_000);
      trickle.put();
      assert.ok(trickle.untilReplaced() <= usualMax());
      for (const [lane, group] of [
        ['consensus', 1],
        ['snapshot', 0],
        ['forward', 0],
      ] as const) {
        const other = crowded(protocol);
        other.sendOther(lane, groupNumber(group));
        assert.ok(other.untilReplaced() <= usualMax(), `${lane} of group ${group}`);
      }
    });

    test('W9 the bytes of a dead leader do not count once its links have broken', () => {
      const { cluster, leader, followers, put, untilReplaced } = crowded(protocol);
      put();
      cluster.world.advance(cluster.electionTimeoutMs / 2);
      // As a kernel does, the network goes on with the message.
      leader.pause();
      for (const follower of followers) follower.peerUnreachable(leader.id);
      assert.ok(untilReplaced() <= 1.5);
    });

    test('W9 the bytes of a hung leader count for a limited time', () => {
      const { cluster, leader, put, untilReplaced } = crowded(protocol);
      put();
      cluster.world.advance(cluster.electionTimeoutMs / 10);
      leader.pause();
      assert.ok(untilReplaced() <= FRAME_SIGN_TIMEOUTS_MAX + usualMax());
    });
  });
