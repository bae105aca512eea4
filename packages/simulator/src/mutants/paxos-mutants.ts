/** Bugs planted in the Multi-Paxos core: in acceptors, in candidates and in leaders. */
import {
  type Entry,
  epoch,
  logIndex,
  type MemberId,
  NO_INDEX,
  NO_TICKET,
  type PaxosCore,
  quorumOf,
} from '@synod/consensus';
import { acceptOne } from '@synod/consensus/paxos/acceptor.ts';
import { commitUpTo } from '@synod/consensus/paxos/learner.ts';
import type { Accept } from '@synod/consensus/paxos/messages.ts';
import type { Promises } from '@synod/consensus/paxos/progress.ts';
import { advanceCommit, campaign, continuePhase1 } from '@synod/consensus/paxos/proposer.ts';
import { sendHeartbeats } from '@synod/consensus/paxos/replicate.ts';
import {
  decodeHardState,
  encodeHardState,
  type PaxosLeader,
  type PaxosState,
} from '@synod/consensus/paxos/state.ts';
import { ballotTag } from '@synod/consensus/paxos/transitions.ts';
import type { Mutant } from '../members/mutant.ts';
import { paxosPatches } from './core-patches.ts';

const { afterEachStep, insteadOfInput, insteadOfMessage, insteadOfSend, insteadOfStep } = paxosPatches;

const forgetPromise: Mutant['recovered'] = (found) =>
  found.hardState === undefined
    ? found
    : {
        ...found,
        hardState: encodeHardState({
          ...decodeHardState(found.hardState),
          promised: epoch(0),
          owner: undefined,
        }),
      };

/** Accepts and acknowledges the values without raising the promise. */
function acceptOnly(state: PaxosState, from: MemberId, { ballot, entries }: Accept): void {
  for (const entry of entries) acceptOne(state, entry);
  state.outbox.sendAfterLog(from, {
    kind: 'accepted',
    ballot,
    first: entries[0]!.index,
    last: entries.at(-1)!.index,
    chosenUpTo: state.durableCommit,
  });
  state.outbox.endStep();
}

/** The last slot before the first gap. */
function filledUpTo(state: PaxosState): number {
  let slot: number = state.commitIndex;
  while (state.slots.at(slot + 1) !== undefined) slot++;
  return slot;
}

