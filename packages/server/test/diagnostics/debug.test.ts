/** `synod debug`: what its archive has, and what it must not have. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { printTo } from '../../src/capabilities/postgres/roles/role-parts.ts';
import type { Host } from '../../src/host/host.ts';
import { cpuProfile } from '../../src/services/diagnostics/cpu-profile.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster } from '../member/test-cluster.ts';

const PLANTED = 'plantedXq7';

test('the archive has every member that runs, and no secret, value or name of a key', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-debug-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const hosts = new Map<string, Host>();
  const cluster = await TestCluster.create(t, {
    keepsPorts: true,
    electionTimeoutMs: 1_500,
    sqs: { publishesNames: true },
    slowRequests: { applyMs: 0, requestMs: 0 },
    onHost: (host) => void hosts.set(host.config.name, host),
  });
  const [m1, m2, m3] = cluster.members;
  for (const { config } of cluster.members)
    Object.assign(config, {
      advertiseClientUrls: config.listenClientUrls,
      accessKeyPassphrases: [PLANTED],
      laterSetting: { text: PLANTED, bytes: Buffer.from(PLANTED), url: `https://${PLANTED}@h/?a=${PLANTED}` },
    });
  Object.assign(m2!.config, { workers: 1 });
  await cluster.startAll();
  const synod = (user: string, line: string) =>
    run([
      `--endpoints=${m1!.config.listenClientUrls}`,
      `--user=${user}:${PLANTED}`,
      '--command-timeout=1m',
      ...line.split(' '),
    ]);
  const asRoot = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await synod('root', line);
    assert.equal(code, 0, `${line}: ${stderr}`);
    return stdout;
  };
  const unpacked = async (name: string, profile: string) => {
    const path = join(directory, name);
    await asRoot(`debug --profile=${profile} ${path}.tar.gz`);
    execFileSync('tar', ['xzf', `${path}.tar.gz`, `--one-top-level=${path}`, '--strip-components=1']);
    const names = globSync('**/*.*', { cwd: path });
    return new Map(names.map((one) => [one.replace(/-\w{16}/, ''), readFileSync(join(path, one), 'utf8')]));
  };
  for (const line of [
    `put key-${PLANTED} ${PLANTED}`,
    `queue create queue-${PLANTED}`,
    `user add root:${PLANTED}`,
    'user grant-role root root',
    `user add ${PLANTED}:${PLANTED}`,
    'auth enable',
  ])
    await asRoot(line);
  const { log, metrics, tasks } = hosts.get('m1')!;
  let runs = 0;
  tasks.every('fail once', 1, () => assert.ok(runs++ > 0, `bad key "${PLANTED}"`));
  await until(() => runs > 1);
  metrics.fact('later_metric', 'A label that nobody has judged.', { tenant: PLANTED });
  log.warn(`cannot reach s3://key:${PLANTED}@bucket`, {
    error: `bad JSON "${PLANTED}"`,
    user: PLANTED,
    path: PLANTED,
  });
  printTo(log)(`STATEMENT: insert into ${PLANTED}`);

  const refused = await synod(PLANTED, `debug ${directory}/refused`);
  assert.match(refused.stderr, /needs the root role/);
  assert.equal(existsSync(`${directory}/refused`), false);

  await cluster.stop(m3!);
  const files = await unpacked('first', '50ms');
  const ofMember = [
    'health.json',
    'log.jsonl',
    'member.cpuprofile',
    'metrics.prom',
    'settings.json',
    'tasks.json',
    'version.json',
  ];
  assert.deepEqual([...files.keys()].sort(), [
    ...['m1', 'm2'].flatMap((member) => ofMember.map((name) => `${member}/${name}`)),
    'm2/worker-1-tasks.json',
    'm2/worker-1.cpuprofile',
    'summary.json',
  ]);
  for (const [name, text] of files) assert.ok(!text.includes(PLANTED), `${name} has a secret`);
  assert.equal(JSON.parse(files.get('m1/settings.json')!).laterSetting.bytes, '(hidden)');
  assert.match(files.get('m1/log.jsonl')!, /"request":"put \\"…\\", 10 bytes"/);
  assert.match(files.get('m2/metrics.prom')!, /^synod_admission_refusals_total\{reason="busy"\} 0$/m);
  const taskIn = (file: string, name: string) =>
    JSON.parse(files.get(file)!).find(({ task }: { task: string }) => task === name);
  const { lastSuccess, lastError } = taskIn('m1/tasks.json', 'fail once');
  assert.equal(lastError.message, 'bad key "…"');
  assert.ok(Date.parse(lastSuccess) >= Date.parse(lastError.at));
  assert.equal(taskIn('m1/tasks.json', 'exchange the history of backups').lastError, null);
  assert.equal(taskIn('m2/worker-1-tasks.json', 'count refused requests').lastError, null);
  assert.ok(JSON.parse(files.get('m2/worker-1.cpuprofile')!).nodes.length > 0);
  assert.match(files.get('summary.json')!, /m3: It gave no report/);
  assert.match((await synod('root', `debug ${directory}/first.tar.gz`)).stderr, /name a new file/);

  await cluster.stop(m2!);
  await until(() => !hosts.get('m1')!.service.hasLeader);
  assert.match((await unpacked('second', '0s')).get('summary.json')!, /m1: It has no leader/);
});

test('no profile is taken if its start could cause an election', () =>
  assert.rejects(cpuProfile(1, 3), /could cause an election/));
