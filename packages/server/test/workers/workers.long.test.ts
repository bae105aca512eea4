/** Members with workers: one member to its clients and its operator, also when a worker ends. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { connect } from 'node:tls';
import { needsLinux } from '@synod/network/test/system-needs.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { lockHolder } from '@synod/runtime/storage/kernel-lock.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { alpnOf } from '@synod/runtime/transport/peer-streams.ts';
import { WorkerLink } from '../../src/member/workers/worker-link.ts';
import { backUp, restoredCluster, temporaryDirectory } from '../backup/test-backups.ts';
import { CAPABILITY_CLIENTS } from '../contract/capability-clients.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';
import { createNamespace } from '../namespaces/test-namespaces.ts';
import { synod } from '../recovery/counting-cluster.ts';

const LIMIT = { timeout: 180_000 };
const ON_LINUX = needsLinux('the holders of locks in /proc');
const files = CAPABILITY_CLIENTS['files']!;
const queues = CAPABILITY_CLIENTS['queues']!;
const OPTIONS = { ...files.options, ...queues.options, heartbeatMs: 100, electionTimeoutMs: 1_000 };

const workerOf = ({ config }: TestMember, number: number) =>
  lockHolder(`${config.dataDirectory}/synod.worker-${number}.lock`) as number;
const metricsOf = async ({ running }: TestMember) =>
  (await fetch(`http://127.0.0.1:${running!.clientPorts[0]}/metrics`)).text();

function isRunning(processId: number): boolean {
  try {
    return process.kill(processId, 0);
  } catch {
    return false;
  }
}

for (const protocol of PROTOCOLS)
  describe(protocol, ON_LINUX, () => {
    test(
      'members with and without workers serve together, and a worker that is killed comes back',
      LIMIT,
      async (t) => {
        const cluster = await TestCluster.create(t, { ...OPTIONS, protocol });
        const [m1, m2, m3] = cluster.members as [TestMember, TestMember, TestMember];
        Object.assign(m1.config, { workers: 2 });
        Object.assign(m2.config, { workers: 1 });
        await cluster.startAll();
        for (const { write, read } of [files, queues])
          for (const member of cluster.members) {
            await persistently(() => write(member, member.config.name));
            for (const other of cluster.members) await persistently(() => read(other, member.config.name));
          }
        assert.match(
          (await synod([m1], 'health', '--wait')).stdout,
          /^Healthy[\s\S]*^files +m\d +3 of 3[\s\S]*/m,
        );
        assert.match((await synod([m1], 'files', 'health')).stdout, /m1 +up/);
        const page = await metricsOf(m1);
        assert.match(page, /^process_cpu_seconds_total [\d.]+\nprocess_cpu_seconds_total\{worker="1"\}/m);
        assert.match(page, /^synod_group_has_leader\{group="files"\} 1/m);
        assert.match(page, /^synod_files_events_waiting\{worker="\d"\} 0/m);

        assert.match(page, /^synod_queue_messages\{queue=.*worker="\d"\} /m);

        // A queue beside the keys stays in the member's own process. Its dead letters go to a group in a worker.
        await synod([m1], 'queue', 'create', 'dead');
        await synod(
          [m1],
          'queue',
          'create',
          'beside',
          '--with-keys',
          '--dead-letter-queue=dead',
          '--attempts=1',
          'VisibilityTimeout=0',
        );
        await synod([m1], 'queue', 'send', 'beside', 'a letter');
        assert.match((await synod([m2], 'queue', 'receive', 'beside')).stdout, /a letter/);
        await synod([m1], 'queue', 'receive', 'beside');
        await until(async () =>
          /a letter/.test((await synod([m1], 'get', '--prefix', '/synod.queues/dead/')).stdout),
        );

        const target = temporaryDirectory(t);
        assert.equal((await backUp(m1, target)).member, 'm1');

        await m2.client.put('key', 'before');
        const killed = workerOf(m2, 1);
        process.kill(killed, 'SIGKILL');
        await m2.client.put('key', 'meanwhile');
        await m2.lines.until((line) => line === 'a worker runs again');
        assert.notEqual(workerOf(m2, 1), killed);
        // From now on a quorum needs the new process.
        await cluster.stop(m3);
        await persistently(() => queues.write(m2, 'later'));
        await persistently(() => queues.read(m1, 'later'));
        await persistently(() => files.write(m2, 'later'));
        assert.match(await metricsOf(m2), /^synod_worker_restarts_total\{worker="1"\} 1/m);

        const workers = [workerOf(m1, 1), workerOf(m1, 2)];
        await Promise.all([m1, m2].map((member) => cluster.stop(member)));
        assert.deepEqual(workers.filter(isRunning), []);
        const restored = await restoredCluster(t, { target }, { ...OPTIONS, protocol, size: 1, workers: 1 });
        for (const { read } of [files, queues]) await persistently(() => read(restored.members[0]!, 'm2'));
      },
    );
  });

