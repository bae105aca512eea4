/**
 * The acceptor: promises ballots and accepts values. Both answers wait for the disk, so that they hold after a restart
 * (P4, P5). Whether a value is chosen is decided elsewhere.
 */
import type { Entry } from '../vocabulary/entry.ts';
import { type Epoch, type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import { learnCommit } from './learner.ts';
import type { Accept, Prepare, PromiseChunk } from './messages.ts';
import type { PaxosState } from './state.ts';
import { becomeFollower, restartRound, setLeader, writeSlot } from './transitions.ts';

/** Phase 1b. Repeats a promise that the same proposer already has. */
export function receivePrepare(state: PaxosState, from: MemberId, message: Prepare): void {
  if (!raisePromise(state, from, message.ballot)) return;
  const { outbox, heldPromise } = state;
  const isRepetition = heldPromise?.ballot === message.ballot && heldPromise.from === message.from;
  // W2: the first answer has not left yet.
  if (isRepetition && heldPromise.ticket > outbox.durableTicket) return;
  const chunk = promiseChunk(state, message.ballot, message.from, state.settings.limits.messageBytesMax);
  if (chunk.entries.length > 0)
    state.heldPromise = { ballot: message.ballot, from: message.from, ticket: outbox.lastTicket };
  outbox.sendAfterLog(from, chunk);
}

/** Phase 2b. A duplicate is acknowledged again but not written again. */
export function receiveAccept(state: PaxosState, from: MemberId, message: Accept): void {
  if (!follow(state, from, message.ballot)) return;
  for (const entry of message.entries) acceptOne(state, entry);
  const first = message.entries[0]!.index;
  const last = message.entries.at(-1)!.index;
  learnCommit(state, from, message.ballot, message.commitIndex);
  state.outbox.sendAfterLog(from, {
    kind: 'accepted',
    ballot: message.ballot,
    first,
    last,
    chosenUpTo: state.durableCommit,
  });
}

/** A slot known to be chosen needs no acceptance: no ballot that can still choose a value holds another one for it. */
export function acceptOne(state: PaxosState, entry: Entry): void {
  if (entry.index <= state.commitIndex) return;
  if (state.slots.at(entry.index)?.epoch === entry.epoch) return;
  writeSlot(state, entry);
}

/** Promises a ballot that is higher than the promised one. Returns false if the ballot is too low. */
function raisePromise(state: PaxosState, from: MemberId, ballot: Epoch): boolean {
  if (ballot < state.promised || (ballot === state.promised && from !== state.owner)) {
    state.outbox.send(from, { kind: 'refused', ballot, promised: state.promised });
    return false;
  }
  if (ballot === state.promised) return true;
  becomeFollower(state, undefined);
  state.setPromise(ballot, from);
  // The proposer has one polling round to show that it leads. Until then this replica does not stand against it.
  state.content = true;
  restartRound(state);
  return true;
}

/** Handles the ballot of a message that only a leader sends. Such messages raise the promise too, not only phase 1. */
export function follow(state: PaxosState, from: MemberId, ballot: Epoch): boolean {
  if (!raisePromise(state, from, ballot)) return false;
  setLeader(state, from);
  state.leaderSilentTicks = 0;
  return true;
}

/** What this acceptor accepted in the slots from `from` on, as far as `bytesMax` allows. */
export function promiseChunk(
  state: PaxosState,
  ballot: Epoch,
  from: LogIndex,
  bytesMax: number,
): PromiseChunk {
  const listFrom = Math.max(from, state.commitIndex + 1);
  const entries = state.slots.read(listFrom, state.slots.lastIndex, bytesMax);
  const lastListed = entries.at(-1)?.index ?? state.slots.lastIndex;
  const more = lastListed < state.slots.lastIndex;
  const unknownTop = state.unknown.at(-1)?.last ?? 0;
  const upTo = more ? lastListed : Math.max(lastListed, unknownTop, listFrom - 1);
  return {
    kind: 'promise',
    ballot,
    from,
    upTo: logIndex(upTo),
    more,
    chosenUpTo: state.commitIndex,
    trimmedIndex: state.slots.trimmedIndex,
    entries,
    unknown: state.unknown.filter(({ last }) => last >= listFrom),
  };
}
