/**
 * Elections (Raft §5.2, §5.4.1; pre-vote: thesis §9.6): who may stand, who gets a vote, and how votes are counted. A
 * replica that would win if its log were longer first pulls the missing entries from a member that refused it (pitfall
 * 10).
 */

import { electionOutcome, type VoteOutcome } from '../quorum/majority.ts';
import { assert, unreachable } from '../vocabulary/assert.ts';
import { isVoter } from '../vocabulary/membership.ts';
import { logIndex, type MemberId } from '../vocabulary/numbers.ts';
import type { LogPosition } from './log.ts';
import type { PreVoteRequest, PullRequest, RaftMessage, VoteRequest, VoteResponse } from './messages.ts';
import { appendOwn, replicateToAll } from './replicate.ts';
import type { RaftCandidate, RaftPreCandidate, RaftState } from './state.ts';
import {
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  becomePreCandidate,
  commitUpTo,
  hasRecentLeader,
} from './transitions.ts';

export type CampaignRole = RaftCandidate | RaftPreCandidate;

/**
 * The result if members that refuse only because of their fresher logs granted their votes, as they will after a
 * catch-up. "Won" also means that no quorum hears a leader, so the campaign disturbs no healthy one.
 */
function outcomeAfterCatchUp(state: RaftState, { votes, fresher }: CampaignRole): VoteOutcome {
  const hoped = new Map(votes);
  for (const id of fresher.keys()) hoped.set(id, true);
  return electionOutcome(state.memberships.latest.membership, hoped);
}

/**
 * Pulls the entries after the end of this log from the member with the freshest one, unless a pull is under way. If the
 * request is lost, the election timer starts another campaign.
 */
function pullOnce(state: RaftState, role: CampaignRole): void {
  if (role.pull !== undefined) return;
  const { log } = state;
  pullAfter(state, role, freshest(role.fresher), { index: log.lastIndex, epoch: log.lastEpoch });
}

/** Asks one member for the entries after a position in its log. */
export function pullAfter(state: RaftState, role: CampaignRole, from: MemberId, after: LogPosition): void {
  state.pulls++;
  role.pull = { from, number: state.pulls };
  state.outbox.send(from, {
    kind: 'pullRequest',
    term: state.term,
    pull: state.pulls,
    prevIndex: after.index,
    prevEpoch: after.epoch,
  });
}

function freshest(logs: ReadonlyMap<MemberId, LogPosition>): MemberId {
  let best: [MemberId, LogPosition] | undefined;
  for (const [id, end] of logs) if (best === undefined || isFresher(end, best[1])) best = [id, end];
  assert(best !== undefined, 'a replica that catches up was refused by a member with a fresher log');
  return best[0];
}

/** Whether a log with this end is more up to date than one with the other (Raft §5.4.1). */
export function isFresher(end: LogPosition, than: LogPosition): boolean {
  return end.epoch === than.epoch ? end.index > than.index : end.epoch > than.epoch;
}

/**
 * Sends the entries after the requester's position, or after the last one that both logs may share. Changes nothing
 * here, like the answer to a pre-vote (R13).
 */
export function answerPull(state: RaftState, from: MemberId, message: PullRequest): void {
  if (hasRecentLeader(state, from)) return;
  const { log, term } = state;
  const at = commonPosition(state, message);
  if (at === undefined) {
    state.outbox.push({
      kind: 'sendSnapshot',
      to: from,
      atLeast: log.trimmedIndex,
      install: (meta) => ({ kind: 'pullSnapshot', term, meta }),
    });
    return;
  }
  const { appendBytesMax } = state.settings.limits;
  const end = logIndex(log.lastIndex + 1);
  const { entries } = log.read(logIndex(Math.min(at.index + 1, end)), end, appendBytesMax);
  state.outbox.send(from, {
    kind: 'pullResponse',
    term,
    pull: message.pull,
    prevIndex: at.index,
    prevEpoch: at.epoch,
    entries,
    lastIndex: log.lastIndex,
    lastEpoch: log.lastEpoch,
  });
}

/**
 * The requester's position if this log has it, otherwise the highest one that both logs may share. Undefined if that is
 * below the trim.
 */
function commonPosition({ log }: RaftState, { prevIndex, prevEpoch }: PullRequest): LogPosition | undefined {
  const at = log.lastThatMayMatch(prevIndex, prevEpoch);
  return at.index < log.trimmedIndex || at.epoch > prevEpoch ? undefined : at;
}

const EMPTY = new Uint8Array(0);

/**
 * Whether this replica may stand for election: it is a voter in the newest membership, committed or not (pitfall 2), or
 * was one in a membership that may still be in force. A leader that removes itself may crash with the only copy of that
 * last step. Then only it can win, with the votes of the others, and finish the change (thesis §4.2.2). Its own vote
 * does not count.
 */
function mayStand(state: RaftState): boolean {
  return state.memberships.someSince(state.commitIndex, (membership) => isVoter(membership, state.id));
}

export function tickCampaign(state: RaftState, role: CampaignRole): void {
  // Another campaign would pull the same entries again (W2).
  if (state.timeouts.isBacklogged(role.pull?.from)) return;
  if (++state.electionElapsedTicks >= state.electionDeadlineTicks) campaign(state);
}

