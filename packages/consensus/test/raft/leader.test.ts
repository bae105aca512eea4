/** What a leader sends, and what it makes of late answers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect } from '../../src/core/effects.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import type { RaftCore } from '../../src/raft/raft-core.ts';
import { idOf } from '../harness/member-names.ts';
import { acknowledge, at, kinds, term } from './made-messages.ts';
import { coreWith, give, hear, makeDurable, makeLeader, messagesOf, type Past } from './single-core.ts';

/** The leader of term 2, whose first entry these followers have acknowledged. */
function leaderOf(followers: readonly number[], past: Past = {}): RaftCore {
  const core = coreWith({ term: 1, ...past });
  makeLeader(core);
  makeDurable(core);
  for (const from of followers) hear(core, from, acknowledge(2, core.status().lastIndex));
  return core;
}

const propose = (core: RaftCore, count = 1, bytes = 1): Effect[] => [
  ...give(core, { kind: 'propose', payloads: Array.from({ length: count }, () => new Uint8Array(bytes)) }),
  ...makeDurable(core),
];
const change = (core: RaftCore, voters: number[], learners: number[] = []): Effect[] => [
  ...give(core, {
    kind: 'changeMembership',
    change: { voters: voters.map(idOf), learners: learners.map(idOf) },
  }),
  ...makeDurable(core),
];
const rejection = (rejected: number): RaftMessage => ({
  kind: 'appendRejected',
  term: term(2),
  rejectedIndex: at(rejected),
  hintIndex: at(0),
  hintEpoch: term(0),
});
const beatAnswer = (readRound = 0): RaftMessage => ({ kind: 'heartbeatResponse', term: term(2), readRound });
const progressOf = (core: RaftCore, member: number) =>
  core.status().progress.find(({ id }) => id === idOf(member))!;
const receiversOf = (effects: readonly Effect[], kind: RaftMessage['kind']) =>
  effects.flatMap((effect) => (effect.kind === 'send' && effect.message.kind === kind ? effect.to : []));

function trimAll(core: RaftCore): void {
  const index = core.status().commitIndex;
  give(core, { kind: 'applied', index });
  give(core, { kind: 'trim', index });
}

/** Its log is trimmed up to 4, and it has begun to send member 3 a snapshot. */
function snapshotSender(): RaftCore {
  const core = leaderOf([2], { log: [1, 1, 1] });
  trimAll(core);
  assert.deepEqual(kinds(hear(core, 3, rejection(3))), ['sendSnapshot']);
  return core;
}

test('followers at the same position get the same message, so it is encoded once', () => {
  const [first, second] = messagesOf(propose(leaderOf([2, 3])));
  assert.equal(first?.kind, 'append');
  assert.equal(first, second);
});

test('R19 an append takes only the bytes that the window has room for', () => {
  const core = leaderOf([2, 3], { limits: { inflightBytesMax: 3_500 } });
  propose(core, 10, 1_000);
  assert.ok(progressOf(core, 2).inflightBytes < 5_000);
});

test('a follower gets no commit notice while appends to it are in flight', () => {
  const core = leaderOf([2, 3]);
  propose(core);
  propose(core);
  assert.deepEqual(receiversOf(hear(core, 2, acknowledge(2, 2)), 'commitNotice'), []);
  assert.deepEqual(receiversOf(hear(core, 2, acknowledge(2, 3)), 'commitNotice'), [idOf(2)]);
});

test('heartbeats keep their configured interval', () => {
  const core = leaderOf([2], { voters: [1, 2], heartbeatTicks: 2 });
  const beats = [1, 2, 3, 4].map(() => receiversOf(give(core, { kind: 'tick' }), 'heartbeat').length);
  assert.deepEqual(beats, [0, 1, 0, 1]);
});

test('R10 a late acknowledgement lowers no index and ends no probe', () => {
  const core = leaderOf([2, 3], { log: [1, 1] });
  give(core, { kind: 'unreachable', peer: idOf(2) });
  hear(core, 2, acknowledge(2, 2));
  assert.partialDeepStrictEqual(progressOf(core, 2), { state: 'probe', matchIndex: 3 });
  hear(core, 2, acknowledge(2, 3));
  assert.equal(progressOf(core, 2).state, 'replicate');
});

test('pitfall 16 a late rejection changes nothing', () => {
  const core = leaderOf([2], { log: [1, 1, 1] });
  const before = core.status().progress;
  assert.deepEqual(hear(core, 2, rejection(4)), [], 'the follower has acknowledged that entry since');
  assert.deepEqual(hear(core, 3, rejection(2)), [], 'it does not answer the last probe');
  assert.deepEqual(core.status().progress, before);
});

