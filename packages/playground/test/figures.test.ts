/** The documents have the figures of "Raft or Paxos?", and the figures support its advice. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readFigures } from '../site/read-figures.ts';

test('every chart has rows', () => {
  for (const [name, rows] of Object.entries(readFigures())) assert.ok(rows.length >= 2, name);
});

test('the advice agrees with the figures', () => {
  const { latency, idle, failover, membership, partitions } = readFigures();
  for (const { label, raft, paxos } of latency) assert.equal(raft, paxos, label);
  for (const { label, raft, paxos } of [...idle, ...failover, ...membership]) assert.ok(raft < paxos, label);
  assert.ok(partitions.some(({ raft, paxos }) => paxos < raft));
  assert.ok(partitions.some(({ raft, paxos }) => paxos > raft));
});