/** The election timer ran out. A replica waits if it may not stand, if its disk hangs, or if it has just given way. */
export function campaign(state: RaftState): void {
  if (!mayStand(state) || state.timeouts.diskHangs || state.timeouts.isAbstaining) {
    becomeFollower(state, state.term, undefined);
    return;
  }
  if (!state.settings.preVote) {
    stand(state, { transfer: false });
    return;
  }
  becomePreCandidate(state);
  sendToOtherVoters(state, {
    kind: 'preVoteRequest',
    term: state.term,
    campaign: state.campaign,
    lastIndex: state.log.lastIndex,
    lastEpoch: state.log.lastEpoch,
  });
  countVotes(state);
}

/** Stands for election in the next term. */
export function stand(state: RaftState, { transfer }: { transfer: boolean }): void {
  becomeCandidate(state);
  sendToOtherVoters(state, {
    kind: 'voteRequest',
    term: state.term,
    lastIndex: state.log.lastIndex,
    lastEpoch: state.log.lastEpoch,
    transfer,
  });
}

function sendToOtherVoters(state: RaftState, message: RaftMessage): void {
  const { voters, outgoingVoters } = state.memberships.latest.membership;
  for (const id of voters) if (id !== state.id) state.outbox.send(id, message);
  for (const id of outgoingVoters)
    if (id !== state.id && !voters.includes(id)) state.outbox.send(id, message);
}

/** Called when a write became durable: a candidate's own vote counts from then on. */
export function countOwnVote(state: RaftState): void {
  if (state.role.kind !== 'candidate' || state.role.votes.has(state.id)) return;
  if (state.outbox.durableTicket < state.outbox.hardStateTicket) return;
  state.role.votes.set(state.id, true);
  countVotes(state);
}

/** The first answer of a member counts. Later ones are duplicates. */
export function receiveVote(
  state: RaftState,
  from: MemberId,
  { granted, fresherLog }: Pick<VoteResponse, 'granted' | 'fresherLog'>,
): void {
  const role = state.role;
  assert(role.kind === 'candidate' || role.kind === 'preCandidate', 'votes are counted in a campaign');
  if (!role.votes.has(from)) {
    role.votes.set(from, granted);
    if (fresherLog !== undefined) role.fresher.set(from, fresherLog);
  }
  countVotes(state);
}

function countVotes(state: RaftState): void {
  const role = state.role;
  assert(role.kind === 'candidate' || role.kind === 'preCandidate', 'votes are counted in a campaign');
  if (electionOutcome(state.memberships.latest.membership, role.votes) === 'won') {
    role.kind === 'preCandidate' ? stand(state, { transfer: false }) : lead(state);
    return;
  }
  const outcome = outcomeAfterCatchUp(state, role);
  switch (outcome) {
    case 'pending':
      return;
    case 'lost':
      becomeFollower(state, state.term, undefined);
      return;
    case 'won':
      pullOnce(state, role);
      return;
    default:
      unreachable(outcome);
  }
}

/** Begins to lead. The empty entry commits what earlier terms left (Raft §5.4.2, §8). */
function lead(state: RaftState): void {
  // Entries in the state machine are committed, and a leader's log holds every committed entry (R6). Counting them
  // again might take forever: a new member may need a snapshot before it counts, and a snapshot only covers entries
  // that are known to be applied.
  commitUpTo(state, state.stateIndexAtStart);
  becomeLeader(state);
  assert(state.role.kind === 'leader', 'the winner of an election leads');
  appendOwn(state, state.role, 'noop', [EMPTY]);
  replicateToAll(state, state.role);
}

/**
 * Answers a pre-vote. Changes no term, vote or timer (R13, pitfall 5). A sender with an older term learns the newer one
 * from the answer (pitfall 7).
 */
export function answerPreVote(state: RaftState, from: MemberId, message: PreVoteRequest): void {
  const free = message.term >= state.term && !hasRecentLeader(state, from);
  const granted = free && isUpToDate(state, message);
  state.outbox.send(from, {
    kind: 'preVoteResponse',
    term: state.term,
    campaign: message.campaign,
    granted,
    fresherLog: free && !granted ? logEnd(state) : undefined,
  });
}

/**
 * Answers a request for a vote in the current term. Learners vote too: the membership that makes them voters may not
 * have arrived yet, and the candidate knows it (pitfall 3).
 */
export function answerVote(state: RaftState, from: MemberId, message: VoteRequest): void {
  assert(message.term === state.term, 'votes are given in the current term');
  const free = state.vote === from || (state.vote === undefined && state.leader === undefined);
  const granted = free && isUpToDate(state, message);
  if (granted) {
    state.setVote(from);
    state.electionElapsedTicks = 0;
  }
  const fresherLog = free && !granted ? logEnd(state) : undefined;
  state.outbox.send(from, { kind: 'voteResponse', term: state.term, granted, fresherLog });
}

function isUpToDate(state: RaftState, { lastIndex, lastEpoch }: PreVoteRequest | VoteRequest): boolean {
  return state.log.isUpToDate({ index: lastIndex, epoch: lastEpoch });
}

function logEnd({ log }: RaftState): LogPosition {
  return { index: log.lastIndex, epoch: log.lastEpoch };
}
