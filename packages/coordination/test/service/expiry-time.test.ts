/** V11: nothing expires because the cluster was busy while its renewal waited. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExpiryTime } from '../../src/service/expiry-time.ts';

function leader() {
  const world = { nowMs: 0, commitIndex: 0, appliedIndex: 0, hasQuorum: true, role: 'leader' };
  const rounds: (() => void)[] = [];
  const time = new ExpiryTime({
    replica: { read: (done) => rounds.push(() => done(undefined)), status: () => world as never },
    machine: {
      atRest: (job) => job(),
      get appliedIndex() {
        return world.appliedIndex as never;
      },
    },
    nowMs: () => world.nowMs,
    stallMs: 300,
  });
  /** @returns how far the time is behind afterwards */
  const ticks = (count: number, everyMs = 100): number => {
    for (let left = count; left > 0; left--) {
      if (world.hasQuorum && world.appliedIndex === world.commitIndex)
        for (const end of rounds.splice(0)) end();
      const before = time.untilMs;
      world.nowMs += everyMs;
      time.tick();
      assert.ok(before <= time.untilMs && time.untilMs <= world.nowMs);
    }
    return world.nowMs - time.untilMs;
  };
  return { world, time, rounds, ticks };
}

test('a calm leader is not behind, and asks for no quorum round', () => {
  const { world, time, rounds, ticks } = leader();
  time.read(() => {});
  world.appliedIndex = world.commitIndex = 5;
  assert.deepEqual([ticks(20), rounds.length], [0, 0]);
});

test('it stands still during a long entry, and as long again for the other members', () => {
  const { world, ticks } = leader();
  world.commitIndex = 1;
  assert.equal(ticks(31), 3_000);
  world.appliedIndex = 1;
  assert.equal(ticks(29), 5_900);
  assert.equal(ticks(4), 0);
});

test('it stands still after a stall of the member', () => {
  const { ticks } = leader();
  assert.equal(ticks(1, 3_000), 3_000);
  assert.equal(ticks(29), 5_900);
  assert.equal(ticks(4), 0);
});

test('a stall counts in full also if it comes at the end of an earlier delay', () => {
  const { ticks } = leader();
  ticks(1, 400);
  ticks(3);
  ticks(1, 3_000);
  assert.ok(ticks(25) >= 5_500);
  assert.equal(ticks(12), 0);
});

test('it stands still while a renewal waits for its quorum round', () => {
  const { world, time, ticks } = leader();
  world.hasQuorum = false;
  time.read(() => {});
  assert.equal(ticks(21), 2_000);
  world.role = 'follower';
  assert.equal(ticks(1), 0);
});

test('a member that is always busy still lets things expire', () => {
  const { ticks } = leader();
  for (let round = 0; round < 100; round++) assert.ok(ticks(1, 500) <= 3_000);
});
