/** The verdicts and exit codes of `npm run explore`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

const MAIN = `${import.meta.dirname}/../../explore/main.ts`;

for (const [words, exitCode, output] of [
  ['raft/stale-reads', 0, /exhausted\..*cut off {2}\d+ steps by the cap on readRound.*1 passed, 0 failed/s],
  ['raft/elections --memory 1', 1, /UNFINISHED\..*Raise --memory.*0 passed, 1 failed/s],
  ['--mutant own-value-first', 1, /BROKEN\..*Broken: R8, P8: b1 is committed.*#\/run\?/s],
  ['--mutants two-voters', 0, /half-for-a-majority: found at step 3.*2 passed/s],
  ['raft/figure-8 figure-9', 2, /no scenario has “figure-9”/],
] as const)
  test(`explore ${words} exits with ${exitCode}`, () => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...words.split(' ')], {
      encoding: 'utf8',
    });
    assert.match(stdout + stderr, output);
    assert.equal(status, exitCode);
  });
