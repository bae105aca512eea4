/**
 * The messages between Raft replicas. `term` is always the sender's current term, also in pre-votes. The encoding is in
 * codec.ts; how a receiver reacts is in follower.ts and leader.ts.
 */
import type { SnapshotMeta } from '../core/effects.ts';
import type { Entry } from '../vocabulary/entry.ts';
import type { Epoch, LogIndex } from '../vocabulary/numbers.ts';
import type { LogPosition } from './log.ts';

/** Asks whether the receiver would vote for the sender in the next term. Changes nothing at the receiver (thesis §9.6). */
export interface PreVoteRequest {
  readonly kind: 'preVoteRequest';
  readonly term: Epoch;
  /** Identifies the sender's pre-campaign, so that late answers do not count in another one (R14). */
  readonly campaign: number;
  readonly lastIndex: LogIndex;
  readonly lastEpoch: Epoch;
}

export interface PreVoteResponse {
  readonly kind: 'preVoteResponse';
  readonly term: Epoch;
  readonly campaign: number;
  readonly granted: boolean;
  /**
   * The end of this replica's log, if that is the only reason for the refusal. The candidate pulls what it lacks and
   * campaigns again.
   */
  readonly fresherLog: LogPosition | undefined;
}

export interface VoteRequest {
  readonly kind: 'voteRequest';
  readonly term: Epoch;
  readonly lastIndex: LogIndex;
  readonly lastEpoch: Epoch;
  /** The leader requested this campaign, so receivers must not protect that leader from it (pitfall 9). */
  readonly transfer: boolean;
}

export interface VoteResponse {
  readonly kind: 'voteResponse';
  readonly term: Epoch;
  readonly granted: boolean;
  /** As in the answer to a pre-vote. */
  readonly fresherLog: LogPosition | undefined;
}

/**
 * A candidate that was refused because of its log asks for the entries after this position. Changes nothing at the
 * receiver.
 */
export interface PullRequest {
  readonly kind: 'pullRequest';
  readonly term: Epoch;
  /** Identifies the pull, so that the answer to another one is not taken for it. */
  readonly pull: number;
  readonly prevIndex: LogIndex;
  readonly prevEpoch: Epoch;
}

/**
 * Entries of the sender's log after the last position that both logs may share. They need be neither committed nor
 * durable.
 */
export interface PullResponse {
  readonly kind: 'pullResponse';
  readonly term: Epoch;
  readonly pull: number;
  readonly prevIndex: LogIndex;
  readonly prevEpoch: Epoch;
  /** Consecutive from `prevIndex` + 1; as many as one append may carry. */
  readonly entries: readonly Entry[];
  /** The end of the sender's log. */
  readonly lastIndex: LogIndex;
  readonly lastEpoch: Epoch;
}

/**
 * Sent with a snapshot, when the requested entries are trimmed. The receiver's core gets it once the file is durable
 * there.
 */
export interface PullSnapshot {
  readonly kind: 'pullSnapshot';
  readonly term: Epoch;
  readonly meta: SnapshotMeta;
}

/** Entries from `prevIndex` + 1, consecutive. A probe has none. */
export interface Append {
  readonly kind: 'append';
  readonly term: Epoch;
  readonly prevIndex: LogIndex;
  readonly prevEpoch: Epoch;
  readonly commitIndex: LogIndex;
  readonly entries: readonly Entry[];
}

/** The sender's durable log equals the leader's up to `matchIndex` (R10). */
export interface AppendResponse {
  readonly kind: 'appendResponse';
  readonly term: Epoch;
  readonly matchIndex: LogIndex;
}

/** The sender's log does not contain the append's `prevIndex`. The hint is its last entry that may match. */
export interface AppendRejected {
  readonly kind: 'appendRejected';
  readonly term: Epoch;
  readonly rejectedIndex: LogIndex;
  readonly hintIndex: LogIndex;
  readonly hintEpoch: Epoch;
}

export interface RaftHeartbeat {
  readonly kind: 'heartbeat';
  readonly term: Epoch;
  /** Never above what the leader knows the receiver to hold (pitfall 13). */
  readonly commitIndex: LogIndex;
  /** The newest read round. The answer confirms that the sender still led during that round. */
  readonly readRound: number;
}

export interface HeartbeatResponse {
  readonly kind: 'heartbeatResponse';
  readonly term: Epoch;
  readonly readRound: number;
}

/** The commit index rose, and no append is under way to tell the follower. Not answered. */
export interface RaftCommitNotice {
  readonly kind: 'commitNotice';
  readonly term: Epoch;
  /** As in a heartbeat. */
  readonly commitIndex: LogIndex;
}

/** Sent with a snapshot. The receiver's core gets it once the file is durable there, and restarts its log after it. */
export interface RaftInstallSnapshot {
  readonly kind: 'installSnapshot';
  readonly term: Epoch;
  readonly meta: SnapshotMeta;
}

/** Tells a member that holds the leader's whole log to campaign at once, because the leader transfers leadership to it. */
export interface RaftTimeoutNow {
  readonly kind: 'timeoutNow';
  readonly term: Epoch;
}

/** Asks the leader for the index to apply before a read. */
export interface RaftReadRequest {
  readonly kind: 'readRequest';
  readonly term: Epoch;
  /** Drawn at random when the sender starts, so that answers to an earlier life are ignored. */
  readonly life: number;
  readonly request: number;
}

export interface RaftReadResponse {
  readonly kind: 'readResponse';
  readonly term: Epoch;
  readonly life: number;
  readonly request: number;
  readonly readIndex: LogIndex;
}

/**
 * The answer to a leader of an older term. The sender, or a member that still follows it, learns the new term (pitfall
 * 7).
 */
export interface NewerTerm {
  readonly kind: 'newerTerm';
  readonly term: Epoch;
}

/** Messages to and from a replica that campaigns. */
export type CampaignMessage =
  | PreVoteRequest
  | PreVoteResponse
  | VoteRequest
  | VoteResponse
  | PullRequest
  | PullResponse
  | PullSnapshot;

export type RaftMessage =
  | CampaignMessage
  | Append
  | AppendResponse
  | AppendRejected
  | RaftHeartbeat
  | HeartbeatResponse
  | RaftCommitNotice
  | RaftInstallSnapshot
  | RaftTimeoutNow
  | RaftReadRequest
  | RaftReadResponse
  | NewerTerm;

export type RaftMessageKind = RaftMessage['kind'];

export type RaftMessageOf<Kind extends RaftMessageKind> = Extract<RaftMessage, { kind: Kind }>;

const URGENT: ReadonlySet<RaftMessageKind> = new Set([
  'preVoteRequest',
  'preVoteResponse',
  'voteRequest',
  'voteResponse',
  'heartbeat',
  'heartbeatResponse',
  'timeoutNow',
  'readRequest',
  'readResponse',
  'newerTerm',
]);

export function isUrgent({ kind }: RaftMessage): boolean {
  return URGENT.has(kind);
}
