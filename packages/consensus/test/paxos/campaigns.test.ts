/** When a replica campaigns, how long it goes on, and which promises it counts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PaxosMessage } from '../../src/paxos/messages.ts';
import type { PaxosCore } from '../../src/paxos/paxos-core.ts';
import { Promises } from '../../src/paxos/progress.ts';
import { logIndex, ticket } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { BALLOT, HIGHER, heartbeat, pass, pollReply, range, receivers } from './made-messages.ts';
import {
  coreWith,
  give,
  hear,
  makeDurable,
  messagesOf,
  type Past,
  promiseOf,
  tickUntilItStands,
  value,
} from './single-core.ts';

/** It has heard the leader, member 2. */
function follower(past: Past = {}): PaxosCore {
  const core = coreWith(past);
  hear(core, 2, heartbeat());
  makeDurable(core);
  return core;
}

/** Its own promise is durable. */
function candidate(): PaxosCore {
  const core = coreWith();
  tickUntilItStands(core);
  makeDurable(core);
  return core;
}

const roleOf = (core: PaxosCore): string => core.status().role;

test('answers to an earlier poll do not prove that a quorum is reached', () => {
  const core = coreWith();
  const late = () => ({ ...pollReply(core), round: core.state.poll.number - 1 });
  assert.deepEqual(receivers(pass(core, 30, { from: [2, 3], message: late }), 'prepare'), []);
  assert.notDeepEqual(receivers(pass(core, 8, { from: [2, 3] }), 'prepare'), []);
});

test('a replica campaigns only if it reaches a quorum of each phase', () => {
  const core = coreWith({ voters: [1, 2, 3, 4, 5], quorum: { phase1: 4, phase2: 2 } });
  assert.deepEqual(receivers(pass(core, 30, { from: [2] }), 'prepare'), []);
});

test('pitfall 31 a repeated report of an old write does not hide a disk that hangs', () => {
  const core = follower();
  hear(core, 2, { kind: 'accept', ballot: BALLOT, commitIndex: logIndex(0), entries: [value(1, BALLOT)] });
  pass(core, 10);
  for (let i = 0; i < 20; i++) {
    give(core, { kind: 'durable', ticket: ticket(1) });
    assert.deepEqual(receivers(pass(core, 1, { from: [3] }), 'prepare'), []);
  }
});

test('silent members are polled a few times a round, not at every tick', () => {
  assert.ok(receivers(pass(coreWith({ voters: [1, 2], electionTimeoutTicks: 40 }), 20), 'poll').length <= 3);
});

test('a leader whose heartbeats arrive is polled once a round', () => {
  const core = follower({ voters: [1, 2], electionTimeoutTicks: 40 });
  hear(core, 2, pollReply(core, { content: true }));
  assert.deepEqual(receivers(pass(core, 15, { from: [2], message: () => heartbeat() }), 'poll'), []);
});

test('a learner polls nobody, and forgets a leader that is silent', () => {
  const core = follower({ voters: [2, 3], learners: [1] });
  assert.deepEqual(receivers(pass(core, 20), 'poll'), []);
  assert.equal(core.status().leader, undefined);
});

test('W2 a follower keeps its leader while either heartbeats or answers to polls arrive', () => {
  for (const isPolled of [false, true]) {
    const core = follower();
    const message = () => (isPolled ? pollReply(core, { content: true }) : heartbeat());
    assert.ok(!pass(core, 20, { from: [2], message }).some(({ kind }) => kind === 'role'));
  }
});

test('a follower is no longer content when the connection to its leader breaks', () => {
  const core = follower();
  const afterBreakTo = (peer: number) => {
    give(core, { kind: 'unreachable', peer: idOf(peer) });
    return messagesOf(hear(core, 3, { kind: 'poll', round: 1 }));
  };
  assert.partialDeepStrictEqual(afterBreakTo(3), [{ content: true }]);
  assert.partialDeepStrictEqual(afterBreakTo(2), [{ content: false }]);
});

