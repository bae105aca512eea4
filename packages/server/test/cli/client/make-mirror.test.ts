/** `synod make-mirror`: what it copies, and to which keys. The interop suite also restarts its destination. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { runClientCommand } from '../../../src/cli/run-client-command.ts';
import { TestCluster } from '../../member/test-cluster.ts';
import { RecordedTerminal, run } from './recorded-terminal.ts';

test('copies existing keys, then every change', async (context) => {
  const [source, target] = await Promise.all([0, 1].map(() => TestCluster.started(context, { size: 1 })));
  const endpointOf = (cluster: TestCluster): string =>
    `127.0.0.1:${cluster.members[0]!.running!.clientPorts[0]}`;
  const [from, to] = [endpointOf(source!), endpointOf(target!)];
  const at = (endpoint: string, ...line: string[]) => run([`--endpoints=${endpoint}`, ...line]);
  await at(from, 'put', 'a/1', 'one');
  await at(from, 'put', 'b/1', 'not copied');

  const terminal = new RecordedTerminal();
  const mirror = runClientCommand(
    [`--endpoints=${from}`, 'make-mirror', '--prefix=a/', '--dest-prefix=copy/', to],
    {},
    terminal,
  );
  const copied = new RecordedTerminal();
  const watch = runClientCommand([`--endpoints=${to}`, 'watch', '--prefix', 'copy/', '--rev=1'], {}, copied);
  await copied.pieces.until((text) => text.includes('copy/1'));
  await at(from, 'put', 'a/2', 'two');
  await at(from, 'del', 'a/1');
  await copied.pieces.until((text) => text.includes('DELETE'));

  terminal.interrupt();
  copied.interrupt();
  assert.deepEqual([await mirror, await watch, terminal.stderr], [130, 130, '']);
  assert.equal((await at(to, 'get', '--prefix', '')).stdout, 'copy/2\ntwo\n');
});

test('says once which side does not answer, and goes on trying', async (context) => {
  const cluster = await TestCluster.started(context, { size: 1 });
  const up = `127.0.0.1:${cluster.members[0]!.running!.clientPorts[0]}`;
  const down = `127.0.0.1:${(await freePorts(1))[0]}`;
  await run([`--endpoints=${up}`, 'put', 'a', '1']);
  for (const [side, from, to] of [
    ['destination', up, down],
    ['source', down, up],
  ] as const) {
    const terminal = new RecordedTerminal();
    const mirror = runClientCommand([`--endpoints=${from}`, 'make-mirror', to], {}, terminal);
    await until('it names the trouble', () => terminal.stderr !== '').finally(() => terminal.interrupt());
    assert.equal(await mirror, 130);
    assert.equal(terminal.stderr.includes('--endpoints'), side === 'source');
    assert.match(terminal.stderr, new RegExp(`^Waiting for the ${side}: .*${down}.*\n$`));
  }
});

test('a compacted --rev is told to start without it', async (context) => {
  const cluster = await TestCluster.started(context, { size: 1 });
  const endpoint = `127.0.0.1:${cluster.members[0]!.running!.clientPorts[0]}`;
  const at = (line: string) => run([`--endpoints=${endpoint}`, ...line.split(' ')]);
  for (const line of ['put a/1 one', 'put a/1 two', 'compaction 3']) await at(line);
  const { stderr } = await at(`make-mirror --rev=2 --prefix=a/ --dest-prefix=copy/ ${endpoint}`);
  assert.match(stderr, /delete the copied keys at the destination, and start again without --rev\n/);
});

test('refuses several destinations and contradicting prefixes', async () => {
  const cases: readonly (readonly [line: string, words: RegExp])[] = [
    ['make-mirror', /takes one destination argument/],
    ['make-mirror a b', /takes one destination argument/],
    ['make-mirror --dest-prefix=x --no-dest-prefix a', /cannot be set at the same time/],
    ['make-mirror --max-txn-ops=0 a', /must be at least 1/],
  ];
  for (const [line, words] of cases) {
    const { code, stderr } = await run(line.split(' '));
    assert.equal(code, 128, line);
    assert.match(stderr, words);
  }
});
