/** Short constructors for messages that tests send to a Paxos core, and a clock for it. */
import type { Effect } from '../../src/core/effects.ts';
import type { Patience } from '../../src/core/timeouts.ts';
import type { PaxosMessage, PaxosMessageKind, SlotRange } from '../../src/paxos/messages.ts';
import type { PaxosCore } from '../../src/paxos/paxos-core.ts';
import { epoch, logIndex } from '../../src/vocabulary/numbers.ts';
import { idOf, nameOf } from '../harness/member-names.ts';
import { give, hear } from './single-core.ts';

export const BALLOT = epoch(5 * 2 ** 16);
export const HIGHER = epoch(9 * 2 ** 16);

export const range = (first: number, last = first): SlotRange => ({
  first: logIndex(first),
  last: logIndex(last),
});

export function heartbeat(commitIndex = 0, ballot = BALLOT): PaxosMessage {
  return { kind: 'heartbeat', ballot, commitIndex: logIndex(commitIndex), readRound: 0 };
}

/** An answer in the present round. */
export function pollReply(core: PaxosCore, { content = false, chosenUpTo = 0 } = {}): PaxosMessage {
  const { poll, promised } = core.state;
  return {
    kind: 'pollReply',
    round: poll.number,
    ballot: promised,
    content,
    chosenUpTo: logIndex(chosenUpTo),
  };
}

/** The members that get a message of this kind, in the order of the effects. */
export function receivers(effects: readonly Effect[], kind: PaxosMessageKind): number[] {
  return effects.flatMap((effect) =>
    effect.kind === 'send' && effect.message.kind === kind ? Number(nameOf(effect.to)) : [],
  );
}

export interface Meanwhile {
  /** Before each tick, these members send the message. */
  readonly from?: readonly number[];
  readonly message?: (tick: number) => PaxosMessage;
  readonly backlogged?: readonly number[];
  readonly snapshotAdvances?: boolean;
}

/** Returns the effects of all ticks, and of the messages between them. */
export function pass(core: PaxosCore, ticks: number, meanwhile: Meanwhile = {}): Effect[] {
  const { from = [], message = () => pollReply(core), backlogged = [], snapshotAdvances = false } = meanwhile;
  const patience: Patience = {
    electionTimeoutTicks: 0,
    roundTripTicks: 0,
    backlogged: backlogged.map(idOf),
    snapshotAdvances,
  };
  return Array.from({ length: ticks }, (_, tick) => [
    ...from.flatMap((member) => hear(core, member, message(tick))),
    ...give(core, { kind: 'tick', patience }),
  ]).flat();
}
