/** A thrifty leader's sends, with a timer that the test fires. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId, simpleMembership } from '../../src/index.ts';
import {
  HURRIED_MS,
  THRIFTY_BYTES_MAX,
  THRIFTY_INTERVAL_MS,
  THRIFTY_INTERVALS_MAX,
  THRIFTY_ROUNDS_MIN,
} from '../../src/replica/limits.ts';
import { ThriftySends } from '../../src/replica/thrifty-sends.ts';
import { Cluster } from './cluster-harness.ts';

const id = (number: number) => memberId(String(number).padStart(16, '0'));

/** Member 1 leads. */
function leaderOf(...followers: number[]) {
  const sent: string[] = [];
  const timers: (() => void)[] = [];
  const clock = { nowMs: 0 };
  const sends = new ThriftySends({
    self: id(1),
    membership: () => simpleMembership({ voters: [1, ...followers].map(id), learners: [id(9)] }),
    send: (to, { kind }) => sent.push(`${kind} ${Number(to)}`),
    nowMs: () => clock.nowMs,
    afterInterval: (job) => timers.push(job),
  });
  return {
    sends,
    clock,
    timers,
    /** Returns what has left. */
    broadcast(kind: string, fields = {}): string {
      for (const to of followers) sends.send(id(to), { kind, ...fields });
      return sent.splice(0).join();
    },
    /** Ends an interval in which these members have answered. Returns what has left. */
    interval(...answering: number[]): string {
      for (let round = 0; round <= THRIFTY_ROUNDS_MIN; round++)
        for (const from of answering)
          sends.receive(id(from), () => from === answering.at(-1) && sends.roundCompleted());
      timers.shift()!();
      return sent.splice(0).join();
    },
  };
}

test('the fastest quorum gets entries at once, and the others at the end of the interval', () => {
  const { broadcast, interval } = leaderOf(2, 3, 4, 5);
  interval(5, 9, 3);
  assert.equal(broadcast('append'), 'append 3,append 5');
  assert.equal(interval(5, 3), 'append 2,append 4');
});

test('of heartbeats or commit notices in a row, only the newest is kept', () => {
  const { broadcast, interval } = leaderOf(2, 3);
  interval(2);
  assert.equal(broadcast('commitNotice'), '');
  for (const kind of ['accept', 'heartbeat', 'heartbeat']) assert.equal(broadcast(kind), `${kind} 2`);
  broadcast('commitNotice');
  assert.equal(interval(2), 'commitNotice 2,accept 3,heartbeat 3,commitNotice 3');
});

test('a follower that goes silent is replaced', () => {
  const { broadcast, interval } = leaderOf(2, 3);
  interval(2);
  interval();
  assert.equal(broadcast('append'), 'append 2,append 3');
  interval(3);
  assert.equal(broadcast('append'), 'append 3');
});

test('all followers compete again from time to time', () => {
  const { broadcast, interval } = leaderOf(2, 3);
  for (let count = 0; count <= THRIFTY_INTERVALS_MAX; count++) interval(2);
  assert.equal(broadcast('append'), 'append 2,append 3');
});

test('other messages neither wait nor overtake', () => {
  const { broadcast, interval } = leaderOf(2, 3);
  interval(2);
  broadcast('append');
  assert.equal(broadcast('timeoutNow'), 'timeoutNow 2,append 3,timeoutNow 3');
});

test('rounds that come alone set no timer', () => {
  const { sends, clock, timers } = leaderOf(2, 3);
  for (; clock.nowMs < 10 * THRIFTY_INTERVAL_MS; clock.nowMs += THRIFTY_INTERVAL_MS) sends.roundCompleted();
  assert.equal(timers.length, 0);
});

test('a large message is not held', () => {
  const { broadcast, interval } = leaderOf(2, 3);
  interval(2);
  const entries = [{ payload: new Uint8Array(THRIFTY_BYTES_MAX + 1) }];
  assert.equal(broadcast('append', { entries }), 'append 2,append 3');
});

test('a follower that has read gets every message for a while', () => {
  const { sends, clock, broadcast, interval } = leaderOf(2, 3);
  interval(2);
  sends.send(id(3), { kind: 'readResponse' });
  assert.equal(broadcast('commitNotice'), 'readResponse 3,commitNotice 3');
  clock.nowMs += HURRIED_MS;
  interval(2);
  assert.equal(broadcast('append'), 'append 2');
});

/** A cluster whose leader holds messages back from the follower `late`. */
function busyCluster(protocol: 'raft' | 'paxos') {
  const cluster = new Cluster({ protocol, isThrifty: true });
  const leader = cluster.elect();
  const commitSome = (at = leader): void => {
    for (let count = 0; count < 5; count++) {
      const outcome = cluster.propose(at, 'entry');
      cluster.settle();
      assert.notEqual(outcome.position, undefined);
    }
  };
  commitSome();
  cluster.tick();
  commitSome();
  const [late, prompt] = cluster
    .followers()
    .sort((one, other) => one.machine.appliedIndex - other.machine.appliedIndex);
  assert.equal(late!.machine.bodies.length, 5);
  return { cluster, leader, late: late!, prompt: prompt!, commitSome };
}

for (const protocol of ['raft', 'paxos'] as const) {
  test(`${protocol}: a follower's own entry waits for no timer, and does not wake the other follower`, () => {
    const { late, prompt, commitSome } = busyCluster(protocol);
    const { lastIndex } = prompt.replica!.status();
    commitSome(late);
    assert.equal(prompt.replica!.status().lastIndex, lastIndex);
  });

  test(`${protocol}: a follower with watchers applies each entry at once`, () => {
    const { cluster, late, commitSome } = busyCluster(protocol);
    cluster.tick();
    late.replica!.hurry();
    commitSome();
    assert.equal(late.machine.bodies.length, 15);
  });

  test(`${protocol}: a thrifty leader commits with one follower, and with the other when that one dies`, () => {
    const { cluster, leader, late, prompt, commitSome } = busyCluster(protocol);
    cluster.crash(prompt);
    cluster.propose(leader, 'last');
    cluster.settle();
    cluster.tick(2);
    assert.equal(late.machine.bodies.length, 11);
    commitSome();
  });
}

test('nothing is held while too few followers have answered for a quorum', () => {
  const leader = leaderOf(2, 3, 4, 5);
  leader.interval(2);
  assert.equal(leader.broadcast('append'), 'append 2,append 3,append 4,append 5');
});
