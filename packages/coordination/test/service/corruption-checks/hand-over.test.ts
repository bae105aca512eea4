/** To which member a damaged leader transfers leadership (K7). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MemberId, memberId, type ReplicaStatus, simpleMembership, successorOf } from '@synod/consensus';
import { handOver } from '../../../src/service/corruption-checks/corruption-checks.ts';

const SELF = memberId('0000000000000001');
const A = memberId('000000000000000a');
const B = memberId('000000000000000b');
const LEARNER = memberId('000000000000000c');

function heirOf(status: Partial<ReplicaStatus>, unfit: readonly MemberId[] = []): MemberId | undefined {
  let successor: MemberId | undefined;
  const progress = [
    { id: A, matchIndex: 7, recentlyActive: true },
    { id: B, matchIndex: 9, recentlyActive: true },
    { id: LEARNER, matchIndex: 10, recentlyActive: true },
  ];
  const whole = {
    role: 'leader',
    transferring: false,
    membership: simpleMembership({ voters: [SELF, A, B], learners: [LEARNER] }),
    progress,
    ...status,
  } as unknown as ReplicaStatus;
  handOver(
    {
      status: () => whole,
      transferLeadership: (to) => {
        successor = to;
      },
    },
    { successor: successorOf },
    (member) => unfit.includes(member),
  );
  return successor;
}

test('K7 leadership goes to the undamaged voter with the longest log', () => {
  assert.equal(heirOf({}), B);
  assert.equal(heirOf({}, [B]), A);
  assert.equal(heirOf({}, [A, B]), undefined);
});

test('K7 no transfer begins during another one, or if this member does not lead', () => {
  assert.equal(heirOf({ transferring: true }), undefined);
  assert.equal(heirOf({ role: 'follower' }), undefined);
});
