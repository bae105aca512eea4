/** How the leader makes the consensus follow the list of members (G1 to G5). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MembershipChange, memberId, type ReplicaStatus, simpleMembership } from '@synod/consensus';
import { type MemberCommand, replacementId } from '@synod/coordination';
import { MembershipKeeper } from '../../src/service/membership-keeper.ts';
import { openDirectory } from '../members/open-directory.ts';

const id = (letter: string) => memberId(`000000000000000${letter}`);
const ids = (letters: string) => [...letters].map(id);
const [A, B, C, D] = [id('a'), id('b'), id('c'), id('d')];
const ELECTION_TICKS = 10;

function keeperUnderTest(founders: string, voters = founders, learners = '') {
  const directory = openDirectory(
    ids(founders).map((one) => ({ id: one, name: one, peerUrls: [one], clientUrls: [], isLearner: false })),
  );
  const asked: MembershipChange[] = [];
  const retired: string[] = [];
  const needed = new Set<string>();
  let status = {
    role: 'leader',
    membership: simpleMembership({ voters: ids(voters), learners: ids(learners) }),
    changingMembership: false,
    transferring: false,
    commitIndex: 100,
    lastIndex: 100,
    progress: [],
  } as unknown as ReplicaStatus;
  const machine = { directory, appliedIndex: 100 as ReplicaStatus['appliedIndex'] };
  const keeper = new MembershipKeeper({
    machine,
    electionTimeoutTicks: ELECTION_TICKS,
    otherGroups: { need: (member) => needed.has(member) },
    replica: { status: () => status, changeMembership: (change) => void asked.push(change) },
    submit: (command, done) => {
      retired.push(command.id);
      assert.equal(directory.change(command), undefined);
      done();
    },
  });
  const command = (change: { kind: MemberCommand['kind']; id: string; isLearner?: boolean }): void =>
    assert.equal(
      directory.change({
        module: 'members',
        peerUrls: [change.id],
        isLearner: false,
        learnersMax: 9,
        name: 'n',
        clientUrls: [],
        ...change,
      } as MemberCommand),
      undefined,
    );
  return {
    keeper,
    machine,
    asked,
    retired,
    needed,
    command,
    stands: (change: Partial<ReplicaStatus>) => {
      status = { ...status, ...change };
    },
    /** Runs a tick. @returns the last membership asked for */
    ticks: (count = 1) => {
      asked.length = 0;
      for (let i = 0; i < count; i++) keeper.tick();
      const last = asked.at(-1);
      return last && `${last.voters.map(letter).join('')}:${last.learners.map(letter).join('')}`;
    },
  };
}

const letter = (one: string): string => one.slice(-1);

function follower(letterOf: string, matchIndex: number, recentlyActive = true) {
  return { id: id(letterOf), matchIndex, recentlyActive } as ReplicaStatus['progress'][number];
}

test('the membership stays unchanged until a client changes the list', () => {
  const { ticks } = keeperUnderTest('abc', 'ab');
  assert.equal(ticks(50), undefined);
});

test('a new voter is a learner until it has started and keeps up', () => {
  const { command, ticks, stands } = keeperUnderTest('abc');
  command({ kind: 'add', id: D });
  assert.equal(ticks(), 'abc:d');
  stands({ membership: simpleMembership({ voters: ids('abc'), learners: ids('d') }) });
  stands({ progress: [follower('d', 100)] });
  assert.equal(ticks(3 * ELECTION_TICKS), undefined, 'it has not said who it is');
  command({ kind: 'publish', id: D });
  stands({ progress: [follower('d', 99)], lastIndex: 100 as never });
  assert.equal(ticks(3 * ELECTION_TICKS), undefined, 'it lags');
  stands({ progress: [follower('d', 100, false)] });
  assert.equal(ticks(3 * ELECTION_TICKS), undefined, 'it was not heard of lately');
  stands({ progress: [follower('d', 100)] });
  assert.equal(ticks(), 'abcd:');
});

test('GR3 H4 a removed member gets the log as a learner until its last group has released it', () => {
  const { command, ticks, stands, needed } = keeperUnderTest('abc');
  needed.add(C);
  command({ kind: 'remove', id: C });
  assert.equal(ticks(), 'ab:c');
  stands({ membership: simpleMembership({ voters: ids('ab'), learners: ids('c') }) });
  assert.equal(ticks(), undefined);
  needed.clear();
  assert.equal(ticks(), 'ab:');
});

