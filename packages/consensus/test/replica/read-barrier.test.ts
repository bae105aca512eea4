/** How batches of reads are counted: at most once as failed and once as slow. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { READ_ELECTION_TIMEOUTS_MAX, WAITING_READS_MAX } from '../../src/replica/limits.ts';
import { ReadBarrier } from '../../src/replica/read-barrier.ts';

const ELECTION_TICKS = 10;

function barrierUnderTest() {
  const barrier = new ReadBarrier({ electionTimeoutTicks: ELECTION_TICKS, isBacklogged: false });
  const tokens: number[] = [];
  const outcomes: string[] = [];
  const read = (): void => barrier.add((failure) => void outcomes.push(failure ?? 'readable'));
  const ask = (): number => {
    barrier.ask((token) => tokens.push(token));
    return tokens.at(-1)!;
  };
  return { barrier, outcomes, read, ask };
}

test('a batch that fails twice counts once, and its reads are answered in the end', () => {
  const { barrier, outcomes, read, ask } = barrierUnderTest();
  read();
  read();
  barrier.failed([ask()]);
  barrier.failed([ask()]);
  assert.deepEqual(barrier.counts, { readRoundsFailed: 1, readRoundsSlow: 0 });
  barrier.readable([ask()], 5, 5);
  assert.deepEqual(outcomes, ['readable', 'readable']);
  read();
  barrier.readable([ask()], 5, 5);
  assert.deepEqual(barrier.counts, { readRoundsFailed: 1, readRoundsSlow: 0 });
});

test('a batch without an answer for an election timeout counts as slow once, whether or not it times out', () => {
  const { barrier, outcomes, read, ask } = barrierUnderTest();
  read();
  ask();
  for (let i = 0; i < ELECTION_TICKS; i++) barrier.tick(true);
  assert.equal(barrier.counts.readRoundsSlow, 0);
  barrier.tick(true);
  assert.equal(barrier.counts.readRoundsSlow, 1);
  for (let i = 0; i < READ_ELECTION_TIMEOUTS_MAX * ELECTION_TICKS; i++) barrier.tick(true);
  assert.deepEqual(outcomes, ['timeout']);
  assert.deepEqual(barrier.counts, { readRoundsFailed: 0, readRoundsSlow: 1 });
});

test('a batch whose index is never applied counts as slow; one that ends with the member does not', () => {
  const { barrier, outcomes, read, ask } = barrierUnderTest();
  read();
  barrier.readable([ask()], 9, 5);
  for (let i = 0; i <= READ_ELECTION_TIMEOUTS_MAX * ELECTION_TICKS; i++) barrier.tick(true);
  assert.deepEqual(outcomes, ['timeout']);
  assert.equal(barrier.counts.readRoundsSlow, 1);
  read();
  barrier.stop();
  assert.deepEqual(outcomes, ['timeout', 'stopped']);
  assert.deepEqual(barrier.counts, { readRoundsFailed: 0, readRoundsSlow: 1 });
});

test('a late failure of an earlier request is ignored, and an answered batch never counts as slow', () => {
  const { barrier, outcomes, read, ask } = barrierUnderTest();
  read();
  const first = ask();
  barrier.failed([first]);
  const second = ask();
  barrier.failed([first]);
  barrier.readable([second], 5, 5);
  for (let tick = 0; tick < 10 * READ_ELECTION_TIMEOUTS_MAX * ELECTION_TICKS; tick++) barrier.tick(true);
  assert.deepEqual([outcomes, barrier.counts], [['readable'], { readRoundsFailed: 1, readRoundsSlow: 0 }]);
});

test('R19 reads are refused while too many wait', () => {
  const { outcomes, read } = barrierUnderTest();
  for (let count = 0; count < WAITING_READS_MAX + 2; count++) read();
  assert.equal(outcomes[0], 'tooManyReads');
});
