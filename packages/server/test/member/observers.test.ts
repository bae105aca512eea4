/** Observers on real sockets and files. The simulator has the large trees and the random faults. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { eventually, until } from '@synod/network/test/until.ts';
import { readIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { connect } from '@synod/sdk';
import { SETTINGS as CONSUL } from '../capabilities/consul/consul-client.ts';
import { run } from '../cli/synod-process.ts';
import { AuthClient, bytes, callAsRoot, enableUsers, tokenOf } from './auth-client.ts';
import { tamperWith } from './tampered-store.ts';
import { PATIENT, TestCluster, TestMember } from './test-cluster.ts';
import { gauge, observing, parentAndLeaf, started } from './test-observers.ts';

const MIB = 2 ** 20;

function idOf({ config }: TestMember): string {
  return readIdentityFile(config.dataDirectory)!.memberId;
}

function readyAgain({ lines }: TestMember): Promise<unknown> {
  const isReady = (line: string) => line === 'ready to serve client requests';
  return lines.until(isReady, lines.count(isReady) + 1);
}

/** Registers a service whose check fails. The result mends it, and waits until the server has run the check again. */
async function serviceAt(t: TestContext, server: TestMember): Promise<() => Promise<unknown>> {
  const consul = (path: string, request?: RequestInit) =>
    fetch(`http://127.0.0.1:${server.running!.protocolPorts['consul']![0]}/v1/${path}`, request);
  let status = 500;
  const target = createServer((_, response) => response.writeHead(status).end()).listen(0, '127.0.0.1');
  await once(target, 'listening');
  t.after(() => target.close());
  const Check = { HTTP: `http://127.0.0.1:${(target.address() as AddressInfo).port}`, Interval: '1s' };
  assert.ok(
    (await consul('agent/service/register', { method: 'PUT', body: JSON.stringify({ Name: 'web', Check }) }))
      .ok,
  );
  return () => {
    status = 200;
    return until(async () => ((await (await consul('health/service/web?passing')).json()) as []).length > 0);
  };
}

