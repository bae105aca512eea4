/** Servers for ZooKeeper's clients on free ports: ZooKeeper itself, or Synod. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { ZooKeeperClient } from '../../../server/src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { Cluster, type ClusterOptions } from '../../harness/cluster.ts';
import { JavaProgram } from '../../harness/java-programs.ts';

export interface Ensemble {
  /** For clients, at 127.0.0.1. */
  readonly ports: readonly number[];
  readonly processIds: readonly number[];
  destroy(): Promise<void>;
}

export interface EnsembleOptions {
  readonly memberCount: number;
  /** Lines of a `zoo.cfg`. */
  readonly settings: readonly string[];
  /** For `java`, or for `synod start`. */
  readonly flags: readonly string[];
}

const START_TIMEOUT_MS = 120_000;
const POLL_INTERVAL_MS = 500;

export async function startSynod(
  { memberCount, settings, flags }: EnsembleOptions,
  options: ClusterOptions = {},
): Promise<Ensemble & { readonly cluster: Cluster }> {
  const ports = await freePorts(memberCount);
  const cluster = await Cluster.start({
    ...options,
    memberCount,
    extraFlags: [...flags, `--zookeeper-settings=${settings.join(';')}`],
    flagsOf: (at) => [`--listen-zookeeper-urls=tcp://127.0.0.1:${ports[at]}`],
  });
  const processIds = cluster.members.map(({ processId }) => processId);
  return { cluster, ports, processIds, destroy: () => cluster.destroy() };
}

export async function startZooKeeper({
  memberCount,
  settings,
  flags,
}: EnsembleOptions): Promise<Ensemble & { readonly directory: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'zookeeper-'));
  const peerPorts = await freePorts(3 * memberCount);
  const ports = peerPorts.splice(0, memberCount);
  const common = [
    ...['tickTime=2000', 'initLimit=30', 'syncLimit=10', 'maxClientCnxns=0', 'admin.enableServer=false'],
    ...ports.map((_, at) => `server.${at + 1}=127.0.0.1:${peerPorts[2 * at]}:${peerPorts[2 * at + 1]}`),
    'clientPortAddress=127.0.0.1',
    ...settings,
  ];
  const servers = ports.map((port, at) => {
    const own = join(directory, `${at + 1}`);
    const file = join(own, 'zoo.cfg');
    mkdirSync(own);
    writeFileSync(join(own, 'myid'), `${at + 1}`);
    writeFileSync(file, [...common, `dataDir=${own}`, `clientPort=${port}`].join('\n'));
    return new JavaProgram('zookeeper', [
      ...flags,
      'org.apache.zookeeper.server.quorum.QuorumPeerMain',
      file,
    ]);
  });
  const destroy = async (): Promise<void> => {
    await Promise.all(servers.map((server) => server.kill()));
    rmSync(directory, { recursive: true, force: true });
  };
  const deadline = performance.now() + START_TIMEOUT_MS;
  while ((await Promise.all(ports.map(givesSessions))).includes(false)) {
    if (performance.now() > deadline || servers.some(({ child }) => child.exitCode !== null)) {
      await destroy();
      throw new Error(`ZooKeeper did not start:\n${servers.map(({ output }) => output).join('\n')}`);
    }
    await sleep(POLL_INTERVAL_MS);
  }
  return { directory, ports, processIds: servers.map(({ child }) => child.pid!), destroy };
}

/** ZooKeeper opens its port, and answers four-letter words, before it serves clients. */
async function givesSessions(port: number): Promise<boolean> {
  const client = await ZooKeeperClient.open({ host: '127.0.0.1', port }).catch(() => undefined);
  await client?.close();
  return client !== undefined;
}
