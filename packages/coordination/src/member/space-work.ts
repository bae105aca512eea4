/** What keeps a member's store within its quota: compaction by schedule, compaction near the quota, and the alarm. */
import type { Command, CommandResult } from '../machine/commands.ts';
import { AutoCompaction, compactor } from '../service/auto-compaction.ts';
import { HistoryShedding } from '../service/history-shedding.ts';
import type { ServiceFailure } from '../service/service-api.ts';
import { SpaceGuard } from '../service/space-guard.ts';
import type { CoordinationMemberParts } from './coordination-member-parts.ts';

export interface SpaceWorkParts extends CoordinationMemberParts {
  readonly nowMs: () => number;
  readonly storedBytes: () => number;
  readonly leads: () => boolean;
  readonly submit: (command: Command, done: (result: CommandResult | ServiceFailure) => void) => void;
  readonly reclaim: (done: () => void) => void;
}

export function makeSpaceGuard(parts: SpaceWorkParts): SpaceGuard {
  const { id, machine, autoCompaction, reclaim, observe } = parts;
  return new SpaceGuard({
    ...parts,
    self: id,
    history:
      autoCompaction &&
      new HistoryShedding({ revisions: () => machine, compact: compactorOf(parts), reclaim }),
    raised: (storedBytes, storeBytesMax) => observe({ kind: 'outOfSpace', storedBytes, storeBytesMax }),
  });
}

export function makeAutoCompaction(parts: SpaceWorkParts): AutoCompaction | undefined {
  const { machine, autoCompaction: plan, nowMs, leads } = parts;
  return (
    plan &&
    new AutoCompaction({ plan, nowMs, leads, revision: () => machine.revision, compact: compactorOf(parts) })
  );
}

function compactorOf({ submit, observe }: SpaceWorkParts): ReturnType<typeof compactor> {
  return compactor(submit, (upTo, failure) => observe({ kind: 'autoCompacted', upTo, failure }));
}
