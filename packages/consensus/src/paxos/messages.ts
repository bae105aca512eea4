/**
 * The messages between Paxos replicas, named as in the papers. `ballot` is the sender's leadership, or in answers that
 * of the proposer. An entry's `epoch` is the ballot at which it was accepted, its index is its slot.
 */
import type { SnapshotMeta } from '../core/effects.ts';
import type { PeerMessage } from '../core/messages.ts';
import type { Entry } from '../vocabulary/entry.ts';
import type { Epoch, LogIndex } from '../vocabulary/numbers.ts';

/** Every voter polls all others continuously to find out which replicas it reaches (election.ts). */
export interface Poll extends PeerMessage {
  readonly kind: 'poll';
  readonly round: number;
}

export interface PollReply extends PeerMessage {
  readonly kind: 'pollReply';
  readonly round: number;
  /** The ballot that the sender has promised. */
  readonly ballot: Epoch;
  /** Whether the sender sees a working leader, which may be itself. */
  readonly content: boolean;
  /** Slots up to here are chosen, and can be learned from the sender. */
  readonly chosenUpTo: LogIndex;
}

/** Phase 1a, for all slots from `from` on. Sent again with a higher `from` for the next chunk of the promise. */
export interface Prepare extends PeerMessage {
  readonly kind: 'prepare';
  readonly ballot: Epoch;
  readonly from: LogIndex;
}

/** Consecutive slots. */
export interface SlotRange {
  readonly first: LogIndex;
  readonly last: LogIndex;
}

/** Phase 1b. The sender will accept nothing below `ballot`, and lists what it accepted in [from, upTo]. */
export interface PromiseChunk extends PeerMessage {
  readonly kind: 'promise';
  readonly ballot: Epoch;
  readonly from: LogIndex;
  /** The last slot of this chunk. */
  readonly upTo: LogIndex;
  /** Whether another chunk follows. If not, nothing was accepted above `upTo`. */
  readonly more: boolean;
  /** Slots up to here are chosen and not listed. The proposer must learn them, not fill them. */
  readonly chosenUpTo: LogIndex;
  /** Slots up to here exist only in a snapshot. */
  readonly trimmedIndex: LogIndex;
  /** Values accepted above `chosenUpTo`, by rising slot, with gaps. */
  readonly entries: readonly Entry[];
  /** Slots whose accepted values the sender has lost (P16). */
  readonly unknown: readonly SlotRange[];
}

/** Refuses a ballot that is too low. */
export interface Refused extends PeerMessage {
  readonly kind: 'refused';
  readonly ballot: Epoch;
  /** The higher ballot that the sender has promised. */
  readonly promised: Epoch;
}

/** Phase 2a, for consecutive slots. The epoch of each entry is `ballot`. */
export interface Accept extends PeerMessage {
  readonly kind: 'accept';
  readonly ballot: Epoch;
  readonly commitIndex: LogIndex;
  readonly entries: readonly Entry[];
}

/** Phase 2b. The sender accepted these slots at `ballot`, or knows them to be chosen, and holds them durably. */
export interface Accepted extends PeerMessage {
  readonly kind: 'accepted';
  readonly ballot: Epoch;
  readonly first: LogIndex;
  readonly last: LogIndex;
  readonly chosenUpTo: LogIndex;
}

export interface PaxosHeartbeat extends PeerMessage {
  readonly kind: 'heartbeat';
  readonly ballot: Epoch;
  readonly commitIndex: LogIndex;
  readonly readRound: number;
}

export interface HeartbeatReply extends PeerMessage {
  readonly kind: 'heartbeatReply';
  readonly ballot: Epoch;
  readonly readRound: number;
  readonly chosenUpTo: LogIndex;
}

/** The leader's commit index rose, and no other message under way tells the receiver. */
export interface PaxosCommitNotice extends PeerMessage {
  readonly kind: 'commitNotice';
  readonly ballot: Epoch;
  readonly commitIndex: LogIndex;
}

/** Asks any member for chosen values from slot `from` on. */
export interface LearnRequest extends PeerMessage {
  readonly kind: 'learnRequest';
  readonly from: LogIndex;
}

/** Chosen values, consecutive from the requested slot. */
export interface LearnResponse extends PeerMessage {
  readonly kind: 'learnResponse';
  readonly entries: readonly Entry[];
  readonly chosenUpTo: LogIndex;
}

/** The requested slots are trimmed, so a snapshot follows. */
export interface LearnTrimmed extends PeerMessage {
  readonly kind: 'learnTrimmed';
  readonly trimmedIndex: LogIndex;
}

/**
 * Sent with a snapshot. The receiver's core gets it once the file is durable there. It needs no ballot, since the
 * values are chosen.
 */
export interface PaxosInstallSnapshot extends PeerMessage {
  readonly kind: 'installSnapshot';
  readonly meta: SnapshotMeta;
}

/** Tells a member to campaign at once, because the leader transfers leadership to it. */
export interface PaxosTimeoutNow extends PeerMessage {
  readonly kind: 'timeoutNow';
  readonly ballot: Epoch;
}

export interface PaxosReadRequest extends PeerMessage {
  readonly kind: 'readRequest';
  readonly life: number;
  readonly request: number;
}

export interface PaxosReadResponse extends PeerMessage {
  readonly kind: 'readResponse';
  readonly life: number;
  readonly request: number;
  readonly readIndex: LogIndex;
}

/** Messages that decide which replica proposes, and with which promises. */
export type Phase1Message = Poll | PollReply | Prepare | PromiseChunk | Refused;

/** Messages that bring a replica values that are already chosen. */
export type LearningMessage = LearnRequest | LearnResponse | LearnTrimmed | PaxosInstallSnapshot;

export type PaxosMessage =
  | Phase1Message
  | Accept
  | Accepted
  | PaxosHeartbeat
  | HeartbeatReply
  | PaxosCommitNotice
  | LearningMessage
  | PaxosTimeoutNow
  | PaxosReadRequest
  | PaxosReadResponse;

export type PaxosMessageKind = PaxosMessage['kind'];

/**
 * No log reaches this slot. A Prepare from here on is a probe: it asks for no values, and its distance from this slot is
 * its number. It travels behind the leader's Accepts, and its promise behind their answers. Every release answers it.
 */
export const FIRST_PROBE_SLOT = 2 ** 48;

const URGENT: ReadonlySet<PaxosMessageKind> = new Set([
  'poll',
  'pollReply',
  'refused',
  'heartbeat',
  'heartbeatReply',
  'timeoutNow',
  'readRequest',
  'readResponse',
]);

export function isUrgent(message: PaxosMessage): boolean {
  if (message.kind === 'prepare') return message.from < FIRST_PROBE_SLOT;
  if (message.kind === 'promise') return message.from < FIRST_PROBE_SLOT && message.entries.length === 0;
  return URGENT.has(message.kind);
}
