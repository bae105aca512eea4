/**
 * Reads that a follower forwarded: requested again when the answer is late, and completed by an answer to either
 * request.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ForwardedReads } from '../../src/reads/forwarded-reads.ts';

/** With a heartbeat every tick, the follower asks again after two ticks. */
const RETRY_TICKS = 2;
const LIFE = 1;

test('R12 R21 an answer that takes longer than the retry interval still counts', () => {
  const reads = new ForwardedReads(LIFE);
  // Every answer takes three ticks, but the follower asks again after two.
  const first = reads.ask([7]);
  assert.deepEqual(reads.tick(RETRY_TICKS), []);
  assert.deepEqual(reads.tick(RETRY_TICKS), [7]);
  const second = reads.ask([7]);
  assert.deepEqual(reads.tick(RETRY_TICKS), []);
  assert.deepEqual(reads.answered(first), [7]);
  // It ends once.
  assert.deepEqual(reads.answered(second), []);
});

test('R19 a read that was requested again is not repeated under its old number, and is forgotten in the end', () => {
  const reads = new ForwardedReads(LIFE);
  const first = reads.ask([7]);
  let asked = 0;
  for (let tick = 0; tick < 1_000; tick++) asked += reads.tick(RETRY_TICKS).length;
  assert.equal(asked, 1);
  assert.deepEqual(reads.answered(first), []);
});

test('R12 a change of leader fails each token once', () => {
  const reads = new ForwardedReads(LIFE);
  reads.ask([7]);
  for (let tick = 0; tick < 2; tick++) reads.tick(RETRY_TICKS);
  reads.ask([7]);
  assert.deepEqual(reads.clear(), [7]);
});
