/** A thrifty leader's sends, with a timer that the test fires. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId, simpleMembership } from '../../src/index.ts';
import { THRIFTY_INTERVALS_MAX, THRIFTY_ROUNDS_MIN } from '../../src/replica/limits.ts';
import { ThriftySends } from '../../src/replica/thrifty-sends.ts';
import { Cluster } from './cluster-harness.ts';

const id = (number: number) => memberId(String(number).padStart(16, '0'));

/** Member 1 leads. */
function leaderOf(...followers: number[]) {
  const sent: string[] = [];
  const timers: (() => void)[] = [];
  const sends = new ThriftySends({
    self: id(1),
    membership: () => simpleMembership({ voters: [1, ...followers].map(id), learners: [id(9)] }),
    send: (to, { kind }) => sent.push(`${kind} ${Number(to)}`),
    afterInterval: (job) => timers.push(job),
  });
  return {
    /** Returns what has left. */
    broadcast(kind: string): string {
      for (const to of followers) sends.send(id(to), { kind });
      return sent.splice(0).join();
    },
    /** Ends an interval in which these members have answered. Returns what has left. */
    interval(...answering: number[]): string {
      for (let round = 0; round < THRIFTY_ROUNDS_MIN; round++)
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

test('only the newest heartbeat and commit notice are kept', () => {
  const { broadcast, interval } = leaderOf(2, 3);
  interval(2);
  assert.equal(broadcast('commitNotice'), '');
  for (const kind of ['heartbeat', 'accept', 'heartbeat']) assert.equal(broadcast(kind), `${kind} 2`);
  broadcast('commitNotice');
  assert.equal(interval(2), 'accept 3,heartbeat 3,commitNotice 3,commitNotice 2');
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

for (const protocol of ['raft', 'paxos'] as const)
  test(`${protocol}: a thrifty leader commits with one follower, and with the other when that one dies`, () => {
    const cluster = new Cluster({ protocol, isThrifty: true });
    const leader = cluster.elect();
    const commitSome = (): void => {
      for (let count = 0; count < 5; count++) {
        const outcome = cluster.propose(leader, 'entry');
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
    cluster.crash(prompt!);
    cluster.propose(leader, 'last');
    cluster.settle();
    cluster.tick(2);
    assert.equal(late!.machine.bodies.length, 11);
    commitSome();
  });
