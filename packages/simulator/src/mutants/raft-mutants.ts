/** Bugs planted in the Raft core. */
import {
  encodeMembership,
  type Input,
  type LogIndex,
  logIndex,
  majoritySize,
  NO_TICKET,
  quorumValue,
  simpleMembership,
} from '@synod/consensus';
import { valueHeldByQuorum } from '@synod/consensus/quorum/majority.ts';
import { receiveVote } from '@synod/consensus/raft/election.ts';
import { takeEntries } from '@synod/consensus/raft/follower.ts';
import { firstStep } from '@synod/consensus/raft/leader-commit.ts';
import type { PullRequest, PullResponse } from '@synod/consensus/raft/messages.ts';
import { appendOwn, replicateToAll } from '@synod/consensus/raft/replicate.ts';
import { decodeHardState, encodeHardState, type RaftState } from '@synod/consensus/raft/state.ts';
import { commitUpTo, logTruncated, uncommittedBytes } from '@synod/consensus/raft/transitions.ts';
import type { Mutant } from '../members/mutant.ts';
import { raftPatches } from './core-patches.ts';

const { afterEachStep, insteadOfInput, insteadOfMessage, insteadOfSend, insteadOfStep } = raftPatches;

function commitAsLeader(state: RaftState, index: number): void {
  if (state.role.kind !== 'leader' || index <= state.commitIndex) return;
  commitUpTo(state, logIndex(index));
  state.role.uncommittedBytes = uncommittedBytes(state);
}

function pulledBy(input: Input): PullResponse | undefined {
  if (input.kind !== 'message' || input.message.kind !== 'pullResponse') return undefined;
  return input.message as PullResponse;
}

/** Replaces the log after a position, even where nothing conflicts. */
function replaceBehind(state: RaftState, { prevIndex, entries }: PullResponse): void {
  const from = logIndex(prevIndex + 1);
  if (from <= state.log.lastIndex) {
    state.log.truncateFrom(from);
    state.writes.truncatedFrom(from);
    logTruncated(state, from);
  }
  takeEntries(state, entries);
}

