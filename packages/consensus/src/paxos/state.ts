/**
 * The state of one Paxos replica: what survives a restart, what belongs to each role, and the limits. Everything is
 * volatile unless a field says otherwise. The other files of this folder read and write it.
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter } from '../bytes/writer.ts';
import type { CoreTiming } from '../core/core-options.ts';
import type { ConsensusRole } from '../core/effects.ts';
import type { MembershipAt, Memberships } from '../core/memberships.ts';
import { readEpoch, readIndex, readMember, writeMember } from '../core/message-codec.ts';
import { Outbox, RoleReport } from '../core/outbox.ts';
import { Timeouts } from '../core/timeouts.ts';
import { ForwardedReads } from '../reads/forwarded-reads.ts';
import { DEFAULT_READ_LIMITS, type LeaderReads, type ReadLimits } from '../reads/leader-reads.ts';
import { assert } from '../vocabulary/assert.ts';
import { isVoter, type Membership } from '../vocabulary/membership.ts';
import {
  type Epoch,
  type LogIndex,
  logIndex,
  type MemberId,
  NO_INDEX,
  type Ticket,
} from '../vocabulary/numbers.ts';
import type { Accept, PaxosMessage, SlotRange } from './messages.ts';
import type { PeerProgress, Promises } from './progress.ts';
import { type AcceptedSlots, SlotWrites } from './slots.ts';

export interface PaxosLimits extends ReadLimits {
  /** W: the highest distance above its chosen prefix at which a leader proposes. No promise lists more slots (P11). */
  readonly windowSlotsMax: number;
  /** Bytes of a leader's slots above its chosen prefix. One batch is always accepted. */
  readonly uncommittedBytesMax: number;
  /** Bytes of entries in one Accept, promise chunk or answer to a learner. A single larger entry travels alone. */
  readonly messageBytesMax: number;
  /** Unacknowledged Accepts to one acceptor. */
  readonly inflightMessagesMax: number;
  /** Bytes of those Accepts. One message may always be in flight. */
  readonly inflightBytesMax: number;
  /** Bytes of entries in one `apply` effect. A single larger entry comes alone. */
  readonly applyBytesMax: number;
}

export const DEFAULT_PAXOS_LIMITS: PaxosLimits = {
  windowSlotsMax: 65_536,
  uncommittedBytesMax: 64 * 1024 * 1024,
  messageBytesMax: 1024 * 1024,
  inflightMessagesMax: 256,
  inflightBytesMax: 16 * 1024 * 1024,
  applyBytesMax: 2 * 1024 * 1024,
  ...DEFAULT_READ_LIMITS,
};

export interface PaxosHardState {
  /** The promised ballot. Nothing below it is accepted. */
  readonly promised: Epoch;
  /** The proposer that owns this ballot. Undefined before the first promise. */
  readonly owner: MemberId | undefined;
  /** Slots up to here are chosen, and the journal holds their chosen values. May be lower than what the replica knows. */
  readonly chosenUpTo: LogIndex;
}

const HARD_STATE_VERSION = 1;

/** Version, promise, whether there is an owner, owner, chosen prefix. */
const HARD_STATE_BYTES_MAX = 1 + 8 + 1 + 8 + 8;

export function encodeHardState(state: PaxosHardState): Uint8Array {
  const writer = new ByteWriter(HARD_STATE_BYTES_MAX);
  writer.u8(HARD_STATE_VERSION);
  writer.varint(state.promised);
  writeMember(writer, state.owner);
  writer.varint(state.chosenUpTo);
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeHardState(bytes: Uint8Array): PaxosHardState {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== HARD_STATE_VERSION) throw new MalformedBytes(`a Paxos hard state of version ${version}`);
  const promised = readEpoch(reader);
  const owner = readMember(reader);
  const chosenUpTo = readIndex(reader);
  reader.end();
  return { promised, owner, chosenUpTo };
}

/** An acceptor and learner. Behaves the same without a vote. */
export interface PaxosFollower {
  readonly kind: 'follower';
}

/** A proposer in phase 1. Its ballot is the promised one. */
export interface PaxosCandidate {
  readonly kind: 'candidate';
  readonly promises: Promises;
  /** The first slot that promises must cover. */
  readonly from: LogIndex;
  /** The write with its own promise, which counts once it is durable. */
  readonly ownPromise: Ticket;
  /** Ticks since a promise arrived or a slot was learned. */
  idleTicks: number;
  /** Ticks since it last asked for promises. */
  askedTicks: number;
}

/** A proposed change of membership that is not chosen yet. Nothing is assigned above its slot. */
export interface StopSlot {
  readonly slot: LogIndex;
  readonly membership: Membership;
}

/**
 * A chosen change of membership, until a phase-2 quorum of the new members knows of it durably. The removed members are
 * told after that (P17).
 */
