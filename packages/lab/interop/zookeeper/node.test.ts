/** npm's `node-zookeeper-client`: znodes, transactions and watches. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireClient } from '../../harness/npm-clients.ts';
import { skip, zookeeperCluster } from './cluster.ts';

const cluster = zookeeperCluster(3);
/** `npm run test:interop` installs the client there. */

interface Transaction {
  create(path: string): this;
  check(path: string, version: number): this;
  setData(path: string, data: Buffer): this;
  remove(path: string): this;
  commit(done: (error: Error | null) => void): void;
}

interface NodeClient {
  once(event: 'connected', listener: () => void): void;
  connect(): void;
  close(): void;
  transaction(): Transaction;
  /** All other methods end with a callback. */
  readonly [method: string]: unknown;
}

interface NodeZooKeeper {
  createClient(hosts: string, options: { readonly sessionTimeout: number }): NodeClient;
  readonly CreateMode: { readonly EPHEMERAL_SEQUENTIAL: number };
}

test('node-zookeeper-client reads, writes, watches and commits transactions', { skip }, async (t) => {
  const zookeeper = requireClient('node-zookeeper-client') as NodeZooKeeper;
  const client = zookeeper.createClient(cluster().hosts.join(','), { sessionTimeout: 5_000 });
  t.after(() => client.close());
  const call = (method: string, ...words: readonly unknown[]): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const done = (error: Error | null, result: unknown): void =>
        error === null ? resolve(result) : reject(error);
      (client[method] as (...given: readonly unknown[]) => void).call(client, ...words, done);
    });
  const commit = (transaction: Transaction): Promise<void> =>
    new Promise((resolve, reject) =>
      transaction.commit((error) => (error === null ? resolve() : reject(error))),
    );
  await new Promise<void>((resolve) => {
    client.once('connected', resolve);
    client.connect();
  });
  const events: string[] = [];
  const watcher = (event: { getName(): string }): void => void events.push(event.getName());
  assert.equal(await call('create', '/a', Buffer.from('1')), '/a');
  assert.equal(`${(await call('getData', '/a', watcher)) as Buffer}`, '1');
  assert.deepEqual(await call('getChildren', '/a', watcher), []);
  const sequential = await call('create', '/a/s-', zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL);
  assert.equal(sequential, '/a/s-0000000000');
  await call('setData', '/a', Buffer.from('2'), 0);
  await assert.rejects(call('setData', '/a', Buffer.from('3'), 0), { name: 'BAD_VERSION' });
  await assert.rejects(call('remove', '/a', -1), { name: 'NOT_EMPTY' });
  assert.equal(await call('exists', '/a/none', watcher), null);
  await commit(
    client.transaction().create('/a/none').setData('/a', Buffer.from('4')).remove('/a/s-0000000000'),
  );
  await assert.rejects(commit(client.transaction().check('/a', 9).remove('/a')));
  await call('removeRecursive', '/a');
  assert.deepEqual(events, ['NODE_CHILDREN_CHANGED', 'NODE_DATA_CHANGED', 'NODE_CREATED']);
});