const ACCEPTOR_MUTANTS: readonly Mutant[] = [
  {
    name: 'ballot-reused-after-crash',
    of: 'P3: a ballot reused after a crash',
    what: 'a restarted member may use its last ballot again, because it forgot it and ballots do not name the life',
    protocol: 'paxos',
    recovered: forgetPromise,
    core: (core) => {
      const { state } = core as unknown as { state: { settings: { ballotTag: number } } };
      state.settings.ballotTag = ballotTag(core.id, 0);
    },
  },
  {
    name: 'promise-forgotten-at-restart',
    of: 'P4',
    what: 'a restarted acceptor forgets its promise',
    protocol: 'paxos',
    recovered: forgetPromise,
  },
  {
    name: 'promise-before-durable',
    of: 'P4: durable before it is sent',
    what: 'a promise leaves before it is durable',
    protocol: 'paxos',
    core: insteadOfSend('promise', () => ({ after: NO_TICKET })),
  },
  {
    name: 'accepted-before-durable',
    of: 'P5: durable before it is sent',
    what: 'an acceptance leaves before it is durable',
    protocol: 'paxos',
    core: insteadOfSend('accepted', () => ({ after: NO_TICKET })),
  },
  {
    name: 'accepting-without-promising',
    of: 'P5: accepting without raising promised',
    what: 'an acceptor accepts at a higher ballot without raising its promise',
    protocol: 'paxos',
    core: insteadOfMessage('accept', ({ state }, message, from) => {
      if (message.ballot <= state.promised) return message;
      acceptOnly(state, from, message);
      return undefined;
    }),
  },
  {
    name: 'lower-ballot-accepted',
    of: 'P4',
    what: 'an acceptor accepts at a ballot below its promise',
    protocol: 'paxos',
    core: insteadOfMessage('accept', ({ state }, message, from) => {
      if (message.ballot >= state.promised) return message;
      acceptOnly(state, from, message);
      return undefined;
    }),
  },
  {
    name: 'acknowledges-gaps',
    of: 'P5',
    what: 'an acknowledgement covers all slots up to the last one, including gaps',
    protocol: 'paxos',
    core: insteadOfSend('accepted', ({ state }, message) => ({
      message: { ...message, first: logIndex(state.commitIndex + 1), last: state.slots.lastIndex },
    })),
  },
  {
    name: 'chosen-left-out-of-promise',
    of: 'P14: slots trimmed or chosen left out of a promise',
    what: 'a promise does not report chosen or trimmed slots',
    protocol: 'paxos',
    core: insteadOfSend('promise', (_, message) => ({
      message: { ...message, chosenUpTo: logIndex(0), trimmedIndex: logIndex(0) },
    })),
  },
  {
    name: 'promise-overstates-chosen',
    of: 'P14',
    what: 'a promise reports every accepted slot as chosen',
    protocol: 'paxos',
    core: insteadOfSend('promise', ({ state }, message) => ({
      message: { ...message, chosenUpTo: state.slots.lastIndex },
    })),
  },
  {
    name: 'apply-skips-a-slot',
    of: 'P10',
    what: 'a member that applies several slots at once skips the first',
    protocol: 'paxos',
    core: (core) => {
      const drain = core.drain.bind(core);
      core.drain = () =>
        drain().map((effect) =>
          effect.kind === 'apply' && effect.entries.length > 1
            ? { ...effect, entries: effect.entries.slice(1) }
            : effect,
        );
    },
  },
  {
    name: 'unreadable-reported-empty',
    of: 'P16: an unreadable slot reported empty',
    what: 'a restarted acceptor reports a slot that it cannot read as empty',
    protocol: 'paxos',
    recovered: (found) => {
      const chosenUpTo = found.hardState === undefined ? 0 : decodeHardState(found.hardState).chosenUpTo;
      const lost = found.entries.findLast(({ index }) => index > chosenUpTo)?.index;
      return { ...found, entries: found.entries.filter(({ index }) => index !== lost) };
    },
  },
  {
    name: 'snapshot-drops-accepted',
    of: 'P4',
    what: 'a snapshot deletes the slots above it',
    protocol: 'paxos',
    core: afterEachStep(({ state }) => {
      state.slots.reset = (index, ballot) => {
        state.slots['entries'].truncateFrom(index + 1);
        state.slots['entries'].trim(index);
        state.slots.trimmedIndex = index;
        state.slots.trimmedEpoch = ballot;
      };
    }),
  },
  {
    name: 'commit-of-lower-ballot',
    of: 'P8: the commit applied to a value of a lower ballot',
    what: 'a follower marks its own values chosen, whatever their ballot',
    protocol: 'paxos',
    core: afterEachStep(({ state }, input) => {
      if (input.kind !== 'message' || state.role.kind !== 'follower') return;
      const { kind } = input.message;
      if (kind !== 'heartbeat' && kind !== 'accept' && kind !== 'commitNotice') return;
      const { commitIndex, ballot } = input.message as unknown as { commitIndex: number; ballot: number };
      if (ballot === state.promised && state.restoringIndex === undefined)
        commitUpTo(state, logIndex(Math.min(commitIndex, filledUpTo(state))));
    }),
  },
];

interface PromisesInside {
  readonly byMember: ReadonlyMap<
    string,
    { readonly whole: boolean; readonly entries: ReadonlyMap<number, Entry> }
  >;
}

/** Changes the promises of candidates. */
function withPromises(change: (promises: Promises, core: PaxosCore) => void) {
  return afterEachStep((core) => {
    if (core.state.role.kind === 'candidate') change(core.state.role.promises, core);
  });
}

