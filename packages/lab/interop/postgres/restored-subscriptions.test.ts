/** A restored database and its publisher, which is a port that counts connections. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { listeningPort } from '@synod/network/sockets/open-port.ts';
import { restoreFlags } from '../../harness/member-process.ts';
import { SYNOD_JS } from '../../harness/paths.ts';
import { installPglogical } from '../../harness/postgres-releases.ts';
import {
  connect,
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

async function countingPublisher(t: TestContext) {
  const server = createServer((socket) => {
    publisher.calls++;
    socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const publisher = { calls: 0, connection: `host=127.0.0.1 port=${listeningPort(server)}` };
  return publisher;
}

async function prepared(t: TestContext, ...flags: string[]): Promise<PostgresCluster> {
  const cluster = await PostgresCluster.prepare({ memberCount: 1 });
  t.after(() => cluster.destroy());
  cluster.members[0]!.addFlags(...flags);
  return cluster;
}

const healthAt = async ({ endpoint }: PostgresMember) =>
  (await synod('--endpoints', endpoint, 'health', '--wait')).stdout;

test('PG17 every restore leaves subscriptions off, until the operator resumes them', { skip }, async (t) => {
  const publisher = await countingPublisher(t);
  const original = await prepared(t);
  const { endpoint } = await original.start();
  for (const name of ['feed', 'paused'])
    await valueAt(
      original.url,
      `create subscription ${name} connection '${publisher.connection}' publication p with (connect = false)`,
    );
  await valueAt(original.url, 'alter subscription feed enable');
  // The lock keeps the primary from turning the option on, as if the backup had come first.
  const locker = await connect(original.url);
  await locker.query(
    "alter subscription feed set (synchronous_commit = off); commit; begin; comment on subscription feed is 'a'",
  );
  const [target, file] = [
    join(original.base.directory, 'backups'),
    join(original.base.directory, 'own.backup'),
  ];
  await synod('--endpoints', endpoint, 'backup', 'create', target);
  await synodPostgres('backup', file, '--url', original.url);
  locker.close();
  await original.killAll();

  for (const restore of [
    async ({ options }: PostgresMember) =>
      (await synod('backup', 'restore', target, ...restoreFlags(options))).stderr,
    ({ options }: PostgresMember) =>
      synodPostgres('restore', file, '--data-dir', options.dataDir, `--postgres-bin=${POSTGRES_BIN}`),
  ]) {
    const restored = await prepared(t);
    assert.match(await restore(restored.members[0]!), /subscriptions, if it has any, are off/);
    publisher.calls = 0;
    const member = await restored.start();
    await eventually('health warns', async () =>
      /turned off the subscription feed in the database postgres\..*\n.*ENABLE/.test(await healthAt(member)),
    );
    assert.equal(publisher.calls, 0);

    await valueAt(restored.url, 'alter subscription feed enable');
    await eventually('the subscription runs', () => publisher.calls > 0);
    await eventually('the warning ends', async () => !/turned off/.test(await healthAt(member)));
    await member.stop();
    await restored.start();
    assert.equal(
      await valueAt(restored.url, "select subenabled from pg_subscription where subname = 'feed'"),
      't',
    );
    await restored.killAll();
  }
});

test('PG17 a restore leaves the subscriptions of pglogical off too', { skip }, async (t) => {
  const flags = [
    `--postgres-bin=${installPglogical()}`,
    '--postgres-settings=wal_level=logical;shared_preload_libraries=pg_stat_statements, pglogical',
  ];
  const publisher = await countingPublisher(t);
  const [original, restored] = [await prepared(t, ...flags), await prepared(t, ...flags)];
  const { endpoint } = await original.start();
  await valueAt(original.url, 'create extension pglogical');
  // pglogical.create_subscription would need a real publisher.
  await valueAt(
    original.url,
    `select pglogical.create_node('own', 'host=/own'), pg_replication_origin_create('pgl_feed');
    insert into pglogical.node values (1, 'source');
    insert into pglogical.node_interface values (1, 'source', 1, '${publisher.connection}');
    insert into pglogical.subscription
      select id, name, 1, node_id, 1, node_local_interface, id = 1, 'pgl_' || name, '{default}'
      from pglogical.local_node, (values (1, 'feed'), (2, 'paused')) named (id, name);
    insert into pglogical.local_sync_status select 'd', sub_id, null, null, 'r', '0/0' from pglogical.subscription`,
  );
  const target = join(original.base.directory, 'backups');
  await synod('--endpoints', endpoint, 'backup', 'create', target);
  await original.killAll();

  await synod('backup', 'restore', target, ...restoreFlags(restored.members[0]!.options));
  publisher.calls = 0;
  const member = await restored.start();
  await eventually('health warns', async () =>
    /subscription feed in the database postgres \(pglogical\)\..*\n.*alter_subscription_enable/.test(
      await healthAt(member),
    ),
  );
  assert.equal(publisher.calls, 0);
  await valueAt(restored.url, "select pglogical.alter_subscription_enable('feed')");
  await eventually('the subscription runs', () => publisher.calls > 0);
  await eventually('the warning ends', async () => !/turned off/.test(await healthAt(member)));
  await eventually('health warns of failovers', async () =>
    /a failover can lose .*from pgl_feed/.test(await healthAt(member)),
  );
});
