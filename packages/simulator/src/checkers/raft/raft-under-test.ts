/** Plugs Raft into the simulator: makes its core and its checker, and passes every step and message to the checks. */

import {
  type ConsensusCore,
  createRaftCore,
  type Effect,
  type Input,
  type Membership,
  type PeerMessage,
  RaftCore,
  type RecoveredLog,
} from '@synod/consensus';
import { createRaftCodec } from '@synod/consensus/raft/codec.ts';
import {
  assertFullInvariants,
  assertStep,
  beforeStep,
  type RaftStepBefore,
} from '@synod/consensus/raft/invariants.ts';
import type { RaftMessage } from '@synod/consensus/raft/messages.ts';
import { RuleBroken, require } from '../../model/rule-broken.ts';
import { sends } from '../object-notes.ts';
import type { CoreWatcher, ProtocolChecker, ProtocolUnderTest } from '../protocol-under-test.ts';
import {
  checkQuestion,
  checkRecoveredVote,
  noteDurableTerm,
  noteLeadership,
  noteVoteLeaves,
  QUESTIONS,
  type UnquestionedState,
  unquestionedState,
} from './elections.ts';
import {
  checkAcknowledgedStays,
  checkCopies,
  noteAcknowledged,
  noteAcknowledgementLeaves,
  noteAppended,
  noteCommit,
} from './log.ts';
import { checkChangeAllowed, noteMembershipChange } from './memberships.ts';
import type { ReplicaRecord } from './replica-record.ts';
import { RaftRun } from './run-record.ts';

export const raftUnderTest: ProtocolUnderTest = {
  name: 'raft',
  createCore: (options) =>
    createRaftCore({
      id: options.id,
      protocolRecovered: options.recovered,
      electionTimeoutTicks: options.electionTimeoutTicks,
      random: options.random,
      initialElectionTicks: 1,
    }),
  createCodec: createRaftCodec,
  epochName: String,
  createChecker: () => new RaftChecker(),
};

/** The invariants that look at the whole log run only every so many steps. */
const STEPS_A_FULL_CHECK = 64;

class RaftChecker implements ProtocolChecker {
  private readonly run = new RaftRun();

  get elections(): number {
    return this.run.leaders.size;
  }

  beginLife(place: number, core: ConsensusCore, recovered: RecoveredLog): CoreWatcher {
    if (!(core instanceof RaftCore)) throw new RuleBroken('R1', `m${place} does not run Raft`);
    const replica = this.run.replica(place);
    this.run.placeOf.set(core.id, place);
    replica.recovered(recovered, this.run.committedHash);
    checkRecoveredVote(replica, core.state);
    replica.core = core;
    replica.commitIndex = core.state.commitIndex;
    return new RaftWatcher(this.run, replica, core);
  }

  /** R19: everything in flight is acknowledged in the end. */
  unrest(cores: readonly ConsensusCore[]): string | undefined {
    for (const core of cores)
      for (const { id, inflightMessages, inflightBytes } of core.status().progress)
        if (inflightMessages > 0 || inflightBytes > 0)
          return `${inflightMessages} messages and ${inflightBytes} bytes are in flight from ${core.id} to ${id}`;
    return undefined;
  }
}

class RaftWatcher implements CoreWatcher {
  private readonly run: RaftRun;
  private readonly replica: ReplicaRecord;
  private readonly core: RaftCore;
  private before: RaftStepBefore | undefined;
  /** Set while the core answers a question. */
  private stateToKeep: UnquestionedState | undefined;
  private membership: Membership;
  private membershipIndex: number;
  private steps = 0;

  constructor(run: RaftRun, replica: ReplicaRecord, core: RaftCore) {
    this.run = run;
    this.replica = replica;
    this.core = core;
    const { membership, index } = core.state.memberships.latest;
    this.membership = membership;
    this.membershipIndex = index;
  }

  beforeStep(input: Input): void {
    this.before = beforeStep(this.core.state);
    if (input.kind === 'durable') this.becameDurable(input.ticket);
    const isQuestion = input.kind === 'message' && QUESTIONS.has(input.message.kind);
    this.stateToKeep = isQuestion ? unquestionedState(this.core) : undefined;
  }

  drained(effects: readonly Effect[]): void {
    for (const effect of effects)
      if (effect.kind === 'send') this.checkReadRound(effect.message as RaftMessage);
    const { core, replica, run } = this;
    const { state } = core;
    for (const effect of effects) {
      if (effect.kind === 'write')
        replica.asked(effect.ticket, effect.records, run.committedHash, ({ entry }, hash) => {
          checkAcknowledgedStays(replica, state.term, entry.index);
          noteAppended(run, replica, entry, hash);
        });
      else if (effect.kind === 'send') {
        const message = effect.message as RaftMessage;
        if (effect.after > 0 || message.kind === 'voteResponse') sends.set(message, effect);
        if (message.kind === 'appendResponse') noteAcknowledged(replica, message.term, message.matchIndex);
      }
    }
    if (this.before !== undefined) assertStep(this.before, state);
    const led = this.before?.led === true || state.role.kind === 'leader';
    this.before = undefined;
    if (this.stateToKeep !== undefined) checkQuestion(replica.place, this.stateToKeep, core);
    this.stateToKeep = undefined;
    if (state.role.kind === 'leader') {
      if (replica.leadingTerm !== state.term) noteLeadership(run, replica, state.term);
    } else replica.leadingTerm = 0;
    if (state.commitIndex > replica.commitIndex) noteCommit(run, replica, led);
    const { membership } = state.memberships.latest;
    if (membership !== this.membership) {
      if (state.role.kind === 'leader') {
        noteMembershipChange(replica.place, this.membership, membership);
        checkChangeAllowed(replica.place, core, this.membershipIndex);
      }
      this.membership = membership;
      this.membershipIndex = state.memberships.latest.index;
    }
    if (++this.steps % STEPS_A_FULL_CHECK === 0) assertFullInvariants(state);
  }

  leaves(peerMessage: PeerMessage): void {
    const message = peerMessage as RaftMessage;
    const { run, replica } = this;
    const send = sends.get(message);
    // The replica sends the message, so the journal has reported its write durable. The next life must recover it.
    if (send !== undefined && send.after > 0) this.becameDurable(send.after);
    switch (message.kind) {
      case 'voteResponse':
        if (message.granted && send !== undefined) noteVoteLeaves(run, replica, message.term, send.to);
        return;
      case 'voteRequest':
        noteVoteLeaves(run, replica, message.term, this.core.id);
        return;
      case 'appendResponse':
        noteAcknowledgementLeaves(run, replica, message.term, message.matchIndex);
        return;
      default:
        return;
    }
  }

  /** In the core's order. A thrifty leader passes heartbeats to different followers on in another. */
  private checkReadRound(message: RaftMessage): void {
    if (message.kind !== 'heartbeat') return;
    const { replica } = this;
    require(message.readRound >= replica.readRound, 'R12', () =>
      `the read rounds of m${replica.place} fall from ${replica.readRound} to ${message.readRound}`);
    replica.readRound = message.readRound;
  }

  private becameDurable(ticket: number): void {
    if (this.replica.becameDurable(ticket)) checkCopies(this.run, this.replica.place);
    noteDurableTerm(this.run, this.replica);
  }
}
