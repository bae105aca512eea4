/** How proposals are numbered, submitted again and ended. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1Decode, latin1Encode } from '../../src/bytes/reader.ts';
import { decodeEnvelope, Proposals } from '../../src/replica/proposals.ts';
import type { RequestDelay } from '../../src/replica/replica-api.ts';
import { memberId } from '../../src/vocabulary/numbers.ts';

const MEMBER = memberId('00000000000000a1');
const OTHER = memberId('00000000000000a2');

/** Submitted envelopes, decoded, and a switch that makes the replica's queue full. */
class Bench {
  submitted: { sequence: number; oldestPending: number; body: string }[] = [];
  full = false;
  readonly replica = {
    submit: (payload: Uint8Array) => this.submit(payload),
    delay: undefined as RequestDelay | undefined,
  };
  readonly outcomes: string[] = [];
  readonly proposals: Proposals<string>;

  constructor(pendingMax = 100) {
    this.proposals = new Proposals<string>({
      replica: this.replica,
      member: MEMBER,
      incarnation: 7,
      timeoutTicks: 50,
      retryTicks: 10,
      pendingMax,
    });
  }

  private submit(payload: Uint8Array): boolean {
    if (this.full) return false;
    const { member, incarnation, sequence, oldestPending, body } = decodeEnvelope(payload);
    assert.deepEqual([member, incarnation], [MEMBER, 7]);
    this.submitted.push({ sequence, oldestPending, body: latin1Decode(body) });
    return true;
  }

  propose(body: string, timeoutTicks?: number): number {
    const done = (failure: string | undefined, result: string | undefined) =>
      this.outcomes.push(`${body}: ${failure ?? result}`);
    return this.proposals.propose(latin1Encode(body), done, timeoutTicks);
  }

  result(sequence: number, result: string): void {
    this.proposals.result({ member: MEMBER, incarnation: 7, sequence }, result);
  }

  tick(count: number): void {
    for (let i = 0; i < count; i++) this.proposals.tick();
  }

  takeSubmitted(): string[] {
    return this.submitted.splice(0).map(({ body }) => body);
  }
}

test('sequences rise by one, and the oldest pending one travels with each', () => {
  const bench = new Bench();
  assert.deepEqual([bench.propose('a'), bench.propose('b')], [1, 2]);
  bench.result(1, 'done');
  bench.propose('c');
  bench.result(2, 'done');
  bench.result(3, 'done');
  bench.propose('d');
  assert.deepEqual(
    bench.submitted.map(({ sequence, oldestPending }) => [sequence, oldestPending]),
    [
      [1, 1],
      [2, 1],
      [3, 2],
      [4, 4],
    ],
  );
  assert.deepEqual(bench.outcomes, ['a: done', 'b: done', 'c: done']);
});

test('a result ends its proposal once; results of other members and incarnations end nothing', () => {
  const bench = new Bench();
  bench.propose('a');
  bench.proposals.result({ member: OTHER, incarnation: 7, sequence: 1 }, 'not mine');
  bench.proposals.result({ member: MEMBER, incarnation: 6, sequence: 1 }, 'another incarnation');
  assert.deepEqual(bench.outcomes, []);
  bench.result(1, 'first');
  bench.result(1, 'second');
  assert.deepEqual(bench.outcomes, ['a: first']);
  assert.equal(bench.proposals.pendingCount, 0);
});

test('S2 under a new leader everything pending is submitted again, unchanged and in order; without a leader nothing is', () => {
  const bench = new Bench();
  bench.proposals.leaderChanged(OTHER);
  for (const body of ['a', 'b', 'c']) bench.propose(body);
  bench.result(2, 'done');
  bench.takeSubmitted();
  bench.proposals.leaderChanged(undefined);
  bench.proposals.leaderChanged(undefined);
  assert.deepEqual(bench.takeSubmitted(), []);
  bench.proposals.leaderChanged(MEMBER);
  assert.deepEqual(
    bench.submitted.map(({ sequence, oldestPending, body }) => [sequence, oldestPending, body]),
    [
      [1, 1, 'a'],
      [3, 1, 'c'],
    ],
  );
  bench.takeSubmitted();
  bench.proposals.leaderChanged(MEMBER);
  assert.deepEqual(bench.takeSubmitted(), []);
});

