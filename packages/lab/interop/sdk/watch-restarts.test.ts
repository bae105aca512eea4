/** Watches of the SDK and of npm's etcd3 while their member restarts, and fails again as soon as it serves. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect, type Synod } from '@synod/sdk';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { connect as connectEtcd3, type KeyValue } from '../keys/etcd3/client.ts';

/** More than the member can send before it is killed. */
const CHANGES = 2_000;
const VALUE = 'x'.repeat(1_000);
const IN_FLIGHT = 100;

const cluster = sharedCluster();

async function write(synod: Synod, count: number): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) await synod.put(`restart/${next++}`, VALUE);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, lane));
}

test('the SDK misses no change while a member restarts twice, and etcd3 misses some', async (context) => {
  const [watched, other] = cluster().members;
  const synod = await connect(watched!.clientUrl);
  context.after(() => synod.close());
  const writer = await connect(other!.clientUrl);
  context.after(() => writer.close());
  const etcd3 = connectEtcd3([watched!]);
  const watcher = await etcd3.watch().prefix('restart/').create();
  context.after(async () => {
    await watcher.cancel();
    etcd3.close();
  });

  const watch = synod.watch({ prefix: 'restart/' });
  await watch.begun;
  const ours: string[] = [];
  const oursDone = (async () => {
    for await (const { key } of watch) if (ours.push(key) > 0 && key === 'restart/last') break;
  })();
  const theirs = new Set<string>();
  const theirsDone = new Promise<void>((resolve) => {
    watcher.on('put', ({ key }: KeyValue) => {
      theirs.add(key.toString());
      if (key.toString() === 'restart/last') resolve();
    });
  });

  await watched!.kill();
  await write(writer, CHANGES);
  const reconnected = once(watcher, 'connected').then(() => watched!.kill());
  watched!.spawn();
  await reconnected;
  await watched!.start();
  await writer.put('restart/last', '');
  await Promise.all([oursDone, theirsDone]);

  assert.equal(ours.length, CHANGES + 1);
  assert.equal(new Set(ours).size, CHANGES + 1);
  context.diagnostic(`missed by etcd3: ${CHANGES + 1 - theirs.size} of ${CHANGES + 1}`);
  assert.ok(theirs.size < CHANGES + 1, 'the failures are hard enough to show a gap');
});
