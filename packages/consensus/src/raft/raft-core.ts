/**
 * Raft behind the ConsensusCore interface: passes each input to its handler, then ends the step. Pure: time, randomness
 * and I/O are inputs and effects.
 */

import { noteApplied } from '../core/applying.ts';
import type { ConsensusCore, CoreStatus, FollowerProgress } from '../core/core.ts';
import { type CoreOptions, coreTiming } from '../core/core-options.ts';
import type { Effect, SnapshotMeta } from '../core/effects.ts';
import { handleInput, type Input, type InputHandlers } from '../core/inputs.ts';
import type { MessageCodec } from '../core/messages.ts';
import type { Patience } from '../core/timeouts.ts';
import { isQuorum } from '../quorum/majority.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { isJoint } from '../vocabulary/membership.ts';
import { type LogIndex, type MemberId, NO_INDEX, type Ticket } from '../vocabulary/numbers.ts';
import { createRaftCodec } from './codec.ts';
import { campaign, countOwnVote, tickCampaign } from './election.ts';
import {
  candidateHandlers,
  followerHandlers,
  preCandidateHandlers,
  snapshotMetaAt,
  tickFollower,
  trim,
} from './follower.ts';
import { assertCheapInvariants } from './invariants.ts';
import { beginTransfer, leaderHandlers, propose, stepDown, tickLeader } from './leader.ts';
import { advanceCommit, changeMembership } from './leader-commit.ts';
import type { RaftMessage } from './messages.ts';
import { requestRead } from './reads.ts';
import { recover } from './recovery.ts';
import {
  DEFAULT_RAFT_LIMITS,
  type MessageHandlers,
  type RaftLimits,
  type RaftRole,
  RaftState,
  type RoleKind,
  type RoleOf,
} from './state.ts';
import { admit, commitUpTo, handOutCommitted } from './transitions.ts';

export interface RaftOptions extends CoreOptions {
  /** Whether a replica asks for pre-votes before it stands for election. Default true. */
  readonly preVote?: boolean;
  readonly limits?: Partial<RaftLimits>;
  /**
   * The earliest tick of the first election, instead of a whole timeout, so that a new cluster elects at once (etcd's
   * initial-election-tick-advance). With pre-vote this cannot depose a leader.
   */
  readonly initialElectionTicks?: number;
}

/** The handler of each input. MESSAGES has those of messages. */
const INPUTS: InputHandlers<RaftState> = {
  message: (state, { from, message }) => receive(state, from, message as RaftMessage),
  tick: (state, { patience }) => tick(state, patience),
  propose: (state, { payloads }) => propose(state, payloads),
  read: (state, { token }) => requestRead(state, token),
  changeMembership: (state, { change }) => {
    const { role, outbox } = state;
    const failure = role.kind === 'leader' ? changeMembership(state, role, change) : 'notLeader';
    if (failure !== undefined) outbox.push({ kind: 'changeRejected', reason: failure });
  },
  transferLeadership: (state, { to }) => {
    if (state.role.kind === 'leader') beginTransfer(state, state.role, to);
  },
  durable: (state, { ticket }) => durable(state, ticket),
  applied: (state, { index }) => {
    noteApplied(state, index);
    state.log.applied(index);
  },
  trim: (state, { index }) => trim(state, index),
  snapshotSent: (state, { to, index }) => {
    const progress = state.role.kind === 'leader' ? state.role.progress.get(to) : undefined;
    if (progress?.state === 'snapshot') progress.snapshotEnded(index);
  },
  unreachable: (state, { peer }) => {
    if (state.role.kind === 'leader') {
      const progress = state.role.progress.get(peer);
      if (progress?.state === 'replicate' && peer !== state.id) progress.becomeProbe();
    } else if (peer === state.leader) state.leaderUnreachable();
  },
  stalled: (state) => {
    // The timer is late by the length of the stall, so a follower waits a whole timeout again (pitfall 37).
    if (state.role.kind === 'follower') state.restartElectionTimer();
    else stepDown(state);
    // The only voter need not wait for a successor.
    if (isQuorum(state.memberships.latest.membership, (voter) => voter === state.id)) campaign(state);
  },
};

/** A handler for each role and message. A missing one does not compile. */
const MESSAGES: { readonly [Kind in RoleKind]: MessageHandlers<RoleOf<Kind>> } = {
  follower: followerHandlers,
  preCandidate: preCandidateHandlers,
  candidate: candidateHandlers,
  leader: leaderHandlers,
};

