/** Every world keeps its rules on seeds that no test pins. `npm test` derives SYNOD_TEST_SEED from the commit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paxosUnderTest, raftUnderTest, WORLD_NAMES, type WorldName } from '@synod/simulator';
import { checkSeed, type WorldSize } from '../world-tests.ts';

/** A seed that draws a large cluster takes several times as long in these worlds. */
const SIZES: Partial<Record<WorldName, WorldSize>> = {
  files: { members: 3 },
  observers: { members: 3, observers: 3 },
  operations: { members: 3, observers: 0 },
  placement: { members: 4 },
  queues: { members: 3 },
};

const first = Number(process.env['SYNOD_TEST_SEED'] ?? 0);
assert.ok(Number.isSafeInteger(first) && first >= 0, 'SYNOD_TEST_SEED must be a whole number');

// A seed draws the length of a run. If the worlds shared their seeds, all of them would be slow on the same commit.
const cases = WORLD_NAMES.flatMap((name) =>
  [raftUnderTest, paxosUnderTest].map((protocol) => ({ name, protocol })),
);
for (const [at, { name, protocol }] of cases.entries())
  test(`the world ${name} keeps its rules on ${protocol.name}, with seed ${first + at}`, async () => {
    await checkSeed(name, first + at, protocol, SIZES[name]);
  });