export interface Retirement {
  readonly slot: LogIndex;
  /** The removed members. Empty at a leader that did not make the change itself. */
  readonly members: readonly MemberId[];
  ageTicks: number;
}

/** A proposer in phase 2. */
export interface PaxosLeader {
  readonly kind: 'leader';
  /** Kept after phase 1, because a change of membership needs promises from a phase-1 quorum of the new members. */
  readonly promises: Promises;
  /** The first slot that later promises must cover. Rises. */
  promisesFrom: LogIndex;
  /** Ticks since it last asked for promises. */
  askedTicks: number;
  /** The next slot to assign. Monotonic. */
  nextSlot: LogIndex;
  /** Whether slots that earlier ballots may have filled are still to be proposed again. New values wait. */
  recovering: boolean;
  /** The highest recovered slot. Reads wait until it is committed (P15). */
  recoveredTop: LogIndex;
  stopSlot: StopSlot | undefined;
  retirement: Retirement | undefined;
  /** Every member that it sends to, this leader included. For itself only `acked` counts: what is durable here. */
  readonly peers: Map<MemberId, PeerProgress>;
  /** Accepted commands that wait for a slot. */
  backlog: Uint8Array[];
  backlogBytes: number;
  /** Bytes of the slots above the commit index. */
  uncommittedBytes: number;
  heartbeatElapsedTicks: number;
  /** The member that leadership is being transferred to, and for how long (pitfall 33). */
  transfer: { readonly to: MemberId; elapsedTicks: number } | undefined;
  readonly reads: LeaderReads;
  /** The last Accept. Members at the same position get the same message, which is encoded only once. */
  newestAccept: Accept | undefined;
}

export type PaxosRole = PaxosFollower | PaxosCandidate | PaxosLeader;

export const FOLLOWER: PaxosFollower = { kind: 'follower' };

/** The options with defaults filled in. */
export interface PaxosSettings extends CoreTiming {
  readonly limits: PaxosLimits;
  /** Returns a number in [0, 1). The only source of randomness. */
  readonly random: () => number;
  /** The part of its ballots that identifies this start of the member (P3). */
  readonly ballotTag: number;
}

/** The state that recovery found in the journal. */
export interface RecoveredPaxos {
  readonly promised: Epoch;
  readonly owner: MemberId | undefined;
  readonly slots: AcceptedSlots;
  readonly memberships: Memberships;
  readonly pendingMembership: MembershipAt | undefined;
  readonly commitIndex: LogIndex;
  /** The chosen prefix in the recovered hard state. At most `commitIndex`. */
  readonly recordedCommit: LogIndex;
  readonly unknown: readonly SlotRange[];
}

/** One round of polling the other voters (election.ts). */
export interface PollRound {
  /** Monotonic within a life. */
  number: number;
  readonly replies: Map<MemberId, { readonly ballot: Epoch; readonly content: boolean }>;
  elapsedTicks: number;
  /** The value of `elapsedTicks` at which the round ends. Drawn anew each time. */
  deadlineTicks: number;
}

/** Chosen slots that this replica still lacks (learner.ts). */
export interface Learning {
  /** Slots up to here are chosen. Monotonic. */
  target: LogIndex;
  /** The member that reported this. */
  source: MemberId | undefined;
  /** The member that was asked, while its answer is awaited. */
  asked: MemberId | undefined;
  /** Ticks until the next request. */
  waitTicks: number;
  /** Requests without an answer. Selects the next member to ask. */
  tries: number;
  /** The member that is sending a snapshot. Only this one is asked meanwhile. */
  snapshotFrom: MemberId | undefined;
  /** How often it announced the snapshot since the commit index or the transfer last advanced. */
  snapshotAnswers: number;
}

export class PaxosState {
  readonly id: MemberId;
  readonly settings: PaxosSettings;
  readonly timeouts: Timeouts;
  readonly outbox = new Outbox<PaxosMessage>();

  /**
   * The promised ballot: nothing below it is accepted. Monotonic, and durable before any message that depends on it
   * (P4).
   */
  promised: Epoch;
  /**
   * The proposer that owns the promised ballot. Another proposer with the same number is refused. Durable with
   * `promised`.
   */
  owner: MemberId | undefined;
  /** The highest known ballot. The next ballot of this replica goes above it. Monotonic. */
  highestSeen: Epoch;
  /** Accepted and learned values. Durable except for what `writes` lists. */
  readonly slots: AcceptedSlots;
  readonly writes = new SlotWrites();
  /** Slots above the commit index whose accepted values were lost (P16). Only shrinks. */
  unknown: readonly SlotRange[];
  /** Memberships in chosen slots only. The newest one below a slot decides it (P13). */
  readonly memberships: Memberships;

  /**
   * An accepted membership that is not known to be chosen. It only affects whether this replica polls others: a member
   * that it adds may be the last to hear that it is chosen.
   */
  pendingMembership: MembershipAt | undefined;

