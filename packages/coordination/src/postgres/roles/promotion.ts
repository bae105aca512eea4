/** Makes a standby the primary, and starts a primary again on its own files. */
import { assert } from '@synod/consensus';
import { QUESTION_MS, WATCH_MS } from '../limits.ts';
import { databaseOf, lastTimeline } from '../log/log-state.ts';
import { lsnText, type WalTimeline } from '../log/positions.ts';
import { catchUp, type Reign, stretched } from '../reign/reign.ts';
import type { RolePorts } from './role-ports.ts';
import type { FileSteps, RecoveredFiles, StandbySteps } from './server-steps.ts';

type WalReader = Pick<FileSteps, 'isUnfinishedRecord'>;

export interface PrimaryTerm {
  readonly ports: RolePorts;
  readonly wal: WalReader;
  readonly standby: StandbySteps;
  readonly reign: Reign;
  /** Ends a step by throwing. */
  readonly check: () => void;
}

/** Resolves when the server is a primary that has all of the log. The reign's takeover has fixed the log's end (PG3). */
export async function promote(term: PrimaryTerm): Promise<WalTimeline> {
  const { ports, wal, standby, reign, check } = term;
  const { archive, directory } = ports;
  const { endLsn } = archive.state;
  const database = databaseOf(archive.state);
  if (await standby.beginPromotion()) {
    await directory.distrust();
    await standby.restartUnsynced();
  }
  await standby.receive(endLsn, reign);
  reign.check();
  assert(archive.state.endLsn === endLsn, 'PG3: the log takes no WAL between a takeover and its timeline');
  await directory.distrust();
  const timelines = await standby.promote();
  const timeline = lastTimeline({ timelines });
  if (
    timelines.at(-2)?.id !== lastTimeline(database).id ||
    !wal.isUnfinishedRecord(timeline.startLsn, endLsn)
  )
    throw new Error(
      `PostgreSQL has replayed the WAL only to ${lsnText(timeline.startLsn)} of ${lsnText(endLsn)}. If this happens again, this member's copy is damaged: replace the member`,
    );
  if (await standby.settleRestore())
    checkRecovered(wal, await standby.restartAsPrimary('withWorkers', check), timeline.id, endLsn);
  return timeline;
}

/**
 * Starts a primary again in the same reign and timeline (PG9). Its machine has not crashed, so the files have all that it wrote.
 * Call it after the primary is closed. Resolves when the server may serve again.
 */
export async function recoverPrimary(
  term: PrimaryTerm,
  timeline: WalTimeline,
  isCutOff: boolean,
): Promise<void> {
  const { ports, wal, standby, reign, check } = term;
  const { changes, replica } = ports;
  const recoveries: RecoveredFiles[] = [];
  const isConfirmed = async (): Promise<boolean> =>
    (await catchUp(replica)) &&
    (await changes.until(() => reign.acceptedLsn >= reign.proposedLsn, stretched(ports, QUESTION_MS)));
  if (isCutOff || !(await isConfirmed())) {
    // Until then the server only checks the password of `synod postgres status`.
    recoveries.push(await standby.restartAsPrimary('withoutWorkers', check));
    while (!(await isConfirmed())) {
      check();
      await changes.next(WATCH_MS);
    }
  }
  check();
  recoveries.push(await standby.restartAsPrimary('withWorkers', check));
  for (const recovered of recoveries) checkRecovered(wal, recovered, timeline.id, reign.proposedLsn);
}

/** PG5. @throws Error if a recovery has ended before the WAL that the log has from these files */
export function checkRecovered(
  wal: WalReader,
  recovered: RecoveredFiles,
  timelineId: number,
  endLsn: number,
): void {
  if (recovered.timelineId !== timelineId) throw new Error('PostgreSQL has recovered to another timeline');
  if (!wal.isUnfinishedRecord(recovered.lsn, endLsn))
    throw new Error(
      `PostgreSQL has recovered its WAL only to ${lsnText(recovered.lsn)} of ${lsnText(endLsn)}, so its files are damaged`,
    );
}
