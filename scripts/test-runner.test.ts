/** `npm test` selects the right files, and notices every way in which a file can fail. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import type { ProcessResult } from './test-process.ts';
import { ROOT, selectedFiles, testProcesses, wholeRun } from './test-selection.ts';

const directory = mkdtempSync(join(tmpdir(), 'synod-runner-'));
after(() => rmSync(directory, { recursive: true }));

/** Runs one process with a file for each of `bodies`. Node refuses to run test files from within a test. */
async function resultOf(bodies: readonly string[], timeoutMs = 120_000): Promise<ProcessResult> {
  const folder = mkdtempSync(join(directory, 'case-'));
  const files = bodies.map((body, i) => {
    const file = join(folder, `${i}.mjs`);
    writeFileSync(file, `import { describe, test } from 'node:test';\n${body}`);
    return file;
  });
  const caller = join(folder, 'caller.mjs');
  writeFileSync(
    caller,
    `import { runTestProcess } from ${JSON.stringify(import.meta.resolve('./test-process.ts'))};
    console.log(JSON.stringify(await runTestProcess(${JSON.stringify({ name: 'case', files })}, ${timeoutMs})));`,
  );
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  return JSON.parse((await promisify(execFile)(process.execPath, [caller], { env })).stdout);
}

test('counts the tests of all files of a process, and reports a failure once', async () => {
  const { passed, skipped, failures } = await resultOf([
    `test('a', () => {}); test('b', { skip: true }, () => {});`,
    `describe('c', () => { test('d', () => {}); test('e', () => { throw new Error('wrong sum'); }); });`,
  ]);
  assert.deepEqual([passed, skipped, failures.map(({ title }) => title)], [2, 1, ['e']]);
  assert.match(failures[0]!.message, /wrong sum/);
});

const FAILURES: Readonly<Record<string, readonly string[]>> = {
  'is killed after its tests': [`test('a', () => {}); setTimeout(() => process.kill(process.pid, 9), 50);`],
  'throws after its tests': [`test('a', () => { setTimeout(() => { throw new Error('late'); }, 50); });`],
  'cannot load its second file': [`test('a', () => {});`, `import './missing.mjs';`],
};
for (const [what, bodies] of Object.entries(FAILURES))
  test(`a process that ${what} fails`, async () => {
    assert.notDeepEqual((await resultOf(bodies)).failures, []);
  });

test('a process that does not end is stopped, and fails', async () => {
  const { failures } = await resultOf([`test('a', () => {}); setInterval(() => {}, 1000);`], 500);
  assert.equal(failures.at(-1)?.title, 'the process hangs');
});

test('every selected file runs in exactly one process', () => {
  const files = selectedFiles([], false);
  assert.deepEqual(
    testProcesses(files)
      .flatMap((each) => each.files)
      .sort(),
    files,
  );
});

test('a file that shares a process has no hook outside a suite, which would run for the tests of the other files', () => {
  const shared = testProcesses(selectedFiles([], false)).flatMap(({ files }) =>
    files.length > 1 ? files : [],
  );
  const hasHook = (file: string) => /^(before|after)(Each)?\(/m.test(readFileSync(join(ROOT, file), 'utf8'));
  assert.deepEqual(shared.filter(hasHook), []);
});

test('the name of a capability selects whole names, and other words select parts', () => {
  const folders = readdirSync(join(ROOT, 'packages/server/test/capabilities'), { withFileTypes: true });
  for (const { name } of folders.filter((entry) => entry.isDirectory()))
    assert.ok(
      selectedFiles([name], false).includes('packages/server/test/authority/every-call.test.ts'),
      name,
    );
  const other = 'packages/server/test/member/private-files.test.ts';
  assert.ok(!selectedFiles(['files'], false).includes(other));
  assert.deepEqual(selectedFiles(['ivate-fil'], false), [other]);
});

test('the short and the long run together give each test of clusters both protocols', () => {
  const divided = [...wholeRun(false), ...wholeRun(true)].filter(({ protocol }) => protocol !== undefined);
  const byFile = Map.groupBy(divided, ({ name }) => name);
  assert.ok(byFile.has('packages/server/test/member/cluster.test.ts'));
  for (const [name, runs] of byFile)
    assert.deepEqual(runs.map(({ protocol }) => protocol).sort(), ['paxos', 'raft'], name);
});
