/** Namespaces in a cluster of four, where each has three hosts and one member that passes connections on. Some have workers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { eventually, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { backUp, endpointOf, restoredCluster, temporaryDirectory } from '../backup/test-backups.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { EtcdClient } from '../member/etcd-client.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';
import {
  assertRefused,
  type CreatedNamespace,
  createNamespace,
  enableAuth,
  freeNamespacePort,
  placesOf,
  portAt,
  synod,
  synodJson,
  through,
} from './test-namespaces.ts';

const pageAt = (port: number, path: string): Promise<Response> => fetch(`http://127.0.0.1:${port}${path}`);

async function membersAt(endpoint: string) {
  const { header, members } = await synodJson<{
    header: { cluster_id: number };
    members: { name: string; clientURLs: string[] }[];
  }>(endpoint, 'member', 'list');
  return { clusterId: header.cluster_id, urls: members.flatMap(({ clientURLs }) => clientURLs).sort() };
}

for (const protocol of PROTOCOLS)
  describe(protocol, () => {
    const endings: (() => unknown)[] = [];
    const ending = { after: (job: () => unknown) => endings.push(job) };
    let cluster: TestCluster;
    let first: TestMember;
    let admin: string;
    let red: CreatedNamespace;
    let blue: CreatedNamespace;
    const urlsOf = (members: TestMember[], namespace: CreatedNamespace): string[] =>
      members.map((member) => `http://${member.config.name}.test:${portAt(member, namespace)}`);
    const valueAt = (endpoint: string, key: string, ...flags: string[]) =>
      synod(endpoint, 'get', key, '--print-value-only', ...flags);

    before(async () => {
      cluster = await TestCluster.create(ending, { protocol, size: 4, sqs: { groups: 1 } });
      if (protocol !== 'raft' && process.platform === 'linux')
        for (const [at, workers] of [2, 1].entries()) Object.assign(cluster.members[at]!.config, { workers });
      await cluster.startAll();
      first = cluster.members[0]!;
      admin = endpointOf(first);
      red = await createNamespace(cluster, 'red');
      blue = await createNamespace(cluster, 'blue', '--quota=1MiB');
    });
    after(() => Promise.all(endings.map((job) => job())));

    test('H8 every member serves each namespace, which has keys and a revision of its own', async () => {
      assert.equal(red.hosts.length, 3);
      assert.deepEqual(red.urls, urlsOf(cluster.members, red));
      for (const member of cluster.members) await synod(through(member, red), 'put', 'k', member.config.name);
      await synod(through(first, blue), 'put', 'k', 'blue');
      for (const member of cluster.members) {
        assert.equal(await valueAt(through(member, red), 'k'), 'm4\n');
        assert.equal(await valueAt(through(member, blue), 'k'), 'blue\n');
      }
      assert.equal(await valueAt(admin, 'k'), '');
      const { namespaces } = await synodJson<{ namespaces: CreatedNamespace[] }>(admin, 'namespace', 'list');
      assert.deepEqual(
        namespaces.map(({ name, revision }) => [name, revision]),
        [
          ['blue', 2],
          ['red', 5],
        ],
      );
    });

    test('H6 a namespace has its own cluster id, lists its own port on its hosts, and refuses changes of members', async () => {
      const [ofRed, ofBlue, ofCluster] = await Promise.all(
        [through(first, red), through(first, blue), admin].map(membersAt),
      );
      assert.deepEqual(ofRed!.urls, urlsOf(placesOf(cluster, red).hosts, red));
      assert.equal(new Set([ofRed!.clusterId, ofBlue!.clusterId, ofCluster!.clusterId]).size, 3);
      await assertRefused(
        /namespace red, whose members the cluster chooses/,
        through(first, red),
        'member',
        'remove',
        first.config.memberId,
      );
    });

    test('NS1 the port of a namespace gives no call and no page of the cluster', async (t) => {
      const lines = [
        'health',
        'namespace list',
        'group list',
        'recover --dry-run',
        'access-key list',
        'observer list',
        `backup create ${temporaryDirectory(t)}`,
      ];
      for (const line of lines)
        await assertRefused(/port of the namespace red/, through(first, red), ...line.split(' '));
      const saved = await run([through(first, red), 'snapshot', 'save', `${temporaryDirectory(t)}/red.db`]);
      assert.deepEqual([saved.code, saved.stderr], [0, '']);
      const [host] = placesOf(cluster, red).hosts;
      const client = new EtcdClient(portAt(host!, red));
      t.after(() => client.close());
      await assert.rejects(
        client.call('Maintenance', 'Alarm', { action: 1n, alarm: 2n, memberID: 1n }),
        /only the members raise CORRUPT/,
      );
      assert.equal((await pageAt(portAt(host!, red), '/health/cluster')).status, 404);
      const own = await (await pageAt(portAt(host!, red), '/metrics')).text();
      assert.match(own, /^grpc_server_started_total\{.*"Put"/m);
      assert.doesNotMatch(own, /^(synod_group|process_)|namespace=/m);
      const ofMember = await (await pageAt(host!.running!.clientPorts[0]!, '/metrics')).text();
      assert.match(ofMember, /^grpc_server_started_total\{.*"Put".*namespace="red".*\} [1-9]/m);
      assert.match(ofMember, /^synod_namespace_revision\{namespace="red".*\} 5$/m);
    });

    test('NS4 bad settings and a port that a member cannot open are refused, and nothing is created', async (t) => {
      const port = await freeNamespacePort();
      const other = createServer().listen(port + 20, '127.0.0.1');
      t.after(() => other.close());
      await once(other, 'listening');
      const refused = (reason: RegExp, ...words: string[]) =>
        assertRefused(reason, admin, 'namespace', 'create', ...words);
      await refused(new RegExp(`m3 cannot open port ${port + 20}: it is in use`), 'green', `--port=${port}`);
      await refused(/has this name already/, 'red', `--port=${port}`);
      await refused(/another namespace has this port/, 'green', `--port=${red.port}`);
      await refused(/m4 cannot open port 65560/, 'green', '--port=65530');
      await refused(/lower-case/, '../green', `--port=${port}`);
      await refused(/give --port/, 'green');
      await refused(/protocols of a namespace are/, 'green', `--port=${port}`, '--protocol=redis');
      await refused(/at least/, 'green', `--port=${port}`, '--quota=5');
      assert.doesNotMatch(await synod(admin, 'namespace', 'list'), /green/);
    });

    test('NS5 quota and rate hold for one namespace, over all connections, and can be changed', async (t) => {
      const [host] = placesOf(cluster, blue).hosts;
      const clients = [0, 1, 2, 3].map(() => new EtcdClient(portAt(host!, blue)));
      t.after(() => clients.map((client) => client.close()));
      await until(
        () =>
          clients[0]!.put('large', 'x'.repeat(50_000)).then(
            () => false,
            (error) =>
              /space exceeded/.test(error) && clients[0]!.status().then(({ errors }) => errors !== undefined),
          ),
        { everyMs: 0, withinMs: 20_000 },
      );
      await synod(through(first, red), 'put', 'beside', 'full');
      assert.match(
        (await run([admin, 'health'])).stdout,
        /^warning: Alarm NOSPACE.*synod namespace set blue --quota/ms,
      );
      await synod(admin, 'namespace', 'set', 'blue', '--quota=64MiB', '--rate=10');
      const reads = await Promise.allSettled(
        clients.flatMap((client) => Array.from({ length: 10 }, () => client.get('k'))),
      );
      const refusals = reads.flatMap((read) => (read.status === 'rejected' ? String(read.reason) : []));
      assert.ok(refusals.length >= 10 && refusals.length <= 30, `${refusals.length} were refused`);
      assert.match(refusals[0]!, /too many requests/);
      await synod(admin, 'namespace', 'set', 'blue', '--rate=0');
      await eventually('the alarm ends', () => clients[0]!.put('large', 'x'.repeat(50_000)));
    });

    test('H8 a move fails no write and repeats none, and leases outlive it', async () => {
      const [leaver] = placesOf(cluster, red).hosts;
      const [, lease] = /lease (\w+) granted/.exec(
        await synod(through(leaver!, red), 'lease', 'grant', '600'),
      )!;
      await synod(through(leaver!, red), 'put', 'leased', 'kept', `--lease=${lease}`);
      let isMoving = true;
      const writers = cluster.members.map(async (member) => {
        let count = 0;
        for (; isMoving; count++) await synod(through(member, red), 'put', `by-${member.config.name}`, '');
        const { kvs } = await synodJson<{ kvs: { version: number }[] }>(
          through(member, red),
          'get',
          `by-${member.config.name}`,
        );
        assert.equal(kvs[0]!.version, count);
      });
      const drain = synod(admin, 'member', 'drain', leaver!.config.name).finally(() => {
        isMoving = false;
      });
      await Promise.all([drain, ...writers]);
      const others = cluster.members.filter((member) => member !== leaver);
      await until(
        async () => `${(await membersAt(through(leaver!, red))).urls}` === `${urlsOf(others, red)}`,
      );
      assert.match(await synod(through(leaver!, red), 'lease', 'timetolive', lease!, '--keys'), /leased/);
    });

    test('H8 a member that stops has the open requests of its piped connections answered', async () => {
      const [door] = placesOf(
        cluster,
        (await synodJson<{ namespaces: CreatedNamespace[] }>(admin, 'namespace', 'list')).namespaces[1]!,
      ).others;
      const other = cluster.members.find((member) => member !== door)!;
      await synod(through(other, red), 'del', 'count');
      const client = new EtcdClient(portAt(door!, red));
      let count = 0;
      const writers = Array.from({ length: 8 }, async () => {
        while (await client.put('count', '').catch(() => false)) count++;
      });
      await until(() => count > 50);
      await cluster.stop(door!);
      await Promise.all(writers);
      client.close();
      const { kvs } = await synodJson<{ kvs: { version: number }[] }>(through(other, red), 'get', 'count');
      assert.equal(kvs[0]!.version, count);
      await (await cluster.start(door!)).ready;
      admin = endpointOf(first);
    });

    test('NS4 a port that is taken at a start is a finding, and is opened later', async () => {
      const member = cluster.members[3]!;
      await cluster.stop(member);
      const other = createServer().listen(portAt(member, red), '127.0.0.1');
      await once(other, 'listening');
      await (await cluster.start(member)).ready;
      await until(async () =>
        /m4.*the namespace red cannot open port/.test((await run([admin, 'health'])).stdout),
      );
      other.close();
      await eventually('the port is open', () => valueAt(through(member, red), 'k'));
    });

    test('NS6 a backup brings back one namespace beside the others, or all of them', async (t) => {
      const target = temporaryDirectory(t);
      await enableAuth(through(first, blue));
      await backUp(first, target);
      await synod(through(first, red), 'put', 'k', 'later');
      const port = `--port=${await freeNamespacePort()}`;
      await assertRefused(/has this name already/, admin, 'namespace', 'restore', 'blue', target, port);
      await assertRefused(
        /no namespace "green". It has blue, red/,
        admin,
        'namespace',
        'restore',
        'green',
        target,
      );
      const copy = await synodJson<CreatedNamespace>(
        admin,
        'namespace',
        'restore',
        'blue',
        target,
        '--as=copy',
        port,
        '--bump-revision=1000',
        '--mark-compacted',
      );
      assert.deepEqual([copy.hosts.length, copy.quotaBytes, copy.revision! > 1000], [3, 64 * 2 ** 20, true]);
      for (const host of placesOf(cluster, copy).hosts)
        assert.equal(
          await valueAt(through(host, copy), 'k', '--user=root:secret', '--consistency=s'),
          'blue\n',
        );
      assert.equal(await valueAt(through(first, red), 'k'), 'later\n');
      // The restored cluster needs the ports.
      await assertRefused(/Add --yes/, admin, 'namespace', 'delete', 'red');
      for (const name of ['red', 'blue']) await synod(admin, 'namespace', 'delete', name, '--yes');
      await until(
        () =>
          !cluster.members.some(({ config }) => existsSync(join(config.dataDirectory, 'groups', red.group))),
      );
      const restored = await restoredCluster(t, { target }, { protocol, size: 1, sqs: { groups: 1 } });
      const [alone] = restored.members;
      assert.equal(await eventually('red serves', () => valueAt(through(alone!, red), 'k')), 'm4\n');
      assert.deepEqual((await membersAt(through(alone!, red))).urls, urlsOf([alone!], red));
      await assertRefused(/user name is empty/, through(alone!, blue), 'get', 'k');
    });

    test('H5 a namespace with the name of a deleted one has a new group, and begins empty', async () => {
      const again = await createNamespace(cluster, 'red');
      assert.notEqual(again.group, red.group);
      assert.equal(await valueAt(through(first, again), 'k'), '');
    });
  });
