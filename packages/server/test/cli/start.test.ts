/** `synod start` as a process: its log, its signals, and how it ends. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { READY_MESSAGE } from '../../src/terminal/process/notify-parent.ts';
import { FullPipe } from './full-pipe.ts';
import { flags, ready } from './ready-member.ts';
import { freeBasePort, MAIN_FILE, SynodProcess } from './synod-process.ts';

interface Line {
  readonly level: string;
  readonly ts: string;
  readonly msg: string;
  readonly [fact: string]: unknown;
}

function lines(text: string): Line[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
}

/** Starts a member with both outputs in a named pipe. */
async function serving(
  context: TestContext,
  directory: string,
  pipe: FullPipe,
): Promise<{ readonly member: ChildProcess; readonly port: number }> {
  for (;;) {
    const port = await freeBasePort(1);
    const output = pipe.open();
    const args = [MAIN_FILE, 'start', ...flags(directory, port), '--log-level=debug'];
    const member = spawn(process.execPath, args, { stdio: ['ignore', output, output, 'ipc'] });
    context.after(() => member.kill('SIGKILL'));
    closeSync(output);
    const [first] = await Promise.race([once(member, 'message'), once(member, 'exit')]);
    if (first === READY_MESSAGE) return { member, port };
    // Another process took the port first.
    assert.equal(first, 1);
  }
}

describe('synod start', { timeout: 900_000 }, () => {
  test('logs JSON lines, writes its process ID to its data directory, and stops at SIGTERM', async (context) => {
    const { member, directory } = await ready(context);
    assert.equal(Number(readFileSync(join(directory, 'synod.pid'), 'utf8')), member.child.pid);
    member.child.kill('SIGTERM');
    const { code, stdout, stderr } = await member.ended;
    assert.deepEqual({ code, stdout }, { code: 0, stdout: '' });
    const log = lines(stderr);
    const started = log.find(({ msg }) => msg === 'started')!;
    for (const fact of ['name', 'member-id', 'cluster-id', 'data-dir', 'listen-client-urls'])
      assert.ok(fact in started, fact);
    assert.equal(log.at(-1)!.msg, 'stopped');
    assert.throws(() => readFileSync(join(directory, 'synod.pid')), /ENOENT/);
  });

  test('logs an uncaught error with its stack, and exits with 1', async (context) => {
    // No quotes: NODE_OPTIONS would interpret them.
    const plant = 'process.once(`SIGUSR2`,()=>{throw(Error(`planted`))})';
    const { member } = await ready(context, { NODE_OPTIONS: `--import=data:text/javascript,${plant}` });
    member.child.kill('SIGUSR2');
    const { code, stderr } = await member.ended;
    assert.equal(code, 1);
    const last = lines(stderr).at(-1)!;
    assert.deepEqual([last.level, last.msg], ['error', 'ended by a fault of its own: planted']);
    assert.match(String(last['stack']), /^Error: planted\n/);
  });

  test('a blocked reader of its log does not block it, and gets all lines later', async (context) => {
    const directory = scratchDirectory(context);
    const pipe = new FullPipe(directory);
    const { member, port } = await serving(context, join(directory, 'data'), pipe);
    const answer = await fetch(`http://127.0.0.1:${port}/health`);
    assert.equal(((await answer.json()) as { health: string }).health, 'true');

    const { said } = await pipe.read();
    member.kill('SIGTERM');
    const log = lines(await said);
    assert.ok(log.some(({ msg }) => msg === 'started'));
    assert.equal(log.at(-1)!.msg, 'stopped');
  });

  test('notifies systemd when it serves and stops; without systemd-notify, warns', async (context) => {
    const scratch = scratchDirectory(context);
    const told = join(scratch, 'told');
    const environment = { NOTIFY_SOCKET: '@synod-test', PATH: scratch };
    const { member: untold } = await ready(context, environment);
    await untold.line(/"msg":"could not tell systemd READY=1: the command systemd-notify is missing\. /);

    assert.equal(spawnSync('mkfifo', [told]).status, 0);
    const command = `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >${told}\n`;
    writeFileSync(join(scratch, 'systemd-notify'), command, { mode: 0o700 });
    const { member } = await ready(context, environment);
    assert.equal(await readFile(told, 'utf8'), '@synod-test READY=1\n');
    member.child.kill('SIGTERM');
    assert.equal(await readFile(told, 'utf8'), '@synod-test STOPPING=1\n');
    assert.equal((await member.ended).code, 0);
  });

  test('if it cannot start, logs one line with the remedy; the exit code says whether a retry may help', async (context) => {
    const scratch = scratchDirectory(context);
    writeFileSync(join(scratch, 'file'), '');
    mkdirSync(join(scratch, 'damaged/journal'), { recursive: true });
    writeFileSync(join(scratch, 'damaged/journal/0000000000000001.log'), 'not a journal');
    mkdirSync(join(scratch, 'etcd/member/snap'), { recursive: true });
    const other = createServer().listen({ host: '127.0.0.1', port: 0 });
    context.after(() => other.close());
    await once(other, 'listening');
    const taken = `http://127.0.0.1:${(other.address() as AddressInfo).port}`;
    const files = ['--cert-file=/nowhere', '--key-file=/nowhere'];
    const cases: readonly (readonly [directory: string, more: string[], code: 1 | 2, words: RegExp])[] = [
      ['damaged', [], 1, /^could not start: .*0000000000000001\.log/],
      [
        'far',
        ['--listen-client-urls=http://192.0.2.1:1'],
        1,
        /^could not start: cannot listen for clients on http:\/\/192\.0\.2\.1:1: this machine has no such address/,
      ],
      [
        'taken',
        [`--listen-client-urls=${taken}`],
        1,
        /^could not start: the address for clients is taken \(http:\/\/127\.0\.0\.1:\d+\)\. Stop what/,
      ],
      ['file', [], 2, /^could not start: the data directory .*file cannot be made .*Give another place/],
      ['file/below', [], 2, /^could not start: the data directory .*below cannot be made/],
      ['etcd', [], 2, /^could not start: .* holds data of etcd/],
      [
        'tls',
        ['--listen-client-urls=https://127.0.0.1:0', ...files],
        2,
        /^could not start: \/nowhere cannot/,
      ],
      ['tokens', ['--auth-token=jwt,sign-method=RS256,pub-key=/nowhere'], 2, /cannot read the key file/],
    ];
    const endings = cases.map(async ([directory, more, code, words]) => {
      const ownFlags = [...flags(join(scratch, directory), 0), '--listen-peer-urls=http://127.0.0.1:0'];
      const args = ['start', ...ownFlags, '--log-level=warn', ...more];
      const { code: found, stderr } = await new SynodProcess(context, args).ended;
      assert.equal(found, code, directory);
      const said = lines(stderr);
      assert.equal(said.length, 1, stderr);
      assert.match(said[0]!.msg, words);
    });
    await Promise.all(endings);
  });
});