test('a worker does the TLS of its streams, and lets in only members', {
  ...LIMIT,
  ...ON_LINUX,
}, async (t) => {
  const authority = new TestAuthority();
  const folder = new CertificateFolder(t);
  const peerTls = {
    own: folder.issued('member', authority.issue()),
    authoritiesFile: folder.write('ca.pem', authority.certificate),
    requiresCertificate: true,
    commonNameIsUser: false,
    checksAddress: true,
    versionMin: 'TLSv1.2',
  } as const;
  const piped = t.mock.method(WorkerLink.prototype, 'pass');
  const cluster = await TestCluster.create(t, { ...OPTIONS, size: 2, tlsOf: () => ({ peerTls }) });
  const [m1, m2] = cluster.members as [TestMember, TestMember];
  Object.assign(m1.config, { workers: 1 });
  await cluster.startAll();
  // Its blob needs a copy at both members.
  await persistently(() => files.write(m2, 'secure'));
  await persistently(() => files.read(m1, 'secure'));
  assert.equal(piped.mock.callCount(), 0);

  const port = Number(new URL(m1.config.advertisePeerUrls[0]!).port);
  const stranger = connect({
    host: '127.0.0.1',
    port,
    ca: authority.certificate,
    ALPNProtocols: [alpnOf('blobs-1')],
  });
  const [error] = await once(stranger.resume(), 'error');
  assert.match(error.message, /certificate required/);
});

test('WK3 a worker that hangs counts as down, and its clients go to another member', {
  ...LIMIT,
  ...ON_LINUX,
}, async (t) => {
  const cluster = await TestCluster.create(t, OPTIONS);
  const [m1, m2] = cluster.members as [TestMember, TestMember];
  Object.assign(m1.config, { workers: 1 });
  await cluster.startAll();
  await createNamespace(cluster, 'red');
  await synod([m2], 'queue', 'create', 'mail');
  await synod([m2], 'health', '--wait');

  const hanging = workerOf(m1, 1);
  process.kill(hanging, 'SIGSTOP');
  try {
    const sent = await synod([m1, m2], 'queue', 'send', 'mail', 'once', '--command-timeout=60s');
    assert.equal(sent.code, 0, sent.stderr);
    await m1.lines.until((line) => line.startsWith('a worker does not answer'));
    assert.match(await metricsOf(m1), /^synod_worker_is_up\{worker="1"\} 0/m);
    assert.match(
      (await synod([m1], 'queue', 'peek', 'mail', '--command-timeout=1s')).stderr,
      /a worker .* does not answer/,
    );
    assert.match((await synod([m2], 'health')).stdout, /m1 has taken .* down: its worker does not answer/);
    assert.match((await synod([m2], 'namespace', 'list')).stdout, /serving, but not at m1$/m);
  } finally {
    process.kill(hanging, 'SIGCONT');
  }
  assert.match((await synod([m1], 'health', '--wait')).stdout, /^Healthy/m);
  assert.equal(workerOf(m1, 1), hanging);
  assert.equal((await synod([m1], 'queue', 'peek', 'mail')).stdout.match(/once/g)?.length, 1);
});

test('WK1 WK2 a worker ends with its member, or at the next start if it hangs', {
  ...LIMIT,
  ...ON_LINUX,
}, async (t) => {
  const cluster = await TestCluster.create(t, { size: 1, workers: 1 });
  const [member] = cluster.members as [TestMember];
  await cluster.startProcess(member);
  const first = workerOf(member, 1);
  await cluster.kill(member);
  await until(() => workerOf(member, 1) !== first);

  await cluster.startProcess(member);
  const hanging = workerOf(member, 1);
  process.kill(hanging, 'SIGSTOP');
  t.after(() => isRunning(hanging) && process.kill(hanging, 'SIGKILL'));
  await cluster.kill(member);
  assert.equal(workerOf(member, 1), hanging);
  await (await cluster.start(member)).ready;
  assert.notEqual(workerOf(member, 1), hanging);
});
