/**
 * Decides which replica proposes: ballot leader election after Omni-Paxos (Ng, Haridi, Carbone 2023). Voters poll each
 * other in rounds; an answer proves that a link works in both directions. A replica is content while it sees a working
 * leader. It takes over only if it is not content, no replica that it hears is, and it reaches a quorum. How fresh its
 * slots are does not matter, since phase 1 brings them. Replicas pass on nothing about other leaders.
 */

import { isPhase1Quorum, isPhase2Quorum } from '../quorum/flexible.ts';
import { unreachable } from '../vocabulary/assert.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import { noteChosenElsewhere } from './learner.ts';
import type { Poll, PollReply } from './messages.ts';
import { campaign } from './proposer.ts';
import type { PaxosState } from './state.ts';
import { restartRound, setLeader, shortestRoundTicks, stepDown } from './transitions.ts';

/** Polls per round, so that one lost message does not matter. */
const POLLS_A_ROUND = 2;

/**
 * The connection to the owner of the promised ballot broke, most likely because its process died. One short round polls
 * it again. If only the connection broke, the other replicas still hear the owner and answer that they are content.
 */
export function ownerUnreachable(state: PaxosState): void {
  state.content = false;
  state.leaderSilentTicks = Number.POSITIVE_INFINITY;
  restartRound(state, 1);
}

/**
 * W9: the bytes of the leader's unfinished message stand for a heartbeat, and for its answer to the poll unless a real one comes. The
 * reply keeps the leader connected to its quorum, and confirms no read.
 */
function noteArrivingBytes(state: PaxosState): void {
  const { leader, promised: ballot, poll } = state;
  if (!state.timeouts.isArrivingFrom(leader)) return;
  state.leaderSilentTicks = 0;
  if (!poll.replies.has(leader)) poll.replies.set(leader, { ballot, content: true });
  state.outbox.send(leader, {
    kind: 'heartbeatReply',
    ballot,
    readRound: 0,
    chosenUpTo: state.durableCommit,
  });
}

export function tickElection(state: PaxosState): void {
  noteArrivingBytes(state);
  if (!takesPart(state)) {
    // A learner polls nobody, so only silence tells it that its leader is gone.
    if (state.leaderSilentTicks > 2 * state.timeouts.electionTicks) setLeader(state, undefined);
    return;
  }
  const { poll } = state;
  const pollEvery = Math.max(1, Math.floor(shortestRoundTicks(state) / POLLS_A_ROUND));
  if (poll.elapsedTicks % pollEvery === 0) askVoters(state);
  if (++poll.elapsedTicks > poll.deadlineTicks) endRound(state);
}

/**
 * Whether this replica polls others: it is a voter, campaigns or leads, or may have become a voter without hearing that
 * the change was chosen.
 */
function takesPart(state: PaxosState): boolean {
  return state.isVoter || state.role.kind !== 'follower' || mayHaveGotVote(state);
}

function mayHaveGotVote({ id, pendingMembership, commitIndex }: PaxosState): boolean {
  if (pendingMembership === undefined || pendingMembership.index <= commitIndex) return false;
  return pendingMembership.membership.voters.includes(id);
}

/**
 * A replica that answered is not polled again in the round, since its link is proven. Two exceptions: an owner whose
 * heartbeats have stopped is, because its answer may lead to a campaign, and all voters are while the round may end in a
 * campaign, because they may have ceased to be content.
 */
function askVoters(state: PaxosState): void {
  const { id: own, owner, poll, memberships } = state;
  const mayStand = state.role.kind === 'follower' && !ownerIsContent(state);
  const silentOwner = state.leaderSilentTicks > state.settings.heartbeatTicks ? owner : undefined;
  for (const id of memberships.latest.membership.voters)
    if (id !== own && (mayStand || id === silentOwner || !poll.replies.has(id)))
      state.outbox.send(id, { kind: 'poll', round: poll.number });
}

export function receivePoll(state: PaxosState, from: MemberId, message: Poll): void {
  state.outbox.send(from, {
    kind: 'pollReply',
    round: message.round,
    ballot: state.promised,
    // A replica that polls no other one would otherwise remain content forever.
    content: state.content && takesPart(state),
    chosenUpTo: state.durableCommit,
  });
}

export function receivePollReply(state: PaxosState, from: MemberId, message: PollReply): void {
  state.sawBallot(message.ballot);
  // A leader tells of chosen slots only when their Accepts are no longer under way (W2).
  if (!hearsLeader(state)) noteChosenElsewhere(state, from, message.chosenUpTo);
  if (message.round !== state.poll.number) return;
  state.poll.replies.set(from, { ballot: message.ballot, content: message.content });
}

function hearsLeader(state: PaxosState): boolean {
  const follows = state.role.kind === 'follower' && state.leader !== undefined;
  return follows && state.leaderSilentTicks < shortestRoundTicks(state);
}

/** Whether this replica could lead: it reaches a quorum of each phase. */
function isQuorumConnected(state: PaxosState): boolean {
  const { membership } = state.memberships.latest;
  const { role, poll, timeouts } = state;
  // Answers to heartbeats keep coming on a link that has just become slower than a round.
  const answersLeader = (id: MemberId): boolean =>
    role.kind === 'leader' && (role.peers.get(id)?.silentTicks ?? Infinity) < timeouts.electionTicks;
  const reached = (id: MemberId): boolean => id === state.id || poll.replies.has(id) || answersLeader(id);
  return isPhase1Quorum(membership, reached) && isPhase2Quorum(membership, reached);
}

function endRound(state: PaxosState): void {
  const { role, poll, timeouts } = state;
  // A leader compares its disk with the others' at every tick.
  const diskFails = role.kind !== 'leader' && timeouts.diskHangs;
  const able = isQuorumConnected(state) && !diskFails;
  switch (role.kind) {
    case 'leader':
    case 'candidate':
      if (!able) stepDown(state);
      break;
    case 'follower':
      state.content = ownerIsContent(state) && !diskFails;
      if (!state.content) {
        // Its owner would submit all its commands again when the next heartbeat names the same leader (W2).
        if (!hearsLeader(state)) setLeader(state, undefined);
        const someoneIs = [...poll.replies.values()].some(({ content }) => content);
        const ownerIsLate = hearsLeader(state) && !poll.replies.has(state.leader!);
        if (able && !someoneIs && !ownerIsLate && state.isVoter && !timeouts.isAbstaining) campaign(state);
      }
      break;
    default:
      unreachable(role);
  }
  restartRound(state);
}

/** Whether the owner of the promised ballot answered at that ballot and is content. */
function ownerIsContent(state: PaxosState): boolean {
  if (state.owner === undefined || state.owner === state.id) return false;
  const reply = state.poll.replies.get(state.owner);
  return reply?.content === true && reply.ballot === state.promised;
}
