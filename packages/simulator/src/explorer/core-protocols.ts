/** What differs between Raft and Multi-Paxos for an explored member: timers, names, quorums, and the rules of one member. */
import {
  assert,
  type ConsensusCore,
  type Entry,
  type Epoch,
  type Input,
  logIndex,
  type MemberId,
  type Membership,
  memberId,
  PaxosCore,
  type PeerMessage,
  RaftCore,
  type SnapshotMeta,
} from '@synod/consensus';
import type { CoreOptions } from '@synod/consensus/core/core-options.ts';
import * as paxosInvariants from '@synod/consensus/paxos/invariants.ts';
import { isChanging } from '@synod/consensus/paxos/leader.ts';
import type { PaxosMessage } from '@synod/consensus/paxos/messages.ts';
import { campaign as openBallot } from '@synod/consensus/paxos/proposer.ts';
import { decodeHardState as decodePromise } from '@synod/consensus/paxos/state.ts';
import { ballotTag, roundOf } from '@synod/consensus/paxos/transitions.ts';
import { campaign } from '@synod/consensus/raft/election.ts';
import * as raftInvariants from '@synod/consensus/raft/invariants.ts';
import type { RaftMessage } from '@synod/consensus/raft/messages.ts';
import { decodeHardState as decodeVote } from '@synod/consensus/raft/state.ts';
import { ballotName } from '../checkers/paxos/paxos-under-test.ts';
import { quorumSizes } from '../checkers/paxos/run-record.ts';
import { checkChangeAllowed, noteMembershipChange } from '../checkers/raft/memberships.ts';
import { describeContent, type Wording } from '../world/describe-message.ts';
import type { CountedQuorum, ExplorerScenario, MemberClaim } from './model.ts';

/** What a crash leaves. */
export interface ExploredDisk {
  hardState: Uint8Array | undefined;
  snapshot: SnapshotMeta;
  /** The state machine at the snapshot. */
  values: readonly string[];
  /** By index, above the snapshot. */
  entries: (Entry | undefined)[];
}

export interface CoreProtocol<Core extends ConsensusCore = RaftCore | PaxosCore> extends Wording {
  readonly epochWord: string;
  create(options: CoreOptions, scenario: ExplorerScenario, life: number): Core;
  /** Does what the core does when it has waited long enough for a leader. */
  campaign(core: Core): void;
  /** Sets the timers so that none runs out, and none keeps the member from voting. */
  holdTimers(core: Core): void;
  /** Call it before a step. The returned function checks the step, and lists its claims. */
  watch(core: Core, input: Input, scenario: ExplorerScenario): () => MemberClaim[];
  /** Asserts that the disk backs a message that leaves. */
  checkSent(core: Core, to: MemberId, message: PeerMessage, disk: ExploredDisk): void;
  chosenOnDisk(disk: ExploredDisk): number;
  roundOf(epoch: Epoch): number;
  /** Entries with equal values are the same to the state machine. */
  valueOf(entry: Entry): string;
}

export const IDS = [1, 2, 3, 4, 5].map((number) => memberId(String(number).padStart(16, '0')));

export const placeOf = (id: MemberId): number => IDS.indexOf(id);

const NAMES: Omit<Wording, 'epochName'> = {
  memberName: (id) => `m${placeOf(id)}`,
  commandName: (payload) => String.fromCharCode(...payload),
};

export const RAFT_EXPLORED: CoreProtocol<RaftCore> = {
  ...NAMES,
  epochWord: 'term',
  create: (options, { hasPreVote, limits = {} }) =>
    new RaftCore({ ...options, limits, preVote: hasPreVote === true }),
  campaign: ({ state }) => campaign(state),
  holdTimers({ state }) {
    if (state.role.kind !== 'leader') state.electionElapsedTicks = state.timeouts.electionTicks;
    else for (const progress of state.role.progress.values()) progress.quietTicks = 0;
  },
  watch(core, input) {
    const { state } = core;
    const place = placeOf(core.id);
    const before = raftInvariants.beforeStep(state);
    const { electionElapsedTicks } = state;
    // A membership that a commit puts in force does not count for that commit.
    const { membership, index } = state.memberships.latest;
    return () => {
      raftInvariants.assertFullInvariants(state);
      raftInvariants.assertStep(before, state);
      if (input.kind === 'message' && ['preVoteRequest', 'pullRequest'].includes(input.message.kind))
        assert(
          state.term === before.term &&
            state.vote === before.vote &&
            state.electionElapsedTicks === electionElapsedTicks,
          'R13: a pre-vote or a pull changes no term, vote or timer',
        );
      const { term, role, memberships } = state;
      if (role.kind === 'leader' && memberships.latest.index > index) {
        checkChangeAllowed(place, core, index);
        noteMembershipChange(place, membership, memberships.latest.membership);
      }
      const claims = committedAbove(core, before.commitIndex).map(
        (entry): MemberClaim => ({
          kind: 'commits',
          index: entry.index,
          value: this.valueOf(entry),
          term,
          quorums: majoritiesOf(membership),
        }),
      );
      return role.kind === 'leader' && !before.led ? [...claims, { kind: 'leads', term, place }] : claims;
    };
  },
  checkSent({ id }, to, message: RaftMessage, { hardState, snapshot, entries }) {
    const { term = 0, vote } = hardState === undefined ? {} : decodeVote(hardState);
    const hasVoted = (whom: MemberId): boolean =>
      term > message.term || (term === message.term && vote === whom);
    if (message.kind === 'voteRequest') assert(hasVoted(id), 'R2: a candidate’s own vote is on its disk');
    if (message.kind === 'voteResponse' && message.granted)
      assert(hasVoted(to), 'R2: a vote is on the disk before it leaves');
    assert(term >= message.term, 'R3: the term of a message is on the disk');
    if (message.kind === 'appendResponse' && message.matchIndex > snapshot.index)
      assert(entries[message.matchIndex] !== undefined, 'R10: acknowledged entries are on the disk');
  },
  chosenOnDisk: ({ snapshot }) => snapshot.index,
  roundOf: Number,
  epochName: String,
  // Each command is proposed once. Other entries need their term to differ.
  valueOf: (entry) =>
    describeContent(RAFT_EXPLORED, entry) + (entry.kind === 'command' ? '' : ` of term ${entry.epoch}`),
};

