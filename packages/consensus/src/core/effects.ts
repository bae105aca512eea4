/**
 * What a consensus core asks its owner to do, in order. Durability is explicit: each message carries the ticket of the
 * write it must wait for, so a careless owner cannot send it too early.
 */
import type { Entry } from '../vocabulary/entry.ts';
import type { Membership } from '../vocabulary/membership.ts';
import type { Epoch, LogIndex, MemberId, Ticket } from '../vocabulary/numbers.ts';
import type { PeerMessage } from './messages.ts';

/** One record for the journal. Records of one write are made durable together. */
export type LogRecord =
  /**
   * An entry. If its index was written before, Raft cut its log there first; Paxos replaced this one slot. Paxos writes
   * slots in any order.
   */
  | { readonly kind: 'entry'; readonly entry: Entry }
  /**
   * The core's small durable state in its own encoding. Raft: term and vote in one record (pitfall 18). Paxos: the
   * promise.
   */
  | { readonly kind: 'hardState'; readonly state: Uint8Array }
  /**
   * The log now begins after this snapshot, and entries up to its index no longer count. For entries above it that were
   * written before this record: Raft drops them, Paxos keeps them, since its slots do not depend on each other.
   */
  | { readonly kind: 'snapshot'; readonly meta: SnapshotMeta };

/** What a snapshot stores beside the state, so that a replica can continue from it (pitfall 28). */
export interface SnapshotMeta {
  /** The last entry the snapshot covers. */
  readonly index: LogIndex;
  readonly epoch: Epoch;
  /** The membership in force at `index`. */
  readonly membership: Membership;
}

export type ConsensusRole = 'follower' | 'preCandidate' | 'candidate' | 'leader' | 'learner' | 'observer';

/** A possible parent of an observer. */
export interface FeedPeer {
  readonly id: MemberId;
  /** How to reach it, in the transport's own words and in Latin-1. Empty for a member, whose address the owner knows. */
  readonly address: string;
}

/** Effects of an observer's core that the replica passes on as events. */
export type ObserverNews =
  /** The observer needs links to these peers: its parent, and those that it asks to become one. */
  | { readonly kind: 'parents'; readonly parent: MemberId | undefined; readonly peers: readonly FeedPeer[] }
  /** The cluster was forced anew. The observer must give up its id and its data (O6). */
  | { readonly kind: 'outdated' };

export type RejectReason =
  /** This replica does not lead. Try `leader`, if one is known. */
  | 'notLeader'
  /** The leader's uncommitted bytes are at their limit (R19). Nothing was appended. */
  | 'tooManyUncommitted'
  /** Leadership is being transferred. Try the new leader. */
  | 'transferring';

export type ReadFailure =
  /** No leader is known, or it changed while the read waited (pitfall 21). */
  'noLeader';

export type MembershipChangeFailure =
  | 'notLeader'
  | 'changeInProgress'
  | 'noOwnTermCommit'
  | 'noVoters'
  /** Quorums of these sizes might not intersect, or this protocol supports only majorities. */
  | 'badQuorum'
  | 'unchanged';

export type Effect =
  | ObserverNews
  /** Append these records to the journal, then report the ticket by a `durable` input. */
  | { readonly kind: 'write'; readonly ticket: Ticket; readonly records: readonly LogRecord[] }
  /** Send the message once the write `after` is durable (0: at once). Messages may be lost, duplicated and reordered. */
  | { readonly kind: 'send'; readonly to: MemberId; readonly message: PeerMessage; readonly after: Ticket }
  /** Apply these committed entries in order. They continue the last `apply` or `restore` without a gap. */
  | { readonly kind: 'apply'; readonly entries: readonly Entry[] }
  /** Reads with these tokens may be answered from any state at or after `index`. */
  | { readonly kind: 'readable'; readonly tokens: readonly number[]; readonly index: LogIndex }
  | { readonly kind: 'readFailed'; readonly tokens: readonly number[]; readonly reason: ReadFailure }
  /** This replica's role, epoch and leader. Sent when any of them changes. */
  | {
      readonly kind: 'role';
      readonly role: ConsensusRole;
      readonly epoch: Epoch;
      readonly leader: MemberId | undefined;
    }
  /** None of the payloads of one `propose` was appended. */
  | {
      readonly kind: 'rejected';
      readonly payloads: readonly Uint8Array[];
      readonly reason: RejectReason;
      readonly leader: MemberId | undefined;
    }
  | { readonly kind: 'changeRejected'; readonly reason: MembershipChangeFailure }
  /** The membership in force. In Raft it is appended but may be uncommitted. */
  | { readonly kind: 'membership'; readonly membership: Membership; readonly index: LogIndex }
  /**
   * `to` lags behind the log. Send it a snapshot at `atLeast` or above. When the file is durable there, give its core
   * the message `install(meta)`, with the meta of the snapshot that was sent. Then report by a `snapshotSent` input.
   */
  | {
      readonly kind: 'sendSnapshot';
      readonly to: MemberId;
      readonly atLeast: LogIndex;
      readonly install: (meta: SnapshotMeta) => PeerMessage;
    }
  /**
   * Stop sending all snapshots requested so far. In Raft, the messages that go with them may name a term that is over.
   * Paxos never asks for this: chosen values need no leader.
   */
  | { readonly kind: 'abandonSnapshots' }
  /** Replace the state by the last received snapshot, which has this meta. Then report by an `applied` input. */
  | { readonly kind: 'restore'; readonly meta: SnapshotMeta };
