/** Opens a member's replicas on its data directory, with the consensus core that the member is configured for. */

import { randomBytes } from 'node:crypto';
import {
  allMembers,
  type Clock,
  type ConsensusCore,
  createObserverCore,
  createPaxosCore,
  createRaftCore,
  type Disk,
  decodeMembership,
  type Entry,
  GROUP_ZERO,
  type JournalOptions,
  openReplica,
  type ProtocolName,
  type RecoveredLog,
  type Replica,
  type ReplicaEvent,
  simpleMembership,
  type Transport,
  clusterId as toClusterId,
  memberId as toMemberId,
} from '@synod/consensus';
import { THRIFTY_INTERVAL_MS } from '@synod/consensus/replica/limits.ts';
import { TRIMMING_DEFAULTS } from '@synod/consensus/replica/trimming.ts';
import { type CoordinationMachine, isNamedCorrupt } from '@synod/coordination';
import { findMissingEntry, journalFailure } from '@synod/runtime/start/damage.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { feedAddressOf, type PeerBook } from '@synod/runtime/start/peer-book.ts';
import { findLostEnd } from '@synod/runtime/storage/journal-end.ts';
import { CLOCK } from '@synod/runtime/time/runtime.ts';
import { fitsSnapshot, floorIn, logBytesMaxIn, segmentBytesIn } from '@synod/runtime/volume/log-sizes.ts';
import { memoryShare } from '../base/runtime/memory-use.ts';
import type { GroupReplicaRequest } from '../engine/groups/group-parts.ts';
import type { MemberConfig } from '../host/member-config.ts';
import {
  LAGGARD_MEMORY_SHARE,
  LOG_MEMORY_SHARE,
  memoryLimitOf,
  TWO_STATES_MEMORY_SHARE,
} from '../host/memory-limit.ts';
import type { MemberTuning } from './running-member.ts';

/** What all replicas of a member have in common. */
export interface ReplicaOwner {
  readonly config: MemberConfig;
  readonly identity: MemberIdentity;
  readonly tuning: MemberTuning;
  readonly electionTicks: number;
  /** The private memory of the member and its workers, at the last sample. */
  readonly memoryBytes?: () => number;
  /** An observer needs it. */
  readonly peers?: Pick<PeerBook, 'memberIds'>;
}

export interface MemberReplicaParts extends ReplicaOwner {
  readonly disk: Disk;
  readonly transport: Transport;
  readonly machine: CoordinationMachine;
  /** True if the state was set aside, and must come from the other members. */
  readonly awaitsState: boolean;
  readonly stateBytes: () => number;
  readonly observe: (event: ReplicaEvent) => void;
}

export interface OpenedReplica {
  readonly replica: Replica;
  /** The entries of its log after the snapshot. */
  readonly entries: readonly Entry[];
}

/** Opens the replica of group 0. @throws StartFailure (as a rejection) */
export function openMemberReplica(parts: MemberReplicaParts): Promise<OpenedReplica> {
  const { config, identity, disk, transport, machine, awaitsState, observe } = parts;
  const request: GroupReplicaRequest = {
    group: GROUP_ZERO,
    founders: identity.founders.map(({ id }) => id),
    disk,
    transport,
    machine,
    observer: { observe },
    awaitsState,
    hasRoomForSnapshot: () => fitsSnapshot(config.dataDirectory, parts.stateBytes()),
    floorBytes: () => floorIn(config.dataDirectory, config.diskFloorBytes),
    mayGiveState: () => !isNamedCorrupt(machine, identity.memberId),
  };
  return open(parts, request);
}

/** Opens the replica of another group. @throws StartFailure (as a rejection) */
export async function openGroupReplica(owner: ReplicaOwner, request: GroupReplicaRequest): Promise<Replica> {
  return (await open(owner, request)).replica;
}

