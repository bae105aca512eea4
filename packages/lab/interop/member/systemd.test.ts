/** The unit, notification of systemd, and a terminal with stopped output. Python creates the last two, because Node cannot. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { MemberProcess } from '../../harness/member-process.ts';
import { SYNOD } from '../../harness/paths.ts';
import { target } from '../../harness/target.ts';

const PYTHON = '/usr/bin/python3';
const script = (name: string): string => fileURLToPath(new URL(`./${name}.py`, import.meta.url));

async function member(context: TestContext, commandPrefix: readonly string[]): Promise<MemberProcess> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-systemd-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const [clientPort, peerPort] = await freePorts(2);
  const address = { name: 'm1', clientPort: clientPort!, peerPort: peerPort! };
  const process = new MemberProcess({
    ...address,
    target,
    dataDir: join(directory, 'm1'),
    logFile: join(directory, 'm1.log'),
    initialMembers: [address],
    clusterToken: 'systemd',
    commandPrefix,
    extraFlags: ['--log-level=debug'],
  });
  context.after(() => process.kill());
  return process;
}

/** What comes at a socket that is called so, line by line. */
async function notified(context: TestContext, name: string): Promise<() => Promise<string>> {
  const receiver = spawn(PYTHON, [script('notified'), name], { stdio: ['ignore', 'pipe', 'inherit'] });
  context.after(() => receiver.kill());
  const lines = createInterface({ input: receiver.stdout })[Symbol.asyncIterator]();
  const next = async (): Promise<string> => String((await lines.next()).value);
  assert.equal(await next(), 'bound');
  return next;
}

for (const kind of ['a path', 'an abstract name'])
  test(`systemd receives READY=1 once a member serves, through ${kind}`, async (context) => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-notify-'));
    context.after(() => rmSync(directory, { recursive: true, force: true }));
    const name = kind === 'a path' ? join(directory, 'notify') : `@${directory}`;
    const next = await notified(context, name);
    const served = await member(context, ['env', `NOTIFY_SOCKET=${name}`]);
    served.spawn();
    assert.equal(await next(), 'READY=1');
    assert.ok(await served.isHealthy());
    // Only Synod sends the following messages.
    if (target.name === 'etcd') return;
    assert.equal(await next(), 'BARRIER=1');
    await served.stop();
    assert.equal(await next(), 'STOPPING=1');
  });

test('systemd accepts the unit of `synod service install` without a warning', {
  skip: target.name === 'etcd',
}, (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod unit%-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const units = mkdtempSync(join(tmpdir(), 'synod-units-'));
  context.after(() => rmSync(units, { recursive: true, force: true }));
  const environment = { PATH: '/opt/pg 17/bin', NODE_OPTIONS: '--title="100% ü"' };
  const start = {
    version: 1,
    command: 'join',
    flags: ['--wal-dir=w a l'],
    workingDirectory: directory,
    environment,
  };
  writeFileSync(join(directory, 'last-start.json'), JSON.stringify(start));
  const [node, ...words] = [...SYNOD, 'service', 'install', '--data-dir', directory, '--unit-dir', units];
  assert.equal(spawnSync(node!, words).status, 0);
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', join(units, 'synod.service')], {
    encoding: 'utf8',
  });
  assert.equal(status, 0, stderr);
  assert.doesNotMatch(stderr, /synod\.service/);
});

test('a terminal with stopped output does not block a member', async (context) => {
  if (target.name === 'etcd') {
    context.diagnostic('etcd waits until the terminal goes on');
    return;
  }
  const served = await member(context, [PYTHON, script('stopped-terminal')]);
  served.spawn();
  await served.until('it is healthy', () => served.isHealthy());
});

test('a terminal gets JSON if --log-format asks for it, and text otherwise', () => {
  // The member logs that it cannot create this directory, and ends.
  const command = [target.command, ...target.leadingArguments, '--data-dir=/dev/null/data'];
  const onTerminal = ['-c', 'import pty, sys; pty.spawn(sys.argv[1:])', ...command];
  const logWith = (...flags: string[]): string =>
    spawnSync(PYTHON, [...onTerminal, ...flags], { encoding: 'utf8' }).stdout;
  assert.match(logWith('--log-format=json'), /^\{"level":"\w+","ts":/m);
  if (target.name !== 'etcd') assert.match(logWith(), /ERROR.*could not start/);
});

test('a member that stops leaves the mode of its terminal alone', {
  skip: target.name === 'etcd',
}, async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-terminal-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const ports =
    '--listen-peer-urls=http://127.0.0.1:0 --listen-client-urls=http://127.0.0.1:0 --advertise-client-urls=http://localhost:1';
  // A shell's line editor has echo off while a job in the background starts.
  const session = `stty -echo; "$@" start ${ports} 2>log & until grep -qs ready log; do sleep 0.1; done; stty echo; kill $!; wait; stty -a`;
  const inTerminal = ['-c', 'import pty, sys; pty.spawn(sys.argv[1:])', 'sh', '-c', session, 'sh', ...SYNOD];
  const { stdout } = spawnSync(PYTHON, inTerminal, { cwd: directory, encoding: 'utf8', timeout: 60_000 });
  assert.match(stdout, /\secho\s/);
});
