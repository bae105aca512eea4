/** Whom a replica asks for chosen values and how often, and what it reports of slots that it has lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PaxosMessage, SlotRange } from '../../src/paxos/messages.ts';
import type { PaxosCore } from '../../src/paxos/paxos-core.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { logIndex } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import {
  BALLOT,
  HIGHER,
  heartbeat,
  type Meanwhile,
  pass,
  pollReply,
  range,
  receivers,
} from './made-messages.ts';
import { coreWith, give, hear, makeDurable, messagesOf, type Past, value } from './single-core.ts';

const FIVE = { voters: [1, 2, 3, 4, 5], electionTimeoutTicks: 20 };
const MEMBERSHIP = simpleMembership({ voters: FIVE.voters.map(idOf), learners: [] });

const asked = (core: PaxosCore, ticks: number, meanwhile?: Meanwhile) =>
  receivers(pass(core, ticks, meanwhile), 'learnRequest');
const metaAt = (index: number) => ({ index: logIndex(index), epoch: BALLOT, membership: MEMBERSHIP });
const snapshotAt = (index: number): PaxosMessage => ({ kind: 'installSnapshot', meta: metaAt(index) });
const taught = (slots: number[], chosenUpTo: number): PaxosMessage => ({
  kind: 'learnResponse',
  entries: slots.map((slot) => value(slot, BALLOT)),
  chosenUpTo: logIndex(chosenUpTo),
});

/** It lacks nine chosen slots, and has just asked the leader, member 2. */
function laggard(): PaxosCore {
  const core = coreWith(FIVE);
  hear(core, 2, heartbeat(9));
  assert.deepEqual(asked(core, 1), [2]);
  return core;
}

test('the first request waits for one heartbeat interval, because the values are usually under way', () => {
  const core = coreWith({ ...FIVE, heartbeatTicks: 4 });
  hear(core, 2, heartbeat(9));
  assert.deepEqual([asked(core, 2), asked(core, 3)], [[], [2]]);
});

test('without a leader, a replica learns from the polled member that knows the most', () => {
  const core = coreWith(FIVE);
  hear(core, 4, pollReply(core, { chosenUpTo: 9 }));
  hear(core, 3, pollReply(core, { chosenUpTo: 4 }));
  assert.deepEqual(asked(core, 1), [4]);
});

test('a replica asks the others in turn if the leader reports slots but does not answer', () => {
  assert.deepEqual(asked(laggard(), 9, { from: [2], message: () => heartbeat(9) }), [3, 4]);
});

test('a replica whose source is silent turns to a new leader', () => {
  const core = laggard();
  assert.deepEqual(asked(core, 5), [3]);
  hear(core, 5, heartbeat(9, HIGHER));
  assert.deepEqual(asked(core, 1), [5]);
});

test('W2 news of further chosen slots does not repeat a request', () => {
  assert.deepEqual(asked(laggard(), 2, { from: [2], message: (tick) => heartbeat(10 + tick) }), []);
});

test('W2 nobody else is asked while the answer, or a snapshot, is arriving', () => {
  const core = laggard();
  assert.deepEqual(asked(core, 50, { backlogged: [2] }), []);
  hear(core, 2, { kind: 'learnTrimmed', trimmedIndex: logIndex(5) });
  assert.deepEqual(asked(core, 50, { snapshotAdvances: true }), []);
});

test('a snapshot that another member announces does not change whom the replica asks next', () => {
  const core = laggard();
  hear(core, 5, { kind: 'learnTrimmed', trimmedIndex: logIndex(5) });
  assert.deepEqual(asked(core, 5), [3]);
});

test('a member is asked again at once only if it taught something and has more', () => {
  const core = laggard();
  const askedAfter = (answer: PaxosMessage) => receivers(hear(core, 2, answer), 'learnRequest');
  assert.deepEqual([taught([1], 3), taught([1], 3), taught([2, 3], 3)].map(askedAfter), [[2], [], []]);
});

test('pitfall 27 while a snapshot is being restored, nothing is learned or applied', () => {
  const core = laggard();
  hear(core, 2, snapshotAt(5));
  assert.deepEqual(hear(core, 2, taught([6], 6)), []);
  hear(core, 2, { kind: 'accept', ballot: BALLOT, commitIndex: logIndex(6), entries: [value(6, BALLOT)] });
  assert.ok(!makeDurable(core).some(({ kind }) => kind === 'apply'));
  assert.deepEqual(give(core, { kind: 'applied', index: logIndex(5) }), [
    { kind: 'apply', entries: [value(6, BALLOT)] },
  ]);
});

test('at a start, slots that the snapshot covers are skipped', () => {
  const entries = [1, 2, 3].map((slot) => value(slot, BALLOT));
  const core = coreWith({ protocolRecovered: { hardState: undefined, snapshot: metaAt(2), entries } });
  assert.partialDeepStrictEqual(core.status(), { trimmedIndex: 2, lastIndex: 3 });
});

/** The lost slots that a replica reports in a promise, after this message. */
function reportedLost(past: Past, message?: PaxosMessage): readonly SlotRange[] {
  const core = coreWith({ ...FIVE, ...past });
  if (message) hear(core, 2, message);
  const [promise] = messagesOf(hear(core, 3, { kind: 'prepare', ballot: HIGHER, from: logIndex(1) }));
  assert(promise?.kind === 'promise');
  return promise.unknown;
}

test('P16 a lost slot is reported until it is accepted again, or a snapshot covers it', () => {
  assert.deepEqual(reportedLost({ unreadableSlots: [range(1)] }), [range(1)]);
  const past = { unreadableSlots: [range(3, 5)] };
  const afterAccepting = (slot: number) =>
    reportedLost(past, {
      kind: 'accept',
      ballot: BALLOT,
      commitIndex: logIndex(0),
      entries: [value(slot, BALLOT)],
    });
  assert.deepEqual([1, 3, 4, 5, 7].map(afterAccepting), [
    [range(3, 5)],
    [range(4, 5)],
    [range(3), range(5)],
    [range(3, 4)],
    [range(3, 5)],
  ]);
  assert.deepEqual(
    [1, 3, 5].map((index) => reportedLost(past, snapshotAt(index))),
    [[range(3, 5)], [range(4, 5)], []],
  );
});
