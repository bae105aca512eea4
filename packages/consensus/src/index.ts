/** The public face of the engine: what other packages and programs import. */
export * from './bytes/hex-id.ts';
export * from './bytes/malformed.ts';
export * from './bytes/reader.ts';
export * from './bytes/writer.ts';
export * from './checksum/crc32c.ts';
export * from './core/core.ts';
export type { ConsensusRole as Role } from './core/effects.ts';
export * from './core/effects.ts';
export type { Input } from './core/inputs.ts';
export * from './core/links.ts';
export * from './core/membership-codec.ts';
export * from './core/messages.ts';
export * from './core/ports.ts';
export { successorOf, successorOf as heirOf } from './core/successor.ts';
export * from './core/survivors.ts';
export { type Patience, type Ticks, ticksNow } from './core/timeouts.ts';
export * from './journal/identity.ts';
export * from './journal/journal.ts';
export * from './journal/journal-error.ts';
export * from './journal/memory-disk.ts';
export * from './journal/open.ts';
export * from './journal/recovery.ts';
export * from './journal/segment-name.ts';
export type { FeedOptions } from './observer/feed.ts';
export { CHILDREN_MAX, HOPS_MAX } from './observer/limits.ts';
export * from './observer/observer-core.ts';
export * from './paxos/paxos-core.ts';
export { forcedMembership as forcedPaxosMembership } from './paxos/recovery.ts';
export { DEFAULT_PAXOS_LIMITS, type PaxosLimits } from './paxos/state.ts';
export { PAXOS_SURVIVORS } from './paxos/survivors.ts';
export * from './quorum/flexible.ts';
export * from './quorum/majority.ts';
export * from './raft/raft-core.ts';
export { forcedMembership as forcedRaftMembership } from './raft/recovery.ts';
export { DEFAULT_RAFT_LIMITS, type RaftLimits } from './raft/state.ts';
export { RAFT_SURVIVORS } from './raft/survivors.ts';
export * from './replica/force-alone.ts';
export * from './replica/open.ts';
export * from './replica/proposals.ts';
export { Replica, type ReplicaOptions } from './replica/replica.ts';
export * from './replica/replica-api.ts';
export {
  shouldPersist,
  TRIMMING_DEFAULTS,
  type TrimmingFacts as LogFacts,
  type TrimmingOptions,
  trimTarget,
} from './replica/trimming.ts';
export * from './vocabulary/assert.ts';
export * from './vocabulary/entry.ts';
export * from './vocabulary/membership.ts';
export * from './vocabulary/numbers.ts';
