/**
 * Multi-Paxos behind the ConsensusCore interface: passes each input to its handler, then ends the step. Pure: time,
 * randomness and I/O are inputs and effects.
 */
import { noteApplied } from '../core/applying.ts';
import type { ConsensusCore, CoreStatus, FollowerProgress } from '../core/core.ts';
import { type CoreOptions, coreTiming } from '../core/core-options.ts';
import type { Effect, SnapshotMeta } from '../core/effects.ts';
import { handleInput, type Input, type InputHandlers } from '../core/inputs.ts';
import type { MessageCodec } from '../core/messages.ts';
import type { Patience } from '../core/timeouts.ts';
import type { Entry } from '../vocabulary/entry.ts';
import type { LogIndex, MemberId, Ticket } from '../vocabulary/numbers.ts';
import { follow, receiveAccept, receivePrepare } from './acceptor.ts';
import { createPaxosCodec } from './codec.ts';
import { ownerUnreachable, receivePoll, receivePollReply, tickElection } from './election.ts';
import { assertCheapInvariants } from './invariants.ts';
import {
  beginTransfer,
  changeMembership,
  isChanging,
  propose,
  receiveAccepted,
  receiveHeartbeatReply,
  tickLeader,
} from './leader.ts';
import {
  handOutCommitted,
  learnCommit,
  receiveLearnRequest,
  receiveLearnResponse,
  receiveLearnTrimmed,
  receiveSnapshot,
  snapshotMetaAt,
  tickLearning,
  trim,
} from './learner.ts';
import { FIRST_PROBE_SLOT, type PaxosMessage, type PaxosMessageKind, type SlotRange } from './messages.ts';
import {
  advanceCommit,
  campaign,
  continuePhase1,
  countOwnPromise,
  receivePromise,
  receiveRefused,
  tickCandidate,
} from './proposer.ts';
import { receiveReadRequest, receiveReadResponse, requestRead, retryReads } from './reads.ts';
import { recover } from './recovery.ts';
import { receiveProbeAnswer } from './replicate.ts';
import { DEFAULT_PAXOS_LIMITS, type PaxosLimits, PaxosState } from './state.ts';
import { ballotTag, restartRound, stepDown } from './transitions.ts';

type Handler<Kind extends PaxosMessageKind> = (
  state: PaxosState,
  from: MemberId,
  message: Extract<PaxosMessage, { kind: Kind }>,
) => void;

/** The handler of each message. A missing one does not compile. */
export const HANDLERS: { readonly [Kind in PaxosMessageKind]: Handler<Kind> } = {
  poll: receivePoll,
  pollReply: receivePollReply,
  prepare: receivePrepare,
  promise: (state, from, message) => {
    if (message.from < FIRST_PROBE_SLOT) receivePromise(state, from, message);
    else if (state.role.kind === 'leader' && message.ballot === state.promised)
      receiveProbeAnswer(state, state.role, from, message.from - FIRST_PROBE_SLOT);
  },
  refused: (state, _from, message) => receiveRefused(state, message),
  accept: receiveAccept,
  accepted: (state, from, message) => {
    // An acknowledgement counts only at the ballot that it names.
    if (state.role.kind === 'leader' && message.ballot === state.promised)
      receiveAccepted(state, state.role, from, message);
  },
  heartbeat: (state, from, message) => {
    if (!follow(state, from, message.ballot)) return;
    learnCommit(state, from, message.ballot, message.commitIndex);
    state.outbox.send(from, {
      kind: 'heartbeatReply',
      ballot: message.ballot,
      readRound: message.readRound,
      chosenUpTo: state.durableCommit,
    });
  },
  heartbeatReply: (state, from, message) => {
    if (state.role.kind === 'leader' && message.ballot === state.promised)
      receiveHeartbeatReply(state, state.role, from, message);
  },
  commitNotice: (state, from, message) => {
    if (message.ballot === state.promised && from === state.owner)
      learnCommit(state, from, message.ballot, message.commitIndex);
  },
  learnRequest: receiveLearnRequest,
  learnResponse: (state, from, message) => {
    if (receiveLearnResponse(state, from, message)) continuePhase1(state);
  },
  learnTrimmed: receiveLearnTrimmed,
  installSnapshot: (state, from, message) => {
    if (receiveSnapshot(state, from, message)) continuePhase1(state);
  },
  timeoutNow: (state, from, message) => {
    const isMeant = message.ballot === state.promised && from === state.owner;
    if (isMeant && state.role.kind === 'follower' && state.isVoter) campaign(state);
  },
  readRequest: (state, from, message) => {
    if (state.role.kind === 'leader') receiveReadRequest(state, state.role, from, message);
  },
  readResponse: (state, _from, message) => receiveReadResponse(state, message),
};

