/** What a leader sends, and what it makes of late answers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect } from '../../src/core/effects.ts';
import { FIRST_PROBE_SLOT, isUrgent, type PaxosMessage } from '../../src/paxos/messages.ts';
import type { PaxosCore } from '../../src/paxos/paxos-core.ts';
import { SlotWrites } from '../../src/paxos/slots.ts';
import { epoch, logIndex, ticket } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { BALLOT, pass, range, receivers } from './made-messages.ts';
import {
  accepted,
  coreWith,
  give,
  hear,
  makeDurable,
  makeLeader,
  messagesOf,
  type Past,
  promiseOf,
  propose,
  proposedTo,
  value,
} from './single-core.ts';

function leader(past: Past = {}): PaxosCore {
  const core = coreWith(past);
  makeLeader(core);
  return core;
}

function beatAnswer(core: PaxosCore, { readRound = 0, chosenUpTo = 0 } = {}): PaxosMessage {
  return { kind: 'heartbeatReply', ballot: core.state.promised, readRound, chosenUpTo: logIndex(chosenUpTo) };
}

/** Time passes, and these members answer the heartbeats. */
const lead = (core: PaxosCore, ticks: number, from: number[]): Effect[] =>
  pass(core, ticks, { from, message: () => beatAnswer(core) });
const change = (core: PaxosCore, voters: number[], learners: number[] = []): Effect[] => [
  ...give(core, {
    kind: 'changeMembership',
    change: { voters: voters.map(idOf), learners: learners.map(idOf) },
  }),
  ...makeDurable(core),
];

test('members at the same position get the same Accept, so it is encoded once', () => {
  const [first, second] = messagesOf(propose(leader(), 'a'));
  assert.equal(first?.kind, 'accept');
  assert.equal(first, second);
});

test('heartbeats keep their configured interval', () => {
  const core = leader({ voters: [1, 2], heartbeatTicks: 2 });
  assert.deepEqual(
    [1, 2, 3, 4].map(() => receivers(lead(core, 1, [2]), 'heartbeat').length),
    [0, 1, 0, 1],
  );
});

test('W2 phase 1 travels with the heartbeats, unless it has values or is a probe', () => {
  const core = leader();
  const probe = logIndex(FIRST_PROBE_SLOT + 1);
  const prepare: PaxosMessage = { kind: 'prepare', ballot: BALLOT, from: logIndex(1) };
  assert.deepEqual([prepare, promiseOf(core)].map(isUrgent), [true, true]);
  const slow = [
    { ...prepare, from: probe },
    promiseOf(core, { from: probe }),
    promiseOf(core, { entries: [value(1, 1)] }),
  ];
  assert.deepEqual(slow.map(isUrgent), [false, false, false]);
});

test('the status shows what a member holds, and late answers do not lower it', () => {
  const core = leader();
  const held = () => core.status().progress.map(({ matchIndex }) => matchIndex);
  propose(core, 'a', 'b', 'c');
  const [early, whole] = [accepted(core, 1), accepted(core, 1, 3)];
  makeDurable(core);
  hear(core, 3, whole);
  hear(core, 2, beatAnswer(core, { chosenUpTo: 3 }));
  assert.deepEqual(held(), [3, 3]);
  for (const late of [early, beatAnswer(core)]) {
    hear(core, 2, late);
    assert.deepEqual(held(), [3, 3]);
  }
});

test('P15 a late answer to a heartbeat does not take back the confirmation of a read', () => {
  const core = leader({ voters: [1, 2, 3, 4, 5] });
  give(core, { kind: 'read', token: 7 });
  hear(core, 2, beatAnswer(core, { readRound: 1 }));
  hear(core, 2, beatAnswer(core));
  assert.partialDeepStrictEqual(hear(core, 3, beatAnswer(core, { readRound: 1 })), [{ kind: 'readable' }]);
});

test('R19 a read fails at once if too many wait', () => {
  const core = leader({ limits: { readsWaitingMax: 2 } });
  const effects = [1, 2, 3, 4, 5, 6].flatMap((token) => give(core, { kind: 'read', token }));
  assert.partialDeepStrictEqual(effects, [{ kind: 'readFailed', tokens: [6] }]);
});

