/** A new capability needs only its own folder, and one line in the list. */
import { freeBasePort } from '../cli/synod-process.ts';
import './list-line.ts';
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { run } from '../cli/client/recorded-terminal.ts';
import { accepted, refused } from '../config/read.ts';
import { TestCluster } from '../member/test-cluster.ts';

const SYNOD = join(import.meta.dirname, '../../src/synod.js');
const env = { ...process.env, NODE_OPTIONS: `--import=${new URL('./list-line.ts', import.meta.url)}` };
const synod = async (line: string): Promise<string> =>
  (await promisify(execFile)(process.execPath, [SYNOD, ...line.split(' ')], { env })).stdout;

test('its flag is also a variable and a key of the file, and is checked like the others', () => {
  const url = 'http://127.0.0.1:7';
  for (const config of [
    accepted(`--listen-toy-urls=${url}`),
    accepted('', { environment: { ETCD_LISTEN_TOY_URLS: url } }),
    accepted('--config-file f', { files: { f: `listen-toy-urls: ${url}` } }),
  ])
    assert.deepEqual(config.capabilities['toy'], [url]);
  assert.equal(accepted('').capabilities['toy'], undefined);
  assert.match(refused('--listen-toy-url=x').message, /Did you mean --listen-toy-urls/);
  assert.match(refused('--listen-toy-urls=https://127.0.0.1:7').message, /--cert-file/);
});

test('a member opens and closes its port, and has its command and health', async (t) => {
  const cluster = await TestCluster.started(t, { size: 1, capabilities: { toy: ['http://127.0.0.1:0'] } });
  const member = cluster.members[0]!;
  const { clientPorts, protocolPorts } = member.running!;
  const output = async (...line: string[]) =>
    (await run([`--endpoints=127.0.0.1:${clientPorts[0]}`, ...line])).stdout;
  assert.match(await output('health'), /warning: the toy has no greeting/);
  assert.equal(await output('toy', 'greet', 'hi'), 'OK\n');
  const url = `http://127.0.0.1:${protocolPorts['toy']![0]}`;
  assert.equal(await (await fetch(url)).text(), 'hi\n');
  assert.doesNotMatch(await output('health'), /greeting/);
  await cluster.stop(member);
  await assert.rejects(fetch(url));
});

test('the help names it, and synod dev --with serves it', async (t) => {
  assert.match(await synod('--help'), /^ {2}toy\b.* use toy$/m);
  assert.match(await synod('help --all'), /^ {2}toy greet +set the greeting$/m);
  const directory = mkdtempSync(join(tmpdir(), 'synod-toy-'));
  const port = await freeBasePort(1);
  const options = ['--members=1', `--base-port=${port}`, `--data-dir=${directory}`, '--no-dashboard'];
  const dev = spawn(process.execPath, [SYNOD, 'dev', ...options, '--with=toy'], { env });
  const ended = once(dev, 'exit');
  t.after(async () => {
    dev.kill();
    await ended;
    rmSync(directory, { recursive: true });
  });
  for await (const line of createInterface(dev.stdout)) if (line === `  curl 127.0.0.1:${port + 2}`) break;
  await synod(`--endpoints=127.0.0.1:${port} toy greet hello`);
  assert.equal(await (await fetch(`http://127.0.0.1:${port + 2}`)).text(), 'hello\n');
});
