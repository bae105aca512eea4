/** One message of each kind, for the tests of the codec and for the fuzzer. */
import { encodeMembership } from '../../src/core/membership-codec.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import type { Membership } from '../../src/vocabulary/membership.ts';
import { epoch, logIndex } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { entry } from './single-core.ts';

export const membership: Membership = {
  voters: [1, 2].map(idOf),
  outgoingVoters: [2, 3].map(idOf),
  learners: [4].map(idOf),
  learnersNext: [3].map(idOf),
};
const term = epoch(2 ** 40);
const big = logIndex(2 ** 50);

export const MESSAGES: { readonly [Kind in RaftMessage['kind']]: Extract<RaftMessage, { kind: Kind }> } = {
  preVoteRequest: { kind: 'preVoteRequest', term, campaign: 2 ** 33, lastIndex: big, lastEpoch: epoch(3) },
  preVoteResponse: { kind: 'preVoteResponse', term, campaign: 7, granted: true, fresherLog: undefined },
  voteRequest: { kind: 'voteRequest', term, lastIndex: big, lastEpoch: epoch(3), transfer: true },
  voteResponse: { kind: 'voteResponse', term, granted: false, fresherLog: { index: big, epoch: epoch(3) } },
  pullRequest: { kind: 'pullRequest', term, pull: 2 ** 33, prevIndex: big, prevEpoch: epoch(3) },
  pullResponse: {
    kind: 'pullResponse',
    term,
    pull: 9,
    prevIndex: logIndex(6),
    prevEpoch: epoch(3),
    entries: [entry(7, 3), { ...entry(8, 4, ''), kind: 'noop' }],
    lastIndex: big,
    lastEpoch: epoch(4),
  },
  pullSnapshot: { kind: 'pullSnapshot', term, meta: { index: big, epoch: epoch(3), membership } },
  append: {
    kind: 'append',
    term,
    prevIndex: logIndex(6),
    prevEpoch: epoch(3),
    commitIndex: logIndex(5),
    entries: [
      entry(7, 3),
      { ...entry(8, 4), kind: 'membership', payload: encodeMembership(membership) },
      { ...entry(9, 4, ''), kind: 'noop' },
    ],
  },
  appendResponse: { kind: 'appendResponse', term, matchIndex: big },
  appendRejected: {
    kind: 'appendRejected',
    term,
    rejectedIndex: big,
    hintIndex: logIndex(3),
    hintEpoch: epoch(2),
  },
  heartbeat: { kind: 'heartbeat', term, commitIndex: big, readRound: 9 },
  heartbeatResponse: { kind: 'heartbeatResponse', term, readRound: 9 },
  commitNotice: { kind: 'commitNotice', term, commitIndex: big },
  installSnapshot: { kind: 'installSnapshot', term, meta: { index: big, epoch: epoch(3), membership } },
  timeoutNow: { kind: 'timeoutNow', term },
  readRequest: { kind: 'readRequest', term, life: 2 ** 47, request: 3 },
  readResponse: { kind: 'readResponse', term, life: 2 ** 47, request: 3, readIndex: big },
  newerTerm: { kind: 'newerTerm', term },
};
