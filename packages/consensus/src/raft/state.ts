/**
 * The state of one Raft replica: what survives a restart, what belongs to each role, and the limits. Everything is
 * volatile unless a field says otherwise. The other files of this folder read and write it.
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter } from '../bytes/writer.ts';
import type { CoreTiming } from '../core/core-options.ts';
import type { ConsensusRole } from '../core/effects.ts';
import type { Memberships } from '../core/memberships.ts';
import { readEpoch, readMember, writeMember } from '../core/message-codec.ts';
import { Outbox, RoleReport } from '../core/outbox.ts';
import { Timeouts } from '../core/timeouts.ts';
import { ForwardedReads } from '../reads/forwarded-reads.ts';
import { DEFAULT_READ_LIMITS, type LeaderReads, type ReadLimits } from '../reads/leader-reads.ts';
import { assert } from '../vocabulary/assert.ts';
import { isVoter } from '../vocabulary/membership.ts';
import type { Epoch, LogIndex, MemberId } from '../vocabulary/numbers.ts';
import type { LogPosition, LogWrites, RaftLog } from './log.ts';
import type { Append, RaftMessage, RaftMessageKind, RaftMessageOf } from './messages.ts';
import type { Progress } from './progress.ts';

export interface RaftLimits extends ReadLimits {
  /** Bytes of entries in one append. A single larger entry travels alone. */
  readonly appendBytesMax: number;
  /** Unacknowledged appends to one follower. */
  readonly inflightMessagesMax: number;
  /** Bytes of those appends. One message may always be in flight. */
  readonly inflightBytesMax: number;
  /** Bytes of a leader's entries above its commit index. One batch is always accepted. */
  readonly uncommittedBytesMax: number;
  /** Bytes of entries in one `apply` effect. A single larger entry comes alone. */
  readonly applyBytesMax: number;
}

export const DEFAULT_RAFT_LIMITS: RaftLimits = {
  appendBytesMax: 1024 * 1024,
  inflightMessagesMax: 256,
  inflightBytesMax: 16 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  applyBytesMax: 2 * 1024 * 1024,
  ...DEFAULT_READ_LIMITS,
};

export interface RaftHardState {
  readonly term: Epoch;
  /** The candidate that got this replica's vote in `term`. */
  readonly vote: MemberId | undefined;
}

const HARD_STATE_VERSION = 1;

/** Version, term, whether there is a vote, the vote. */
const HARD_STATE_BYTES_MAX = 1 + 8 + 1 + 8;

export function encodeHardState(state: RaftHardState): Uint8Array {
  const writer = new ByteWriter(HARD_STATE_BYTES_MAX);
  writer.u8(HARD_STATE_VERSION);
  writer.varint(state.term);
  writeMember(writer, state.vote);
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeHardState(bytes: Uint8Array): RaftHardState {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== HARD_STATE_VERSION) throw new MalformedBytes(`a hard state of version ${version}`);
  const term = readEpoch(reader);
  const vote = readMember(reader);
  reader.end();
  return { term, vote };
}

/** A follower, or a learner, which behaves the same but has no vote. */
export interface RaftFollower {
  readonly kind: 'follower';
}

/** What both kinds of candidate know about members that refuse them for a stale log. */
export interface CatchUp {
  /** Members that refuse only because their log is fresher, and where their logs end. */
  readonly fresher: Map<MemberId, LogPosition>;
  /** The pull under way: from which member, and its number. Undefined if there is none. */
  pull: { readonly from: MemberId; readonly number: number } | undefined;
}

export interface RaftPreCandidate extends CatchUp {
  readonly kind: 'preCandidate';
  /** Identifies this pre-campaign. Never reused within a life (R14). */
  readonly campaign: number;
  /** Answers by member. The replica's own vote is there from the start, since a pre-vote promises nothing. */
  readonly votes: Map<MemberId, boolean>;
}

