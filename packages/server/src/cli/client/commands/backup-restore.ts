/** `synod backup restore`: creates the data directory of a new cluster's member from a backup. Needs no server. */

import { counted } from '@synod/dashboard/text/quantities.ts';
import { CAPABILITIES } from '../../../capabilities/list.ts';
import { restoreCluster } from '../../../member/restore-cluster.ts';
import { summaryOf } from '../../../services/backup/repository/manifest.ts';
import { noteOrigin } from '../../../services/undo/backup-places.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { booleanFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { report } from '../../../terminal/commands/own-commands.ts';
import { backupToRestore, KEY_FLAG, warnOfGaps, withRepository } from '../backup/backup-command.ts';
import { RESTORE_FLAGS, restoredMemberOf } from '../backup/restore-flags.ts';
import { BACKUP_FLAG } from './backup.ts';

const SHARED_SECRETS =
  'The new cluster shares the original’s passwords, tokens and access keys. For practice, use `synod backup rehearse` or `synod init --restore TARGET --as-copy`.';

export const backupRestore = clientCommand({
  isOffline: true,
  usage: '<target> [options]',
  description: `Run it once for each member of the new cluster, with the same backup, --initial-cluster and --initial-cluster-token. Then
start the members with the same flags, and with those of the capabilities that the old cluster had.`,
  flags: {
    ...RESTORE_FLAGS,
    'skip-hash-check': booleanFlag('without effect: every piece is checked'),
    ...BACKUP_FLAG,
    only: textFlag('restore only these capabilities; also namespaces, or namespace:NAME', { isList: true }),
    without: textFlag('restore everything but these', { isList: true }),
    ...KEY_FLAG,
  },
  places: ['file'],
  examples: [
    'synod backup restore /mnt/backups --data-dir ./data',
    'synod backup restore /mnt/backups --data-dir ./data --without namespaces',
    `synod backup restore s3://backups/synod --name m1 --data-dir ./m1 \\
    --initial-cluster-token restored-1 \\
    --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380 \\
    --initial-advertise-peer-urls http://10.0.0.1:2380 --bump-revision 1000000000 --mark-compacted`,
  ],
  run: (context) =>
    withRepository(context, {}, async (repository, progress) => {
      const { flags, terminal } = context;
      const member = restoredMemberOf(flags);
      const manifest = await backupToRestore(repository, flags.backup, terminal);
      const { interrupted } = terminal;
      const { revision, parts, leftOut, notes } = await restoreCluster({
        ...member,
        capabilities: CAPABILITIES,
        repository,
        manifest,
        choice: flags,
        progress,
        interrupted,
      });
      warnOfGaps(terminal, manifest);
      for (const note of [...notes, SHARED_SECRETS]) terminal.error(`${note}\n`);
      const { dataDirectory } = member;
      noteOrigin(dataDirectory, repository, manifest, flags['backup-key-file']);
      const keptFiles = repository.keptFilesOf(manifest);
      return report(context, { backup: summaryOf(manifest), dataDirectory, revision, leftOut, keptFiles }, [
        `Restored backup ${manifest.id} into ${dataDirectory}, at revision ${revision}`,
        `It has ${parts.map(({ name }) => name).join(', ')}`,
        ...(keptFiles.length > 0
          ? [`Read from versions that the bucket has kept: ${counted(keptFiles.length, 'file')}`]
          : []),
        ...(leftOut.length > 0 ? [`Left out: ${leftOut.join(', ')}`] : []),
      ]);
    }),
});
