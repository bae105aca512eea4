/**
 * `npm run test:interop`: tests a cluster of real processes with existing clients of etcd, Consul and ZooKeeper, and the SDK with
 * existing releases of etcd. First installs what the tests need, and fails if it cannot: etcd 3.4 to 3.7 with etcdctl; Debian's
 * python3-etcd3, systemd-notify and dig; npm's etcd3, consul and node-zookeeper-client; Python's py-consul and kazoo and HashiCorp's Go
 * client, all three with their own tests; clients of Amazon SQS from npm, boto3 and Celery; for S3 and WebDAV also litmus,
 * restic, s3fs, davfs2 and rclone's tests.
 *
 * Runs every file on Raft and on Multi-Paxos, then the SDK's tests on each release of etcd. With `--once`, runs each file on only one
 * of the two, alternating, and the SDK's tests on the oldest and the newest release, in half the time. `--short` is for CI: as
 * `--once`, but only with a sample of each suite, and the newest release.
 * Words after `--` select files by part of their name: `npm run test:interop -- watch lease`, `npm run test:interop -- sdk-on-etcd-3.5`.
 * `SYNOD_INTEROP_TARGET` selects a single target: `synod`, `synod-paxos`, or `etcd`, which checks the tests' expectations against the
 * real one.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, globSync } from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installPostgresClients } from './interop-postgres.ts';
import {
  buildConsulTests,
  buildGoPrograms,
  buildRcloneTests,
  fail,
  installDebianPackages,
  installNpmClients,
  installPythonClients,
  installPythonQueueClients,
  isOnPath,
  unpackDebianEtcd,
  unpackDebianProgram,
  unpackPyConsul,
} from './interop-programs.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
/** Ends a test that hangs. */
const TEST_TIMEOUT_MS = 300_000;
/** Limit for all files on one target. Ends a file whose process hangs after its tests. */
const RUN_TIMEOUT_MS = 5_400_000;
const TARGETS = ['synod', 'synod-paxos'];
/** These files expect etcd's behaviour but do not start an etcd. Without `--once` they run on it too. */
const CONFIRMED_ON_ETCD = /\/(etcdctl-cluster|go-client|revocations|synod-sign-in|systemd|tls)\.test\.ts$/;
/** `--once` leaves these out: large downloads, long builds, and long runs of what other files also cover. */
const LONG_FILES = /(-java|-rclone|million-keys|same-as-etcd-(range-stream|gateway))\.test\.ts$/;
/** What `--short` runs: for each thing that Synod serves, its main clients and a fail-over. */
const SAMPLE = new Set([
  ...['etcdctl-kv', 'etcdctl-watch', 'etcdctl-lease', 'etcd3', 'etcd3-auth', 'go-client', 'python-etcd3'],
  ...['same-as-etcd', 'same-as-etcd-watch', 'gateway', 'etcd-bugs-alone', 'etcd-bugs-cluster'],
  ...['bad-disk', 'snapshot', 'tls', 'upgrade', 'embedded-quorum'],
  ...['consul-go', 'consul-npm', 'consul-failover', 'zookeeper-kazoo', 'zookeeper-node', 'zookeeper-wire'],
  ...['postgres-clients', 'postgres-faults', 'postgres-authority', 'sqs-clients', 'sqs-failover'],
  ...['doors-clients', 'file-faults', 'dashboard', 'playground'],
]);
const cache = join(root, 'node_modules', '.cache', 'interop');

/** Returns the path of this release's server, or undefined if this machine cannot have it. */
const ETCD_SERVERS: Readonly<Record<string, () => string | undefined>> = {
  '3.4': () => unpackDebianEtcd(join(cache, 'etcd-3.4')),
  '3.5': () => builtEtcd('etcd-3.5'),
  '3.6': () => builtEtcd('etcd-3.6'),
  '3.7': () => builtEtcd('etcd'),
};

const short = process.argv.includes('--short');
const once = short || process.argv.includes('--once');
const wanted = process.argv.slice(2).filter((word) => word !== '--once' && word !== '--short');
const asked = process.env['SYNOD_INTEROP_TARGET'];
const isWanted = (name: string): boolean => wanted.length === 0 || wanted.some((word) => name.includes(word));
const files = globSync('packages/lab/interop/*.test.ts', { cwd: root })
  .sort()
  .filter(isWanted)
  .filter((file) => !once || wanted.length > 0 || !LONG_FILES.test(file))
  .filter((file) => !short || SAMPLE.has(basename(file, '.test.ts')));
