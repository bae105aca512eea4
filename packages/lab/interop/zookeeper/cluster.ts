/** A cluster whose members serve ZooKeeper clients, for all tests of a file, and Python for the clients that need it. */
import { execFile } from 'node:child_process';
import { after, before } from 'node:test';
import type { Cluster } from '../../harness/cluster.ts';
import { pythonPackages } from '../../harness/paths.ts';
import { target } from '../../harness/target.ts';
import { startSynod } from './ensembles.ts';

export interface ServedCluster {
  readonly cluster: Cluster;
  /** `HOST:PORT` of each member for ZooKeeper clients. */
  readonly hosts: readonly string[];
}

/** Real ZooKeeper servers need the same settings for these suites. */
export const SETTINGS: readonly string[] = Object.entries({
  tickTime: '500',
  minSessionTimeout: '1000',
  maxSessionTimeout: '60000',
  extendedTypesEnabled: 'true',
  enforceQuota: 'true',
  reconfigEnabled: 'true',
  'znode.container.checkIntervalMs': '100',
  '4lw.commands.whitelist': '*',
  // The password is `test`.
  'DigestAuthenticationProvider.superDigest': 'super:D/InIHSb7yEEbrWz8b9l71RjZJU=',
}).map(([name, value]) => `${name}=${value}`);

/** Why the suites do not run; false if they do. */
export const skip: string | false = target.name === 'etcd' && 'etcd does not serve ZooKeeper clients';

export function zookeeperCluster(memberCount: number): () => ServedCluster {
  let served: ServedCluster | undefined;
  before(async () => {
    if (skip !== false) return;
    const { cluster, ports } = await startSynod({
      memberCount,
      settings: SETTINGS,
      flags: ['--election-timeout=600'],
    });
    served = { cluster, hosts: ports.map((port) => `127.0.0.1:${port}`) };
  });
  after(() => served?.cluster.destroy());
  return () => {
    if (served === undefined) throw new Error('the cluster did not start');
    return served;
  };
}

/** Options for processes of Python that use kazoo and the modules of this folder. */
export function pythonEnvironment(more: Readonly<Record<string, string>> = {}): {
  readonly env: NodeJS.ProcessEnv;
  readonly cwd: string;
} {
  return {
    env: { ...process.env, PYTHONPATH: `${pythonPackages('zookeeper')}:${import.meta.dirname}`, ...more },
    cwd: import.meta.dirname,
  };
}

export interface PythonResult {
  readonly succeeded: boolean;
  readonly output: string;
}

export function python(
  words: readonly string[],
  { timeoutMs, environment }: { timeoutMs: number; environment?: Readonly<Record<string, string>> },
): Promise<PythonResult> {
  const options = { timeout: timeoutMs, maxBuffer: 64 * 1024 ** 2, ...pythonEnvironment(environment) };
  return new Promise((resolve) =>
    execFile('python3', ['-B', ...words], options, (error, stdout, stderr) =>
      resolve({ succeeded: error === null, output: `${stdout}${stderr}` }),
    ),
  );
}
