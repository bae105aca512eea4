/** When a replica campaigns, whom it asks, and what it takes from the members that it pulls from. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMembership } from '../../src/core/membership-codec.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import type { RaftCore } from '../../src/raft/raft-core.ts';
import { ticket } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { append, at, kinds, term } from './made-messages.ts';
import { coreWith, entry, give, hear, makeDurable, messagesOf, tickUntilCampaign } from './single-core.ts';

const patience = (electionTimeoutTicks: number, backlogged: number[] = []) => ({
  electionTimeoutTicks,
  roundTripTicks: 0,
  backlogged: backlogged.map(idOf),
});

/** The kinds of the messages that it sends in so many ticks. */
function sentIn(core: RaftCore, ticks: number, measured?: ReturnType<typeof patience>): string[] {
  const effects = Array.from({ length: ticks }, () => give(core, { kind: 'tick', patience: measured }));
  return messagesOf(effects.flat()).map(({ kind }) => kind);
}

/** A pre-candidate with the log 1@2 2@2 3@3, committed up to 2, that has begun to pull from member 2. */
function puller(): RaftCore {
  const core = coreWith({ log: [2, 2, 3], term: 4 });
  hear(core, 3, { kind: 'heartbeat', term: term(4), commitIndex: at(2), readRound: 0 });
  tickUntilCampaign(core);
  const { campaign } = core.state;
  const fresherLog = { index: at(9), epoch: term(4) };
  hear(core, 2, { kind: 'preVoteResponse', term: term(4), campaign, granted: false, fresherLog });
  return core;
}

test('W4 the election timer follows the timeout that the owner has measured', () => {
  const core = coreWith();
  assert.deepEqual(sentIn(core, 15, patience(20)), []);
  assert.ok(sentIn(core, 10, patience(20)).includes('preVoteRequest'));
});

test('the first election of a new cluster does not wait for a whole timeout', () => {
  assert.ok(sentIn(coreWith({ initialElectionTicks: 1 }), 2).includes('preVoteRequest'));
});

test('W2 a replica does not campaign again while the entries that it pulls are still arriving', () => {
  const core = puller();
  assert.deepEqual(sentIn(core, 30, patience(5, [2])), []);
  assert.ok(sentIn(core, 10).includes('preVoteRequest'));
});

test('pitfall 31 a repeated report of an old write does not hide a disk that hangs', () => {
  const core = coreWith();
  hear(core, 2, append({ term: 1, prev: [0, 0], entries: [[1, 1]] }));
  makeDurable(core);
  hear(core, 2, append({ term: 1, prev: [1, 1], entries: [[2, 1]] }));
  for (let i = 0; i < 30; i++) {
    give(core, { kind: 'durable', ticket: ticket(1) });
    assert.deepEqual(sentIn(core, 1), []);
  }
});

test('in a joint membership, a campaign asks each other voter once', () => {
  const core = coreWith();
  const [voters, outgoingVoters] = [[1, 2, 4].map(idOf), [1, 2, 3].map(idOf)];
  const payload = encodeMembership({ voters, outgoingVoters, learners: [], learnersNext: [] });
  hear(core, 2, {
    ...append({ term: 1, prev: [0, 0] }),
    entries: [{ ...entry(1, 1), kind: 'membership', payload }],
  });
  makeDurable(core);
  const asked = tickUntilCampaign(core).flatMap((effect) => (effect.kind === 'send' ? effect.to : []));
  assert.deepEqual(asked.sort(), [2, 3, 4].map(idOf));
});

test('pitfall 9 only the leader can hand over, and only to a voter', () => {
  for (const [core, from] of [
    [coreWith(), 3],
    [coreWith({ voters: [2, 3], learners: [1] }), 2],
  ] as const) {
    hear(core, 2, append({ term: 1, prev: [0, 0] }));
    assert.deepEqual(hear(core, from, { kind: 'timeoutNow', term: term(1) }), []);
    assert.deepEqual(give(core, { kind: 'transferLeadership', to: idOf(3) }), []);
  }
});

test('a repeated request for a vote is answered without another write', () => {
  const core = coreWith({ term: 1, vote: 2 });
  const request: RaftMessage = {
    kind: 'voteRequest',
    term: term(1),
    lastIndex: at(0),
    lastEpoch: term(0),
    transfer: false,
  };
  assert.deepEqual(kinds(hear(core, 2, request)), ['send']);
});

test('pitfall 21 a forwarded read goes on waiting if the same leader wins another term', () => {
  const core = coreWith();
  hear(core, 2, append({ term: 1, prev: [0, 0] }));
  give(core, { kind: 'read', token: 1 });
  assert.ok(!kinds(hear(core, 2, append({ term: 2, prev: [0, 0] }))).includes('readFailed'));
  assert.ok(sentIn(core, 3).includes('readRequest'));
});

test('R11 a pull goes back as far as the commit index, and no further', () => {
  const nextPull = (prevEpoch: number) => {
    const core = puller();
    const position = { prevIndex: at(3), prevEpoch: term(prevEpoch), lastIndex: at(9), lastEpoch: term(4) };
    return messagesOf(
      hear(core, 2, {
        kind: 'pullResponse',
        term: term(4),
        pull: core.state.pulls,
        ...position,
        entries: [],
      }),
    );
  };
  assert.partialDeepStrictEqual(nextPull(2), [{ kind: 'pullRequest', prevIndex: 2 }]);
  assert.deepEqual(nextPull(1), [], 'that log contradicts a committed entry');
});

test('R17 a pulled snapshot is ignored if it brings nothing new, or if another is being restored', () => {
  const core = puller();
  const { membership } = core.status();
  const pulled = (index: number, inTerm: number) =>
    hear(core, 2, {
      kind: 'pullSnapshot',
      term: term(4),
      meta: { index: at(index), epoch: term(inTerm), membership },
    });
  assert.deepEqual(pulled(2, 2), []);
  assert.ok(kinds(pulled(6, 4)).includes('restore'));
  assert.deepEqual(pulled(8, 4), []);
});
