/** `synod backup rehearse`: proves that a backup can be restored, and tells the cluster. */

import { callOwn } from '@synod/client/own-calls.ts';
import { durationText } from '@synod/dashboard/text/quantities.ts';
import { sizeText } from '../../../base/values/sizes.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import type { RestoreRehearsal } from '../../../services/backup/taking/backup-history.ts';
import { BACKUP_CALLS } from '../../../services/backup/taking/declared-calls.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { report } from '../../../terminal/commands/own-commands.ts';
import { alignedRows } from '../../../terminal/process/help-layout.ts';
import { backupToRestore, KEY_FLAG, warnOfGaps, withRepository } from '../backup/backup-command.ts';
import { rehearse } from '../backup/rehearsal.ts';
import { BACKUP_FLAG } from './backup.ts';

export const backupRehearse = clientCommand({
  usage: '[<target>] [options] [-- <flags of synod init>]',
  description: `Restores a backup as a copy on loopback, in a directory below TMPDIR. Reads from every capability, says how long the restore
took, and removes the copy. Without a target it asks the cluster for the schedule's. \`synod health\` shows the result.`,
  flags: { ...KEY_FLAG, ...BACKUP_FLAG },
  places: ['file'],
  examples: [
    'synod backup rehearse',
    'TMPDIR=/mnt/scratch synod backup rehearse s3://backups/synod --backup-key-file backup.key',
    'synod backup rehearse /mnt/backups -- --without namespaces',
  ],
  async run(context) {
    const { flags, terminal, environment, client } = context;
    const words = context.words.slice(0, context.wordsBeforeDashes);
    const keyFile = flags['backup-key-file'];
    return withRepository({ ...context, words }, {}, async (repository) => {
      const manifest = await backupToRestore(repository, flags.backup, terminal);
      const { id: backupId, clusterId, bytes } = manifest;
      const tell = (outcome: Pick<RestoreRehearsal, 'tookMs' | 'problem'>) =>
        callOwn(client, BACKUP_CALLS, 'rehearsed', { backupId, clusterId, ...outcome }).catch(
          ({ message }: Error) =>
            terminal.error(`Warning: \`synod health\` will not show this rehearsal: ${message}\n`),
        );
      warnOfGaps(terminal, manifest);
      const ofBackup = [
        `--restore=${repository.target.address}`,
        `--backup=${backupId}`,
        `--cluster-key=${keyFile}`,
      ];
      const { tookMs, found } = await rehearse({
        manifest,
        flags: [...ofBackup, ...context.words.slice(words.length)],
        floorBytes: 0,
        environment,
        interrupted: terminal.interrupted,
        progress: (doing) => terminal.progress(doing),
      }).catch(async (error: Error) => {
        if (error instanceof CommandFailure) throw error;
        const { message } = error;
        if (!terminal.interrupted.aborted) await tell({ problem: message });
        throw new BackupProblem(`the rehearsal of backup ${backupId} failed: ${message}`);
      });
      terminal.progress('');
      await tell({ tookMs });
      return report(context, { backupId, bytes, tookMs, found }, [
        `Backup ${backupId} (${sizeText(bytes)}) was restored and healthy in ${durationText(tookMs / 1000)}. The copy is removed. It had:`,
        ...alignedRows(Object.entries(found)).map((line) => `  ${line}`),
      ]);
    });
  },
});