export interface PaxosOptions extends CoreOptions {
  /** The number of this start of the member. Keeps its ballots apart from those of earlier starts (P3). */
  readonly incarnation: number;
  /** Slots whose accepted values the journal has lost (P16). Default: none, since a damaged journal does not open. */
  readonly unreadableSlots?: readonly SlotRange[];
  readonly limits?: Partial<PaxosLimits>;
  /** Length of the first polling round, so that a new cluster elects at once. */
  readonly initialElectionTicks?: number;
}

/** The handler of each input. */
const INPUTS: InputHandlers<PaxosState> = {
  message: (state, { from, message }) => receive(state, from, message as PaxosMessage),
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
    state.slots.applied(index);
  },
  trim: (state, { index }) => trim(state, index),
  // Nothing to do: a replica that still lacks something asks again.
  snapshotSent: () => {},
  unreachable: (state, { peer }) => {
    if (peer === state.owner && state.role.kind === 'follower') ownerUnreachable(state);
  },
  stalled: (state) => {
    // Timers are late by the length of the stall. Silence during the stall says nothing about other members (pitfall
    // 37).
    if (state.role.kind !== 'follower') stepDown(state);
    restartRound(state);
    // The only voter need not wait for a successor.
    const isAlone = state.isVoter && state.memberships.latest.membership.voters.length === 1;
    if (isAlone && !state.timeouts.diskHangs) campaign(state);
  },
};

/** The common type of all message handlers. The type system cannot see that the kind selects the matching one. */
type AnyHandler = (state: PaxosState, from: MemberId, message: PaxosMessage) => void;

function receive(state: PaxosState, from: MemberId, message: PaxosMessage): void {
  const handle = HANDLERS[message.kind] as AnyHandler;
  handle(state, from, message);
}

function tick(state: PaxosState, patience: Patience | undefined): void {
  const { timeouts, poll } = state;
  const before = timeouts.electionTicks;
  timeouts.adapt(patience);
  poll.deadlineTicks = (poll.deadlineTicks * timeouts.electionTicks) / before;
  timeouts.tick(state.outbox.awaitsDisk, state.commitIndex > state.durableCommit);
  state.leaderSilentTicks++;
  if (state.role.kind === 'leader') tickLeader(state, state.role);
  else if (state.role.kind === 'candidate') tickCandidate(state, state.role);
  else retryReads(state);
  tickLearning(state);
  tickElection(state);
}

function durable(state: PaxosState, ticket: Ticket): void {
  if (!state.outbox.becameDurable(ticket)) return;
  state.timeouts.diskWorked();
  const slots = state.writes.completed(ticket);
  countOwnPromise(state, ticket);
  if (state.role.kind !== 'leader' || slots.length === 0) return;
  // A leader counts its own acceptance only when it is durable (P5).
  const own = state.role.peers.get(state.id)!;
  for (const { first, last } of slots) own.acked.add(first, last);
  advanceCommit(state, state.role);
}

function endStep(state: PaxosState): void {
  handOutCommitted(state);
  state.recordCommit();
  state.outbox.endStep();
  state.roleReport.tell(state.outbox, state.publicRole, state.promised, state.leader);
  assertCheapInvariants(state);
}

/** @throws MalformedBytes if the recovered data has a version that this release cannot read */
export function createPaxosCore(options: PaxosOptions): PaxosCore {
  return new PaxosCore(options);
}

export class PaxosCore implements ConsensusCore {
  readonly protocol = 'paxos';
  readonly id: MemberId;
  readonly codec: MessageCodec;
  /** For invariants, tests and the simulator only. */
  readonly state: PaxosState;

  constructor(options: PaxosOptions) {
    this.id = options.id;
    this.codec = createPaxosCodec(options.group);
    this.state = new PaxosState(
      options.id,
      {
        ...coreTiming(options),
        limits: { ...DEFAULT_PAXOS_LIMITS, ...options.limits },
        random: options.random,
        ballotTag: ballotTag(options.id, options.incarnation),
      },
      recover(options.protocolRecovered, options.unreadableSlots ?? []),
    );
    restartRound(this.state, options.initialElectionTicks);
    // Slots that the journal knows to be chosen can be applied at once.
    handOutCommitted(this.state);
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
    const progress: FollowerProgress[] = [];
    if (leader !== undefined)
      for (const peer of leader.peers.values())
        if (peer.id !== state.id) progress.push(peer.view(state.timeouts.electionTicks));
    return {
      role: state.publicRole,
      epoch: state.promised,
      leader: state.leader,
      commitIndex: state.commitIndex,
      appliedIndex: state.appliedIndex,
      lastIndex: state.slots.lastIndex,
      trimmedIndex: state.slots.trimmedIndex,
      membership: state.memberships.latest.membership,
      transferring: leader?.transfer !== undefined,
      ...(state.timeouts.isAbstaining && { hasGivenWay: true }),
      changingMembership: leader !== undefined && isChanging(leader),
      progress,
    };
  }

  snapshotMeta(index: LogIndex): SnapshotMeta {
    return snapshotMetaAt(this.state, index);
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.state.slots.at(index);
  }

  logBytes(): number {
    return this.state.slots.bytes;
  }
}