test('a leader ignores the refusal of an earlier ballot, and a probe that a stranger answers', () => {
  const core = leader();
  assert.deepEqual(hear(core, 2, { kind: 'refused', ballot: epoch(1), promised: core.state.promised }), []);
  assert.deepEqual(hear(core, 9, promiseOf(core, { from: logIndex(FIRST_PROBE_SLOT + 1) })), []);
});

test('a member that was silent gets no Accept for a slot that is chosen and trimmed', () => {
  const core = leader();
  lead(core, 10, [2]);
  propose(core, 'a');
  makeDurable(core);
  hear(core, 2, accepted(core, 1));
  for (const kind of ['applied', 'trim'] as const) give(core, { kind, index: logIndex(1) });
  assert.deepEqual(receivers(hear(core, 3, beatAnswer(core)), 'accept'), []);
});

test('P2 a leader that learns a slot does not assign it, and steps down if a higher ballot chose it', () => {
  const core = leader();
  const learn = (slot: number, ballot: number) =>
    hear(core, 2, { kind: 'learnResponse', entries: [value(slot, ballot)], chosenUpTo: logIndex(slot) });
  learn(1, 1);
  assert.deepEqual(proposedTo(propose(core, 'a'), 2), ['2 a']);
  hear(core, 2, {
    kind: 'learnResponse',
    entries: [value(2, core.state.promised, 'a')],
    chosenUpTo: logIndex(2),
  });
  assert.equal(core.status().role, 'leader');
  learn(3, BALLOT);
  assert.equal(core.status().role, 'follower');
});

test('P13 members do not change until the slots of earlier ballots are chosen', () => {
  const core = leader({ promised: BALLOT, owner: 2, slots: [value(1, BALLOT)] });
  assert.partialDeepStrictEqual(change(core, [1, 2]), [
    { kind: 'changeRejected', reason: 'noOwnTermCommit' },
  ]);
});

test('a leader asks again for promises only while it lacks a quorum of them', () => {
  const core = leader();
  assert.deepEqual(receivers(lead(core, 10, [2, 3]), 'prepare'), []);
  change(core, [1, 4, 5]);
  for (const from of [2, 4]) hear(core, from, accepted(core, 1));
  makeDurable(core);
  const answers = pass(core, 10, { from: [4], message: () => beatAnswer(core, { chosenUpTo: 1 }) });
  assert.ok(
    messagesOf(answers).some((message) => message.kind === 'prepare' && message.from < FIRST_PROBE_SLOT),
  );
});

test('pitfall 33 leadership goes only to a voter, and a transfer outlasts a change that keeps that voter', () => {
  const core = leader({ learners: [4] });
  assert.deepEqual(give(core, { kind: 'transferLeadership', to: idOf(4) }), []);
  change(core, [1, 2, 3]);
  give(core, { kind: 'transferLeadership', to: idOf(3) });
  hear(core, 2, accepted(core, 1));
  assert.partialDeepStrictEqual(core.status(), { commitIndex: 1, transferring: true });
});

test('pitfall 32 a removed leader names a successor that knows the most', () => {
  const core = leader({ voters: [1, 2, 3, 4, 5, 6] });
  change(core, [2, 3, 4, 5, 6]);
  for (const from of [3, 4, 5]) hear(core, from, accepted(core, 1));
  const effects = pass(core, 1, { from: [3, 4, 5], message: () => beatAnswer(core, { chosenUpTo: 1 }) });
  assert.ok([3, 4, 5].includes(receivers(effects, 'timeoutNow')[0]!));
});

test('pitfall 31 the only voter steps down without a successor if its disk hangs', () => {
  const core = leader({ voters: [1] });
  propose(core, 'a');
  assert.deepEqual(messagesOf(pass(core, 100)), []);
  assert.equal(core.status().role, 'follower');
});

test('P5 a write makes only its own slots durable, not those between them', () => {
  const writes = new SlotWrites();
  for (const slot of [1, 2, 4]) writes.began(ticket(1), range(slot));
  assert.deepEqual(writes.completed(ticket(1)), [range(1, 2), range(4)]);
});

test('W8 a leader that cannot commit gives way only if the others that it hears are a quorum, and says so', () => {
  const core = leader();
  lead(core, 10, [2]);
  propose(core, 'a');
  makeDurable(core);
  lead(core, 30, [2]);
  assert.deepEqual([core.status().role, core.status().hasGivenWay], ['leader', undefined]);
  lead(core, 12, [2, 3]);
  assert.deepEqual([core.status().role, core.status().hasGivenWay], ['follower', true]);
});
