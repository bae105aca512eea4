/** What the benchmarks of groups share: the built package, and clients of namespaces and queues. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { QueueClient } from '../../../server/test/capabilities/queues/queue-client.ts';
import { Cluster, type ClusterOptions } from '../../harness/cluster.ts';
import { buildPackage } from '../../harness/install.ts';
import { type Target, targetNamed } from '../../harness/target.ts';

export const VALUE = Buffer.alloc(256, 'value');

export interface GroupSite {
  readonly cluster: Cluster;
  /** One for each member. */
  readonly sqs: readonly QueueClient[];
  synod(...words: string[]): Promise<string>;
}

export function builtTarget(consensus: string): Target {
  const target = targetNamed(consensus === 'paxos' ? 'synod-paxos' : 'synod');
  return { ...target, leadingArguments: target.leadingArguments.with(0, buildPackage()) };
}

export async function startSite(
  options: ClusterOptions & Required<Pick<ClusterOptions, 'target' | 'memberCount'>>,
): Promise<GroupSite> {
  const ports = await freePorts(options.memberCount);
  const cluster = await Cluster.start({
    ...options,
    hasNamespaces: true,
    flagsOf: (at) => [`--listen-sqs-urls=http://127.0.0.1:${ports[at]}`, ...(options.flagsOf?.(at) ?? [])],
  });
  const line = [options.target.leadingArguments[0]!, `--endpoints=${cluster.endpoints}`];
  return {
    cluster,
    sqs: ports.map((port) => new QueueClient(port)),
    synod: async (...words) => (await promisify(execFile)(process.execPath, [...line, ...words])).stdout,
  };
}

export function send(client: QueueClient, QueueUrl: string): Promise<unknown> {
  return client.call('SendMessage', { QueueUrl, MessageBody: String(VALUE) });
}

export function medianOf(values: readonly number[]): number {
  return values.toSorted((one, other) => one - other)[values.length >> 1]!;
}
