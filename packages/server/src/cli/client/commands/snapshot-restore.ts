/** `synod snapshot restore`: creates the data directory of a new cluster's member from a backup. Needs no server. */

import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { ConfigFailure } from '../../../base/flags/config-problem.ts';
import { pathWithHome } from '../../../base/flags/home-path.ts';
import { restoreBackup } from '../../../member/restore-backup.ts';
import { BackupFile } from '../../../services/backup/backup-file.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { RESTORE_FLAGS, restoredMemberOf } from '../backup/restore-flags.ts';

export const snapshotRestore = clientCommand({
  isOffline: true,
  usage: '<file> [options]',
  description: `Run it once for each member of the new cluster, with the same file, --initial-cluster and --initial-cluster-token. Then
start the members with the same flags. Use a new token, so that members of the old cluster cannot connect to the new one.`,
  flags: {
    ...RESTORE_FLAGS,
    'skip-hash-check': booleanFlag('skip the check of the file’s SHA-256'),
  },
  places: ['file'],
  examples: [
    'synod snapshot restore backup.db --data-dir ./data',
    `synod snapshot restore backup.db --name m1 --data-dir ./m1 --initial-cluster-token restored-1 \\
    --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380 \\
    --initial-advertise-peer-urls http://10.0.0.1:2380 --bump-revision 1000000000 --mark-compacted`,
  ],
  async run({ words, flags, terminal, say }) {
    const [path, ...more] = words.map(pathWithHome);
    if (path === undefined || more.length > 0)
      throw badArguments('snapshot restore requires exactly one argument');
    const tell = (share: number): void => terminal.progress(`restoring: ${Math.floor(100 * share)} %`);
    try {
      const member = restoredMemberOf(flags);
      terminal.giveWay();
      const file = await BackupFile.open(path);
      try {
        const { interrupted } = terminal;
        if (!flags['skip-hash-check']) await file.verify((share) => tell(share / 2), interrupted);
        const { revision } = await restoreBackup({
          file,
          ...member,
          progress: (share) => tell(0.5 + share / 2),
          interrupted,
        });
        terminal.progress('');
        say(`Restored ${path} into ${member.dataDirectory}, at revision ${revision}\n`);
        return EXIT_OK;
      } finally {
        await file.close();
      }
    } catch (error) {
      terminal.progress('');
      if (error instanceof BackupProblem || error instanceof ConfigFailure || error instanceof StartFailure)
        throw new CommandFailure(EXIT_FAILED, error.message);
      throw error;
    }
  },
});
