/** The way of payloads from followers and observers to the leader, and what a follower tells the leader of its readers. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MalformedBytes } from '../../src/bytes/malformed.ts';
import { joined } from '../../src/bytes/writer.ts';
import type { Effect } from '../../src/core/effects.ts';
import { Feed } from '../../src/observer/feed.ts';
import { HOPS_MAX } from '../../src/observer/limits.ts';
import { createFeedCodec } from '../../src/observer/messages.ts';
import { FORWARD_MESSAGE_BYTES_MAX, SUBMIT_QUEUE_BYTES_MAX } from '../../src/replica/limits.ts';
import { decodeForward, encodeForward, hopsOf, ProposalQueue } from '../../src/replica/proposal-queue.ts';
import { epoch, GROUP_ZERO, type MemberId, memberId } from '../../src/vocabulary/numbers.ts';
import { MESSAGES } from '../observer/sample-messages.ts';
import { entries, PEER, ReplicaBench, ScriptedCore, SELF } from './scripted-core.ts';

const CHILD = memberId('00000000000000b1');

const ledBy = (leader: MemberId | undefined): Effect => ({
  kind: 'role',
  role: 'follower',
  epoch: epoch(1),
  leader,
});
const forwardOf = (hops: number): Uint8Array => joined(encodeForward([Uint8Array.of(7)], hops));

/** It feeds one observer. */
function parent(t: TestContext, leader: MemberId | undefined): ReplicaBench {
  const bench = ReplicaBench.opened();
  t.mock.method(Feed.prototype, 'hurry', (id: MemberId) => id === CHILD);
  bench.replica.openFeed({ zone: '', isReluctant: false, generation: () => 0 });
  bench.cause(ledBy(leader));
  return bench;
}

/** What becomes of one forwarded payload. */
function fateOf(bench: ReplicaBench, from: MemberId, hops: number): string {
  bench.replica.receive(from, 'forward', forwardOf(hops));
  bench.turn();
  const [sent] = bench.sent.splice(0);
  if (sent) return `to ${sent.to} in hop ${hopsOf(sent.bytes)}`;
  return bench.inputKinds().includes('propose') ? 'proposed' : 'dropped';
}

function observer(t: TestContext): ReplicaBench {
  const { status } = ScriptedCore.prototype;
  t.mock.method(ScriptedCore.prototype, 'status', function (this: ScriptedCore) {
    return { ...status.call(this), role: 'observer' };
  });
  return ReplicaBench.opened();
}

function queueWithSent() {
  const sent: number[] = [];
  const send = (_to: MemberId, _lane: string, bytes: Uint8Array) => sent.push(decodeForward(bytes).length);
  return { sent, queue: new ProposalQueue({ send, queuedBytes: () => 0 }, GROUP_ZERO) };
}

test("a follower passes an observer's payloads on to the leader, and the leader proposes them", (t) => {
  assert.equal(fateOf(parent(t, PEER), CHILD, 2), `to ${PEER} in hop 3`);
  assert.equal(fateOf(parent(t, SELF), CHILD, 2), 'proposed');
  assert.equal(fateOf(parent(t, undefined), CHILD, 2), 'dropped');
  assert.equal(fateOf(parent(t, PEER), PEER, 1), 'proposed', "a member's payloads make only one hop");
});

test('a payload is never passed on with more hops than its receiver accepts', (t) => {
  assert.equal(fateOf(parent(t, PEER), CHILD, HOPS_MAX), 'dropped');
  assert.equal(fateOf(parent(t, SELF), CHILD, HOPS_MAX), 'proposed');
});

test("an observer's way to the leader leads through its parent, once a leader is known", (t) => {
  const bench = observer(t);
  bench.cause({ kind: 'parents', parent: CHILD, peers: [] });
  assert.equal(bench.replica.wayUp, undefined);
  bench.cause(ledBy(PEER));
  assert.equal(bench.replica.wayUp, CHILD);
});

test('a feed gets the messages of observers that can be decoded', (t) => {
  const bench = parent(t, PEER);
  const { mock } = t.mock.method(Feed.prototype, 'receive', () => {});
  bench.replica.receive(CHILD, 'feed', Uint8Array.of(99));
  bench.replica.receive(CHILD, 'feed', createFeedCodec().encode(Object.values(MESSAGES)[0]!));
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[1]),
    [Object.values(MESSAGES)[0]],
  );
});

test('a follower tells its leader of readers once a tick, and only while the log moves', (t) => {
  const hurries = (bench: ReplicaBench): number => {
    bench.replica.hurry();
    bench.replica.hurry();
    return bench.sent.splice(0).length;
  };
  const busy = (leader: MemberId | undefined, bench = ReplicaBench.opened()): ReplicaBench => {
    bench.cause(ledBy(leader), { kind: 'apply', entries: entries(1, 1) });
    return bench;
  };
  const [follower, stopped] = [busy(PEER), busy(PEER)];
  assert.equal(hurries(follower), 1);
  follower.replica.tick();
  stopped.replica.stop(() => {});
  assert.deepEqual(
    [follower, stopped, busy(SELF), busy(undefined), busy(PEER, observer(t))].map(hurries),
    [0, 0, 0, 0, 0],
  );
});

test('payloads that the leader refused for lack of room are proposed again as soon as entries are applied', () => {
  const bench = ReplicaBench.opened();
  bench.core.answer = (input) =>
    input.kind === 'propose'
      ? [{ ...input, kind: 'rejected', reason: 'tooManyUncommitted', leader: SELF }]
      : [];
  bench.replica.receive(PEER, 'forward', forwardOf(1));
  bench.settle();
  bench.cause({ kind: 'apply', entries: entries(1, 1) });
  bench.settle();
  assert.equal(bench.inputKinds().filter((kind) => kind === 'propose').length, 2);
});

test("a replica that knows no leader keeps its own payloads, and drops other members'", () => {
  const { queue } = queueWithSent();
  const batch = { local: [Uint8Array.of(1)], relayed: [Uint8Array.of(2)] };
  queue.refused(batch, 'notLeader', undefined);
  assert.deepEqual(queue.take(), { ...batch, relayed: [] });
});

test('no forward message is empty, because that would tell the leader of readers', () => {
  const { queue, sent } = queueWithSent();
  for (const local of [[], [new Uint8Array(2 * FORWARD_MESSAGE_BYTES_MAX)]])
    queue.refused({ local, relayed: [] }, 'notLeader', PEER);
  assert.deepEqual(sent, [1]);
});

test('R19 a waiting payload takes its room once, and withdrawing another frees none', () => {
  const { queue } = queueWithSent();
  const [waiting, other] = [0, 1].map(() => new Uint8Array(0.75 * SUBMIT_QUEUE_BYTES_MAX));
  assert.deepEqual([queue.submit(waiting!), queue.submit(waiting!)], [true, true]);
  queue.withdraw(other!);
  assert.equal(queue.submit(other!), false);
});

test('a forward message of another version is malformed', () => {
  assert.throws(() => decodeForward(forwardOf(1).with(0, 2)), MalformedBytes);
});
