/**
 * `npm test`: runs all tests that need only Node. Words after `--` select files by part of their path:
 * `npm test -- raft journal`.
 */
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
/** Ends a test that hangs. Many times the duration of the slowest test, because other processes may keep the machine busy. */
const TEST_TIMEOUT_MS = 300_000;
/** Limit for the whole run. Ends a file whose process hangs after its tests. */
const RUN_TIMEOUT_MS = 3_000_000;
/** Node's default leaves one processor free, but tests of clusters mostly wait for disks and elections. */
const FILES_AT_ONCE = Math.max(2, availableParallelism());
/** Pure packages first, then the server; within the server its cluster tests come last. */
const ORDER = [
  'scripts/tidy.test.ts',
  'packages/consensus/test/**/*.test.ts',
  'packages/coordination/test/**/*.test.ts',
  'packages/simulator/test/**/*.test.ts',
  'packages/playground/test/**/*.test.ts',
  'packages/network/test/**/*.test.ts',
  'packages/client/test/**/*.test.ts',
  'packages/sdk/test/**/*.test.ts',
  'packages/dashboard/test/**/*.test.ts',
  'packages/server/test/**/*.test.ts',
  'packages/lab/test/**/*.test.ts',
];

const wanted = process.argv.slice(2);
const files = ORDER.flatMap((pattern) => globSync(pattern, { cwd: root }).sort()).filter(
  (file) => wanted.length === 0 || wanted.some((word) => file.includes(word)),
);
if (files.length === 0) {
  process.stderr.write(`No test file has ${wanted.join(' or ')} in its path.\n`);
  process.exit(1);
}
const result = spawnSync(
  process.execPath,
  [
    '--test',
    '--test-reporter=spec',
    `--test-concurrency=${FILES_AT_ONCE}`,
    `--test-timeout=${TEST_TIMEOUT_MS}`,
    ...files,
  ],
  {
    cwd: root,
    stdio: 'inherit',
    timeout: RUN_TIMEOUT_MS,
    // Most files load the same several hundred modules. Compiling them each time would take a third of the run.
    env: { NODE_COMPILE_CACHE: join(root, 'node_modules', '.cache', 'tests'), ...process.env },
  },
);
if (result.error !== undefined) process.stderr.write(`Stopped after ${RUN_TIMEOUT_MS / 60_000} minutes.\n`);
process.exit(result.status ?? 1);