/** The common type of all handlers. The type system cannot see that role and message select the matching one. */
type AnyHandler = (state: RaftState, role: RaftRole, from: MemberId, message: RaftMessage) => void;

function receive(state: RaftState, from: MemberId, message: RaftMessage): void {
  if (!admit(state, from, message)) return;
  const handle = MESSAGES[state.role.kind][message.kind] as AnyHandler;
  handle(state, state.role, from, message);
}

function tick(state: RaftState, patience: Patience | undefined): void {
  const { timeouts, role } = state;
  const before = timeouts.electionTicks;
  timeouts.adapt(patience);
  if (timeouts.electionTicks !== before) state.setElectionDeadline();
  timeouts.tick(state.outbox.awaitsDisk, state.commitIndex > state.writes.durableIndex);
  if (role.kind === 'leader') tickLeader(state, role);
  else if (role.kind === 'follower') tickFollower(state);
  else tickCampaign(state, role);
}

function durable(state: RaftState, ticket: Ticket): void {
  if (!state.outbox.becameDurable(ticket)) return;
  state.timeouts.diskWorked();
  const grew = state.writes.completed(ticket);
  countOwnVote(state);
  if (!grew || state.role.kind !== 'leader') return;
  // A leader counts its own log only as far as it is durable (R8, pitfall 25).
  state.role.progress.get(state.id)!.matchIndex = state.writes.durableIndex;
  advanceCommit(state, state.role);
}

function endStep(state: RaftState): void {
  handOutCommitted(state);
  state.outbox.endStep();
  const isNews = state.roleReport.tell(state.outbox, state.publicRole, state.term, state.leader);
  // The messages that go with snapshots name the term in which they were requested. The new leader sends its own.
  if (isNews && state.role.kind !== 'leader') state.outbox.push({ kind: 'abandonSnapshots' });
  assertCheapInvariants(state);
}

/** @throws MalformedBytes if the recovered data has a version that this release cannot read */
export function createRaftCore(options: RaftOptions): RaftCore {
  return new RaftCore(options);
}

export class RaftCore implements ConsensusCore {
  readonly protocol = 'raft';
  readonly id: MemberId;
  readonly codec: MessageCodec;
  /** For invariants, tests and the simulator only. */
  readonly state: RaftState;

  constructor(options: RaftOptions) {
    const timing = coreTiming(options);
    this.id = options.id;
    this.codec = createRaftCodec(options.group);
    this.state = new RaftState(
      options.id,
      {
        ...timing,
        preVote: options.preVote ?? true,
        limits: { ...DEFAULT_RAFT_LIMITS, ...options.limits },
        random: options.random,
      },
      recover(options.protocolRecovered),
    );
    const { replayIndex = NO_INDEX } = options.protocolRecovered;
    if (replayIndex <= this.state.log.lastIndex) commitUpTo(this.state, replayIndex);
    handOutCommitted(this.state);
    this.state.restartElectionTimer();
    if (options.initialElectionTicks !== undefined)
      this.state.electionDeadlineTicks += options.initialElectionTicks - timing.electionTimeoutTicks;
  }

  step(input: Input): void {
    handleInput(INPUTS, this.state, input);
    endStep(this.state);
  }

  drain(): Effect[] {
    return this.state.outbox.drain();
  }

  status(): CoreStatus {
    const { state } = this;
    const leader = state.role.kind === 'leader' ? state.role : undefined;
    const { membership, index } = state.memberships.latest;
    const progress: FollowerProgress[] = [];
    if (leader !== undefined)
      for (const follower of leader.progress.values())
        if (follower.id !== state.id) progress.push(follower.view());
    return {
      role: state.publicRole,
      epoch: state.term,
      leader: state.leader,
      commitIndex: state.commitIndex,
      appliedIndex: state.appliedIndex,
      lastIndex: state.log.lastIndex,
      trimmedIndex: state.log.trimmedIndex,
      membership,
      transferring: leader?.transfer !== undefined,
      ...(state.timeouts.isAbstaining && { hasGivenWay: true }),
      changingMembership: leader !== undefined && (index > state.commitIndex || isJoint(membership)),
      progress,
    };
  }

  snapshotMeta(index: LogIndex): SnapshotMeta {
    return snapshotMetaAt(this.state, index);
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.state.log.entryAt(index);
  }

  logBytes(): number {
    return this.state.log.bytes;
  }
}