const CANDIDATE_MUTANTS: readonly Mutant[] = [
  {
    name: 'prepare-before-durable',
    of: 'P3: durable before it is sent',
    what: 'a candidate asks for promises before its own is durable',
    protocol: 'paxos',
    core: insteadOfSend('prepare', () => ({ after: NO_TICKET })),
  },
  {
    name: 'promise-with-a-chunk-missing',
    of: 'P6: a promise taken as whole with a chunk missing',
    what: 'a candidate treats the first chunk of a promise as the whole promise',
    protocol: 'paxos',
    core: insteadOfMessage('promise', (_, message) => ({ ...message, more: false })),
  },
  {
    name: 'stale-promises-counted',
    of: 'P6',
    what: 'a candidate counts promises of another ballot',
    protocol: 'paxos',
    timing: 'asynchronous',
    core: insteadOfMessage('promise', ({ state }, message) => ({ ...message, ballot: state.promised })),
  },
  {
    name: 'half-for-a-majority',
    of: 'P12: Q1 and majority mixed up',
    what: 'half of an even number of voters is enough for phase 1, as it is for phase 2',
    protocol: 'paxos',
    core: afterEachStep(({ state }) => {
      const { role, memberships } = state;
      const { voters } = memberships.latest.membership;
      if (role.kind !== 'candidate' || voters.length % 2 === 1) return;
      const { isWhole } = role.promises;
      if (!isWhole(state.id) || 2 * voters.filter(isWhole).length !== voters.length) return;
      (role.promises as { isWhole: Promises['isWhole'] }).isWhole = () => true;
      continuePhase1(state);
      state.outbox.endStep();
    }),
  },
  {
    name: 'chosen-not-learned-first',
    of: 'P9: a no-op overwrites a chosen value',
    what: 'a candidate fills slots that others report as chosen, instead of learning them',
    protocol: 'paxos',
    core: withPromises((promises) =>
      Object.defineProperty(promises, 'highestChosen', { configurable: true, get: () => NO_INDEX }),
    ),
  },
  {
    name: 'no-op-over-accepted',
    of: 'P9',
    what: 'a new leader fills open slots with no-ops, even where a value was accepted',
    protocol: 'paxos',
    core: withPromises((promises) => {
      promises.valueAt = () => undefined;
    }),
  },
  {
    name: 'own-value-first',
    of: 'P6: the own wish instead of the highest ballot’s value',
    what: 'a new leader proposes its own accepted values, even if others report higher ballots',
    protocol: 'paxos',
    core: withPromises((promises, { state }) => {
      const highest = Object.getPrototypeOf(promises).valueAt as (slot: number) => Entry | undefined;
      promises.valueAt = (slot) => state.slots.at(slot) ?? highest.call(promises, slot);
    }),
  },
  {
    name: 'lowest-ballots-value',
    of: 'P6: the lowest ballot’s value',
    what: 'a new leader proposes the value of the lowest reported ballot',
    protocol: 'paxos',
    core: withPromises((promises) => {
      promises.valueAt = (slot) => {
        let lowest: Entry | undefined;
        for (const { whole, entries } of (promises as unknown as PromisesInside).byMember.values()) {
          const entry = whole ? entries.get(slot) : undefined;
          if (entry !== undefined && (lowest === undefined || entry.epoch < lowest.epoch)) lowest = entry;
        }
        return lowest;
      };
    }),
  },
  {
    name: 'duelling-proposers',
    of: 'R21: duelling proposers',
    what: 'a member overtaken by a higher ballot campaigns again at once',
    protocol: 'paxos',
    core: insteadOfStep(({ state }, input, step) => {
      const stood = state.role.kind !== 'follower';
      step();
      if (!stood || input.kind !== 'message' || state.role.kind !== 'follower' || !state.isVoter) return;
      campaign(state);
      state.outbox.endStep();
    }),
  },
  {
    name: 'content-for-ever',
    of: 'R21',
    what: 'no member campaigns again once there was a leader',
    protocol: 'paxos',
    core: insteadOfInput(({ state }, input) => {
      if (state.role.kind === 'follower' && state.owner !== undefined) state.poll.elapsedTicks = 0;
      return input;
    }),
  },
];

