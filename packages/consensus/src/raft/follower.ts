/**
 * How a replica that does not lead handles time and each message: as a follower, as a pre-candidate (thesis §9.6) and
 * as a candidate. Takes a leader's entries, commit indexes, heartbeats and snapshots, and cuts its log only where it
 * conflicts. Learners behave as followers and never campaign.
 */

import type { SnapshotMeta } from '../core/effects.ts';
import { assert } from '../vocabulary/assert.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { epoch, type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import {
  answerPreVote,
  answerPull,
  answerVote,
  type CampaignRole,
  campaign,
  isFresher,
  pullAfter,
  receiveVote,
  stand,
} from './election.ts';
import type {
  Append,
  PullResponse,
  PullSnapshot,
  RaftCommitNotice,
  RaftHeartbeat,
  RaftInstallSnapshot,
} from './messages.ts';
import { receiveReadResponse, retryReads } from './reads.ts';
import {
  ignore,
  type MessageHandlers,
  type RaftCandidate,
  type RaftFollower,
  type RaftPreCandidate,
  type RaftState,
} from './state.ts';
import {
  becomeFollower,
  commitUpTo,
  entryAppended,
  logTruncated,
  membershipRestored,
} from './transitions.ts';

export const followerHandlers: MessageHandlers<RaftFollower> = {
  preVoteRequest: (state, _role, from, message) => answerPreVote(state, from, message),
  preVoteResponse: ignore,
  voteRequest: (state, _role, from, message) => answerVote(state, from, message),
  voteResponse: ignore,
  pullRequest: (state, _role, from, message) => answerPull(state, from, message),
  // These belong to a campaign that is over.
  pullResponse: ignore,
  pullSnapshot: ignore,
  append: (state, _role, from, message) => receiveAppend(state, from, message),
  appendResponse: ignore,
  appendRejected: ignore,
  heartbeat: (state, _role, from, message) => receiveHeartbeat(state, from, message),
  heartbeatResponse: ignore,
  commitNotice: (state, _role, from, message) => receiveCommitNotice(state, from, message),
  installSnapshot: (state, _role, from, message) => receiveSnapshot(state, from, message),
  timeoutNow: (state, _role, from) => {
    // Only the leader may transfer leadership, and only to a voter. The leader wants this election, so there is no
    // pre-vote (pitfall 9).
    if (from === state.leader && state.selfIsVoter) stand(state, { transfer: true });
  },
  readRequest: ignore,
  readResponse: (state, _role, _from, message) => receiveReadResponse(state, message),
  newerTerm: ignore,
};

export function tickFollower(state: RaftState): void {
  const { leader, term } = state;
  // W9: the bytes stand for a heartbeat. The answer keeps the leader's quorum active, and confirms no read.
  if (state.timeouts.isArrivingFrom(leader)) {
    follow(state, leader);
    state.outbox.send(leader, { kind: 'heartbeatResponse', term, readRound: 0 });
  }
  state.electionElapsedTicks++;
  if (state.electionElapsedTicks >= state.electionDeadlineTicks) campaign(state);
  else retryReads(state);
}

export const preCandidateHandlers: MessageHandlers<RaftPreCandidate> = {
  preVoteRequest: (state, _role, from, message) => answerPreVote(state, from, message),
  preVoteResponse: (state, role, from, message) => {
    // Answers to an earlier pre-campaign do not count in this one (R14).
    if (message.campaign === role.campaign) receiveVote(state, from, message);
  },
  voteRequest: (state, _role, from, message) => answerVote(state, from, message),
  // From an earlier campaign of this replica in this term.
  voteResponse: ignore,
  pullRequest: (state, _role, from, message) => answerPull(state, from, message),
  pullResponse: (state, role, from, message) => receivePulled(state, role, from, message),
  pullSnapshot: (state, _role, _from, message) => receivePulledSnapshot(state, message),
  append: (state, _role, from, message) => receiveAppend(state, from, message),
  appendResponse: ignore,
  appendRejected: ignore,
  heartbeat: (state, _role, from, message) => receiveHeartbeat(state, from, message),
  heartbeatResponse: ignore,
  commitNotice: (state, _role, from, message) => receiveCommitNotice(state, from, message),
  installSnapshot: (state, _role, from, message) => receiveSnapshot(state, from, message),
  timeoutNow: ignore,
  readRequest: ignore,
  readResponse: ignore,
  newerTerm: ignore,
};

