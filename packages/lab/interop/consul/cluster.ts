/** A cluster whose members serve Consul's clients. The real etcd does not, so its run skips these tests. */
import { describe } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import type { Cluster } from '../../harness/cluster.ts';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { target } from '../../harness/target.ts';

export interface ConsulCluster {
  readonly cluster: () => Cluster;
  /** Consul's port of a member, by its place from 0. */
  readonly port: (place: number) => number;
}

const ports = await freePorts(3);

/** `more`: other flags of a member, by its place. */
export function consulCluster(
  more: (place: number) => readonly string[] = () => [],
  memberCount = 3,
): ConsulCluster {
  const port = (place: number): number => ports[place]!;
  const flagsOf = (place: number): readonly string[] => [
    `--listen-consul-urls=http://127.0.0.1:${port(place)}`,
    ...more(place),
  ];
  return { cluster: sharedCluster({ flagsOf, memberCount }), port };
}

/** Groups tests of Consul's clients. */
export function describeConsul(title: string, tests: () => void): void {
  describe(title, { skip: target.name === 'etcd' }, tests);
}
