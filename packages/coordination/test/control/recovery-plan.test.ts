/** What a recovery does with a group, and when it refuses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RAFT_SURVIVORS } from '@synod/consensus';
import { type GroupCopy, planRecovery } from '../../src/control/recovery/recovery-plan.ts';

/** Members are letters. The survivor is y. */
function outcome(founders: string, hosts: string, copy: GroupCopy = {}, givenUp: string[] = []) {
  const group = {
    name: 'g',
    number: 1,
    founders: [...founders],
    hosts: [...hosts].map((member) => ({ member, life: 1 })),
    copy,
  };
  const report = { id: 'y', name: 'y', appliedIndex: 1, members: [], groups: [group] };
  return planRecovery([report], { rules: RAFT_SURVIVORS, givenUp }).groups[0]?.outcome;
}

test('RC6 a group begins empty only if no lost founder has hosted it, or if it is given up', () => {
  assert.equal(outcome('y', 'y'), 'kept');
  assert.equal(outcome('xy', 'y'), 'founded');
  assert.equal(outcome('x', 'yz'), 'founded');
  assert.equal(outcome('xy', 'xy'), 'refused');
  assert.equal(outcome('xy', ''), 'refused', 'a restore gives the founders data');
  assert.equal(outcome('xy', 'xy', {}, ['g']), 'givenUp');
  assert.equal(outcome('y', 'y', { problem: 'the journal is missing' }, ['g']), 'refused');
});

test('RC5 a second run does not begin a group that the first has begun at another survivor', () => {
  const memberships = [{ voters: ['y'], outgoingVoters: [], learners: [], learnersNext: [] }];
  const position = { epoch: 1, lastIndex: 1, lastEpoch: 1, memberships, epochStarts: [] };
  const first = { name: '', number: 0, founders: ['y', 'z'], hosts: [], copy: {} };
  const group = {
    name: 'g',
    number: 1,
    founders: ['x'],
    hosts: [{ member: 'z', life: 1 }],
    holders: ['x'],
    copy: {},
  };
  const planWith = (...groupsOfY: object[]) =>
    planRecovery(
      [
        { id: 'y', name: 'y', appliedIndex: 1, members: [], groups: [first, ...groupsOfY] },
        { id: 'z', name: 'z', appliedIndex: 2, members: [], groups: [first, group] },
      ] as never,
      { rules: RAFT_SURVIVORS, givenUp: [] },
    );
  assert.equal(planWith({ ...group, copy: { position } }).groups[1]?.outcome, 'kept');
  assert.match(planWith().obstacles.join(), /^y has not caught up/);
});

test('RC9 a plan names the removal that it takes back, and is refused if group 0 goes on from a release that cannot', () => {
  const memberships = [
    { voters: ['v', 'w', 'x', 'y', 'z'], outgoingVoters: [], learners: [], learnersNext: [] },
  ];
  const reportOf = (id: string, lastIndex: number, more: object) => {
    const position = { epoch: 1, lastIndex, lastEpoch: 1, memberships, epochStarts: [] };
    const groups = [{ name: '', number: 0, founders: [], hosts: [], copy: { position } }];
    return { id, name: id, appliedIndex: 1, members: [], groups, ...more };
  };
  const planWith = (lastIndex: number, ofWitness: object, reinstates: string | null = 'y') =>
    planRecovery([reportOf('y', 5, { reinstates }), reportOf('w', lastIndex, ofWitness)] as never, {
      rules: RAFT_SURVIVORS,
      givenUp: [],
    });
  for (const { reinstated, obstacles } of [planWith(9, { reinstates: 'y' }), planWith(2, {})])
    assert.deepEqual([reinstated, obstacles], ['y', []]);
  assert.match(planWith(9, {}).obstacles.join(), /^Only y can still serve.* Upgrade w, or stop it/);
  assert.deepEqual(planWith(9, {}, null).obstacles, []);
});

/** The survivors y and z of five voters. The log of y is the better one, and all its entries are of term 3. */
function planOfTwo(ofY: object, ofZ: { epoch: number; lastEpoch: number }) {
  const memberships = [{ voters: [...'vwxyz'], outgoingVoters: [], learners: [], learnersNext: [] }];
  const reportOf = (id: string, { epoch, lastEpoch }: typeof ofZ, more = {}) => {
    const epochStarts = [{ index: 1, epoch: lastEpoch }];
    const position = { epoch, lastIndex: 5, lastEpoch, memberships, epochStarts };
    const groups = [{ name: '', number: 0, founders: [], hosts: [], copy: { position, ...more } }];
    return { id, name: id, appliedIndex: 1, members: [], groups };
  };
  return planRecovery([reportOf('z', ofZ), reportOf('y', { epoch: 3, lastEpoch: 3 }, ofY)] as never, {
    rules: RAFT_SURVIVORS,
    givenUp: [],
  });
}

test('RC2 no log is chosen if two contradict each other, and either may be committed', () => {
  assert.partialDeepStrictEqual(planOfTwo({}, { epoch: 2, lastEpoch: 2 }).groups, [
    { outcome: 'forced', from: 1 },
  ]);
  // A leader of term 4 may have committed the entries of z.
  const { groups, obstacles } = planOfTwo({}, { epoch: 4, lastEpoch: 2 });
  assert.equal(groups[0]?.outcome, 'refused');
  assert.match(obstacles.join(), /contradict each other.*Stop y or the others/);
});

test('RC2 a worse log is not chosen because the best one has no store', () => {
  const { groups, obstacles } = planOfTwo({ awaitsState: true }, { epoch: 2, lastEpoch: 2 });
  assert.equal(groups[0]?.outcome, 'refused');
  assert.match(obstacles.join(), /y has the best log.*its store was set aside/);
});
