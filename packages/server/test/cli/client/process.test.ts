/** The client commands as processes: arguments, signals, and readers that leave early. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { EtcdClient } from '../../member/etcd-client.ts';
import { TestCluster } from '../../member/test-cluster.ts';
import { run, SynodProcess } from '../synod-process.ts';

const endings: (() => unknown)[] = [];
let endpoint = '';
let client: EtcdClient;
before(async () => {
  const cluster = await TestCluster.started({ after: (job) => void endings.push(job) }, { size: 1 });
  client = cluster.members[0]!.client;
  endpoint = `--endpoints=127.0.0.1:${cluster.members[0]!.running!.clientPorts[0]}`;
});
after(async () => {
  for (const end of endings) await end();
});

test('accepts flags before the command, and returns its output and exit code', async (context) => {
  assert.deepEqual(await run(context, [endpoint, 'put', 'process/a', '1']), {
    code: 0,
    stdout: 'OK\n',
    stderr: '',
  });
  assert.equal(
    (await run(context, [endpoint, '-w', 'json', 'get', 'process/a'])).stdout.slice(0, 11),
    '{"header":{',
  );
  assert.equal((await run(context, ['get'])).code, 128);
});

test('an unknown command exits with 2 and suggests the nearest', async (context) => {
  const { code, stderr } = await run(context, ['gett', 'a']);
  assert.equal(code, 2);
  assert.match(stderr, /unknown command 'gett'\n\(Did you mean get\?\)\nSee 'synod --help'/);
});

for (const signal of ['SIGINT', 'SIGTERM'] as const)
  test(`${signal} releases a lock and ends a watch`, async (context) => {
    const lock = new SynodProcess(context, [endpoint, 'lock', signal]);
    await lock.line(new RegExp(`^${signal}/[0-9a-f]+$`));
    lock.child.kill(signal);
    assert.deepEqual(
      { code: (await lock.ended).code, stderr: (await lock.ended).stderr },
      { code: 0, stderr: '' },
    );
    assert.equal((await run(context, [endpoint, 'get', '--prefix', `${signal}/`])).stdout, '');

    await run(context, [endpoint, 'put', 'process/w', '1']);
    const watch = new SynodProcess(context, [endpoint, 'watch', '--prefix', 'process/', '--rev=1']);
    await watch.line(/^process\/w$/);
    watch.child.kill(signal);
    assert.deepEqual(
      { code: (await watch.ended).code, stderr: (await watch.ended).stderr },
      { code: 130, stderr: '' },
    );
  });

test('writes a long result completely to a pipe', async (context) => {
  const value = 'x'.repeat(1_000_000);
  await client.put('process/long', value);
  const { code, stdout } = await run(context, [endpoint, 'get', 'process/long', '--print-value-only']);
  assert.equal(code, 0);
  assert.equal(stdout.length, value.length + 1);
});

const MAIN = fileURLToPath(new URL('../../../src/main.ts', import.meta.url));

/** Runs a bash command line with `synod` connected to the member. The member runs in this process, so the call must not block. */
async function shell(line: string): Promise<{ readonly stdout: string; readonly stderr: string }> {
  const synod = `synod() { "${process.execPath}" "${MAIN}" "${endpoint}" "$@"; }`;
  return await promisify(execFile)('bash', ['-c', `${synod}; ${line}`]);
}

test('a waiting command ends with its reader, even if it prints nothing more', {
  skip: process.platform !== 'linux' && 'only the tail of GNU tells that a reader is gone',
}, async (context) => {
  await run(context, [endpoint, 'put', 'process/once', '1']);
  const lines = [
    'synod watch process/once --rev=1 | head -1',
    'synod lock piped | head -1',
    'synod elect piped me | head -1',
    // Keep standard input open, so that only the reader can end the command.
    'f=$(mktemp -u); mkfifo $f; exec 3<>$f; rm $f; echo watch process/once --rev=1 >&3; synod watch -i <&3 | head -1',
  ];
  for (const line of lines) {
    const { stdout, stderr } = await shell(`${line}; echo "\${PIPESTATUS[@]}"`);
    assert.equal(stderr, '', line);
    assert.match(stdout, /^(PUT|piped\/\w+)\n1 0\n$/, line);
  }
  // The ended commands released their locks.
  assert.equal((await run(context, [endpoint, 'get', '--prefix', 'piped/'])).stdout, '');
});

test('a reader that leaves early causes no error message', async (context) => {
  await run(context, [endpoint, 'put', 'process/b', 'x']);
  for (const line of ['completion bash', 'get --prefix ""', 'nothing 2>&1'])
    assert.equal((await shell(`synod ${line} | head -c 1`)).stderr, '');
  for (const line of ['dev --help', 'version', 'postgres --help'])
    assert.equal((await shell(`synod ${line} | true`)).stderr, '', line);
});
