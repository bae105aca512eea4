/** The storage tests of kube-apiserver, through an observer. Each of their servers is a new cluster. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { after, describe, test } from 'node:test';
import { Cluster } from '../../../harness/cluster.ts';
import { target } from '../../../harness/target.ts';
import { STORAGE_TESTS } from './build.ts';

/** Ends a test that hangs. TestWatch starts a cluster for each of its cases, and takes two minutes on an idle machine. */
const TIMEOUT_MS = 900_000;

async function lendCluster(socket: Socket): Promise<void> {
  const closed = once(socket, 'close');
  const [interval] = await once(socket, 'data');
  const cluster = await Cluster.start({
    memberCount: 1,
    extraFlags: [`--watch-progress-notify-interval=${interval}`],
  });
  const server = target.name === 'etcd' ? cluster.members[0]! : await cluster.addObserver();
  socket.write(`${server.clientUrl}\n`);
  await closed;
  await cluster.destroy();
}

const source = createServer(lendCluster).listen(0, '127.0.0.1');
await once(source, 'listening');
after(() => source.close());
const env = { ...process.env, CLUSTER_SOURCE: `127.0.0.1:${(source.address() as AddressInfo).port}` };

describe('kube-apiserver', () => {
  for (const name of execFileSync(STORAGE_TESTS, ['-test.list=^Test'], { encoding: 'utf8' })
    .trim()
    .split('\n'))
    test(name, { timeout: TIMEOUT_MS }, async ({ signal }) => {
      const output = await new Promise<string>((resolve) =>
        execFile(STORAGE_TESTS, [`-test.run=^${name}$`], { env, signal, maxBuffer: 2 ** 28 }, (_, stdout) =>
          resolve(stdout),
        ),
      );
      assert.ok(output.endsWith('PASS\n'), output.slice(-10_000));
    });
});
