/** How the election timeout follows round trips and syncs (W4). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withRoundTrip } from '../../src/core/links.ts';
import type { RoundTrip } from '../../src/core/ports.ts';
import { PatienceGauge } from '../../src/replica/patience-gauge.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { GROUP_ZERO, type MemberId, memberId } from '../../src/vocabulary/numbers.ts';

const [SELF, NEAR, FAR] = ['a', 'b', 'c'].map((letter) => memberId(letter.repeat(16))) as [
  MemberId,
  MemberId,
  MemberId,
];
const membership = simpleMembership({ voters: [SELF, NEAR, FAR], learners: [] });

function gaugeWith(milliseconds: Record<string, number>, backlogged = new Set<MemberId>()) {
  const gauge = new PatienceGauge({
    transport: {
      roundTrip: (peer) => (peer in milliseconds ? withRoundTrip(undefined, milliseconds[peer]!) : undefined),
      isBacklogged: (peer) => backlogged.has(peer),
    },
    group: GROUP_ZERO,
    self: SELF,
    electionTimeoutTicks: 10,
    tickMs: 100,
  });
  const tick = (isWriting = false) => gauge.tick({ membership, isWriting, snapshotFrom: undefined });
  return { gauge, tick, timeout: () => tick()?.electionTimeoutTicks ?? 10 };
}

test('the timeout is five round trips to the nearest quorum or to the leader, within its bounds', () => {
  assert.equal(gaugeWith({ [NEAR]: 1, [FAR]: 600 }).tick(), undefined);
  assert.equal(gaugeWith({ [NEAR]: 400, [FAR]: 600 }).timeout(), 20);
  assert.equal(gaugeWith({ [FAR]: 600 }).timeout(), 30, 'the near member is down');
  assert.equal(gaugeWith({ [NEAR]: 5_000 }).timeout(), 100);
  const { gauge, timeout } = gaugeWith({ [NEAR]: 1, [FAR]: 600 });
  gauge.roleChanged(1, FAR);
  assert.deepEqual([timeout(), gauge.distanceFactor], [30, 3]);
});

test('the timeout stays while all links are down', () => {
  const milliseconds: Record<string, number> = { [NEAR]: 600 };
  const { timeout } = gaugeWith(milliseconds);
  assert.equal(timeout(), 30);
  delete milliseconds[NEAR];
  for (let tick = 0; tick < 10; tick++) assert.equal(timeout(), 30);
});

test('slow syncs raise the timeout but no limit of clients, and a single one is forgotten', () => {
  const { gauge, timeout } = gaugeWith({ [NEAR]: 0 });
  gauge.synced(16 * 1024 * 1024, 2_000);
  assert.equal(timeout(), 10, 'a large write may take long');
  gauge.synced(100, 60_000);
  assert.deepEqual([timeout(), gauge.distanceFactor], [27, 1]);
  for (let tick = 0; tick < 600; tick++) timeout();
  assert.equal(timeout(), 10);
  for (let sync = 0; sync < 20; sync++) gauge.synced(100, 1_000);
  assert.equal(timeout(), 50);
});

test('the time of a sync includes that of a write that hangs', () => {
  const { gauge, tick } = gaugeWith({});
  for (let ticks = 0; ticks < 31; ticks++) tick(true);
  assert.equal(gauge.syncMs, 3_000);
  assert.equal(gauge.electionTimeoutTicks, 10, 'a hanging disk does not excuse itself');
});

test('from the third election without a leader on, each one doubles the timeout', () => {
  const { gauge, timeout } = gaugeWith({});
  const timeouts = [1, 2, 3, 4, 5, 6].map((epoch) => {
    gauge.roleChanged(epoch, undefined);
    return timeout();
  });
  assert.deepEqual(timeouts, [10, 10, 20, 40, 80, 100]);
  gauge.roleChanged(6, NEAR);
  assert.equal(timeout(), 10);
});

test('only a backlog on the way to the leader holds up requests, until a timeout after its end', () => {
  const backlogged = new Set([FAR]);
  const { gauge, tick } = gaugeWith({}, backlogged);
  gauge.roleChanged(1, NEAR);
  assert.deepEqual([tick()?.backlogged, gauge.isBacklogged], [[FAR], false]);
  gauge.roleChanged(2, FAR);
  tick();
  backlogged.clear();
  for (let ticks = 0; ticks < 10; ticks++, tick()) assert.equal(gauge.isBacklogged, true);
  assert.equal(gauge.isBacklogged, false);
});

test('a peer that stalled once raises the estimate for only a few measurements', () => {
  let estimate: RoundTrip = withRoundTrip(withRoundTrip(undefined, 1), 1_000);
  for (let measured = 0; measured < 2; measured++) estimate = withRoundTrip(estimate, 1);
  assert.ok(5 * (estimate.smoothedMs + estimate.variationMs) < 1_000);
});

test('a round trip that changes is noticed although members and roles stay the same', () => {
  const milliseconds = { [NEAR]: 1 };
  const { timeout } = gaugeWith(milliseconds);
  assert.equal(timeout(), 10);
  milliseconds[NEAR] = 400;
  assert.equal(Array.from({ length: 10 }, timeout).at(-1), 20);
});

test('one fast sync shows that a disk has recovered', () => {
  const { gauge } = gaugeWith({});
  for (const milliseconds of [900, 900, 2]) gauge.synced(100, milliseconds);
  assert.equal(gauge.syncMs, 2);
});

test('changes of role within one epoch are no failed elections', () => {
  const { gauge, timeout } = gaugeWith({});
  for (let change = 0; change < 9; change++) gauge.roleChanged(1, undefined);
  assert.equal(timeout(), 10);
});

test('an observer measures the way to its parent', () => {
  const { gauge } = gaugeWith({ [NEAR]: 1, [FAR]: 400 }, new Set([FAR]));
  const source = { parent: FAR, path: [], ageMs: 0, timeoutMs: 0 };
  assert.partialDeepStrictEqual(
    gauge.tick({ membership, isWriting: false, snapshotFrom: undefined, source }),
    {
      electionTimeoutTicks: 20,
      backlogged: [FAR],
    },
  );
});

test("W2 the core hears that a snapshot advances, and of a backlog on its sender's lane", () => {
  const facts = { membership, isWriting: false, snapshotFrom: NEAR };
  assert.equal(gaugeWith({}).gauge.tick({ ...facts, snapshotAdvances: true })?.snapshotAdvances, true);
  const transport = {
    isBacklogged: (_peer: MemberId, _group?: number, lane?: string) => lane === 'snapshot',
  };
  const gauge = new PatienceGauge({
    transport,
    group: GROUP_ZERO,
    self: SELF,
    electionTimeoutTicks: 10,
    tickMs: 100,
  });
  assert.deepEqual(gauge.tick(facts)?.backlogged, [NEAR]);
});
