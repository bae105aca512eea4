/** Raft's best copy is the one that would win an election: the highest last term, then the longest log (RC2). */

import type { RecoveredLog } from '../core/core.ts';
import type { SurvivorPosition, SurvivorRules } from '../core/survivors.ts';
import { forcedMembership, recover } from './recovery.ts';
import { decodeHardState, encodeHardState } from './state.ts';

export const RAFT_SURVIVORS: SurvivorRules = {
  position,
  best,
  contribution: () => [],
  forced: forcedMembership,
  hardStateAt({ hardState }, { epoch }) {
    const own = hardState && decodeHardState(hardState);
    return encodeHardState(own !== undefined && own.term >= epoch ? own : { term: epoch, vote: undefined });
  },
};

function position(recovered: RecoveredLog, commitIndex: number | undefined): SurvivorPosition {
  const { term, log, memberships } = recover(recovered);
  const { snapshot } = recovered;
  const epochStarts = [{ index: snapshot.index, epoch: snapshot.epoch }];
  for (const { index, epoch } of recovered.entries)
    if (epoch !== epochStarts.at(-1)?.epoch) epochStarts.push({ index, epoch });
  const { lastIndex, lastEpoch } = log;
  return {
    epoch: term,
    lastIndex,
    lastEpoch,
    commitIndex,
    memberships: [memberships.latest.membership],
    epochStarts,
  };
}

/**
 * A lost leader of a later term may have committed an older entry that only a shorter copy has (figure 8 of the paper). An election
 * would ask a majority and see that term. Survivors are no majority, so they compare their logs.
 */
function best(copies: readonly SurvivorPosition[]): ReturnType<SurvivorRules['best']> {
  const ranked = copies.toSorted((a, b) => b.lastEpoch - a.lastEpoch || b.lastIndex - a.lastIndex);
  const first = ranked[0]!;
  const certain = ranked.find((one) =>
    copies.every((other) => (one === first && other.epoch <= first.lastEpoch) || hasCommitted(one, other)),
  );
  return { at: copies.indexOf(certain ?? first), isCertain: certain !== undefined };
}

/** Whether `one` has every entry that may be committed at `other`. */
function hasCommitted(one: SurvivorPosition, other: SurvivorPosition): boolean {
  const index = Math.min(other.commitIndex ?? other.lastIndex, other.lastIndex);
  const [own, others] = [one, other].map(
    ({ epochStarts }) => epochStarts.findLast((start) => start.index <= index)?.epoch,
  );
  // Below its snapshot, `one` has only committed entries.
  return own === undefined || (index <= one.lastIndex && own === others);
}