export const RAFT_MUTANTS: readonly Mutant[] = [
  {
    name: 'vote-before-durable',
    of: 'pitfall 25',
    what: 'a vote leaves before it is durable',
    protocol: 'raft',
    core: insteadOfSend('voteResponse', () => ({ after: NO_TICKET })),
  },
  {
    name: 'acknowledgement-before-durable',
    of: 'pitfall 25',
    what: 'an append is acknowledged before it is durable',
    protocol: 'raft',
    core: insteadOfSend('appendResponse', () => ({ after: NO_TICKET })),
  },
  {
    name: 'vote-forgotten-on-step-down',
    of: 'pitfall 17',
    what: 'a member that steps down within a term votes again in it',
    protocol: 'raft',
    core: afterEachStep(({ state }, input) => {
      if (input.kind === 'message' && state.role.kind === 'follower' && state.vote === state.id)
        state.vote = undefined;
    }),
  },
  {
    name: 'vote-forgotten-at-restart',
    of: 'pitfall 18',
    what: 'a restarted member remembers its term and forgets its vote',
    protocol: 'raft',
    recovered: (found) =>
      found.hardState === undefined
        ? found
        : {
            ...found,
            hardState: encodeHardState({ ...decodeHardState(found.hardState), vote: undefined }),
          },
  },
  {
    name: 'older-terms-counted',
    of: 'pitfall 11',
    what: 'a leader commits entries of earlier terms by counting copies',
    protocol: 'raft',
    core: afterEachStep(({ state }) => {
      const { role, memberships } = state;
      if (role.kind === 'leader')
        commitAsLeader(state, valueHeldByQuorum(memberships.latest.membership, role.matchOf));
    }),
  },
  {
    name: 'joint-half-forgotten',
    of: 'pitfall 4',
    what: 'a leader counts only the new half of a joint membership',
    protocol: 'raft',
    core: afterEachStep(({ state }) => {
      const { role, memberships } = state;
      if (role.kind !== 'leader') return;
      const { voters } = memberships.latest.membership;
      const held = quorumValue(voters, role.matchOf, majoritySize(voters.length));
      if (state.log.epochAt(held as LogIndex) === state.term) commitAsLeader(state, held);
    }),
  },
  {
    name: 'commit-beyond-verified',
    of: 'pitfall 12',
    what: 'a follower commits entries that the leader’s message did not verify',
    protocol: 'raft',
    core: afterEachStep(({ state }, input) => {
      if (input.kind !== 'message' || input.message.kind !== 'append' || state.role.kind !== 'follower')
        return;
      const { commitIndex } = input.message as unknown as { commitIndex: number };
      if (state.restoringIndex === undefined)
        commitUpTo(state, logIndex(Math.min(commitIndex, state.log.lastIndex)));
    }),
  },
  {
    name: 'heartbeat-commit-not-capped',
    of: 'pitfall 13',
    what: 'a heartbeat carries a commit index that its receiver does not have yet',
    protocol: 'raft',
    core: insteadOfSend('heartbeat', ({ state }, message) => ({
      message: { ...message, commitIndex: state.commitIndex },
    })),
  },
  {
    name: 'rejection-raises-match',
    of: 'pitfall 16',
    what: 'a leader treats the hint of a rejection as an acknowledgement',
    protocol: 'raft',
    core: insteadOfInput((_, input) => {
      if (input.kind !== 'message' || input.message.kind !== 'appendRejected') return input;
      const { term, hintIndex } = input.message as unknown as { term: number; hintIndex: number };
      const message = { kind: 'appendResponse', term, matchIndex: hintIndex };
      return { ...input, message };
    }),
  },
  {
    name: 'late-completion-vouches',
    of: 'pitfall 24',
    what: 'the completion of one write counts for all writes',
    protocol: 'raft',
    core: insteadOfInput(({ state }, input) =>
      input.kind === 'durable' ? { ...input, ticket: state.outbox.lastTicket } : input,
    ),
  },
  {
    name: 'pre-vote-restarts-timer',
    of: 'pitfall 5',
    what: 'a pre-vote request restarts the receiver’s election timer',
    protocol: 'raft',
    core: afterEachStep(({ state }, input) => {
      if (input.kind === 'message' && input.message.kind === 'preVoteRequest') state.electionElapsedTicks = 0;
    }),
  },
  {
    name: 'pre-vote-counts-as-vote',
    of: 'pitfall 6',
    what: 'answers to a pre-vote count in the election',
    protocol: 'raft',
    core: insteadOfInput(({ state }, input) => {
      if (input.kind !== 'message' || input.message.kind !== 'preVoteResponse') return input;
      if (state.role.kind !== 'candidate') return input;
      const { granted } = input.message as unknown as { granted: boolean };
      const message = { kind: 'voteResponse', term: state.term, granted, fresherLog: undefined };
      return { ...input, message };
    }),
  },
  {
    name: 'read-without-quorum',
    of: 'pitfall 19',
    what: 'a leader answers reads without confirming that it still leads',
    protocol: 'raft',
    core: insteadOfInput(({ state }, input) => {
      if (input.kind !== 'read' || state.role.kind !== 'leader') return input;
      state.outbox.push({ kind: 'readable', tokens: [input.token], index: state.commitIndex });
      return undefined;
    }),
  },
  {
    name: 'read-rounds-reused',
    of: 'pitfall 20',
    what: 'every new leader numbers its read rounds from the start',
    protocol: 'raft',
    core: afterEachStep(({ state }) => {
      if (state.role.kind !== 'leader') state.readRound = 0;
    }),
  },
  {
    name: 'membership-in-one-step',
    of: 'pitfall 4',
    what: 'a leader changes the membership in one step, without a joint membership',
    protocol: 'raft',
    core: insteadOfInput(({ state }, input) => {
      const { role, memberships } = state;
      if (input.kind !== 'changeMembership' || role.kind !== 'leader') return input;
      if (memberships.latest.index > state.commitIndex || input.change.voters.length === 0) return input;
      appendOwn(state, role, 'membership', [encodeMembership(simpleMembership(input.change))]);
      replicateToAll(state, role);
      return undefined;
    }),
  },
  {
    name: 'in-flight-leaks',
    of: 'pitfall 36',
    what: 'acknowledgements do not free the window',
    protocol: 'raft',
    core: afterEachStep(({ state }) => {
      if (state.role.kind !== 'leader') return;
      for (const { inflights } of state.role.progress.values()) inflights.freeUpTo = () => {};
    }),
  },
  {
    name: 'state-not-counted-on',
    of: 'R21',
    what: 'a restarted member does not know that the entries in its state machine are committed',
    protocol: 'raft',
    recovered: ({ hardState, snapshot, entries }) => ({ hardState, snapshot, entries }),
  },
  {
    name: 'pulled-without-matching',
    of: 'pitfall 10',
    what: 'a candidate appends pulled entries without comparing the terms before them',
    protocol: 'raft',
    core: insteadOfInput(({ state }, input) => {
      if (input.kind !== 'message') return input;
      const { kind } = input.message;
      if (kind !== 'pullRequest' && kind !== 'pullResponse') return input;
      const message = input.message as PullRequest | PullResponse;
      const prevEpoch = state.log.epochAt(message.prevIndex) ?? message.prevEpoch;
      return { ...input, message: { ...message, prevEpoch } as PullRequest | PullResponse };
    }),
  },
  {
    name: 'pulled-not-written',
    of: 'pitfall 25',
    what: 'a candidate asks for votes while the pulled entries are only in memory',
    protocol: 'raft',
    core: insteadOfStep(({ state }, input, step) => {
      if (pulledBy(input) === undefined) return step();
      const { outbox } = state;
      const { writeLog } = outbox;
      outbox.writeLog = () => outbox.lastTicket;
      step();
      outbox.writeLog = writeLog;
    }),
  },
  {
    name: 'pull-answer-taken-late',
    of: 'pitfall 10',
    what: 'an answer that arrives after the campaign replaces newer entries',
    protocol: 'raft',
    core: insteadOfStep(({ state }, input, step) => {
      const message = pulledBy(input);
      const isOver = state.role.kind === 'follower' || state.role.kind === 'leader';
      if (message !== undefined && isOver && message.term <= state.term)
        if (state.log.matches(message.prevIndex, message.prevEpoch)) replaceBehind(state, message);
      step();
    }),
  },
  {
    name: 'pulled-vote-before-durable',
    of: 'pitfall 25',
    what: 'a candidate that caught up asks for votes before its own vote and the pulled entries are durable',
    protocol: 'raft',
    core: (core) => {
      let caughtUp = false;
      afterEachStep((_, input) => {
        if (pulledBy(input) !== undefined) caughtUp = true;
      })(core);
      insteadOfSend('voteRequest', () => (caughtUp ? { after: NO_TICKET } : {}))(core);
    },
  },
  {
    name: 'campaign-by-committed-membership',
    of: 'pitfall 2',
    what: 'a candidate counts votes by the last committed membership, not by the newest one',
    protocol: 'raft',
    core: afterEachStep(({ state }) => {
      const { role, memberships, commitIndex } = state;
      if (role.kind !== 'candidate' || memberships.latest.index <= commitIndex) return;
      const { voters } = memberships.at(commitIndex);
      if (2 * voters.filter((id) => role.votes.get(id) === true).length <= voters.length) return;
      const { voters: incoming, outgoingVoters } = memberships.latest.membership;
      for (const id of [...incoming, ...outgoingVoters]) role.votes.set(id, true);
      receiveVote(state, state.id, { granted: true, fresherLog: undefined });
      state.outbox.endStep();
    }),
  },
  {
    name: 'learner-refuses-to-vote',
    of: 'pitfall 3',
    what: 'a member that considers itself a learner ignores requests for its vote',
    protocol: 'raft',
    core: insteadOfMessage('voteRequest', ({ state }, message) => (state.selfIsVoter ? message : undefined)),
  },
  {
    name: 'pre-vote-hides-the-term',
    of: 'pitfall 7',
    what: 'a member with an old term does not learn the newer one from answers to its pre-vote',
    protocol: 'raft',
    core: insteadOfMessage('preVoteResponse', ({ state }, message) =>
      message.term > state.term ? undefined : message,
    ),
  },
  {
    name: 'change-before-own-term-commit',
    of: 'pitfall 1',
    what: 'a leader changes the membership before an entry of its own term is committed',
    protocol: 'raft',
    core: insteadOfInput(({ state }, input) => {
      const { role, memberships, commitIndex } = state;
      const { membership, index } = memberships.latest;
      if (input.kind !== 'changeMembership' || role.kind !== 'leader' || index > commitIndex) return input;
      if (membership.outgoingVoters.length > 0 || input.change.voters.length === 0) return input;
      const next = firstStep(membership, [...input.change.voters].sort(), []);
      appendOwn(state, role, 'membership', [encodeMembership(next)]);
      replicateToAll(state, role);
      state.outbox.endStep();
      return undefined;
    }),
  },
  {
    name: 'truncation-without-conflict',
    of: 'pitfall 14',
    what: 'an append cuts the log after its entries, though nothing conflicts',
    protocol: 'raft',
    core: insteadOfMessage('append', ({ state }, message) => {
      const after = message.prevIndex + message.entries.length + 1;
      const { log, commitIndex } = state;
      const isVerified = message.term === state.term && log.matches(message.prevIndex, message.prevEpoch);
      if (state.role.kind !== 'follower' || !isVerified || after <= commitIndex + 1 || after > log.lastIndex)
        return message;
      log.truncateFrom(logIndex(after));
      state.writes.truncatedFrom(logIndex(after));
      logTruncated(state, logIndex(after));
      return message;
    }),
  },
  {
    name: 'failed-read-answered',
    of: 'pitfall 21',
    what: 'a member answers reads that must fail because the leader changed',
    protocol: 'raft',
    core: (core) => {
      const drain = core.drain.bind(core);
      core.drain = () =>
        drain().map((effect) =>
          effect.kind === 'readFailed'
            ? { kind: 'readable', tokens: effect.tokens, index: core.status().commitIndex }
            : effect,
        );
    },
  },
  {
    name: 'apply-races-a-snapshot',
    of: 'pitfall 27',
    what: 'a member applies entries and snapshots while it restores a snapshot',
    protocol: 'raft',
    core: afterEachStep(({ state }) => {
      state.restoringIndex = undefined;
    }),
  },
  {
    name: 'removed-leader-counts-itself',
    of: 'pitfall 32',
    what: 'a leader that is not a voter counts its own log',
    protocol: 'raft',
    core: afterEachStep(({ state }) => {
      const { role, memberships, selfIsVoter } = state;
      if (role.kind !== 'leader' || selfIsVoter) return;
      const { voters } = memberships.latest.membership;
      const held = quorumValue([...voters, state.id], role.matchOf, majoritySize(voters.length));
      if (held <= state.commitIndex || state.log.epochAt(held as LogIndex) !== state.term) return;
      commitUpTo(state, logIndex(held));
      role.uncommittedBytes = uncommittedBytes(state);
    }),
  },
  {
    name: 'quorum-of-one-skips-the-disk',
    of: 'pitfall 39',
    what: 'a lone voter commits entries before they are durable',
    protocol: 'raft',
    core: afterEachStep(({ state }) => {
      const { role, memberships } = state;
      if (role.kind !== 'leader' || memberships.latest.membership.voters.length > 1) return;
      commitUpTo(state, state.log.lastIndex);
      role.uncommittedBytes = 0;
    }),
  },
];