export const candidateHandlers: MessageHandlers<RaftCandidate> = {
  preVoteRequest: (state, _role, from, message) => answerPreVote(state, from, message),
  // Pre-votes promise nothing and never count in an election (pitfall 6).
  preVoteResponse: ignore,
  voteRequest: (state, _role, from, message) => answerVote(state, from, message),
  voteResponse: (state, _role, from, message) => receiveVote(state, from, message),
  pullRequest: (state, _role, from, message) => answerPull(state, from, message),
  pullResponse: (state, role, from, message) => receivePulled(state, role, from, message),
  pullSnapshot: (state, _role, _from, message) => receivePulledSnapshot(state, message),
  append: (state, _role, from, message) => receiveAppend(state, from, message),
  appendResponse: ignore,
  appendRejected: ignore,
  heartbeat: (state, _role, from, message) => receiveHeartbeat(state, from, message),
  heartbeatResponse: ignore,
  commitNotice: (state, _role, from, message) => receiveCommitNotice(state, from, message),
  installSnapshot: (state, _role, from, message) => receiveSnapshot(state, from, message),
  timeoutNow: ignore,
  readRequest: ignore,
  readResponse: ignore,
  newerTerm: ignore,
};

/** Handles a sign of life from the leader of this term. */
export function follow(state: RaftState, leader: MemberId): void {
  assert(state.leader === undefined || state.leader === leader, 'a term has one leader');
  if (state.role.kind !== 'follower' || state.leader !== leader) becomeFollower(state, state.term, leader);
  state.electionElapsedTicks = 0;
}

function receiveAppend(state: RaftState, from: MemberId, message: Append): void {
  follow(state, from);
  const lastNew = logIndex(message.prevIndex + message.entries.length);
  if (lastNew <= state.commitIndex) {
    // Late or duplicate. The leader has everything that is committed here (leader completeness), so that part is known
    // to match.
    acknowledge(state, from, state.commitIndex);
    return;
  }
  // An append that begins below the commit index matches there anyway. Below the trim there is no term left to compare.
  if (message.prevIndex >= state.commitIndex && !state.log.matches(message.prevIndex, message.prevEpoch)) {
    reject(state, from, message);
    return;
  }
  takeEntries(state, message.entries);
  // Limited to what this message verified. Entries after that may be left over from another term (pitfall 12).
  commitUpTo(state, logIndex(Math.min(message.commitIndex, lastNew)));
  acknowledge(state, from, lastNew);
}

/**
 * Appends entries after a position that is known to match. Keeps entries that are already present: the append may be
 * late, and cutting would lose acknowledged entries (pitfall 14).
 */
export function takeEntries(state: RaftState, entries: readonly Entry[]): void {
  const { log, outbox } = state;
  let written = false;
  for (const entry of entries) {
    if (!written) {
      if (entry.index <= state.commitIndex) continue;
      const epochHere = log.epochAt(entry.index);
      if (epochHere === entry.epoch) continue;
      if (epochHere !== undefined) {
        log.truncateFrom(entry.index);
        state.writes.truncatedFrom(entry.index);
        logTruncated(state, entry.index);
      }
      written = true;
    }
    log.append(entry);
    outbox.writeLog({ kind: 'entry', entry });
    entryAppended(state, entry);
  }
  if (written) state.writes.began(outbox.logTicket, log.lastIndex);
}

export function acknowledge(state: RaftState, leader: MemberId, matchIndex: LogIndex): void {
  state.outbox.sendAfterLog(leader, { kind: 'appendResponse', term: state.term, matchIndex });
}

/** The hint lets the leader skip whole terms, since nothing above it can match (fast backtracking, Raft §5.3). */
function reject(state: RaftState, leader: MemberId, message: Append): void {
  const hint = state.log.lastThatMayMatch(message.prevIndex, message.prevEpoch);
  state.outbox.send(leader, {
    kind: 'appendRejected',
    term: state.term,
    rejectedIndex: message.prevIndex,
    hintIndex: hint.index,
    hintEpoch: hint.epoch,
  });
}

function receiveHeartbeat(state: RaftState, from: MemberId, message: RaftHeartbeat): void {
  follow(state, from);
  commitUpTo(state, message.commitIndex);
  state.outbox.send(from, { kind: 'heartbeatResponse', term: state.term, readRound: message.readRound });
}

