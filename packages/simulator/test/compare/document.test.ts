/** The figures in docs/operate/raft-or-paxos.md are current. Only the quick ones are measured here; document.ts measures all. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MEASUREMENTS } from '../../src/compare/catalogue.ts';
import { documentedTables, measuredTable } from './document.ts';

/** Measurements that take well under a second. */
const QUICK = ['idle', 'latency'];

test('docs/operate/raft-or-paxos.md shows every measurement', () => {
  assert.deepEqual([...documentedTables().keys()].sort(), [...MEASUREMENTS.keys()].sort());
});

for (const name of QUICK)
  test(`docs/operate/raft-or-paxos.md shows the current figures of ${name}`, () => {
    assert.equal(
      documentedTables().get(name),
      measuredTable(name),
      'measure again: node packages/simulator/test/compare/document.ts --write',
    );
  });
