/** Runs etcd's `benchmark` against a cluster, and reads its summary. */
import { execFile } from 'node:child_process';
import { delimiter } from 'node:path';
import { promisify } from 'node:util';
import { buildEtcdPrograms } from '../../../harness/etcd-releases.ts';
import { GO_PROGRAMS } from '../../../harness/paths.ts';
import { cpuSeconds, endedChildrenCpuSeconds } from '../../../harness/server-usage.ts';

/** Each of these connections has a socket to every member, and uses them in turn. */
const CONNECTIONS_MAX = 100;
/** Each connection signs in, which costs a server as much as a thousand puts. */
const SIGNED_IN_CONNECTIONS_MAX = 10;
const LOAD_TIMEOUT_MS = 600_000;

export interface GeneratedLoad {
  readonly clients: number;
  /** The command of `benchmark` and its flags, separated by spaces. */
  readonly command: string;
}

export interface LoadSummary {
  /** Requests that were answered, or events that were delivered. */
  readonly count: number;
  readonly perSecond: number;
  readonly p99Ms: number;
}

export interface LoadFigures extends LoadSummary {
  /** Processor time for one request, of all members together and of the generator. */
  readonly cpuMicroseconds: number;
  readonly generatorMicroseconds: number;
}

interface ClusterAccess {
  readonly endpoints: string;
  readonly ca?: string | undefined;
  /** With its password, after a colon. */
  readonly user?: string | undefined;
}

export interface LoadedCluster extends ClusterAccess {
  readonly members: readonly { readonly processId: number }[];
  destroy(): Promise<void>;
}

export function installEtcdTools(): void {
  buildEtcdPrograms('etcd', 'etcdctl', 'benchmark');
  process.env['PATH'] = `${GO_PROGRAMS}${delimiter}${process.env['PATH']}`;
}

export const processIdsOf = ({ members }: Pick<LoadedCluster, 'members'>): number[] =>
  members.map(({ processId }) => processId);

export function clientFlags({ endpoints, ca, user }: ClusterAccess): string[] {
  return Object.entries({ endpoints, cacert: ca, user }).flatMap(([name, value]) =>
    value ? `--${name}=${value}` : [],
  );
}

export async function etcdctlAt(cluster: ClusterAccess, ...words: string[]): Promise<string> {
  const flags = [...clientFlags(cluster), `--command-timeout=${LOAD_TIMEOUT_MS}ms`];
  return (await promisify(execFile)('etcdctl', [...flags, ...words])).stdout;
}

export async function generateLoad(
  cluster: Omit<LoadedCluster, 'destroy'>,
  { clients, command }: GeneratedLoad,
): Promise<LoadFigures> {
  const flags = [
    ...clientFlags(cluster),
    `--conns=${Math.min(clients, cluster.user ? SIGNED_IN_CONNECTIONS_MAX : CONNECTIONS_MAX)}`,
    `--clients=${clients}`,
    '--precise',
  ];
  const serversBefore = cpuSeconds(processIdsOf(cluster));
  const generatorBefore = endedChildrenCpuSeconds();
  const { stdout } = await promisify(execFile)('benchmark', [...flags, ...command.split(' ')], {
    timeout: LOAD_TIMEOUT_MS,
    maxBuffer: Number.POSITIVE_INFINITY,
  });
  const summary = readSummary(stdout);
  return {
    ...summary,
    cpuMicroseconds: ((cpuSeconds(processIdsOf(cluster)) - serversBefore) * 1e6) / summary.count,
    generatorMicroseconds: ((endedChildrenCpuSeconds() - generatorBefore) * 1e6) / summary.count,
  };
}

/** Reads the last summary, because `watch` first prints one about creating the watchers. @throws Error if a request failed */
export function readSummary(output: string): LoadSummary {
  const errorsAt = output.indexOf('Error distribution:');
  if (errorsAt >= 0) throw new Error(`requests of the load generator failed. ${output.slice(errorsAt)}`);
  const summary = output.slice(output.lastIndexOf('Summary:'));
  const numberAfter = (label: string): number =>
    Number(new RegExp(`\\s${label}\\s+(\\S+)`).exec(summary)?.[1]);
  const perSecond = numberAfter('Requests/sec:');
  if (!(perSecond > 0)) throw new Error(`the load generator printed no summary:\n${output}`);
  return {
    count: Math.round(perSecond * numberAfter('Total:')),
    perSecond,
    p99Ms: numberAfter('99% in') * 1000,
  };
}
