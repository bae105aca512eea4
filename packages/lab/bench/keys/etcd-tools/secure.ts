/** The cluster of `synod init` beside an etcd that also has TLS on all ports, and passwords. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { variablesIn } from '../../../../server/test/managed/machines.ts';
import { Cluster } from '../../../harness/cluster.ts';
import { buildEtcdPrograms } from '../../../harness/etcd-releases.ts';
import { createAccess } from '../../../harness/everything-on.ts';
import { type Target, targetNamed } from '../../../harness/target.ts';
import type { BenchScenario, Comparison } from '../../comparison/compare.ts';
import { measureRate, recordRate } from '../../comparison/rate.ts';
import {
  clientFlags,
  etcdctlAt,
  generateLoad,
  installEtcdTools,
  type LoadedCluster,
  processIdsOf,
} from './load-generator.ts';
import { puts, rateAndCpu, reads } from './scenarios.ts';

/** The rights of root need no check, so the load comes from another user. */
const APPLICATION = 'application:its-password';
const MIX_WRITES = 10_000;

export async function secure(comparison: Comparison): Promise<void> {
  const clusters = await startSecure(comparison);
  const asApplication = (cluster: LoadedCluster): LoadedCluster => ({ ...cluster, user: APPLICATION });
  await clusters.once(async (cluster) => {
    await etcdctlAt(cluster, 'user', 'add', APPLICATION);
    await etcdctlAt(cluster, 'role', 'add', 'keys');
    await etcdctlAt(cluster, 'role', 'grant-permission', 'keys', 'readwrite', '', '--prefix');
    await etcdctlAt(cluster, 'user', 'grant-role', 'application', 'keys');
    await etcdctlAt(cluster, 'put', 'read', 'v'.repeat(256));
    await generateLoad(asApplication(cluster), puts(300, 50_000));
  });
  for (const [title, load] of Object.entries({
    'puts, 300 clients': puts(300, 30_000),
    'puts, 1 client': puts(1, 2000),
    'linearizable reads, 300 clients': reads(300, 50_000),
    'puts of 64 KiB, 10 clients': puts(10, 1000, 65_536),
  }))
    await clusters.inRounds((cluster, record) =>
      rateAndCpu(`synod init, ${title}`, load)(asApplication(cluster), record),
    );
}

export const kubernetes = mixOver(5000, "synod init, writes of Kubernetes' mix");
export const largeKubernetes = mixOver(150_000, "synod init, writes of Kubernetes' mix, 150,000 objects");

function mixOver(objects: number, title: string): BenchScenario {
  const run = (cluster: LoadedCluster, flag: string) =>
    promisify(execFile)('kubernetes-mix', [...clientFlags(cluster), `--objects=${objects}`, flag]);
  const mix = (cluster: LoadedCluster) => run(cluster, `--writes=${MIX_WRITES}`).then(() => MIX_WRITES);
  return async (comparison) => {
    buildEtcdPrograms('kubernetes-mix');
    const clusters = await startSecure(comparison);
    // The first run warms up.
    await clusters.once((cluster) => run(cluster, '--fill').then(() => mix(cluster)));
    await clusters.inRounds(async (cluster, record) =>
      recordRate(record, title, await measureRate(processIdsOf(cluster), () => mix(cluster))),
    );
  };
}

function startSecure(comparison: Comparison) {
  installEtcdTools();
  return comparison.start({ peerName: 'etcd', peer: secureEtcd, synod: managedCluster });
}

export async function managedCluster(target: Target): Promise<LoadedCluster> {
  const [program, , ...protocol] = target.leadingArguments;
  const cluster = await Cluster.prepare({ target: { ...target, leadingArguments: [program!] } });
  const first = cluster.members[0]!;
  const urls: string[] = [];
  for (const [place, member] of cluster.members.entries()) {
    const port = await freePortsFrom([...Array(10).keys()]);
    urls.push(`https://127.0.0.1:${port}`);
    member.spawn([
      ...(member === first
        ? ['init', ...protocol]
        : ['join', /synod join (synod\S+)/.exec(first.log())![1]!]),
      '--address=127.0.0.1',
      `--base-port=${port}`,
      `--namespace-port-offset=${10 * place}`,
      `--data-dir=${member.options.dataDir}`,
    ]);
    await member.untilLogged('synod service install');
  }
  const { ETCDCTL_CACERT: ca, ETCDCTL_USER: user } = variablesIn(join(first.options.dataDir, 'admin.env'));
  const managed = {
    endpoints: urls.join(),
    ca,
    user,
    members: cluster.members,
    destroy: () => cluster.destroy(),
  };
  await first.until(
    'all members vote',
    async () => !/true$/m.test(await etcdctlAt(managed, 'member', 'list')),
  );
  return managed;
}

async function secureEtcd(): Promise<LoadedCluster> {
  const cluster = await Cluster.prepare({ target: targetNamed('etcd') });
  const { members, directory } = cluster;
  const { tls, password } = createAccess(directory, ['127.0.0.1']);
  const withTls = (text: string): string => text.replaceAll('http:', 'https:');
  for (const member of members)
    member.spawn([
      ...member.flags().map(withTls),
      ...['', 'peer-'].flatMap((side) => [
        `--${side}cert-file=${join(directory, `${side}member.pem`)}`,
        `--${side}key-file=${join(directory, `${side}member-key.pem`)}`,
      ]),
      `--peer-trusted-ca-file=${join(directory, 'peer-ca.pem')}`,
      '--peer-client-cert-auth',
    ]);
  for (const member of members) await member.untilLogged();
  const open = { endpoints: withTls(members.map(({ clientUrl }) => clientUrl).join()), ca: tls!.ca, members };
  await etcdctlAt(open, 'user', 'add', `root:${password}`);
  await etcdctlAt(open, 'auth', 'enable');
  return { ...open, user: `root:${password}`, destroy: () => cluster.destroy() };
}
