/** Tells a member's metrics where to read their values. */
import type { Replica } from '@synod/consensus';
import type { CoordinationMachine, CoordinationMember } from '@synod/coordination';
import type { AgreedTransport } from '@synod/coordination/service/version-agreement.ts';
import type { PeerTransport } from '@synod/runtime/transport/peer-transport.ts';
import type { MemberMetrics } from '../base/metrics/member-metrics.ts';
import type { MemberStorage } from './storage.ts';

interface MeasuredParts {
  readonly metrics: MemberMetrics;
  readonly machine: CoordinationMachine;
  readonly storage: MemberStorage;
  readonly replica: Replica;
  readonly transport: PeerTransport;
  readonly agreedTransport: AgreedTransport;
}

export function connectMetrics(parts: MeasuredParts, member: CoordinationMember): void {
  const { machine, storage, replica, transport, agreedTransport, metrics } = parts;
  const { proposals, hub } = member;
  metrics.connect({
    currentRevision: () => machine.revision,
    compactRevision: () => machine.compactRevision,
    clusterVersion: () => machine.clusterVersion,
    authRevision: () => machine.auth.revision,
    keys: () => machine.keyCount,
    keyspace: () => machine.tally,
    leasesRenewed: () => member.leaseTally.renewedCount,
    leasesExpired: () => member.leaseTally.expiredCount,
    storeBytes: () => storage.backend.sizes(),
    storeBytesMax: () => member.service.status().storeBytesMax,
    openReads: () => storage.backend.openViewCount,
    isDefragmenting: () => storage.backend.isDefragmenting,
    proposalsPending: () => proposals.pendingCount,
    proposalsFailed: () => proposals.failedCount,
    replica: () => replica.activity,
    committedIndex: () => replica.status().commitIndex,
    appliedIndex: () => machine.appliedIndex,
    watchers: () => hub.watcherCounts.synced + hub.watcherCounts.behind,
    slowWatchers: () => hub.watcherCounts.behind,
    watchStreams: () => hub.streamCount,
    peers: () =>
      transport.traffic().map((traffic) => ({
        ...traffic,
        framesDropped: traffic.framesDropped + (agreedTransport.withheld.get(traffic.peer) ?? 0),
        isConnected: traffic.connectedSinceMs !== undefined,
      })),
    knownMembers: () => [
      ...machine.directory.list().map(({ id }) => [id, true] as const),
      ...machine.directory.removed().map(({ id }) => [id, false] as const),
    ],
    isLearner: () => member.service.status().isLearner,
  });
}
