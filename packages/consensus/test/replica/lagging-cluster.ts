/** A cluster with a member that needs a snapshot. */
import assert from 'node:assert/strict';
import type { ProtocolName } from '../../src/core/core.ts';
import { Cluster, type Member } from './cluster-harness.ts';

export const TRIMMING = { snapshotCount: 20, catchUpEntries: 5 };

export function run(cluster: Cluster, from: number, to: number, padding = ''): void {
  const leader = cluster.elect();
  for (let i = from; i <= to; i++) {
    cluster.propose(leader, `${i}${padding}`);
    cluster.settle();
  }
  cluster.tick(3);
}

/** A cluster whose third member was down while the log was trimmed beyond its last entry. */
export function laggingCluster(
  protocol: ProtocolName,
  padding = '',
): { cluster: Cluster; leader: Member; laggard: Member } {
  const cluster = new Cluster({ protocol, trimming: TRIMMING });
  const leader = cluster.elect();
  const laggard = cluster.members.find((member) => member !== leader)!;
  run(cluster, 1, 10, padding);
  cluster.crash(laggard);
  run(cluster, 11, 100, padding);
  assert(leader.replica!.status().trimmedIndex > 50);
  return { cluster, leader, laggard };
}

/** Compares without printing megabytes of differences. */
export function assertSameState(member: Member, other: Member): void {
  assert.equal(member.machine.bodies.length, other.machine.bodies.length);
  assert(member.machine.bodies.every((body, i) => body === other.machine.bodies[i]));
}

export function kinds(member: Member): string[] {
  return member.events.map(({ kind }) => kind);
}
