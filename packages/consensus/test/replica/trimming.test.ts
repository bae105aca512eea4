/** When the state is persisted, and how far the log is trimmed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import {
  shouldPersist,
  type TrimmingFacts,
  type TrimmingOptions,
  trimTarget,
} from '../../src/replica/trimming.ts';
import { Cluster, ELECTION_TIMEOUT_TICKS, TICK_MS } from './cluster-harness.ts';

const OPTIONS: TrimmingOptions = { snapshotCount: 100, catchUpEntries: 20, logBytesMax: 10_000 };

const facts = (changed: Partial<TrimmingFacts>): TrimmingFacts => ({
  appliedIndex: 0,
  lastIndex: 0,
  trimmedIndex: 0,
  logBytes: 0,
  journalBytes: 0,
  ...changed,
});

test('the state is persisted after a number of entries', () => {
  assert.equal(shouldPersist(facts({ appliedIndex: 99, lastIndex: 99 }), 0, OPTIONS), false);
  assert.equal(shouldPersist(facts({ appliedIndex: 100, lastIndex: 100 }), 0, OPTIONS), true);
  assert.equal(shouldPersist(facts({ appliedIndex: 150, lastIndex: 150 }), 100, OPTIONS), false);
});

test('a log that takes too much memory is trimmed earlier, if that frees any', () => {
  const large = facts({ appliedIndex: 50, lastIndex: 50, logBytes: 20_000 });
  assert.equal(shouldPersist(large, 0, OPTIONS), true);
  assert.equal(shouldPersist(large, 0, OPTIONS, 0), false, 'a receiver of a snapshot needs all of it');
  const unapplied = facts({ appliedIndex: 1, lastIndex: 1_000, logBytes: 20_000 });
  assert.equal(shouldPersist(unapplied, 0, OPTIONS), false);
});

test('a number of entries is kept, but of large ones at most half the byte limit', () => {
  const small = facts({ appliedIndex: 200, lastIndex: 200, logBytes: 2_000 });
  assert.equal(trimTarget(small, 200, undefined, OPTIONS), 180);
  const large = facts({ appliedIndex: 200, lastIndex: 200, logBytes: 200 * 1_000 });
  assert.equal(trimTarget(large, 200, undefined, OPTIONS), 195);
});

test('the log after a snapshot that is being sent is kept, unless it grows beyond the limit', () => {
  const kept = facts({ appliedIndex: 500, lastIndex: 500, logBytes: 5_000 });
  assert.equal(trimTarget(kept, 500, 130, OPTIONS), 130);
  const huge = facts({ appliedIndex: 500, lastIndex: 500, logBytes: 50_000 });
  assert(trimTarget(huge, 500, 130, OPTIONS) > 130);
});

test('R9 the trim is never above the durable state or the applied index', () => {
  const amount = fc.nat(1_000_000);
  fc.assert(
    fc.property(
      amount,
      amount,
      amount,
      amount,
      fc.option(amount, { nil: undefined }),
      (a, b, durable, bytes, needed) => {
        const appliedIndex = Math.min(a, b);
        const target = trimTarget(
          facts({ appliedIndex, lastIndex: Math.max(a, b), logBytes: bytes }),
          durable,
          needed,
          OPTIONS,
        );
        assert(target <= durable && target <= appliedIndex);
      },
    ),
    { seed: 1, numRuns: 500 },
  );
});

for (const protocol of ['raft', 'paxos'] as const)
  test(`${protocol}: the log is kept for a laggard that runs, up to the limit`, () => {
    const trimming = { snapshotCount: 5, catchUpEntries: 2, logBytesMax: 2_000, laggardLogBytesMax: 50_000 };
    const cluster = new Cluster({ protocol, trimming });
    const leader = cluster.elect();
    const laggard = cluster.followers()[0]!;
    const trimmedAfter = (kilobytes: number): number => {
      for (let count = 0; count < kilobytes; count++) {
        cluster.propose(leader, '.'.repeat(1_000));
        cluster.tick();
      }
      return leader.replica!.status().trimmedIndex;
    };
    cluster.crash(laggard);
    const trimmed = trimmedAfter(2 * ELECTION_TIMEOUT_TICKS);
    assert.ok(trimmed > 0);
    // It hears heartbeats, and gets no data.
    cluster.loses = (_from, to, _lane, bytes) => to === laggard && bytes.length > 500;
    cluster.start(laggard);
    cluster.tick();
    assert.equal(trimmedAfter(30), trimmed);
    assert.ok(trimmedAfter(30) > trimmed);
  });

test('a small log waits for the pause between two persists, and a larger one does not', (context) => {
  const trimming = {
    snapshotCount: 5,
    catchUpEntries: 2,
    logBytesMax: 40_000,
    persistPauseMs: 100 * TICK_MS,
  };
  const cluster = new Cluster({ protocol: 'raft', trimming });
  const leader = cluster.elect();
  const { mock } = context.mock.method(leader.machine, 'persist');
  const persistsAfter = (count: number, bytes: number): number => {
    for (; count > 0; count--) {
      cluster.propose(leader, '.'.repeat(bytes));
      cluster.tick();
    }
    return mock.callCount();
  };
  assert.equal(persistsAfter(30, 1), 1);
  cluster.tick(100);
  assert.equal(persistsAfter(30, 1), 2);
  assert.equal(persistsAfter(1, 10_000), 3);
});
