/** The best copy of Multi-Paxos has the longest chosen prefix. Each later slot gets the survivors' value of the highest ballot (RC2). */

import type { SurvivorRules } from '../core/survivors.ts';
import { forcedMembership, recover } from './recovery.ts';
import { decodeHardState, encodeHardState } from './state.ts';

export const PAXOS_SURVIVORS: SurvivorRules = {
  position(log, commitIndex) {
    const { promised, slots, memberships, pendingMembership, recordedCommit } = recover(log, []);
    return {
      epoch: log.entries.reduce((highest, { epoch }) => Math.max(highest, epoch), promised as number),
      lastIndex: slots.lastIndex,
      lastEpoch: slots.at(slots.lastIndex)?.epoch ?? slots.trimmedEpoch,
      commitIndex: Math.max(recordedCommit, commitIndex ?? 0),
      memberships: [memberships.latest, pendingMembership].flatMap((one) => one?.membership ?? []),
      epochStarts: [],
    };
  },
  best(copies) {
    const [first] = copies.toSorted((a, b) => b.commitIndex! - a.commitIndex! || b.lastIndex - a.lastIndex);
    return { at: copies.indexOf(first!), isCertain: true };
  },
  contribution(log, after) {
    const { slots } = recover(log, []);
    return slots.read(after + 1, slots.lastIndex, Number.POSITIVE_INFINITY);
  },
  forced: forcedMembership,
  hardStateAt({ hardState }, { index, epoch }) {
    const own = hardState && decodeHardState(hardState);
    const promise = own !== undefined && own.promised >= epoch ? own : { promised: epoch, owner: undefined };
    return encodeHardState({ ...promise, chosenUpTo: index });
  },
};
