/**
 * A seed gives the same trace on every run, independent of the engine's hash seeds, optimisations and memory. Because the
 * hashes are pinned, it is also the same on every version of Node.
 */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { byEffort } from '../effort.ts';
import { PINNED_FILE } from './trace-hashes.ts';

const SCRIPT = fileURLToPath(new URL('./trace-hashes.ts', import.meta.url));

const PERTURBATIONS: readonly (readonly string[])[] = [
  [],
  ['--hash-seed=1', '--random-seed=1'],
  ['--hash-seed=987654321', '--max-semi-space-size=1', '--no-opt'],
];

for (const flags of byEffort({ short: PERTURBATIONS.slice(1, 2), long: PERTURBATIONS }))
  test(`S1 a seed gives the pinned trace hash with ${flags.join(' ') || 'no flags'}`, async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, SCRIPT]);
    assert.equal(
      stdout,
      readFileSync(PINNED_FILE, 'utf8'),
      'if your change is meant to change the worlds: node packages/simulator/test/world/trace-hashes.ts --write',
    );
  });
