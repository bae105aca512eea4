/** What `synod health` says about backups. */
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { BackupSettings } from '../../../host/member-config.ts';
import { type BackupEvent, lastWhole } from './backup-history.ts';

export function backupFindings(
  events: readonly BackupEvent[],
  { schedule, ageMsMax }: BackupSettings,
  nowMs: number,
  isManaged = false,
): HealthFinding[] {
  const findings: HealthFinding[] = [];
  const scheduled = events.find(({ isScheduled }) => isScheduled);
  if (schedule !== undefined && scheduled?.problem !== undefined)
    findings.push(
      warning(
        `The last scheduled backup failed at ${scheduled.member}: ${scheduled.problem}`,
        'Remove the cause. The cluster tries again by itself.',
      ),
    );
  const last = lastWhole(events);
  const remedy =
    schedule === undefined
      ? `Run \`synod backup create TARGET\`, or ${isManaged ? '`synod config set backup-target TARGET`' : 'start the members with `--backup-target`'}.`
      : 'Give every member the same `--backup-target`, and see the log of the leader.';
  if (ageMsMax === undefined) return findings;
  if (last === undefined) findings.push(warning('The cluster has no backup.', remedy));
  else if (nowMs - last.atMs > ageMsMax)
    findings.push(
      warning(`The last backup is overdue. It is of ${new Date(last.atMs).toISOString()}.`, remedy),
    );
  return findings;
}
