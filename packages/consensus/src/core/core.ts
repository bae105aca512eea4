/** The interface of a consensus core. Callers depend on it, never on Raft or Paxos. */

import type { Entry } from '../vocabulary/entry.ts';
import type { Membership } from '../vocabulary/membership.ts';
import type { Epoch, LogIndex, MemberId } from '../vocabulary/numbers.ts';
import type { ConsensusRole, Effect, SnapshotMeta } from './effects.ts';
import type { Input } from './inputs.ts';
import type { MessageCodec } from './messages.ts';

export type ProtocolName = 'raft' | 'paxos';

/** The contents of a journal, in order. A core starts from this. */
export interface RecoveredLog {
  /** The core's last hard state, or undefined if it never wrote one. */
  readonly hardState: Uint8Array | undefined;
  /** The newest snapshot record, or the genesis: index 0, epoch 0 and the founding membership. */
  readonly snapshot: SnapshotMeta;
  /**
   * Entry records after the snapshot, in the order they were written. An index may occur twice: in Raft the later
   * record cuts the log there, in Paxos it replaces that slot.
   */
  readonly entries: readonly Entry[];
  /**
   * The state machine holds every entry up to here, so they are committed: it only received entries that were committed
   * and durable in the log, and a snapshot only after the log durably began after it. Each protocol decides how much of
   * this it relies on. Without this field a core may wait forever for entries that the state machine already has.
   */
  readonly stateIndex?: LogIndex;
  /** An earlier start applied this log up to here. The core hands these entries out at once, without a quorum. */
  readonly replayIndex?: LogIndex;
}

export interface FollowerProgress {
  readonly id: MemberId;
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly recentlyActive: boolean;
}

export interface CoreStatus {
  readonly role: ConsensusRole;
  readonly epoch: Epoch;
  readonly leader: MemberId | undefined;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** Entries up to here are removed from the log and exist only in a snapshot. */
  readonly trimmedIndex: LogIndex;
  readonly membership: Membership;
  /** Whether leadership is being transferred. */
  readonly transferring: boolean;
  /** It has just stepped down, because a quorum heard it and yet committed nothing (W8). */
  readonly hasGivenWay?: true;
  /** True at a leader while the membership changes. Keep the members that the change removes running until it is false. */
  readonly changingMembership: boolean;
  /** The leader's view of the other members; empty at other replicas. */
  readonly progress: readonly FollowerProgress[];
  /** Only at an observer. */
  readonly source?: FeedSource;
}

/** Where an observer's entries come from. */
export interface FeedSource {
  readonly parent: MemberId | undefined;
  /** There is no parent, or it does not answer. */
  readonly isSilent?: boolean;
  /** From a member down to the parent that spoke last. */
  readonly path: readonly MemberId[];
  /** Since a quorum last confirmed that this member keeps up. */
  readonly ageMs: number;
  /** That parent's election timeout in force. */
  readonly timeoutMs: number;
}

export interface ConsensusCore {
  readonly protocol: ProtocolName;
  readonly id: MemberId;
  readonly codec: MessageCodec;
  /** Processes one input completely. The resulting effects wait in `drain`. */
  step(input: Input): void;
  /** The effects since the last call, in the order in which they must be carried out. */
  drain(): Effect[];
  status(): CoreStatus;
  /** The epoch and membership at an index, for a snapshot taken there. The index must be applied and not below the trim. */
  snapshotMeta(index: LogIndex): SnapshotMeta;
  /** An applied entry above the trim. Only a core that has this can feed observers. */
  entryAt?(index: LogIndex): Entry | undefined;
  /** Bytes of heap that the log takes. The owner uses it to decide when to trim. */
  logBytes(): number;
}