  /**
   * Slots up to here are known to be chosen, and their values are here. Monotonic. Written to the journal with other
   * writes.
   */
  commitIndex: LogIndex;
  /** The commit index in the newest hard state. */
  recordedCommit: LogIndex;
  /** The owner was told to apply entries up to here. Monotonic; never above what is chosen and durable here. */
  applyingIndex: LogIndex;
  /** The owner has applied entries up to here. Monotonic; set by the `applied` input. */
  appliedIndex: LogIndex;
  /** The snapshot that the owner is restoring, or undefined. Nothing is applied until it is done. */
  restoringIndex: LogIndex | undefined = undefined;

  role: PaxosRole = FOLLOWER;
  /** The leader at `promised`, once it has sent a message that only leaders send. */
  leader: MemberId | undefined = undefined;
  /**
   * Whether this replica sees a working leader, as it answers to polls. Written by election.ts, acceptor.ts and
   * transitions.ts.
   */
  content = false;
  readonly poll: PollRound;
  readonly learning: Learning;
  /** Ticks since a message came that only a leader sends. */
  leaderSilentTicks = 0;
  /** The newest promise with values. It leaves when the write with this ticket is durable. */
  heldPromise: { readonly ballot: Epoch; readonly from: LogIndex; readonly ticket: Ticket } | undefined;

  /** The newest read round. Monotonic within a life, across all ballots at which this replica leads. */
  readRound = 0;
  readonly forwardedReads: ForwardedReads;

  readonly roleReport: RoleReport;
  /** Caches the result of `isVoter`. */
  private vote: { readonly membership: Membership; readonly isVoter: boolean } | undefined = undefined;

  constructor(id: MemberId, settings: PaxosSettings, recovered: RecoveredPaxos) {
    this.id = id;
    this.settings = settings;
    this.timeouts = new Timeouts(settings);
    this.promised = recovered.promised;
    this.owner = recovered.owner;
    this.highestSeen = recovered.promised;
    this.slots = recovered.slots;
    this.memberships = recovered.memberships;
    this.unknown = recovered.unknown;
    this.pendingMembership = recovered.pendingMembership;
    this.commitIndex = recovered.commitIndex;
    this.recordedCommit = recovered.recordedCommit;
    this.applyingIndex = recovered.slots.trimmedIndex;
    this.appliedIndex = this.applyingIndex;
    this.forwardedReads = new ForwardedReads(Math.floor(settings.random() * 2 ** 48));
    this.poll = { number: 0, replies: new Map(), elapsedTicks: 0, deadlineTicks: 0 };
    this.learning = {
      target: NO_INDEX,
      source: undefined,
      asked: undefined,
      waitTicks: 0,
      tries: 0,
      snapshotFrom: undefined,
      snapshotAnswers: 0,
    };
    this.roleReport = new RoleReport(this.publicRole, this.promised);
  }

  /** Whether this replica is a voter in the newest chosen membership. Called at every step, so the result is cached. */
  get isVoter(): boolean {
    const { membership } = this.memberships.latest;
    if (this.vote?.membership !== membership)
      this.vote = { membership, isVoter: isVoter(membership, this.id) };
    return this.vote.isVoter;
  }

  /** The role that others see: a follower without a vote is a learner. */
  get publicRole(): ConsensusRole {
    if (this.role.kind === 'follower' && !this.isVoter) return 'learner';
    return this.role.kind;
  }

  /**
   * Slots up to here are chosen and durable here, so they may be applied and others may rely on them. For a membership,
   * the news that it is chosen is durable as well.
   */
  get durableCommit(): LogIndex {
    return logIndex(Math.min(this.commitIndex, this.writes.lowestOutstanding - 1));
  }

  /** Promises a higher ballot to its owner. */
  setPromise(ballot: Epoch, owner: MemberId): void {
    assert(ballot > this.promised, 'P4: a new promise is higher than the last');
    this.promised = ballot;
    this.owner = owner;
    this.sawBallot(ballot);
    this.outbox.writeHardState(this.hardState());
  }

  sawBallot(ballot: Epoch): void {
    if (ballot > this.highestSeen) this.highestSeen = ballot;
  }

  /**
   * Records that a membership is chosen, and relies on it only when that record is durable. Once the removed members
   * are gone, the remaining ones could not find it out again after a restart (P17).
   */
  recordMembershipChosen(slot: LogIndex): void {
    this.outbox.amendHardState(this.hardState());
    this.writes.began(this.outbox.lastTicket, { first: slot, last: slot });
  }

  /** Adds the commit index to a hard state if this step writes anyway, so that it is known after a restart (P14). */
  recordCommit(): void {
    if (this.recordedCommit < this.commitIndex && this.outbox.isWriting)
      this.outbox.amendHardState(this.hardState());
  }

  private hardState(): Uint8Array {
    this.recordedCommit = this.commitIndex;
    return encodeHardState({ promised: this.promised, owner: this.owner, chosenUpTo: this.commitIndex });
  }
}
