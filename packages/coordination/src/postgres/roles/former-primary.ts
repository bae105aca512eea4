/**
 * Makes the files of a former primary fit for a standby, at the cost of what has changed (PG13). The files may hold WAL that
 * the log lacks. A rewind undoes that WAL with pages from the next primary. If no other server can become the primary,
 * the log takes that WAL instead.
 */
import { assert } from '@synod/consensus';
import { PRIMARY_WAIT_MS, QUESTION_MS, STALL_MS, WATCH_MS } from '../limits.ts';
import { databaseOf, type WalLogState } from '../log/log-state.ts';
import { timelineAfter } from '../log/positions.ts';
import { Reign } from '../reign/reign.ts';
import { checkRecovered } from './promotion.ts';
import { otherVoters, type PrimaryMark, type RolePorts, type SupervisorReport } from './role-ports.ts';
import type { FileSteps } from './server-steps.ts';

export type ReusePlan =
  | { readonly kind: 'rebuild'; readonly reason: string }
  /** The files' timeline is still the last in the log. */
  | { readonly kind: 'unreplaced' }
  | { readonly kind: 'rewind'; readonly forkLsn: number };

export function planReuse(mark: PrimaryMark, pageCache: string | undefined, state: WalLogState): ReusePlan {
  const { systemId, timelines } = databaseOf(state);
  if (pageCache === undefined)
    return { kind: 'rebuild', reason: 'the system does not tell whether their volume was mounted anew' };
  if (mark.pageCache !== pageCache)
    return { kind: 'rebuild', reason: 'a restart of the machine or its volume may have lost writes to them' };
  const isInLog = timelines.some(({ id, startLsn }) => id === mark.id && startLsn === mark.startLsn);
  if (mark.systemId !== systemId || !isInLog)
    return { kind: 'rebuild', reason: 'the log has another history' };
  const next = timelineAfter(timelines, mark.id);
  return next === undefined ? { kind: 'unreplaced' } : { kind: 'rewind', forkLsn: next.startLsn };
}

/** Rejects with the reason why the files must be rebuilt. */
export async function reuseFiles(ports: RolePorts, files: FileSteps, mark: PrimaryMark): Promise<void> {
  const { archive, clock, directory, changes, peers, stopped } = ports;
  for (let serverSeenMs = clock.nowMs(); ; await changes.next(WATCH_MS)) {
    stopped.throwIfAborted();
    const reports = await Promise.all(otherVoters(ports).map((id) => peers.report(id, QUESTION_MS)));
    const plan = planReuse(mark, directory.pageCache, archive.state);
    if (plan.kind === 'rebuild') throw new Error(plan.reason);
    if (reports.some(mayServe)) {
      serverSeenMs = clock.nowMs();
      const obstacle = files.whyNoRewind();
      if (obstacle !== undefined) throw new Error(obstacle);
      const hasPrimary = archive.state.phase === 'serving' && reports.some((one) => one?.role === 'primary');
      if (plan.kind === 'rewind' && hasPrimary) return rewind(ports, files, mark, plan.forkLsn);
    } else {
      const reign = plan.kind === 'unreplaced' ? Reign.resume(ports) : undefined;
      if (reign !== undefined) return completeLog(ports, files, mark, reign).finally(() => reign.end());
      if (clock.nowMs() - serverSeenMs > PRIMARY_WAIT_MS) throw new Error('no other member serves');
    }
  }
}

/** Whether a member is the primary, or can become it without help. */
function mayServe(report: SupervisorReport | undefined): boolean {
  if (report === undefined || report.role === 'witness' || report.role === 'rewinding') return false;
  return report.role === 'primary' || report.role === 'standby' || report.problem === undefined;
}

/** Ends the member's own primary term as a hand-over would have: by a clean stop whose WAL the log accepts. */
async function completeLog(
  ports: RolePorts,
  files: FileSteps,
  mark: PrimaryMark,
  reign: Reign,
): Promise<void> {
  const { endLsn } = ports.archive.state;
  await files.recover(mark, (recovered) => checkRecovered(files, recovered, mark.id, endLsn), reign);
  assert(reign.acceptedLsn >= reign.proposedLsn, 'PG13: the log has all WAL of files that need no rewind');
  await ports.directory.syncData();
}

async function rewind(ports: RolePorts, files: FileSteps, mark: PrimaryMark, forkLsn: number): Promise<void> {
  const { archive, changes, directory, self, stopped } = ports;
  await files.recover(mark, (recovered) => checkRecovered(files, recovered, mark.id, forkLsn));
  const { reign, primary: member = self } = archive.state;
  // A rewind that is interrupted leaves files of neither history.
  await directory.distrust();
  const copiedLsn = await files.rewind(forkLsn, { member, reign });
  // The pages come from a running primary, so they may be ahead of the log.
  const isOver = (): boolean => archive.state.reign !== reign || stopped.aborted;
  for (let { endLsn } = archive.state; endLsn < copiedLsn && !isOver(); { endLsn } = archive.state)
    if (!(await changes.until(() => isOver() || archive.state.endLsn > endLsn, STALL_MS))) break;
  if (isOver() || archive.state.endLsn < copiedLsn) throw new Error('the log lacks WAL of the copied pages');
}