/** In this incarnation, the ballots of one round rise from m0 to m4. That makes transcripts easier to follow. */
const FIRST_INCARNATION = 150;
/** By tag: the owner's digit, with a prime for each restart. */
const OWNERS = new Map(
  IDS.flatMap((id, place) =>
    [0, 1, 2].map((life) => [ballotTag(id, FIRST_INCARNATION + life), place + '′'.repeat(life)] as const),
  ),
);

export const PAXOS_EXPLORED: CoreProtocol<PaxosCore> = {
  ...NAMES,
  epochWord: 'ballot',
  create: (options, { limits = {} }, life) =>
    new PaxosCore({ ...options, limits, incarnation: FIRST_INCARNATION + life }),
  campaign: ({ state }) => state.isVoter && openBallot(state),
  holdTimers({ state }) {
    // The next tick neither polls nor ends the round.
    state.poll.elapsedTicks = 1;
    state.poll.number = 0;
    state.leaderSilentTicks = 0;
    if (state.role.kind === 'leader') for (const peer of state.role.peers.values()) peer.silentTicks = 0;
  },
  watch(core, _input, { limits }) {
    const { state } = core;
    const before = paxosInvariants.beforeStep(state);
    const leader = state.role.kind === 'leader' ? state.role : undefined;
    const wasChanging = leader !== undefined && isChanging(leader);
    return () => {
      paxosInvariants.assertFullInvariants(state);
      paxosInvariants.assertStep(before, state);
      if (leader !== undefined && leader.nextSlot - 1 > leader.recoveredTop)
        assert(
          leader.nextSlot - 1 - state.commitIndex <= (limits?.windowSlotsMax ?? Infinity),
          'P11: new slots are within the configured window',
        );
      const quorumAbove = (slot: number) => phase2Of(state.memberships.at(logIndex(slot)));
      const claims: MemberClaim[] = [];
      for (const entry of committedAbove(core, before.commitIndex)) {
        const { index } = entry;
        claims.push({
          kind: 'commits',
          index,
          value: describeContent(PAXOS_EXPLORED, entry),
          quorums: [quorumAbove(index - 1)],
        });
        if (entry.kind === 'membership') claims.push({ kind: 'inherits', index, quorum: quorumAbove(index) });
      }
      const { index } = state.memberships.latest;
      if (wasChanging && !isChanging(leader))
        claims.push({ kind: 'retires', index, quorum: quorumAbove(index) });
      return claims;
    };
  },
  checkSent({ state }, _to, message: PaxosMessage, { hardState, snapshot, entries }) {
    const promised = hardState === undefined ? 0 : decodePromise(hardState).promised;
    if ('ballot' in message)
      assert(promised >= message.ballot, 'P3, P4: the ballot of a message is promised on the disk');
    if ('chosenUpTo' in message)
      assert(message.chosenUpTo <= state.commitIndex, 'P14: a member reports only chosen slots as chosen');
    if (message.kind !== 'accepted') return;
    for (let slot = Math.max(message.first, snapshot.index + 1); slot <= message.last; slot++) {
      const lowest = slot <= state.commitIndex ? 0 : message.ballot;
      assert((entries[slot]?.epoch ?? -1) >= lowest, 'P5: acknowledged slots are on the disk');
    }
  },
  chosenOnDisk: ({ hardState, snapshot }) =>
    Math.max(snapshot.index, hardState === undefined ? 0 : decodePromise(hardState).chosenUpTo),
  roundOf,
  epochName: (ballot) => ballotName(ballot, OWNERS),
  valueOf: (entry) => describeContent(PAXOS_EXPLORED, entry),
};

/** Without those that came in a snapshot. */
function committedAbove(core: RaftCore | PaxosCore, from: number): Entry[] {
  const length = core.state.commitIndex - from;
  return Array.from({ length }, (_, at) => core.entryAt(logIndex(from + at + 1)) ?? []).flat();
}

/** The rules count quorums without the code under test. */
function majoritiesOf({ voters, outgoingVoters }: Membership): CountedQuorum[] {
  const halves = [voters, outgoingVoters].filter((half) => half.length > 0);
  return halves.map((half) => ({ places: half.map(placeOf), size: Math.floor(half.length / 2) + 1 }));
}

function phase2Of(membership: Membership): CountedQuorum {
  return { places: membership.voters.map(placeOf), size: quorumSizes(membership).phase2 };
}
