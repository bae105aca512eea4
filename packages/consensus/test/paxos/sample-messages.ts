/** One message of each kind, for the tests of the codec and for the fuzzer. */
import { encodeMembership } from '../../src/core/membership-codec.ts';
import type { PaxosMessage } from '../../src/paxos/messages.ts';
import type { Membership } from '../../src/vocabulary/membership.ts';
import { epoch, logIndex } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { value } from './single-core.ts';

export const membership: Membership = {
  voters: [1, 2, 3].map(idOf),
  outgoingVoters: [],
  learners: [4].map(idOf),
  learnersNext: [],
  quorum: { phase1: 3, phase2: 1 },
};
export const ballot = epoch(2 ** 45 + 7);
export const big = logIndex(2 ** 50);
export const change = {
  ...value(9, ballot),
  kind: 'membership' as const,
  payload: encodeMembership(membership),
};

export const MESSAGES: { readonly [Kind in PaxosMessage['kind']]: Extract<PaxosMessage, { kind: Kind }> } = {
  poll: { kind: 'poll', round: 2 ** 40 },
  pollReply: { kind: 'pollReply', round: 1, ballot, content: true, chosenUpTo: big },
  prepare: { kind: 'prepare', ballot, from: big },
  promise: {
    kind: 'promise',
    ballot,
    from: logIndex(4),
    upTo: logIndex(30),
    more: true,
    chosenUpTo: logIndex(5),
    trimmedIndex: logIndex(2),
    entries: [value(7, 3), { ...value(8, 4, ''), kind: 'noop' }, change],
    unknown: [{ first: logIndex(11), last: logIndex(12) }],
  },
  refused: { kind: 'refused', ballot: epoch(3), promised: ballot },
  accept: {
    kind: 'accept',
    ballot,
    commitIndex: logIndex(6),
    entries: [value(7, ballot), { ...value(8, ballot, ''), kind: 'noop' }, change],
  },
  accepted: { kind: 'accepted', ballot, first: logIndex(7), last: logIndex(9), chosenUpTo: logIndex(6) },
  heartbeat: { kind: 'heartbeat', ballot, commitIndex: big, readRound: 3 },
  heartbeatReply: { kind: 'heartbeatReply', ballot, readRound: 3, chosenUpTo: big },
  commitNotice: { kind: 'commitNotice', ballot, commitIndex: big },
  learnRequest: { kind: 'learnRequest', from: big },
  learnResponse: { kind: 'learnResponse', entries: [value(7, 3), value(8, 9)], chosenUpTo: big },
  learnTrimmed: { kind: 'learnTrimmed', trimmedIndex: big },
  installSnapshot: { kind: 'installSnapshot', meta: { index: big, epoch: ballot, membership } },
  timeoutNow: { kind: 'timeoutNow', ballot },
  readRequest: { kind: 'readRequest', life: 2 ** 47, request: 4 },
  readResponse: { kind: 'readResponse', life: 2 ** 47, request: 4, readIndex: big },
};