describe('observers', { concurrency: 4 }, () => {
  test('a member that is repaired under a new id keeps its services, as an observer does', async (t) => {
    const cluster = await TestCluster.started(t, { consul: CONSUL });
    const member = cluster.members[0]!;
    const passes = await serviceAt(t, member);
    await cluster.stop(member);
    rmSync(join(member.config.dataDirectory, 'journal'), { recursive: true });
    await cluster.startRepaired(member);
    await passes();
  });

  for (const protocol of ['raft', 'paxos'] as const)
    test(`${protocol}: one on the second level serves, outlives its parent, and says when it is cut off`, async (t) => {
      const cluster = await TestCluster.started(t, { protocol });
      const member = cluster.members[0]!;
      const { parent, leaf } = await parentAndLeaf(cluster);
      const heard: Record<string, unknown>[] = [];
      leaf.client
        .stream('Watch', 'Watch', (message) => heard.push(message))
        .send({ create_request: { key: Buffer.from('key') } });
      await until(() => heard.length > 0);

      for (let count = 0; count < 10; count++) {
        const [writer, reader] = count % 2 === 0 ? [member, leaf] : [leaf, member];
        await writer.client.put('key', `${count}`);
        assert.equal(await reader.client.get('key'), `${count}`);
      }
      const { ID } = await leaf.client.call('Lease', 'LeaseGrant', { TTL: 600n });
      assert.equal((await leaf.client.call('Lease', 'LeaseTimeToLive', { ID: ID! }))['grantedTTL'], 600n);
      assert.equal(((await leaf.client.call('Cluster', 'MemberList', {}))['members'] as []).length, 3);
      await assert.rejects(cluster.removeMember(leaf, member), /Ask a member: http:\/\/m\d/);

      await cluster.stop(parent);
      await leaf.client.put('key', 'orphaned');
      await until(() => heard.flatMap(({ events = [] }) => events).length === 11);

      await Promise.all(cluster.members.map((one) => cluster.stop(one)));
      await until(async () => (await gauge(leaf, 'etcd_server_has_leader')) === 0);
      assert.equal(await leaf.client.get('key', { serializable: true }), 'orphaned');
      await assert.rejects(leaf.client.call('KV', 'Range', { key: Buffer.from('key') }, 300));
    });

  test('a restart keeps the id, and a lost journal or a copy under another name gets a new one', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1 });
    const urls = [cluster.members[0]!.relay.url];
    const first = await observing(cluster, 'first', { observe: { urls, isTransient: true } });
    const id = idOf(first);
    await first.client.put('key', '1');
    await cluster.stop(first);
    const copy = await cluster.observer('copy');
    cpSync(first.config.dataDirectory, copy.config.dataDirectory, { recursive: true });
    await Promise.all([started(cluster, first), started(cluster, copy)]);
    assert.equal(idOf(first), id);
    assert.notEqual(idOf(copy), id);

    await cluster.stop(first);
    rmSync(join(first.config.dataDirectory, 'journal'), { recursive: true });
    await started(cluster, first);
    assert.notEqual(idOf(first), id);
    await first.client.put('key', '2');
    assert.equal(await copy.client.get('key'), '2');
  });

  for (const way of ['forced from an old copy', 'founded again'])
    test(`one that is ahead of a cluster ${way} gives up its data`, async (t) => {
      const cluster = await TestCluster.started(t, { size: 1, electionTimeoutMs: 500, consul: CONSUL });
      const member = cluster.members[0]!;
      const { dataDirectory } = member.config;
      const observer = await observing(cluster, 'ahead');
      const passes = await serviceAt(t, observer);
      await cluster.stop(member);
      cpSync(dataDirectory, `${dataDirectory}.old`, { recursive: true });
      await started(cluster, member);
      await observer.client.put('lost', 'yes');
      await cluster.stop(member);
      rmSync(dataDirectory, { recursive: true });
      const forceNewCluster = way.startsWith('forced');
      if (forceNewCluster) cpSync(`${dataDirectory}.old`, dataDirectory, { recursive: true });

      const anew = readyAgain(observer);
      cluster.members[0] = new TestMember({ ...member.config, forceNewCluster }, member.relay);
      const { client } = await started(cluster, cluster.members[0]);
      for (let count = 0; count < 20; count++) await client.put('new', `${count}`);
      await anew;
      if (forceNewCluster) await passes();
      assert.deepEqual(
        [await observer.client.get('lost'), await observer.client.get('new')],
        [undefined, '19'],
      );
    });

  test('one follows a cluster that is restored from a backup, and keeps its services', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1, electionTimeoutMs: 500, consul: CONSUL });
    const member = cluster.members[0]!;
    const { dataDirectory, advertisePeerUrls } = member.config;
    const observer = await observing(cluster, 'ahead');
    const passes = await serviceAt(t, observer);
    const backup = (action: string, ...flags: string[]) =>
      run(t, ['backup', action, `${dataDirectory}.backups`, ...flags]);
    const createAt = ({ running }: TestMember) =>
      backup('create', `--endpoints=127.0.0.1:${running!.clientPorts[0]}`);
    assert.match((await createAt(observer)).stderr, /Ask a member: http/);
    assert.equal((await createAt(member)).code, 0);
    await observer.client.put('lost', 'yes');
    await cluster.stop(member);

    rmSync(dataDirectory, { recursive: true });
    const restored = await backup(
      'restore',
      '--name=m1',
      `--data-dir=${dataDirectory}`,
      '--initial-cluster-token=restored',
      `--initial-cluster=m1=${advertisePeerUrls}`,
      `--initial-advertise-peer-urls=${advertisePeerUrls}`,
    );
    assert.equal(restored.code, 0, restored.stderr);
    await Promise.all([readyAgain(observer), started(cluster, member)]);
    await passes();
    assert.equal(await observer.client.get('lost'), undefined);
  });

  test('one that restarts while it is cut off serves stale reads, and everything once it is back', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1, electionTimeoutMs: 500, consul: CONSUL });
    const member = cluster.members[0]!;
    const observer = await observing(cluster, 'apart');
    const passes = await serviceAt(t, observer);
    await observer.client.put('key', 'old');
    await Promise.all([cluster.stop(observer), cluster.stop(member)]);

    await started(cluster, observer);
    assert.equal(await observer.client.get('key', { serializable: true }), 'old');
    assert.equal(await gauge(observer, 'etcd_server_has_leader'), 0);
    await assert.rejects(observer.client.call('KV', 'Range', { key: Buffer.from('key') }, 300));

    await started(cluster, member);
    await passes();
    await observer.client.put('key', 'new');
    assert.equal(await member.client.get('key'), 'new');
  });

  test('A16 one that is cut off lets users sign in for stale reads, and answers probes at once', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1, electionTimeoutMs: 500, consul: CONSUL });
    const member = cluster.members[0]!;
    const observer = await observing(cluster, 'apart');
    await observer.client.put('key', 'old');
    await enableUsers(observer);
    const key = bytes('key');
    await callAsRoot(observer, ['Auth/RoleGrantPermission', { name: 'shop', perm: { permType: 2n, key } }]);
    await Promise.all([cluster.stop(observer), cluster.stop(member)]);
    const { clientPorts, protocolPorts } = (await started(cluster, observer)).running!;

    const synod = await connect({
      endpoints: `127.0.0.1:${clientPorts[0]}`,
      user: { name: 'u', password: 'u' },
    });
    t.after(() => synod.close());
    assert.equal((await synod.get('key', { stale: true }))?.value, 'old');
    await assert.rejects(tokenOf(observer, 'u', 'wrong'), /authentication failed/);
    const ofEtcd = new AuthClient(observer, await tokenOf(observer, 'u', 'u'));
    t.after(() => ofEtcd.close());
    assert.deepEqual(
      await ofEtcd.texts(
        ['KV/Range', { key, serializable: true }],
        ['KV/Range', { key: bytes('other'), serializable: true }],
        ['KV/Range', { key }],
        ['KV/Put', { key }],
      ),
      ['OK', 'etcdserver: permission denied', 'etcdserver: no leader', 'etcdserver: no leader'],
    );
    assert.equal(await ofEtcd.watch('key'), 'etcdserver: no leader');
    assert.equal((await ofEtcd.first('LeaseKeepAlive', { ID: 1n })).text, 'etcdserver: no leader');

    // A read that waits for a leader would end with "request timed out".
    const readiness = await fetch(`http://127.0.0.1:${clientPorts[0]}/readyz`);
    assert.match(await readiness.text(), /linearizable_read failed: etcdserver: no leader/);
    for (const path of ['self', 'services', 'checks']) {
      const url = `http://127.0.0.1:${protocolPorts['consul']![0]}/v1/agent/${path}?token=root:r`;
      assert.equal((await fetch(url)).status, 200, path);
    }

    await started(cluster, member);
    await synod.put('key', 'new');
    assert.equal((await ofEtcd.call('KV/Put', { key })).text, 'etcdserver: invalid auth token');
  });

  test('the periodic check finds one with a wrong value, which fetches everything again', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1, corruptionChecks: { periodMs: 500 } });
    const sound = await observing(cluster, 'sound');
    const victim = await observing(cluster, 'victim', { listenPeerUrls: [] });
    const [soundId, victimId] = [sound, victim].map(idOf);
    await victim.client.put('key', 'right');
    await cluster.stop(victim);
    await tamperWith(victim);
    await cluster.start(victim, PATIENT);
    await eventually('it has the right value', async () => (await victim.client.get('key')) === 'right');
    assert.notEqual(idOf(victim), victimId);
    assert.equal(idOf(sound), soundId);
    await sound.client.put('no', 'alarm');
  });

  test('the floor of a member’s disk stops bulk writes at an observer, but not the other way round', async (t) => {
    const cluster = await TestCluster.create(t, { size: 1 });
    const [member, observer] = [cluster.members[0]!, await cluster.observer('small')];
    let full: TestMember | undefined = observer;
    for (const one of [member, observer]) {
      const diskSpace = () => ({ totalBytes: 500 * MIB, freeBytes: (one === full ? 90 : 500) * MIB });
      await (await cluster.start(one, { ...PATIENT, diskSpace })).ready;
    }
    const refusal = ({ client }: TestMember) =>
      client.put('large', 'x'.repeat(MIB / 2)).then(() => '', String);
    assert.match(await refusal(observer), /member small is too full/);
    assert.equal(await refusal(member), '');
    full = member;
    await until(async () => /member m1 is too full/.test(await refusal(observer)));
  });

  test('a stale read of the client library prefers a server with a leader', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1, electionTimeoutMs: 500 });
    const member = cluster.members[0]!;
    const observer = await observing(cluster, 'apart');
    await observer.client.put('key', 'old');
    const urls = [observer, member].map(({ running }) => `127.0.0.1:${running!.clientPorts[0]}`);
    const synod = await connect(urls);
    t.after(() => synod.close());
    member.relay.cut();
    await member.client.put('key', 'new');
    await until(async () => (await gauge(observer, 'etcd_server_has_leader')) === 0);
    assert.equal((await synod.get('key', { stale: true }))?.value, 'new');
    await cluster.stop(member);
    assert.equal((await synod.get('key', { stale: true }))?.value, 'old');
  });

  test('a name in use, and the directory of the other role, are refused', async (t) => {
    const cluster = await TestCluster.started(t, { size: 1 });
    const member = cluster.members[0]!;
    const holder = await observing(cluster, 'twin');
    const rivals = ['twin', 'm1'].map(
      async (name) => (await cluster.start(await cluster.observer(name))).failed,
    );
    for (const reason of await Promise.all(rivals)) assert.match(reason, /Give this one another --name/);
    await holder.client.put('still', 'here');

    await Promise.all([cluster.stop(holder), cluster.stop(member)]);
    const on = (one: TestMember, { config: { dataDirectory } }: TestMember) =>
      cluster.start(new TestMember({ ...one.config, dataDirectory }, one.relay));
    await assert.rejects(on(holder, member), /a member cannot become an observer/);
    await assert.rejects(on(member, holder), /an observer cannot become a member/);
  });
});
