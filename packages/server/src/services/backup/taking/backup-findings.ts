/** What `synod health` says about backups. */

import { counted } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { BackupSettings, MemberConfig } from '../../../host/member-config.ts';
import { shellWord } from '../../../terminal/process/help-layout.ts';
import { ageOfBackupMs, type BackupEvent, lastWhole, type RestoreRehearsal } from './backup-history.ts';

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
  const reported = events.find(({ report, target }) => report && target === schedule?.target);
  if (reported !== undefined) findings.push(...targetFindings(reported, schedule?.keyFile));
  const last = lastWhole(events);
  const remedy =
    schedule === undefined
      ? `Run \`synod backup create TARGET\`, or ${isManaged ? '`synod config set backup-target TARGET`' : 'start the members with `--backup-target`'}.`
      : `Wait for a backup that is running, or see the log of the leader.${isManaged ? '' : ' Every member needs the same `--backup-target`.'}`;
  if (ageMsMax === undefined) return findings;
  if (last === undefined) findings.push(warning('The cluster has no backup.', remedy));
  else if (ageOfBackupMs(last, nowMs) === undefined)
    findings.push(
      warning(
        `The age of the last backup is unknown, because its time lies in the future: ${new Date(last.atMs).toISOString()}.`,
        `Correct the clocks of the members${schedule === undefined ? ', and run `synod backup create TARGET`' : ''}.`,
      ),
    );
  else if (nowMs - last.atMs > ageMsMax)
    findings.push(
      warning(`The last backup is overdue. It is of ${new Date(last.atMs).toISOString()}.`, remedy),
    );
  return findings;
}

/** About practice restores: at the original, and at a copy. */
export function* practiceFindings(
  rehearsal: RestoreRehearsal | undefined,
  { isIsolated, isManaged }: MemberConfig,
): Generator<HealthFinding> {
  if (rehearsal?.problem !== undefined)
    yield warning(
      `The last rehearsal failed: ${rehearsal.problem}`,
      'Remove the cause, and run `synod backup rehearse` again.',
    );
  if (isIsolated)
    yield warning(
      'The cluster is isolated: it takes no scheduled backups, and runs no health checks and no cron jobs.',
      `That suits a copy. If it should act on the machines that its data names, ${isManaged ? 'run `synod config set isolated false`' : 'start the members without `--isolated`'}.`,
    );
}

export function targetFindings({ target, member, report }: BackupEvent, keyFile = ''): HealthFinding[] {
  const { missingId, check, keyWarning, troubles = [] } = report ?? {};
  const place = [target, ...(keyFile === '' ? [] : ['--backup-key-file', keyFile])].map(shellWord).join(' ');
  const create = `\`synod backup create ${place}\``;
  const findings = troubles.map((trouble) => warning(`${trouble}.`, `Remove the cause, and run ${create}.`));
  if (missingId !== undefined)
    findings.push(
      warning(
        `The backup ${missingId} is not in ${target}, as ${member} sees it.`,
        `Check that all members have the same share mounted there. If the backup is gone for good, run ${create} on ${member}.`,
      ),
    );
  if (check?.unrestorable !== undefined)
    findings.push(
      warning(
        `${counted(check.unrestorable.count, 'backup')} cannot be restored: ${check.unrestorable.cause}.`,
        `Find them with \`synod backup verify ${place} --all\`, and remove each with \`synod backup prune ${place} --backup ID\`. Then run ${create}.`,
      ),
    );
  if (keyWarning !== undefined)
    findings.push(warning(`Some backups in ${target} are not protected.`, keyWarning));
  return findings;
}