test('a proposal without a result is submitted again after a while, since it may have been lost on the way to the leader', () => {
  const bench = new Bench();
  bench.proposals.leaderChanged(OTHER);
  bench.propose('a');
  bench.tick(5);
  bench.propose('b');
  bench.takeSubmitted();
  bench.tick(4);
  assert.deepEqual(bench.takeSubmitted(), []);
  bench.tick(1);
  assert.deepEqual(bench.takeSubmitted(), ['a']);
  bench.tick(5);
  assert.deepEqual(bench.takeSubmitted(), ['b']);
});

test('a leader does not submit its own proposals again, since they are in its log', () => {
  const bench = new Bench();
  bench.proposals.leaderChanged(MEMBER);
  bench.propose('a');
  bench.takeSubmitted();
  bench.tick(30);
  assert.deepEqual(bench.takeSubmitted(), []);
});

test('C3 a deadline ends a proposal with an unknown outcome, and a late result changes nothing', () => {
  const bench = new Bench();
  bench.propose('slow');
  bench.propose('quick', 3);
  bench.tick(3);
  assert.deepEqual(bench.outcomes, ['quick: timeout']);
  bench.tick(47);
  assert.deepEqual(bench.outcomes, ['quick: timeout', 'slow: timeout']);
  bench.result(1, 'late');
  assert.equal(bench.outcomes.length, 2);
});

test('R19 beyond the limit, or if the replica is full, a proposal is refused at once and gets no sequence', () => {
  const bench = new Bench(2);
  assert.deepEqual([bench.propose('a'), bench.propose('b'), bench.propose('c')], [1, 2, 0]);
  bench.result(1, 'done');
  bench.full = true;
  assert.equal(bench.propose('d'), 0);
  bench.full = false;
  assert.equal(bench.propose('e'), 3);
  assert.deepEqual(bench.outcomes, ['c: tooManyProposals', 'a: done', 'd: tooManyProposals']);
});

test('stop ends everything, including what a callback proposes meanwhile', () => {
  const bench = new Bench();
  bench.proposals.propose(latin1Encode('a'), (failure) => {
    bench.outcomes.push(`a: ${failure}`);
    bench.propose('from the callback');
  });
  bench.propose('b');
  bench.proposals.stop();
  assert.deepEqual(bench.outcomes, ['a: stopped', 'from the callback: stopped', 'b: stopped']);
});

test('refused and timed out proposals count as failed; those that end with the member do not', () => {
  const bench = new Bench(2);
  bench.propose('a');
  bench.propose('b', 10);
  bench.propose('one too many');
  assert.equal(bench.proposals.failedCount, 1);
  bench.result(1, 'done');
  bench.full = true;
  bench.propose('the queue is full');
  assert.equal(bench.proposals.failedCount, 2);
  bench.tick(10);
  assert.equal(bench.proposals.failedCount, 3, 'b had its time');
  bench.full = false;
  bench.propose('c');
  bench.proposals.stop();
  assert.equal(bench.proposals.failedCount, 3);
  assert.deepEqual(bench.outcomes.slice(-2), ['b: timeout', 'c: stopped']);
});

test('W2 a proposal that is held up is not submitted again, and only a moving link puts its end off', () => {
  for (const [delay, lastTick] of [
    ['log', 50],
    ['link', 200],
  ] as const) {
    const bench = new Bench();
    bench.proposals.leaderChanged(OTHER);
    bench.replica.delay = delay;
    bench.propose('a');
    bench.tick(lastTick - 1);
    assert.deepEqual([bench.submitted.length, bench.outcomes], [1, []]);
    bench.tick(1);
    assert.deepEqual(bench.outcomes, ['a: timeout']);
  }
});

test('a proposal that the replica has no room for is tried again at the next tick, and no later one overtakes it', () => {
  const bench = new Bench();
  for (const body of ['a', 'b']) bench.propose(body);
  const { submit } = bench.replica;
  bench.replica.submit = (payload) => decodeEnvelope(payload).sequence !== 1 && submit(payload);
  bench.submitted.length = 0;
  bench.proposals.leaderChanged(OTHER);
  for (let tick = 0; tick < 15; tick++) bench.proposals.tick();
  assert.equal(bench.submitted.length, 0);
  bench.replica.submit = submit;
  bench.proposals.tick();
  assert.deepEqual(
    bench.submitted.map(({ body }) => body),
    ['a', 'b'],
  );
});

test('a proposal ends once, also if the callback of another one stops the member', () => {
  const bench = new Bench();
  bench.proposals.propose(latin1Encode('a'), () => bench.proposals.stop(), 1);
  bench.propose('b', 1);
  bench.proposals.tick();
  assert.deepEqual(bench.outcomes, ['b: stopped']);
});