test('RP3 a replaced voter counts until its replacement may vote, so quorums keep their size', () => {
  const { command, ticks, stands, asked, retired } = keeperUnderTest('abc');
  const second = memberId(replacementId(replacementId(C)));
  command({ kind: 'replace', id: C });
  command({ kind: 'replace', id: replacementId(C) });
  ticks();
  assert.deepEqual(asked, [{ voters: [A, B, C], learners: [second] }]);
  stands({ membership: simpleMembership(asked[0]!), progress: [{ ...follower('c', 100), id: second }] });
  assert.equal(ticks(3 * ELECTION_TICKS), undefined);
  assert.ok(!retired.includes(C));
  command({ kind: 'publish', id: second });
  ticks();
  assert.deepEqual(asked, [{ voters: [A, B, second], learners: [] }]);
});

test('a learner stays one until it is promoted', () => {
  const { command, ticks, stands } = keeperUnderTest('abc', 'abc', 'd');
  command({ kind: 'add', id: D, isLearner: true });
  command({ kind: 'publish', id: D });
  stands({ progress: [follower('d', 100)] });
  assert.equal(ticks(3 * ELECTION_TICKS), undefined);
  command({ kind: 'promote', id: D });
  assert.equal(ticks(), 'abcd:');
});

test('a removed member leaves the consensus, and is then retired', () => {
  const { command, ticks, stands, retired } = keeperUnderTest('abc');
  command({ kind: 'remove', id: C });
  assert.equal(ticks(), 'ab:');
  assert.deepEqual(retired, []);
  stands({ membership: simpleMembership({ voters: ids('ab'), learners: [] }), changingMembership: true });
  assert.equal(ticks(), undefined);
  assert.deepEqual(retired, [], 'the change is not over');
  stands({ changingMembership: false });
  ticks(5);
  assert.deepEqual(retired, [C]);
});

test('no voter leaves while too few of the wanted voters keep up for a quorum', () => {
  const { command, ticks, stands, retired } = keeperUnderTest('a');
  for (const one of [B, C, D]) command({ kind: 'add', id: one });
  command({ kind: 'remove', id: A });
  assert.equal(ticks(), 'a:bcd');
  stands({ membership: simpleMembership({ voters: ids('a'), learners: ids('bcd') }) });
  assert.equal(ticks(), undefined);
  assert.deepEqual(retired, []);
  for (const one of [B, C, D]) command({ kind: 'publish', id: one });
  stands({ progress: [follower('b', 100)] });
  assert.equal(ticks(3 * ELECTION_TICKS), 'ab:cd');
  stands({ progress: [follower('b', 100), follower('c', 100)] });
  assert.equal(ticks(), 'bc:d');
});

test('only a leader changes the membership, with everything committed applied and no other change running', () => {
  const { command, ticks, stands, machine } = keeperUnderTest('abc');
  command({ kind: 'remove', id: C });
  for (const obstacle of [
    { role: 'follower' },
    { changingMembership: true },
    { transferring: true },
  ] as const) {
    stands(obstacle as Partial<ReplicaStatus>);
    assert.equal(ticks(30), undefined, JSON.stringify(obstacle));
    stands({ role: 'leader', changingMembership: false, transferring: false });
  }
  machine.appliedIndex = 99 as never;
  assert.equal(ticks(30), undefined);
  machine.appliedIndex = 100 as never;
  assert.equal(ticks(), 'ab:');
});

test('H11 a voter stays while too few of the others answer to be a majority without it', () => {
  const { command, ticks, stands } = keeperUnderTest('abcde');
  command({ kind: 'remove', id: id('e') });
  // A new leader of Multi-Paxos takes everybody for active.
  stands({ progress: [follower('b', 100), follower('c', 0), follower('d', 100, false), follower('e', 100)] });
  assert.equal(ticks(), undefined);
  stands({
    progress: [follower('b', 100), follower('c', 100), follower('d', 100, false), follower('e', 100)],
  });
  assert.equal(ticks(), 'abcd:');
});
