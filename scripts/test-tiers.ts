/** Says which tier runs a test file. See docs/internals/tests.md. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const ROOT = join(import.meta.dirname, '..');

/** `npm test` runs the quick files, and CI also the clusters and a part of the searches. `npm run test:all` runs all files. */
export const FILE_KINDS = ['quick', 'clusters', 'searches', 'long'] as const;
export type FileKind = (typeof FILE_KINDS)[number];

/** Parts of paths, for the files whose kind does not follow from their names and imports. */
export const NAMED_FILES: Readonly<Record<string, FileKind>> = {
  'server/test/contract/leader-loss.': 'quick',
  'lab/test/crash-images/short-run.': 'clusters',
  // The clock ends a fuzzer that hangs, so it must not run at the low priority of the searches.
  'lab/test/fuzz/': 'clusters',
  'server/test/cli/runtime-settings.': 'clusters',
  'server/test/storage/lmdb-full-disk.': 'clusters',
  'server/test/storage/lmdb-kill.': 'clusters',
  'consensus/test/paxos/connectivity.': 'searches',
  'consensus/test/standalone/cores.': 'searches',
  'coordination/test/groups/planner.': 'searches',
  'coordination/test/keys/keyspace/keyspace-model.': 'searches',
  'coordination/test/keys/watches/random-schedules.': 'searches',
  'lab/test/examples/': 'searches',
  'lab/test/explore/': 'searches',
  'library/test/simulation/whole-runs.': 'searches',
  'server/test/cli/sim/sim.': 'searches',
  'server/test/cli/sim/worlds.': 'searches',
  'server/test/testing/deployments.': 'searches',
  'server/test/testing/fleet-faults.': 'searches',
  'server/test/testing/jobs.': 'searches',
  'server/test/testing/random-faults.': 'searches',
  'playground/test/counter-examples.': 'searches',
  'playground/test/sandbox.': 'searches',
  'playground/test/seeds.': 'searches',
  'simulator/test/autopilot/world.test.': 'searches',
  'simulator/test/compare/': 'searches',
  'simulator/test/connectivity/': 'searches',
  'simulator/test/consul/world.test.': 'searches',
  'simulator/test/explorer/planted-bugs.': 'searches',
  'simulator/test/explorer/reductions.': 'searches',
  'simulator/test/files/large-sums.': 'searches',
  'simulator/test/files/world.test.': 'searches',
  'simulator/test/leaders/world.test.': 'searches',
  'simulator/test/modules/': 'searches',
  'simulator/test/mutants/mutants.': 'searches',
  'simulator/test/networks/world.test.': 'searches',
  'simulator/test/observers/world.test.': 'searches',
  'simulator/test/operations/world.test.': 'searches',
  'simulator/test/ordered-requests/': 'searches',
  'simulator/test/placement/world.test.': 'searches',
  'simulator/test/postgres/world.test.': 'searches',
  'simulator/test/queues/world.test.': 'searches',
  'simulator/test/run/shrink.': 'searches',
  'simulator/test/side-by-side/': 'searches',
  'simulator/test/toy-module/': 'searches',
};

/** A test that imports one of these modules starts real members. */
const STARTS_MEMBERS = /\/(start-member|open-member|replicate|synod-process)\.ts$/;

/** The files that need only Node, relative to the root. */
export function testFiles(): string[] {
  const patterns = [
    'scripts/{tidy,manual,cached-build,cores,test-runner,install,stages/*}.test.ts',
    'packages/*/test/**/*.test.ts',
  ];
  return globSync(patterns, { cwd: ROOT }).sort();
}

/** The imports decide, so a new test of real members does not slow `npm test` down. */
export function kindOf(file: string): FileKind {
  if (isLong(file)) return 'long';
  const named = Object.entries(NAMED_FILES).find(([part]) => file.includes(part));
  return named?.[1] ?? (startsMembers(file) ? 'clusters' : 'quick');
}

export function isLong(file: string): boolean {
  return file.endsWith('.long.test.ts');
}

/** Tests of the pure packages only compute. */
export function isPure(file: string): boolean {
  return /^packages\/(consensus|coordination|simulator)\//.test(file);
}

/** Follows the imports through the files of test folders. */
function startsMembers(file: string): boolean {
  const reached = new Set([file]);
  for (const path of reached) {
    if (STARTS_MEMBERS.test(path)) return true;
    if (!path.includes('/test/') || !existsSync(join(ROOT, path))) continue;
    for (const [, name = ''] of readFileSync(join(ROOT, path), 'utf8').matchAll(
      /^import (?!type )[^']*'(.+)';/gm,
    ))
      reached.add(name.startsWith('.') ? join(dirname(path), name) : name.replace('@synod', 'packages'));
  }
  return false;
}
