/** What keeps a member's store within its quota: compaction by schedule, compaction near the quota, and the alarm. */

import { importsModule } from '../imports/imports-module.ts';
import type { Command, CommandResult } from '../machine/commands.ts';
import { AutoCompaction, compactor } from '../service/auto-compaction.ts';
import { HistoryShedding } from '../service/history-shedding.ts';
import type { ServiceFailure } from '../service/service-api.ts';
import { SpaceGuard } from '../service/space-guard.ts';
import { revision } from '../state/values.ts';
import type { CoordinationMemberParts } from './coordination-member-parts.ts';
import { IndexSaver } from './index-saver.ts';
import { Upkeep, type UpkeepParts } from './upkeep.ts';

/** A smaller deletion frees little. etcd makes no revision there, so Synod does not either. */
const LARGE_DELETION_KEYS = 1_000;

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
    staysFull: lastDeletionFreer(parts),
    raised: (storedBytes, storeBytesMax) => observe({ kind: 'outOfSpace', storedBytes, storeBytesMax }),
  });
}

/**
 * A compaction keeps the changes of its own revision, and no put makes a later one while the alarm is active. So a large deletion
 * that was meant to free the store would stay in it. The result makes an empty revision behind it, and compacts to there.
 */
export function lastDeletionFreer(parts: Pick<SpaceWorkParts, 'machine' | 'submit' | 'observe'>): () => void {
  const { machine, submit } = parts;
  let seen = 0;
  return () => {
    const { revision: last, compactRevision, history } = machine;
    if (compactRevision !== last || last === seen || !machine.modules.has(importsModule.name)) return;
    seen = last;
    const { events, nextSub } = history.changesOf(last, LARGE_DELETION_KEYS, { rowsMax: 1, bytesMax: 1 });
    if (events.length === 0 && nextSub === undefined) return;
    const next = revision(last + 1);
    submit({ module: 'imports', kind: 'importKeys', source: 0, revision: next, changes: [] }, () =>
      compactorOf(parts)(next, () => {}),
    );
  };
}

export function makeAutoCompaction(parts: SpaceWorkParts): AutoCompaction | undefined {
  const { machine, autoCompaction: plan, nowMs, leads } = parts;
  return (
    plan &&
    new AutoCompaction({ plan, nowMs, leads, revision: () => machine.revision, compact: compactorOf(parts) })
  );
}

function compactorOf({
  submit,
  observe,
}: Pick<SpaceWorkParts, 'submit' | 'observe'>): ReturnType<typeof compactor> {
  return compactor(submit, (upTo, failure) => observe({ kind: 'autoCompacted', upTo, failure }));
}

export function makeUpkeep(
  parts: CoordinationMemberParts & Pick<UpkeepParts, 'measurements' | 'hub'>,
  rowsWritten: () => void,
): Upkeep {
  return new Upkeep({
    ...parts,
    saver: new IndexSaver(parts),
    rowsWritten,
    failed: (error) => parts.observe({ kind: 'commitFailed', detail: error.message }),
  });
}
