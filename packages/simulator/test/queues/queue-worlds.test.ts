/** Queues under faults, and planted bugs for each promise (docs/internals/spec/queues.md). `SEEDS=500` runs more worlds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paxosUnderTest, raftUnderTest } from '@synod/simulator';
import { RuleBroken } from '../../src/model/rule-broken.ts';
import { QUEUE_MUTANTS } from '../../src/mutants/queue-mutants.ts';
import { runQueueWorld } from '../../src/run/queue-world.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 3);
/** How many seeds may pass before one shows a planted bug. */
const HUNT_SEEDS = 200;

for (const protocol of [raftUnderTest, paxosUnderTest])
  test(`U1 to U6 hold under faults, on ${protocol.name}`, () => {
    const happened = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++)
      assert.doesNotThrow(() => {
        for (const [name, count] of Object.entries(runQueueWorld(seed, protocol).tally))
          if (count > 0) happened.add(name);
      }, `seed ${seed}`);
    assert.deepEqual([...happened].sort(), [
      'deadLetters',
      'done',
      'givenBack',
      'redelivered',
      'repeatedTakes',
      'resent',
    ]);
  });

for (const mutant of QUEUE_MUTANTS)
  test(`${mutant.rule} finds the bug: ${mutant.what}`, (context) => {
    for (let seed = 1; seed <= HUNT_SEEDS; seed++)
      try {
        runQueueWorld(seed, raftUnderTest, mutant);
      } catch (error) {
        if (!(error instanceof RuleBroken)) throw error;
        if (error.rule === mutant.rule) return context.diagnostic(`seed ${seed}: ${error.message}`);
      }
    assert.fail(`none of ${HUNT_SEEDS} seeds shows it`);
  });