export interface RaftCandidate extends CatchUp {
  readonly kind: 'candidate';
  /** Answers by member in the current term. The replica's own vote is added when it is durable (pitfall 25). */
  readonly votes: Map<MemberId, boolean>;
}

export interface RaftLeader {
  readonly kind: 'leader';
  /** Every member in force, this leader included. For itself only matchIndex counts: what is durable here. */
  readonly progress: Map<MemberId, Progress>;
  /** Looks up matchIndex for the quorum functions. Created once, because it is used for every acknowledgement. */
  readonly matchOf: (member: MemberId) => number;
  /** Bytes of the entries above the commit index (R19). */
  uncommittedBytes: number;
  /** Ticks since the last heartbeat. */
  heartbeatElapsedTicks: number;
  /** The member that leadership is being transferred to, and for how long (pitfall 33). */
  transfer: { readonly to: MemberId; elapsedTicks: number } | undefined;
  readonly reads: LeaderReads;
  /** The last append. Followers at the same position get the same message, which is encoded only once. */
  newestAppend: Append | undefined;
}

export type RaftRole = RaftFollower | RaftPreCandidate | RaftCandidate | RaftLeader;

export const FOLLOWER: RaftFollower = { kind: 'follower' };

/**
 * The options with defaults filled in. A follower waits for its leader for one to two election timeouts, chosen at
 * random (pitfall 38).
 */
export interface RaftSettings extends CoreTiming {
  readonly preVote: boolean;
  readonly limits: RaftLimits;
  /** Returns a number in [0, 1). The only source of randomness. */
  readonly random: () => number;
}

/** The state that recovery found in the journal. */
export interface RecoveredRaft {
  readonly term: Epoch;
  readonly vote: MemberId | undefined;
  readonly log: RaftLog;
  readonly writes: LogWrites;
  readonly memberships: Memberships;
  /** The state machine held everything up to here. */
  readonly stateIndex: LogIndex;
}

export class RaftState {
  readonly id: MemberId;
  readonly settings: RaftSettings;
  readonly timeouts: Timeouts;
  readonly outbox = new Outbox<RaftMessage>();

  /** The newest known term. Monotonic. `setTerm` makes it durable before any message that carries it. */
  term: Epoch;
  /**
   * The candidate that got this replica's vote in `term`. Set at most once a term, and durable before the vote is sent
   * (R2).
   */
  vote: MemberId | undefined;
  /** Durable except for its newest part, see `writes`. Only followers cut it (R4). */
  readonly log: RaftLog;
  readonly writes: LogWrites;
  /** The memberships in `log`. Changed only by transitions.ts. */
  readonly memberships: Memberships;
  /** Whether this replica is a voter in the membership in force. Changes with `memberships`. */
  selfIsVoter: boolean;

  /** The state machine held everything up to here at the start. Any leader's log holds it too. */
  readonly stateIndexAtStart: LogIndex;
  /**
   * Entries up to here are committed. Monotonic; starts at the snapshot. Raised by `commitUpTo` and by a restored
   * snapshot.
   */
  commitIndex: LogIndex;
  /** The owner was told to apply entries up to here. Monotonic; never above what is committed and durable here. */
  applyingIndex: LogIndex;
  /** The owner has applied entries up to here. Monotonic; set by the `applied` input. */
  appliedIndex: LogIndex;
  /** The snapshot that the owner is restoring, or undefined. Nothing is applied until it is done (pitfall 27). */
  restoringIndex: LogIndex | undefined = undefined;

  role: RaftRole = FOLLOWER;
  /** The leader of `term`, if known. */
  leader: MemberId | undefined = undefined;
  /** Ticks since the leader was heard from, a vote was granted or a campaign began. Stands still at a leader. */
  electionElapsedTicks = 0;
  /** The value of `electionElapsedTicks` at which the next campaign begins. Drawn anew each time. */
  electionDeadlineTicks = 0;
  /** The random part of that deadline, in [0, 1). */
  private electionDraw = 0;

