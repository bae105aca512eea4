/** `synod sim --world`: the choice of worlds, their planted bugs, and the replay of a failure. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { WORLD_NAMES, WORLDS } from '@synod/simulator';
import { readSimOptions, type SimOptions } from '../../../src/cli/sim/options.ts';

const SYNOD = fileURLToPath(new URL('../../../src/synod.js', import.meta.url));

const sim = (words: string) =>
  spawnSync(process.execPath, [SYNOD, 'sim', ...words.split(' ')], { encoding: 'utf8' });
const plan = (options: Partial<SimOptions>) =>
  readSimOptions({ protocol: 'raft', faults: 'swarm', ...options });
const jsonLines = (text: string) =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));

test('a planted bug brings its world, and options that a world cannot follow are refused', () => {
  assert.equal(plan({ mutant: 'lease-leaves-a-key' }).worlds, undefined);
  assert.deepEqual(plan({ mutant: 'give-back-deletes' }).worlds, ['queues']);
  for (const [options, problem] of [
    [{ world: 'queue' }, /Did you mean queues/],
    [{ world: 'files', mutant: 'give-back-deletes' }, /give --world queues/],
    [{ world: 'files', members: '2' }, /needs --members 3 or more/],
    [{ world: 'locks', faults: 'wipe' }, /has none of these --faults/],
    [{ world: 'all', seed: '1', keep: '1' }, /give one world/],
    [{ world: 'keys', compare: true }, /worlds of its own/],
  ] as const)
    assert.throws(() => plan(options), problem);
});

test('--world all runs every world', () => {
  const { status, stdout } = sim('--world all --faults none --seed 1 --protocol paxos --json');
  assert.equal(status, 0, stdout);
  const runs = jsonLines(stdout).filter(({ summary }) => summary === undefined);
  assert.deepEqual(
    runs.map(({ world }) => world),
    WORLD_NAMES,
  );
  for (const { world, operations } of runs) assert.ok(operations > 0, world);
});

test('the printed command replays the failure of a world', () => {
  const failing = sim('--seed 1 --faults crash --mutant ttl-counts-half');
  assert.equal(failing.status, 1);
  const words =
    /npm run sim -- (--world consul .*)\nTo read .*\n$/.exec(failing.stdout)?.[1] ??
    assert.fail(failing.stdout);
  const { failure } = jsonLines(sim(`${words} --json`).stdout)[0];
  assert.ok(failing.stdout.includes(failure.message), failure.message);
});

test('--mutants hunts the bugs of the chosen world', () => {
  const hunts = jsonLines(sim('--mutants --world locks --seed 1 --json').stdout);
  assert.deepEqual(
    hunts.map(({ mutant }) => mutant),
    WORLDS.locks.mutants.map(({ name }) => name),
  );
  assert.ok(hunts.some(({ found }) => found !== undefined));
});
