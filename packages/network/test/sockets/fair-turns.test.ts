/** How many requests a connection gets in a turn, alone and beside others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CROWDED_TURN_REQUESTS,
  FairTurns,
  GREEDY_TURN_REQUESTS,
  LINE_TURN_REQUESTS,
  REMEMBERED_MS,
  TURN_REQUESTS_MAX,
  TurnShare,
} from '../../src/sockets/fair-turns.ts';

const FLOOD = Number.POSITIVE_INFINITY;

/** Returns a function that runs one turn: it takes the requests that two connections have, and returns how many were read. */
function twoConnections(): (waiting: readonly number[], turnMs?: number) => number[] {
  let nowMs = 0;
  const deferred: (() => void)[] = [];
  const turns = new FairTurns({ nowMs: () => nowMs, defer: (job) => deferred.push(job) });
  const shares = [new TurnShare(() => {}), new TurnShare(() => {})];
  return (waiting, turnMs = 0.1) => {
    const read = shares.map((share, at) => {
      while (!share.isUsedUp && share.requests < waiting[at]!) turns.spend(share);
      return share.requests;
    });
    nowMs += turnMs;
    for (const job of deferred.splice(0)) job();
    return read;
  };
}

test('a connection that is alone keeps full turns', () => {
  const turn = twoConnections();
  turn([1, 0]);
  turn([FLOOD, 0]);
  assert.deepEqual(turn([FLOOD, 0]), [TURN_REQUESTS_MAX, 0]);
});

test('a greedy connection gets short turns until the other one has been silent for a while', () => {
  const turn = twoConnections();
  turn([FLOOD, 1]);
  assert.deepEqual(turn([FLOOD, 400]), [GREEDY_TURN_REQUESTS, 400]);
  for (let ms = 1; ms < REMEMBERED_MS; ms++) assert.equal(turn([FLOOD, 0], 1)[0], GREEDY_TURN_REQUESTS);
  turn([FLOOD, 0], 2);
  assert.equal(turn([FLOOD, 0])[0], TURN_REQUESTS_MAX);
});

test('long turns do not starve a greedy connection', () => {
  const turn = twoConnections();
  turn([FLOOD, 1], 20);
  assert.deepEqual(turn([FLOOD, 1]), [200, 1]);
});

test('a connection gets full turns again after its burst', () => {
  const turn = twoConnections();
  turn([FLOOD, 1]);
  turn([1, 1], 2 * REMEMBERED_MS);
  assert.deepEqual(turn([400, 1]), [400, 1]);
});

test('connections that were crowded out go on in their order, over several turns', () => {
  const deferred: (() => void)[] = [];
  const turns = new FairTurns({ nowMs: () => 0, defer: (job) => deferred.push(job) });
  const renewed: number[] = [];
  for (let at = -CROWDED_TURN_REQUESTS; at < 3 * LINE_TURN_REQUESTS; at++) {
    const share = new TurnShare(() => {
      renewed.push(at);
      turns.spend(share);
    });
    turns.spend(share);
  }
  for (const turn of [1, 2, 3]) {
    deferred.shift()!();
    assert.deepEqual(renewed, [...Array(turn * LINE_TURN_REQUESTS).keys()]);
  }
});