function open(owner: ReplicaOwner, request: GroupReplicaRequest): Promise<OpenedReplica> {
  const { config, electionTicks } = owner;
  const memoryLimit = memoryLimitOf(config);
  const logBytesMax = Math.min(
    request.trimming?.logBytesMax ?? TRIMMING_DEFAULTS.logBytesMax,
    logBytesMaxIn(config.journalDirectory ?? config.dataDirectory),
    LOG_MEMORY_SHARE * memoryLimit,
  );
  const laggardLogBytesMax = Math.min(
    request.trimming?.laggardLogBytesMax ?? 0,
    LAGGARD_MEMORY_SHARE * memoryLimit,
  );
  return new Promise((resolve, reject) => {
    openReplica(
      {
        thriftyTimer: (job) => setTimeout(job, THRIFTY_INTERVAL_MS),
        mayHoldTwoStates: () =>
          request.machine.appliedIndex === 0 ||
          memoryShare(memoryLimit, owner.memoryBytes?.()) <= TWO_STATES_MEMORY_SHARE,
        ...request,
        ...journalOptions(owner, request),
        electionTimeoutTicks: electionTicks,
        tickMs: config.heartbeatMs,
        trimming: {
          snapshotCount: config.snapshotCount,
          ...request.trimming,
          logBytesMax,
          laggardLogBytesMax,
        },
        makeCore: (recovered, incarnation) => makeCore(owner, request, recovered, incarnation),
      },
      (result) => {
        if (result.ok) resolve({ replica: result.replica, entries: result.recovered.entries });
        else reject(journalFailure(result.error));
      },
    );
  });
}

function isOnlyMember({ snapshot, entries }: RecoveredLog): boolean {
  const newest = entries.findLast(({ kind }) => kind === 'membership');
  return (
    allMembers(newest === undefined ? snapshot.membership : decodeMembership(newest.payload)).length === 1
  );
}

function makeCore(
  { config, identity, electionTicks, peers }: ReplicaOwner,
  { group, diskTimeoutMs = 0 }: GroupReplicaRequest,
  recovered: RecoveredLog,
  incarnation: number,
): ConsensusCore {
  const common = {
    id: toMemberId(identity.memberId),
    group,
    protocolRecovered: recovered,
    electionTimeoutTicks: electionTicks,
    heartbeatTicks: 1,
    diskTimeoutTicks: Math.max(electionTicks, Math.ceil(diskTimeoutMs / config.heartbeatMs)),
    random: Math.random,
    // A starting member may campaign after one tick instead of a whole timeout, plus the random delay that keeps members apart.
    // The only member needs no delay: minus a timeout cancels it.
    ...(config.initialElectionTickAdvance
      ? { initialElectionTicks: isOnlyMember(recovered) ? 1 - electionTicks : 1 }
      : {}),
  };
  if (identity.observes !== undefined)
    return createObserverCore({
      ...common,
      ...identity.observes,
      tickMs: config.heartbeatMs,
      zone: config.zone ?? '',
      address: config.listenPeerUrls.length === 0 ? '' : feedAddressOf(config.advertisePeerUrls),
      members: () => peers!.memberIds(),
    });
  const makers: Readonly<Record<ProtocolName, () => ConsensusCore>> = {
    raft: () => createRaftCore({ ...common, preVote: config.preVote }),
    // Multi-Paxos always asks before it campaigns.
    paxos: () => createPaxosCore({ ...common, incarnation }),
  };
  return makers[config.protocol]();
}

export function journalOptions(
  { config, identity, tuning }: ReplicaOwner,
  {
    group,
    founders,
    knownLife,
    disk,
    machine,
  }: Pick<GroupReplicaRequest, 'group' | 'founders' | 'knownLife' | 'disk'> & {
    readonly machine: { readonly appliedIndex: number };
  },
): JournalOptions & { clock: Clock } {
  const { journalSegmentBytes } = tuning;
  return {
    clock: CLOCK,
    knownLife,
    // An operator who forces a new cluster accepts the loss of the last writes.
    check: (found) =>
      (config.forceNewCluster ? undefined : findLostEnd(disk, found)) ??
      findMissingEntry(found, machine.appliedIndex),
    group,
    disk,
    // A start reads a segment whole, while the state is in memory already.
    segmentBytesNow: () =>
      Math.min(
        segmentBytesIn(config.journalDirectory ?? config.dataDirectory),
        Math.floor(LOG_MEMORY_SHARE * memoryLimitOf(config)),
      ),
    ...(journalSegmentBytes === undefined ? {} : { segmentBytes: journalSegmentBytes }),
    identity: {
      protocol: config.protocol,
      clusterId: toClusterId(identity.clusterId),
      memberId: toMemberId(identity.memberId),
      foundingMembership: simpleMembership({
        voters: founders.map(toMemberId),
        learners: [],
      }),
    },
    salt: randomBytes(4).readUInt32LE(),
  };
}
