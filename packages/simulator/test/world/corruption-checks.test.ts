/** The corruption checks find no difference between healthy members, in worlds full of faults (K1, K5, K6). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paxosUnderTest } from '../../src/checkers/paxos/paxos-under-test.ts';
import { raftUnderTest } from '../../src/checkers/raft/raft-under-test.ts';
import { World } from '../../src/run/world.ts';
import { byEffort } from '../effort.ts';

const SEEDS = byEffort({ short: 4, long: 40 });
const CHECKS = { periodMs: 700, compactionPeriodMs: 900 };

for (const protocol of [raftUnderTest, paxosUnderTest])
  test(`S1 ${protocol.name}: corruption checks raise no false alarm in the worlds of seeds 1 to ${SEEDS}`, () => {
    let comparisons = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const world = new World({ seed, protocol, members: 3, sizes: { corruptionChecks: CHECKS } });
      try {
        world.run();
      } catch (error) {
        throw new Error(`the ${protocol.name} world of seed ${seed} fails with corruption checks`, {
          cause: error,
        });
      }
      for (const member of world.members) comparisons += member.comparisons;
    }
    assert.ok(comparisons > 5 * SEEDS, `${comparisons} comparisons`);
  });
