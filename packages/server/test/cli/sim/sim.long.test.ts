/** The options of `synod sim` that search for a long time. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { MAIN_FILE } from '../synod-process.ts';

const synod = (...words: string[]) =>
  spawnSync(process.execPath, [MAIN_FILE, ...words], { encoding: 'utf8' });

test('--protocol both prints totals for each protocol, and --jobs does not change them', () => {
  const one = synod('sim', '--protocol', 'both', '--seeds', '2..3');
  assert.equal(one.status, 0, one.stdout + one.stderr);
  assert.match(
    one.stdout,
    /^raft {3}2 seeds, .*\npaxos {2}2 seeds, .*\nboth {3}\d+ answers compared .*no failures\ntrace hash \w{16}\n$/,
  );
  const timeless = (output: string): string => output.replace(/\d+ times real time/, '');
  const two = synod('sim', '--protocol', 'both', '--seeds', '2..3', '--jobs', '2');
  assert.equal(timeless(two.stdout), timeless(one.stdout));

  const failing = synod('sim', '--protocol', 'both', '--seeds', '1..9', '--mutant', 'lease-leaves-a-key');
  assert.equal(failing.status, 1);
  assert.match(failing.stdout, /Seed \d+ broke \w+ on paxos after/);
  assert.match(
    failing.stdout,
    /npm run sim -- --protocol both --seed \d+ --mutant lease-leaves-a-key\n[\s\S]*Of \d+ faults \d+ are needed/,
  );
});

test('--connectivity plays every partial partition and prints text or JSON', () => {
  const text = synod('sim', '--connectivity', '--members', '3');
  assert.equal(text.status, 0, text.stderr);
  assert.match(text.stdout, /^raft, directed graphs on three members: 333 cases, .* 0 late\n$/);
  const json = synod('sim', '--connectivity', '--members', '3', '--protocol', 'paxos', '--json');
  const report = JSON.parse(json.stdout) as { protocol: string; cases: number; late: unknown[] };
  assert.deepEqual([report.protocol, report.cases, report.late], ['paxos', 333, []]);
});
