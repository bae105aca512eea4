/** The file store under faults, and a planted bug for each of its rules. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FILE_MUTANTS } from '../../src/files/file-mutants.ts';
import { fileWorld } from './seeded-world.ts';

/** Seeds that show the rarer bugs soon. If the worlds change, the search just takes longer. */
const FIRST_SEEDS: Readonly<Record<string, number>> = { F6: 4 };
const SEEDS_MAX = 60;

test('F1 to F15 hold with both protocols', async () => {
  let writes = 0;
  for (const seed of [1, 2]) {
    const world = fileWorld(seed);
    await world.run();
    writes += world.checker.names.written.size;
  }
  assert.ok(writes > 20, `only ${writes} writes took effect`);
});

test('the seed determines the world', async () => {
  const outcome = async () => {
    const world = fileWorld(1, FILE_MUTANTS[1]);
    return [await world.run().catch(String), world.world.queue.count, world.world.trace.digest()];
  };
  assert.deepEqual(await outcome(), await outcome());
});

for (const mutant of FILE_MUTANTS)
  test(`${mutant.of} finds the bug: ${mutant.what}`, async (t) => {
    const first = FIRST_SEEDS[mutant.of] ?? 1;
    for (let seed = first; seed < first + SEEDS_MAX; seed++) {
      const failure = await fileWorld(seed, mutant)
        .run()
        .catch((error) => error);
      if (failure?.rule === mutant.of) return t.diagnostic(`seed ${seed}`);
    }
    assert.fail(`not found in ${SEEDS_MAX} worlds`);
  });