test('pitfall 9 only the leader can hand over, at its ballot, and only to a voter', () => {
  const handOver: PaxosMessage = { kind: 'timeoutNow', ballot: BALLOT };
  assert.deepEqual(hear(follower(), 3, handOver), []);
  assert.deepEqual(hear(follower(), 2, { ...handOver, ballot: HIGHER }), []);
  assert.deepEqual(hear(follower({ voters: [2, 3], learners: [1] }), 2, handOver), []);
  assert.deepEqual(give(follower(), { kind: 'transferLeadership', to: idOf(3) }), []);
});

test('P4 a heartbeat of an earlier ballot is refused, and confirms no read', () => {
  const core = coreWith({ promised: HIGHER, owner: 3 });
  assert.deepEqual(messagesOf(hear(core, 2, heartbeat())), [
    { kind: 'refused', ballot: BALLOT, promised: HIGHER },
  ]);
});

test('W2 a promise with values is not sent again while its first copy waits for the disk', () => {
  const core = coreWith({ promised: BALLOT, owner: 2, slots: [value(1, BALLOT)] });
  const answers = () =>
    receivers(hear(core, 3, { kind: 'prepare', ballot: HIGHER, from: logIndex(1) }), 'promise');
  assert.deepEqual([answers(), answers()], [[3], []]);
  makeDurable(core);
  assert.deepEqual(answers(), [3]);
});

test('P5 a candidate does not lead before its own promise is durable', () => {
  const core = coreWith();
  tickUntilItStands(core);
  for (const from of [2, 3]) hear(core, from, promiseOf(core));
  assert.equal(roleOf(core), 'candidate');
  makeDurable(core);
  assert.equal(roleOf(core), 'leader');
});

test('P6 a promise does not count if its first chunk is missing', () => {
  const core = candidate();
  hear(core, 2, promiseOf(core, { from: logIndex(5), upTo: logIndex(5) }));
  assert.equal(roleOf(core), 'candidate');
});

test('a candidate goes on while chunks arrive, and asks for the next chunk only after one that fits', () => {
  const core = candidate();
  for (let slot = 1; slot <= 20; slot++) {
    const chunk = promiseOf(core, { from: logIndex(slot), entries: [value(slot, 1)], more: true });
    assert.deepEqual(receivers(hear(core, 2, chunk), 'prepare'), [2]);
    assert.deepEqual(hear(core, 3, { ...chunk, from: logIndex(slot + 1) }), []);
    pass(core, 1, { from: [2] });
  }
  assert.equal(roleOf(core), 'candidate');
});

test('W2 a candidate does not ask again at every tick', () => {
  assert.deepEqual(receivers(pass(candidate(), 2, { from: [2] }), 'prepare'), []);
});

test('W2 a candidate waits for a promise, or for chosen values, on a link that is backlogged', () => {
  const core = candidate();
  const ballot = core.status().epoch;
  pass(core, 20, { from: [2], backlogged: [2] });
  hear(core, 2, promiseOf(core, { chosenUpTo: logIndex(3), upTo: logIndex(3) }));
  pass(core, 20, { from: [2], backlogged: [2] });
  assert.partialDeepStrictEqual(core.status(), { role: 'candidate', epoch: ballot });
});

test('P16 the slots to recover reach up to the highest value or lost slot of any complete promise', () => {
  const [core, promises, start] = [candidate(), new Promises(), logIndex(1)];
  promises.take(idOf(2), start, promiseOf(core, { entries: [value(5, 1)], unknown: [range(2, 3)] }));
  promises.take(idOf(3), start, promiseOf(core, { entries: [value(9, 1)], more: true }));
  assert.equal(promises.highestSlot, 5);
  assert.deepEqual(
    [1, 2, 3, 4].map((slot) => promises.knows(idOf(2), slot)),
    [true, false, false, true],
  );
});

test('W9 arriving bytes do not overrule a leader that says that it has stepped down', () => {
  const core = follower();
  const patience = { electionTimeoutTicks: 0, roundTripTicks: 0, backlogged: [], arrivingFrom: idOf(2) };
  const effects = Array.from({ length: 8 }, () => {
    for (const from of [2, 3]) hear(core, from, pollReply(core));
    return give(core, { kind: 'tick', patience });
  });
  assert.notDeepEqual(receivers(effects.flat(), 'prepare'), []);
});