test('pitfall 27 a follower that waits for a snapshot gets entries again only when it holds what was trimmed', () => {
  const core = snapshotSender();
  assert.deepEqual(hear(core, 3, acknowledge(2, 1)), []);
  assert.equal(progressOf(core, 3).state, 'snapshot');
  hear(core, 3, acknowledge(2, 4));
  assert.equal(progressOf(core, 3).state, 'replicate');
});

test('after a snapshot, the leader probes at its index', () => {
  const core = snapshotSender();
  give(core, { kind: 'snapshotSent', to: idOf(3), index: at(4) });
  assert.partialDeepStrictEqual(progressOf(core, 3), { state: 'probe', nextIndex: 5 });
});

test('a leader that steps down abandons its snapshots', () => {
  assert.ok(kinds(give(snapshotSender(), { kind: 'stalled' })).includes('abandonSnapshots'));
});

test('a silent follower gets a snapshot only when it is heard from', () => {
  const core = leaderOf([2, 3]);
  propose(core, 2);
  hear(core, 2, acknowledge(2, 3));
  trimAll(core);
  for (let i = 0; i < 10; i++) {
    give(core, { kind: 'tick' });
    hear(core, 2, beatAnswer());
  }
  give(core, { kind: 'unreachable', peer: idOf(3) });
  assert.ok(!kinds(propose(core)).includes('sendSnapshot'));
  assert.ok(kinds(hear(core, 3, beatAnswer())).includes('sendSnapshot'));
});

test('a late answer to a heartbeat does not take back the confirmation of a read', () => {
  const core = leaderOf([2, 3], { voters: [1, 2, 3, 4, 5] });
  give(core, { kind: 'read', token: 7 });
  hear(core, 2, beatAnswer(1));
  hear(core, 2, beatAnswer(0));
  assert.ok(kinds(hear(core, 3, beatAnswer(1))).includes('readable'));
});

test('R19 a read fails at once if too many wait', () => {
  const core = leaderOf([], { limits: { readsWaitingMax: 3 } });
  const effects = [1, 2, 3, 4, 5].flatMap((token) => give(core, { kind: 'read', token }));
  assert.partialDeepStrictEqual(effects, [{ kind: 'readFailed', tokens: [5] }]);
});

test('pitfall 33 a successor campaigns only when it holds the whole log, also if members change meanwhile', () => {
  const core = leaderOf([2]);
  assert.deepEqual(receiversOf(give(core, { kind: 'transferLeadership', to: idOf(3) }), 'timeoutNow'), []);
  change(core, [1, 2, 3], [4]);
  assert.deepEqual(receiversOf(hear(core, 3, acknowledge(2, 2)), 'timeoutNow'), [idOf(3)]);
});

test('pitfall 32 a removed leader names a successor that holds its whole log', () => {
  const core = leaderOf([2, 3, 4], { voters: [1, 2, 3, 4] });
  change(core, [2, 3, 4]);
  hear(core, 3, acknowledge(2, 2));
  assert.deepEqual(receiversOf(hear(core, 4, acknowledge(2, 2)), 'timeoutNow'), [idOf(3)]);
});

test('the status shows a change of members until it is committed', () => {
  const core = leaderOf([2, 3]);
  change(core, [1, 2, 3], [4]);
  assert.equal(core.status().changingMembership, true);
  hear(core, 2, acknowledge(2, 2));
  assert.equal(core.status().changingMembership, false);
});

test('Raft refuses quorums of other sizes than a majority', () => {
  const core = leaderOf([2, 3]);
  const wanted = { voters: [1, 2, 3].map(idOf), learners: [], quorum: { phase1: 3, phase2: 1 } };
  assert.deepEqual(give(core, { kind: 'changeMembership', change: wanted }), [
    { kind: 'changeRejected', reason: 'badQuorum' },
  ]);
});

test('W8 a leader that gives way says so, and names the voter with the longest log among those that it hears', () => {
  const core = leaderOf([2, 3, 4, 5], { voters: [1, 2, 3, 4, 5, 6, 7] });
  propose(core, 2);
  hear(core, 2, acknowledge(2, 3));
  hear(core, 4, acknowledge(2, 2));
  assert.equal(core.status().hasGivenWay, undefined);
  const effects = Array.from({ length: 14 }, () => {
    for (const from of [3, 4, 5, 6]) hear(core, from, beatAnswer());
    return give(core, { kind: 'tick' });
  });
  assert.deepEqual([receiversOf(effects.flat(), 'timeoutNow'), core.status().hasGivenWay], [[idOf(4)], true]);
});
