/** A lock taken through Consul's API is seen by an etcd client's transaction, and both go on when leaders are killed. */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { etcdctl } from '../keys/etcdctl/etcdctl.ts';
import { consulCluster, describeConsul } from './cluster.ts';
import { type Consul, connectConsul, type Pair } from './npm-client.ts';

const KILLS = 3;
const LIMIT_MS = 30_000;

describeConsul('locks of both protocols', () => {
  const { cluster, port } = consulCluster();
  let clients: readonly Consul[];
  before(() => {
    clients = [0, 1, 2].map((place) => connectConsul(port(place)));
  });

  /** Asks one member after the other until one answers, as applications do. */
  function askInTurn<Result>(ask: (consul: Consul) => Promise<Result>): Promise<Result> {
    let turn = 0;
    return persistently(() => ask(clients[turn++ % clients.length]!), { withinMs: LIMIT_MS, everyMs: 50 });
  }

  /** Whether an etcd client may write, which it does only if the lock's key has not changed since this revision. */
  async function etcdWritesAt(revision: number): Promise<boolean> {
    const transaction = `mod("leader") = "${revision}"\n\nput fenced "${revision}"\n\n\n`;
    const { stdout } = await etcdctl(
      cluster().members.filter((member) => member.isRunning),
      ['txn', '--interactive=false'],
      transaction,
    );
    return stdout.startsWith('SUCCESS');
  }

  test('a lock excludes clients of both protocols, over killed leaders', async () => {
    // Without the check of a member's node, which would end them if that member restarts slowly.
    const session = { ttl: '300s', lockdelay: '0s', checks: [] };
    const holder = await askInTurn((consul) => consul.session.create(session));
    const rival = await askInTurn((consul) => consul.session.create(session));
    await askInTurn((consul) => consul.kv.set('leader', 'nobody'));
    const free = (await askInTurn((consul) => consul.kv.get('leader'))) as Pair;
    const take = (session: string, value: string) => (consul: Consul) =>
      consul.kv.set({ key: 'leader', value, acquire: session });
    assert.equal(await askInTurn(take(holder.ID, 'Consul client')), true);
    const taken = (await askInTurn((consul) => consul.kv.get('leader'))) as Pair;
    for (let kill = 0; kill < KILLS; kill++) {
      const leader = await cluster().leader();
      await leader.kill();
      const held = (await askInTurn((consul) => consul.kv.get('leader'))) as Pair;
      assert.deepEqual([held.Session, held.Value], [holder.ID, 'Consul client']);
      assert.notEqual(await askInTurn(take(rival.ID, 'rival')), true);
      await askInTurn((consul) => consul.session.renew(holder.ID));
      assert.equal(
        await etcdWritesAt(free.ModifyIndex),
        false,
        'the etcd client sees that the key was taken',
      );
      assert.equal(await etcdWritesAt(taken.ModifyIndex), true, 'and that it is still held');
      await leader.start();
    }
    await askInTurn((consul) => consul.session.destroy(holder.ID));
    assert.equal(await etcdWritesAt(taken.ModifyIndex), false, 'the etcd client sees that the lock is lost');
    assert.equal(await askInTurn(take(rival.ID, 'rival')), true, 'the next one gets the lock');
  });
});
