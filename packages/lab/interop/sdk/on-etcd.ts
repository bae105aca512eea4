/**
 * Runs the client library's tests against three members of a real etcd, as `npm run test:interop` does for each supported release:
 * `node packages/lab/interop/sdk/on-etcd.ts PROGRAM [WORD …]`. PROGRAM is the path of an etcd server. Words select test files by
 * part of their path.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync } from 'node:fs';
import { Cluster } from '../../harness/cluster.ts';
import { ROOT } from '../../harness/paths.ts';
import { targetNamed } from '../../harness/target.ts';

/** Ends a test that hangs. */
const TEST_TIMEOUT_MS = 120_000;

const [program, ...words] = process.argv.slice(2);
if (program === undefined) throw new Error('Give the path of an etcd server.');
const files = globSync('packages/sdk/test/*.test.ts', { cwd: ROOT })
  .sort()
  .filter((file) => words.length === 0 || words.some((word) => file.includes(word)));
if (files.length === 0)
  throw new Error(`No test of the client library has ${words.join(' or ')} in its path.`);

const cluster = await Cluster.start({ target: { ...targetNamed('etcd'), command: program } });
try {
  const endpoints = cluster.members.map(({ clientUrl }) => clientUrl).join(',');
  const tests = spawn(
    process.execPath,
    [
      '--test',
      '--test-reporter=spec',
      // The files share the cluster, and each deletes the keys of the others.
      '--test-concurrency=1',
      `--test-timeout=${TEST_TIMEOUT_MS}`,
      ...files,
    ],
    {
      cwd: ROOT,
      stdio: 'inherit',
      env: { ...process.env, SYNOD_TEST_ENDPOINTS: endpoints, SYNOD_TEST_DELETES_ALL_KEYS: 'yes' },
    },
  );
  const [code] = (await once(tests, 'exit')) as [number | null];
  process.exitCode = code ?? 1;
} finally {
  await cluster.destroy();
}
