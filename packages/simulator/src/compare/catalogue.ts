/** All measurements that compare the protocols, by name, in the order of the documentation. */

import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { measureFailOver } from './fail-over.ts';
import { measureLatency } from './latency.ts';
import type { MeasurementTable } from './measurement-table.ts';
import { measureMembership } from './membership.ts';
import { measureNetworks } from './networks.ts';
import { measureObservers } from './observers.ts';
import { measurePartitions } from './partitions.ts';
import { measureRecovery } from './recovery.ts';
import { measureCommits, measureIdle } from './traffic.ts';

export type Measurement = (protocols: readonly ProtocolUnderTest[]) => MeasurementTable;

export const MEASUREMENTS: ReadonlyMap<string, Measurement> = new Map([
  ['commits', measureCommits],
  ['idle', measureIdle],
  ['latency', measureLatency],
  ['failover', measureFailOver],
  ['partitions', measurePartitions],
  ['networks', measureNetworks],
  ['recovery', measureRecovery],
  ['membership', measureMembership],
  ['observers', measureObservers],
]);
