/** The test of each rule in docs/internals/spec/postgres.md finds the bugs that break that rule. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { POSTGRES_BUGS } from '../../interop/postgres/plant.ts';

const PLANT = import.meta.resolve('../../interop/postgres/plant.ts');
const TESTS = join(import.meta.dirname, '../../../server/test/capabilities/postgres');

for (const [number, bug] of POSTGRES_BUGS.entries())
  test(`planted: ${bug.name}`, () => {
    const [rule] = bug.name.split(' ');
    const { stdout, stderr } = spawnSync(
      process.execPath,
      [`--import=${PLANT}?${number}`, '--test-reporter=tap', join(TESTS, `${bug.test}.test.ts`)],
      { encoding: 'utf8', env: { ...process.env, NODE_TEST_CONTEXT: undefined } },
    );
    assert.match(stdout + stderr, new RegExp(`^not ok .* ${rule} `, 'm'));
  });