const releases = Object.keys(ETCD_SERVERS)
  .filter((_, at, all) => !once || (at === 0 && !short) || at === all.length - 1)
  .filter((release) => asked === undefined && isWanted(`sdk-on-etcd-${release}`));
if (files.length + releases.length === 0) fail(`No interop test has ${wanted.join(' or ')} in its name.`);

// Run everything even if something fails, since the other results help to find the cause.
const statuses = [...(files.length === 0 ? [] : runFiles()), ...releases.map(runSdkOn)];
process.exit(Math.max(...statuses));

function runFiles(): readonly number[] {
  const goPrograms = buildGoPrograms(join(cache, 'etcd'), [
    ['etcd', 'etcd', 'go.etcd.io/etcd/server/v3'],
    ['etcdctl', 'etcd', 'go.etcd.io/etcd/etcdctl/v3'],
    ['etcdutl', 'etcd', 'go.etcd.io/etcd/etcdutl/v3'],
    ['go-client', 'go-client', '.'],
    ['consul', 'consul-agent', '.'],
  ]);
  installDebianPackages([
    // Debian's packages work only with Debian's Python, which may not be the first in PATH.
    [existsSync('/usr/lib/python3/dist-packages/etcd3'), 'python3-etcd3'],
    [isOnPath('systemd-notify'), 'systemd'],
    ...['litmus', 'restic', 's3fs'].map((name) => [isOnPath(name), name] as const),
    [existsSync('/usr/sbin/mount.davfs'), 'davfs2'],
    [isOnPath('dig'), 'bind9-dnsutils'],
  ]);
  unpackDebianProgram(join(cache, 'prometheus'), { name: 'prometheus', from: 'prometheus' });
  installNpmClients(cache);
  if (files.some((file) => file.includes('postgres-clients')))
    installPostgresClients(join(cache, 'postgres'), { withSuites: !once });
  installPythonClients(join(cache, 'python'));
  installPythonQueueClients(join(cache, 'python-sqs'));
  unpackPyConsul(join(cache, 'py-consul'));
  if (files.some((file) => file.endsWith('-rclone.test.ts'))) buildRcloneTests(join(cache, 'rclone'));
  buildConsulTests(goPrograms);
  const targets = asked === undefined ? TARGETS : [asked];
  const results = targets.map((target, place) => {
    const chosen = once ? files.filter((_, at) => at % targets.length === place) : files;
    return chosen.length === 0 ? 0 : runOnTarget(target, chosen, goPrograms);
  });
  const confirmed = once || asked !== undefined ? [] : files.filter((file) => CONFIRMED_ON_ETCD.test(file));
  return confirmed.length === 0 ? results : [...results, runOnTarget('etcd', confirmed, goPrograms)];
}

function runOnTarget(target: string, chosen: readonly string[], goPrograms: string): number {
  const tests = [
    '--test',
    '--test-reporter=spec',
    // One cluster at a time: three members and their clients use two cores fully.
    '--test-concurrency=1',
    `--test-timeout=${TEST_TIMEOUT_MS}`,
    ...chosen,
  ];
  return runNode(`Target: ${target}`, tests, {
    PATH: `${goPrograms}${delimiter}${process.env['PATH'] ?? ''}`,
    SYNOD_INTEROP_TARGET: target,
    SYNOD_INTEROP_ONCE: String(once),
  });
}

function runSdkOn(release: string): number {
  const server = ETCD_SERVERS[release]!();
  if (server !== undefined)
    return runNode(`The SDK on etcd ${release}`, ['packages/lab/interop/sdk-on-etcd.ts', server]);
  process.stderr.write(`\nSkipped the SDK on etcd ${release}, which only Debian 12 has.\n`);
  return 0;
}

function builtEtcd(module: string): string {
  const source = 'go.etcd.io/etcd/server/v3';
  return join(buildGoPrograms(join(cache, module), [['etcd', module, source]]), 'etcd');
}

function runNode(title: string, args: readonly string[], environment: NodeJS.ProcessEnv = {}): number {
  process.stderr.write(`\n${title}\n`);
  const result = spawnSync(process.execPath, args, {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, ...environment },
    timeout: RUN_TIMEOUT_MS,
  });
  if (result.error !== undefined)
    process.stderr.write(`Stopped after ${RUN_TIMEOUT_MS / 60_000} minutes: ${title}\n`);
  return result.status ?? 1;
}