/** Runs `act` after each step of a leader. */
function afterEachStepOfLeaders(act: (state: PaxosState, leader: PaxosLeader, core: PaxosCore) => void) {
  return afterEachStep((core) => {
    const { state } = core;
    if (state.role.kind !== 'leader') return;
    act(state, state.role, core);
    state.outbox.endStep();
  });
}

/** Marks the next slot chosen if `needed` of these members have acknowledged it. */
function commitOn(
  state: PaxosState,
  leader: PaxosLeader,
  members: readonly MemberId[],
  needed: number,
): void {
  const slot = state.commitIndex + 1;
  if (slot >= leader.nextSlot || leader.stopSlot?.slot === slot) return;
  if (members.filter((id) => leader.peers.get(id)?.acked.has(slot) === true).length < needed) return;
  commitUpTo(state, logIndex(slot));
}

const LEADER_MUTANTS: readonly Mutant[] = [
  {
    name: 'phase-2-quorum-one-short',
    of: 'P8',
    what: 'a leader marks a value chosen with one acceptance too few',
    protocol: 'paxos',
    core: afterEachStepOfLeaders((state, leader) => {
      const { membership } = state.memberships.latest;
      commitOn(state, leader, membership.voters, quorumOf(membership).phase2 - 1);
    }),
  },
  {
    name: 'learners-counted',
    of: 'R16: learners counted',
    what: 'a leader counts learners in phase 2',
    protocol: 'paxos',
    core: afterEachStepOfLeaders((state, leader) => {
      const { membership } = state.memberships.latest;
      commitOn(state, leader, [...membership.voters, ...membership.learners], quorumOf(membership).phase2);
    }),
  },
  {
    name: 'own-acceptance-before-durable',
    of: 'P5: the leader’s own acknowledgement waits for its own write',
    what: 'a leader counts itself before its own write is durable',
    protocol: 'paxos',
    core: afterEachStepOfLeaders((state, leader) => {
      leader.peers.get(state.id)?.acked.add(state.commitIndex + 1, leader.nextSlot - 1);
      advanceCommit(state, leader);
    }),
  },
  {
    name: 'commit-before-quorum',
    of: 'P8',
    what: 'heartbeats report every proposed slot as chosen',
    protocol: 'paxos',
    core: insteadOfSend('heartbeat', ({ state }, message) => ({
      message: { ...message, commitIndex: state.slots.lastIndex },
    })),
  },
  {
    name: 'two-values-at-one-ballot',
    of: 'P2',
    what: 'a leader sends one acceptor another value than the others',
    protocol: 'paxos',
    core: insteadOfSend('accept', ({ state }, message, { to }) => {
      if (to !== state.memberships.latest.membership.voters[0]) return {};
      const empty = (entry: Entry): Entry => ({ ...entry, kind: 'noop', payload: new Uint8Array(0) });
      return { message: { ...message, entries: message.entries.map(empty) } };
    }),
  },
  {
    name: 'unbounded-window',
    of: 'P11: an unbounded window',
    what: 'a leader proposes any number of slots above the chosen ones',
    protocol: 'paxos',
    core: (core) => {
      const { state } = core as unknown as { state: { settings: { limits: { windowSlotsMax: number } } } };
      state.settings.limits = { ...state.settings.limits, windowSlotsMax: 1_000_000 };
    },
  },
  {
    name: 'lost-accepts-stay-lost',
    of: 'R21',
    what: 'a leader does not resend a lost Accept',
    protocol: 'paxos',
    core: insteadOfInput(({ state }, input) => {
      if (input.kind === 'tick' && state.role.kind === 'leader')
        for (const peer of state.role.peers.values()) peer.unansweredTicks = -1;
      return input;
    }),
  },
  {
    name: 'slots-above-a-stop-slot',
    of: 'P13: pipelined slots above a membership change',
    what: 'a leader proposes above a membership that is not chosen yet',
    protocol: 'paxos',
    core: insteadOfStep(({ state }, input, step) => {
      const { role } = state;
      const stopSlot = role.kind === 'leader' ? role.stopSlot : undefined;
      if (role.kind !== 'leader' || input.kind !== 'propose') return step();
      role.stopSlot = undefined;
      step();
      role.stopSlot = stopSlot;
    }),
  },
  {
    name: 'retirement-too-early',
    of: 'P17',
    what: 'a leader marks a membership chosen before the new voters hold the log below it',
    protocol: 'paxos',
    core: afterEachStepOfLeaders((state, leader) => {
      const { stopSlot } = leader;
      if (stopSlot === undefined || stopSlot.slot !== state.commitIndex + 1) return;
      leader.stopSlot = undefined;
      advanceCommit(state, leader);
      if (state.role === leader && state.commitIndex < stopSlot.slot) leader.stopSlot = stopSlot;
    }),
  },
  {
    name: 'removed-told-at-once',
    of: 'P17: retirement skipped',
    what: 'a leader tells removed members of the change at once and stops serving them',
    protocol: 'paxos',
    core: afterEachStepOfLeaders((state, leader) => {
      const { retirement } = leader;
      if (retirement === undefined) return;
      leader.retirement = undefined;
      for (const id of retirement.members) {
        state.outbox.send(id, {
          kind: 'commitNotice',
          ballot: state.promised,
          commitIndex: state.commitIndex,
        });
        leader.peers.delete(id);
      }
    }),
  },
  {
    name: 'change-known-in-memory-only',
    of: 'P17',
    what: 'a leader announces a chosen membership before it would know of it after a restart',
    protocol: 'paxos',
    core: (core) => {
      const { state } = core as unknown as { state: PaxosState };
      state.recordMembershipChosen = () => {};
    },
  },
  {
    name: 'leader-reads-alone',
    of: 'P15',
    what: 'a leader answers reads without confirming that it still leads',
    protocol: 'paxos',
    core: insteadOfInput(({ state }, input) => {
      if (input.kind !== 'read' || state.role.kind !== 'leader') return input;
      state.outbox.push({ kind: 'readable', tokens: [input.token], index: state.commitIndex });
      return undefined;
    }),
  },
  {
    name: 'read-during-recovery',
    of: 'P15: a read served during recovery',
    what: 'a new leader opens read rounds before all recovered slots are chosen',
    protocol: 'paxos',
    core: afterEachStepOfLeaders((state, leader) => {
      const isRecovering = leader.recovering || state.commitIndex < leader.recoveredTop;
      if (!isRecovering || !leader.reads.wantsRound) return;
      state.readRound++;
      leader.reads.open(state.readRound, state.commitIndex);
      sendHeartbeats(state, leader);
    }),
  },
  {
    name: 'read-one-round-early',
    of: 'P15: reads one round early',
    what: 'the answer to one round of heartbeats confirms the next round too',
    protocol: 'paxos',
    core: insteadOfMessage('heartbeatReply', (_, message) => ({
      ...message,
      readRound: message.readRound + 1,
    })),
  },
  {
    name: 'read-confirmed-by-too-few',
    of: 'P15: a read confirmed by too small a set',
    what: 'a read round needs one voter fewer than it takes to meet every phase-1 quorum',
    protocol: 'paxos',
    core: afterEachStepOfLeaders((state, leader) => {
      const { membership } = state.memberships.latest;
      const oldest = leader.reads.openRounds[0];
      if (oldest === undefined) return;
      const confirmed = membership.voters.filter(
        (id) => id === state.id || (leader.peers.get(id)?.confirmedRound ?? 0) >= oldest.round,
      );
      if (confirmed.length < quorumOf(membership).phase2 - 1) return;
      const done = leader.reads.takeConfirmed((round) => round === oldest.round);
      const tokens = done?.own ?? [];
      if (tokens.length > 0) state.outbox.push({ kind: 'readable', tokens, index: oldest.readIndex });
    }),
  },
];

export const PAXOS_MUTANTS: readonly Mutant[] = [
  ...ACCEPTOR_MUTANTS,
  ...CANDIDATE_MUTANTS,
  ...LEADER_MUTANTS,
];
