/** A restored database and its publisher, which is a port that counts connections. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { listeningPort } from '@synod/network/sockets/open-port.ts';
import { restoreFlags } from '../../harness/member-process.ts';
import { SYNOD_JS } from '../../harness/paths.ts';
import {
  eventually,
  execute,
  POSTGRES_BIN,
  PostgresCluster,
  type PostgresMember,
  skip,
  synodPostgres,
  valueAt,
} from './cluster.ts';

const synod = (...words: string[]) => execute(process.execPath, [SYNOD_JS, ...words]);

test('PG17 every restore leaves subscriptions off, until the operator resumes them', { skip }, async (t) => {
  let calls = 0;
  const publisher = createServer((socket) => {
    calls++;
    socket.destroy();
  });
  await once(publisher.listen(0, '127.0.0.1'), 'listening');
  t.after(() => publisher.close());
  const prepared = async () => {
    const cluster = await PostgresCluster.prepare({ memberCount: 1 });
    t.after(() => cluster.destroy());
    return cluster;
  };
  const original = await prepared();
  const { endpoint } = await original.start();
  const connection = `host=127.0.0.1 port=${listeningPort(publisher)}`;
  for (const name of ['feed', 'paused'])
    await valueAt(
      original.url,
      `create subscription ${name} connection '${connection}' publication p with (connect = false)`,
    );
  await valueAt(original.url, 'alter subscription feed enable');
  const [target, file] = [
    join(original.base.directory, 'backups'),
    join(original.base.directory, 'own.backup'),
  ];
  await synod('--endpoints', endpoint, 'backup', 'create', target);
  await synodPostgres('backup', file, '--url', original.url);
  await original.killAll();

  for (const restore of [
    async ({ options }: PostgresMember) =>
      (await synod('backup', 'restore', target, ...restoreFlags(options))).stderr,
    ({ options }: PostgresMember) =>
      synodPostgres('restore', file, '--data-dir', options.dataDir, `--postgres-bin=${POSTGRES_BIN}`),
  ]) {
    const restored = await prepared();
    assert.match(await restore(restored.members[0]!), /subscriptions, if it has any, are off/);
    calls = 0;
    const member = await restored.start();
    const health = async () => (await synod('--endpoints', member.endpoint, 'health', '--wait')).stdout;
    await eventually('health warns', async () =>
      /turned off the subscription feed in the database postgres\..*\n.*ENABLE/.test(await health()),
    );
    assert.equal(calls, 0);

    await valueAt(restored.url, 'alter subscription feed enable');
    await eventually('the subscription runs', () => calls > 0);
    await eventually('the warning ends', async () => !/subscription/.test(await health()));
    await member.stop();
    await restored.start();
    assert.equal(
      await valueAt(restored.url, "select subenabled from pg_subscription where subname = 'feed'"),
      't',
    );
    await restored.killAll();
  }
});
