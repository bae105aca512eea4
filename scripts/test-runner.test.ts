/** `npm test` selects the right files, and notices every way in which a file can fail. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import type { FileResult, ProcessOptions } from './test-process.ts';
import { protocolOf, selectedFiles, testProcesses } from './test-selection.ts';
import { kindOf, NAMED_FILES, ROOT, testFiles } from './test-tiers.ts';

const directory = mkdtempSync(join(tmpdir(), 'synod-runner-'));
after(() => rmSync(directory, { recursive: true }));

/** Runs one process with a file for each of `bodies`. Node refuses to run test files from within a test. */
async function resultsOf(
  bodies: readonly string[],
  options: Partial<ProcessOptions> = {},
): Promise<FileResult[]> {
  const folder = mkdtempSync(join(directory, 'case-'));
  const files = bodies.map((body, i) => {
    const file = join(folder, `${i}.mjs`);
    writeFileSync(file, `import { after, beforeEach, describe, test } from 'node:test';\n${body}`);
    return file;
  });
  const caller = join(folder, 'caller.mjs');
  writeFileSync(
    caller,
    `import { runTestFiles } from ${JSON.stringify(import.meta.resolve('./test-process.ts'))};
    console.log(JSON.stringify(await Array.fromAsync(runTestFiles(...${JSON.stringify([files, { silenceMsMax: 120_000, ...options }])}))));`,
  );
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  return JSON.parse((await promisify(execFile)(process.execPath, [caller], { env })).stdout);
}

const outcomeOf = ({ passed, skips, failures }: FileResult) => [
  passed,
  skips,
  failures.map(({ title }) => title),
];

test('counts the tests of each file of a process, and reports a failure once', async () => {
  const results = await resultsOf([
    `test('a', () => {}); test('b', { skip: 'needs a printer' }, () => {});`,
    `describe('c', () => { test('d', () => {}); test('e', () => { throw new Error('wrong sum'); }); });`,
  ]);
  assert.deepEqual(results.map(outcomeOf), [
    [1, ['needs a printer'], []],
    [1, [], ['e']],
  ]);
  assert.match(results[1]!.failures[0]!.message, /wrong sum/);
});

test('the hooks of a file apply only to its own tests, and have ended before the next file loads', async () => {
  const [, second] = await resultsOf([
    `globalThis.seen = []; beforeEach(() => seen.push('each')); after(() => seen.push('after')); test('a', () => {});`,
    `seen.push('loaded'); test('b', (t) => t.assert.deepEqual(seen, ['each', 'after', 'loaded']));`,
  ]);
  assert.deepEqual(outcomeOf(second!), [1, [], []]);
});

test("a file gets the runner's variables, unless the user has set them", async () => {
  const [result] = await resultsOf([`console.log(process.env.ADDED, process.env.PATH);`], {
    variables: { ADDED: 'added', PATH: 'replaced' },
  });
  assert.equal(result!.output, `added ${process.env['PATH']}\n`);
});

const PASSING = `test('a', () => {});`;
for (const [what, body] of Object.entries({
  'cannot load': `import './missing.mjs';`,
  'fails in a hook': `${PASSING} after(() => { throw new Error('late'); });`,
  'exits with 0 in a test': `test('a', () => process.exit(0));`,
  'is killed in a test': `test('a', () => process.kill(process.pid, 9));`,
}))
  test(`a file that ${what} fails, and its neighbours pass`, async () => {
    const results = await resultsOf([PASSING, body, PASSING]);
    assert.deepEqual(
      results.map(({ passed, failures }) => (failures.length > 0 ? 'failed' : passed)),
      [1, 'failed', 1],
    );
  });

for (const [what, body] of Object.entries({
  'is killed after its tests': `${PASSING} setTimeout(() => process.kill(process.pid, 9), 50);`,
  'throws after its tests': `test('a', () => { setTimeout(() => { throw new Error('late'); }, 50); });`,
}))
  test(`a process that ${what} fails`, async () => {
    assert.notDeepEqual((await resultsOf([body]))[0]!.failures, []);
  });

test('a process that does not end is stopped, and fails', async () => {
  const [result] = await resultsOf([`${PASSING} setInterval(() => {}, 1000);`], { silenceMsMax: 500 });
  assert.deepEqual(
    result!.failures.map(({ title }) => title),
    ['the process hangs'],
  );
});

test('every file runs in exactly one process', () => {
  assert.deepEqual(testProcesses(testFiles()).flat().sort(), testFiles());
});

test('a machine with more processors gets more processes', () => {
  const files = selectedFiles({ words: [], kind: 'quick' });
  assert.ok(testProcesses(files, { atOnce: 64 }).length > 2 * testProcesses(files, { atOnce: 4 }).length);
});

test('on one protocol, a file shares its process only with files of its own protocol', () => {
  const processes = testProcesses(testFiles(), { isOneProtocol: true });
  assert.deepEqual(processes.flat().sort(), testFiles());
  const protocols = processes.map((files) => [...new Set(files.map(protocolOf))].join());
  assert.deepEqual([...new Set(protocols)].sort(), ['paxos', 'raft']);
});

test('the name of a capability selects whole names, and other words select parts', () => {
  const folders = readdirSync(join(ROOT, 'packages/server/test/capabilities'), { withFileTypes: true });
  for (const { name } of folders.filter((entry) => entry.isDirectory()))
    assert.ok(
      selectedFiles({ words: [name] }).includes('packages/server/test/authority/every-call.test.ts'),
      name,
    );
  const other = 'packages/server/test/member/private-files.test.ts';
  assert.ok(!selectedFiles({ words: ['files'] }).includes(other));
  assert.deepEqual(selectedFiles({ words: ['ivate-fil'] }), [other]);
});

test('a file that starts members is not quick, even if a helper in another package starts them', () => {
  assert.equal(kindOf('packages/sdk/test/locks.test.ts'), 'clusters');
  assert.equal(kindOf('packages/sdk/test/lease-keeper.test.ts'), 'quick');
});

test('every entry of NAMED_FILES names a file', () => {
  const files = testFiles();
  assert.deepEqual(
    Object.keys(NAMED_FILES).filter((part) => !files.some((file) => file.includes(part))),
    [],
  );
});
