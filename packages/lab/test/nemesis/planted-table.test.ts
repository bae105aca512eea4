/** docs/internals/spec/nemesis.md gives a reason for every planted bug of the simulator that `--plant` does not take. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { FILE_MUTANTS } from '@synod/simulator/files/file-mutants.ts';
import { QUEUE_MUTANTS } from '@synod/simulator/mutants/queue-mutants.ts';
import { faultsNamed } from '../../nemesis/faults/catalogue.ts';
import { HUNT_BY_BUG, huntFor } from '../../nemesis/planted/hunts.ts';
import { MEMBER_BUGS } from '../../nemesis/planted/member-bugs.ts';
import { NAMED_MUTANTS } from '../../nemesis/planted/mutants.ts';

const page = readFileSync(new URL('../../../../docs/internals/spec/nemesis.md', import.meta.url), 'utf8');
const beyond = page.slice(page.indexOf('### Beyond the nemesis'));
const hunted = [...HUNT_BY_BUG.keys()];
const namesIn = (text: string): string[] =>
  [...text.matchAll(/`([a-z][a-z0-9-]+)`/g)].map((match) => match[1]!).sort();

test('every planted bug has faults to hunt it with, or a reason in the table', () => {
  assert.deepEqual([...hunted, ...namesIn(beyond)].sort(), NAMED_MUTANTS.map(({ name }) => name).sort());
  assert.ok(beyond.includes(`the ${FILE_MUTANTS.length} bugs of the file store`));
  assert.ok(beyond.includes(`the ${QUEUE_MUTANTS.length} bugs of queues`));
});

test('--plant knows faults for every bug that is not beyond the nemesis', () => {
  for (const name of ['nothing', ...hunted]) faultsNamed(huntFor(name).faults!);
  for (const name of namesIn(beyond)) assert.throws(() => huntFor(name), /is beyond the nemesis/);
  assert.throws(() => huntFor('misspelt'), /no planted bug/);
});

test('the page lists every bug for --everything, and each finds the class that it patches', () => {
  for (const name of Object.keys(MEMBER_BUGS)) {
    assert.ok(page.includes(`\`${name}\``), name);
    faultsNamed(huntFor(name).faults!);
  }
  const plantAll = `import { MEMBER_BUGS } from '${import.meta.resolve('../../nemesis/planted/member-bugs.ts')}';
    for (const bug of Object.values(MEMBER_BUGS)) await bug.plant();`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', plantAll]);
  assert.equal(status, 0, `${stderr}`);
});

test('the hook that plants bugs finds the module that it replaces', () => {
  const { status, stderr } = spawnSync(process.execPath, [...huntFor('nothing').nodeArguments!, '--eval=0']);
  assert.equal(status, 0, `${stderr}`);
});