function receiveCommitNotice(state: RaftState, from: MemberId, message: RaftCommitNotice): void {
  follow(state, from);
  commitUpTo(state, message.commitIndex);
}

export function receiveSnapshot(state: RaftState, from: MemberId, message: RaftInstallSnapshot): void {
  follow(state, from);
  // Only one snapshot is restored at a time. The leader finds out by probing what is still missing (pitfall 27).
  if (state.restoringIndex !== undefined) return;
  const { meta } = message;
  if (meta.index <= state.commitIndex) {
    acknowledge(state, from, state.commitIndex);
    return;
  }
  if (state.log.matches(meta.index, meta.epoch)) {
    // The log already holds these entries. Only the news that they are committed is missing (R17).
    commitUpTo(state, meta.index);
    acknowledge(state, from, meta.index);
    return;
  }
  restore(state, meta);
  acknowledge(state, from, meta.index);
}

/** Restarts the log after a snapshot that it does not match. */
export function restore(state: RaftState, meta: SnapshotMeta): void {
  state.writes.truncatedFrom(logIndex(state.commitIndex + 1));
  state.log.reset({ index: meta.index, epoch: meta.epoch });
  state.writes.began(state.outbox.writeLog({ kind: 'snapshot', meta }), meta.index);
  state.commitIndex = meta.index;
  state.applyingIndex = meta.index;
  state.restoringIndex = meta.index;
  membershipRestored(state, meta.index, meta.membership);
  state.outbox.push({ kind: 'restore', meta });
}

/** Handles the `trim` input: removes the log up to `index`. */
export function trim(state: RaftState, index: LogIndex): void {
  assert(index <= state.appliedIndex, 'only applied entries are trimmed');
  if (index <= state.log.trimmedIndex) return;
  state.log.trim(index);
  state.memberships.trim(index);
}

/** The meta of a snapshot taken at `index`. */
export function snapshotMetaAt(state: RaftState, index: LogIndex): SnapshotMeta {
  assert(index <= state.appliedIndex, 'a snapshot covers only applied entries');
  const epoch = state.log.epochAt(index);
  assert(epoch !== undefined, 'a snapshot is taken at or above the trim');
  return { index, epoch, membership: state.memberships.at(index) };
}

function receivePulled(state: RaftState, role: CampaignRole, from: MemberId, message: PullResponse): void {
  // Late, duplicate, or of another campaign.
  if (role.pull?.number !== message.pull || role.pull.from !== from) return;
  role.pull = undefined;
  const { log } = state;
  const end = { index: message.lastIndex, epoch: message.lastEpoch };
  if (!isFresher(end, { index: log.lastIndex, epoch: log.lastEpoch })) {
    // That log was cut since its owner refused, so it no longer stands in the way of the vote.
    campaign(state);
    return;
  }
  // Every fresher log of this cluster holds what is committed here. If this one does not, nothing is cut for it (R11).
  if (message.prevIndex < state.commitIndex) return;
  if (!log.matches(message.prevIndex, message.prevEpoch)) {
    const common = log.lastThatMayMatch(message.prevIndex, message.prevEpoch);
    if (common.index >= state.commitIndex) pullAfter(state, role, from, common);
    return;
  }
  // A leader of this term may still rely on entries that this replica acknowledged, and send commit indexes up to them.
  // Entering the next term makes this replica reject its messages, so those entries may be replaced. The new term is
  // durable together with the entries that replace them.
  if (conflicts(state, message.entries)) state.setTerm(epoch(state.term + 1));
  takeEntries(state, message.entries);
  campaign(state);
}

/** Whether any of the entries conflicts with this log. */
function conflicts({ log }: RaftState, entries: readonly Entry[]): boolean {
  return entries.some((entry) => {
    const epochHere = log.epochAt(entry.index);
    return epochHere !== undefined && epochHere !== entry.epoch;
  });
}

/** A snapshot holds only committed entries, so it may be taken from any member at any time. */
function receivePulledSnapshot(state: RaftState, { meta }: PullSnapshot): void {
  if (state.restoringIndex !== undefined || meta.index <= state.commitIndex) return;
  if (state.log.matches(meta.index, meta.epoch)) commitUpTo(state, logIndex(meta.index));
  else restore(state, meta);
  campaign(state);
}
