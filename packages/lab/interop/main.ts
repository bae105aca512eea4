/**
 * `npm run test:interop`: tests clusters of real processes with existing clients, and the SDK with the releases of etcd. First
 * installs what the selected suites need, and fails if it cannot.
 *
 * Runs every suite on Raft and on Multi-Paxos, then the SDK's tests on each release of etcd. With `--once`, runs each suite on only
 * one of the two, alternating, and the SDK's tests on the oldest and the newest release, in half the time. `--short` is like
 * `--once`, but only with CI's sample of the suites, and the newest release.
 * `--namespaces` runs the suites of etcd's clients against two namespaces of their cluster instead, one on each protocol.
 * `--install` only installs.
 * Words after `--` select suites by a part of their path or name: `queues`, `watch lease`, `sdk-on-etcd-3.5`.
 * `SYNOD_INTEROP_TARGET` selects a single target: `synod`, `synod-paxos`, or `etcd`, which checks the tests' expectations against the
 * real one.
 */

import { spawnSync } from 'node:child_process';
import { delimiter, join } from 'node:path';
import {
  buildEtcdPrograms,
  ETCD_RELEASES,
  type EtcdRelease,
  installEtcdServer,
} from '../harness/etcd-releases.ts';
import { fail } from '../harness/install.ts';
import { GO_PROGRAMS, ROOT } from '../harness/paths.ts';
import { NAMESPACES } from '../harness/target.ts';
import { allSuites, isSelected, type Suite, selectSuites } from './suite-list.ts';

/** Ends a test that hangs. */
const TEST_TIMEOUT_MS = 300_000;
/** Limit for all files on one target. Ends a file whose process hangs after its tests. */
const RUN_TIMEOUT_MS = 5_400_000;
const TARGETS = ['synod', 'synod-paxos'];

const isShort = process.argv.includes('--short');
const isOnce = isShort || process.argv.includes('--once');
const isInNamespaces = process.argv.includes('--namespaces');
const words = process.argv
  .slice(2)
  .filter((word) => !['--once', '--short', '--namespaces', '--install'].includes(word));
const asked = process.env['SYNOD_INTEROP_TARGET'];
const suites = selectSuites(await allSuites(), { words, isOnce, isShort }).filter(
  ({ suitsNamespaces }) => suitsNamespaces || !isInNamespaces,
);
const releases = ETCD_RELEASES.filter(
  (_, at, all) => !isOnce || (at === 0 && !isShort) || at === all.length - 1,
).filter((release) => asked === undefined && !isInNamespaces && isSelected(words, `sdk-on-etcd-${release}`));
if (suites.length + releases.length === 0) fail(`No interop test has ${words.join(' or ')} in its name.`);

for (const folder of new Set(suites.map(({ folder }) => folder))) folder.install?.();
for (const suite of suites) suite.install?.({ isOnce });
if (process.argv.includes('--install')) {
  for (const release of releases) installEtcdServer(release);
  process.exit(0);
}
// Run everything even if something fails, since the other results help to find the cause.
process.exit(Math.max(...runSuites(), ...releases.map(runSdkOn)));

function runSuites(): number[] {
  const targets = asked === undefined ? TARGETS : [asked];
  const statuses = targets.map((target, place) =>
    runOnTarget(
      target,
      isOnce ? suites.filter((_, at) => at % targets.length === place) : suites,
      isInNamespaces ? NAMESPACES[place] : undefined,
    ),
  );
  const confirmed =
    isOnce || isInNamespaces || asked !== undefined ? [] : suites.filter((suite) => suite.isConfirmedOnEtcd);
  return [...statuses, runOnTarget('etcd', confirmed)];
}

function runOnTarget(target: string, chosen: readonly Suite[], namespace?: string): number {
  if (chosen.length === 0) return 0;
  if (target === 'etcd') buildEtcdPrograms('etcd');
  const tests = [
    '--test',
    '--test-reporter=spec',
    // One cluster at a time: three members and their clients use two cores fully.
    '--test-concurrency=1',
    `--test-timeout=${TEST_TIMEOUT_MS}`,
    ...chosen.map(({ file }) => join(import.meta.dirname, file)),
  ];
  return runNode(`Target: ${target}`, tests, {
    PATH: `${GO_PROGRAMS}${delimiter}${process.env['PATH'] ?? ''}`,
    SYNOD_INTEROP_TARGET: target,
    SYNOD_INTEROP_ONCE: String(isOnce),
    ...(namespace !== undefined && { SYNOD_INTEROP_NAMESPACE: namespace }),
  });
}

function runSdkOn(release: EtcdRelease): number {
  const server = installEtcdServer(release);
  if (server !== undefined)
    return runNode(`The SDK on etcd ${release}`, [join(import.meta.dirname, 'sdk/on-etcd.ts'), server]);
  process.stderr.write(`\nSkipped the SDK on etcd ${release}, which only Debian 12 has.\n`);
  return 0;
}

function runNode(title: string, args: readonly string[], environment: NodeJS.ProcessEnv = {}): number {
  process.stderr.write(`\n${title}\n`);
  const result = spawnSync(process.execPath, args, {
    cwd: ROOT,
    stdio: 'inherit',
    env: { ...process.env, ...environment },
    timeout: RUN_TIMEOUT_MS,
  });
  if (result.error !== undefined)
    process.stderr.write(`Stopped after ${RUN_TIMEOUT_MS / 60_000} minutes: ${title}\n`);
  return result.status ?? 1;
}