  /** The number of the newest pre-campaign. Monotonic within a life. */
  campaign: number;
  /**
   * The number of the newest pull. Monotonic within a life. Starts at random, so that answers to an earlier life do not
   * match.
   */
  pulls: number;
  /** The newest read round. Monotonic within a life, across all terms in which this replica leads. */
  readRound = 0;
  readonly forwardedReads: ForwardedReads;

  readonly roleReport: RoleReport;

  constructor(id: MemberId, settings: RaftSettings, recovered: RecoveredRaft) {
    this.id = id;
    this.settings = settings;
    this.timeouts = new Timeouts(settings);
    this.term = recovered.term;
    this.vote = recovered.vote;
    this.log = recovered.log;
    this.writes = recovered.writes;
    this.memberships = recovered.memberships;
    this.selfIsVoter = isVoter(recovered.memberships.latest.membership, id);
    this.stateIndexAtStart = recovered.stateIndex;
    this.commitIndex = recovered.log.trimmedIndex;
    this.applyingIndex = this.commitIndex;
    this.appliedIndex = this.commitIndex;
    this.campaign = Math.floor(settings.random() * 2 ** 32);
    this.pulls = this.campaign;
    this.forwardedReads = new ForwardedReads(Math.floor(settings.random() * 2 ** 48));
    this.roleReport = new RoleReport(this.publicRole, this.term);
  }

  /** The role that others see: a follower without a vote is a learner. */
  get publicRole(): ConsensusRole {
    if (this.role.kind === 'follower' && !this.selfIsVoter) return 'learner';
    return this.role.kind;
  }

  /** Enters a later term, in which this replica has not voted yet. */
  setTerm(term: Epoch): void {
    assert(term > this.term, 'a new term is higher than the last');
    this.term = term;
    this.vote = undefined;
    this.outbox.writeHardState(encodeHardState(this));
  }

  /** Grants the vote of this term. */
  setVote(candidate: MemberId): void {
    assert(this.vote === undefined || this.vote === candidate, 'a replica votes for one candidate a term');
    if (this.vote === candidate) return;
    this.vote = candidate;
    this.outbox.writeHardState(encodeHardState(this));
  }

  /** Restarts the election timer with a new random timeout. */
  restartElectionTimer(): void {
    this.electionElapsedTicks = 0;
    this.electionDraw = this.settings.random();
    this.setElectionDeadline();
  }

  /** Follows the election timeout in force, with the same random part. */
  setElectionDeadline(): void {
    const { electionTicks } = this.timeouts;
    this.electionDeadlineTicks = electionTicks + Math.floor(this.electionDraw * electionTicks);
  }

  /**
   * The connection to the leader broke, most likely because its process died. Skips the fixed part of the election
   * timeout and keeps the random part, so that followers that notice together do not all campaign together. This is
   * safe, since elections are safe at any time. If only the connection broke, the other members still hear the leader
   * and refuse the pre-vote, and its next heartbeat restarts the timer.
   */
  leaderUnreachable(): void {
    this.electionElapsedTicks = Math.max(this.electionElapsedTicks, this.timeouts.electionTicks);
  }
}

export type RoleKind = RaftRole['kind'];
export type RoleOf<Kind extends RoleKind> = Extract<RaftRole, { kind: Kind }>;

/** Handles a message whose term is the replica's own. Only pre-votes and pulls may carry another term. */
export type MessageHandler<Role, Kind extends RaftMessageKind> = (
  state: RaftState,
  role: Role,
  from: MemberId,
  message: RaftMessageOf<Kind>,
) => void;

export type MessageHandlers<Role> = {
  readonly [Kind in RaftMessageKind]: MessageHandler<Role, Kind>;
};

/** Ignores a message meant for a role that this replica does not have. */
export function ignore(): void {}
