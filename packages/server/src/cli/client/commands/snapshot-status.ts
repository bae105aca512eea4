/** `synod snapshot status`: checks a backup file and describes it. Needs no server. */

import { MalformedBytes } from '@synod/consensus';
import { BackupImage } from '@synod/coordination';
import { LaterRelease } from '@synod/coordination/state/later-release.ts';
import { pathWithHome } from '../../../base/flags/home-path.ts';
import { BackupFile } from '../../../services/backup/backup-file.ts';
import { BACKUP_VERSION } from '../../../services/backup/backup-format.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import type { Terminal } from '../../../terminal/process/terminal.ts';

export const snapshotStatus = clientCommand({
  isOffline: true,
  usage: '<file>',
  description: `Reads the whole file and checks its SHA-256 and its format. Prints the first bytes of the digest, the revision, the
number of rows, the size, and the version of the format.`,
  flags: {},
  places: ['file'],
  examples: ['synod snapshot status backup.db', 'synod snapshot status backup.db -w table'],
  async run({ words, globals, terminal, print }) {
    const [path, ...more] = words.map(pathWithHome);
    if (path === undefined || more.length > 0)
      throw badArguments('snapshot status requires exactly one argument');
    try {
      // A program that runs this on a terminal reads both outputs as one, so progress would break JSON.
      const isForPeople = globals['write-out'] === 'simple' || globals['write-out'] === 'table';
      const progress = isForPeople ? (text: string) => terminal.progress(text) : () => undefined;
      const facts = await read(path, {
        progress,
        interrupted: terminal.interrupted,
        giveWay: () => terminal.giveWay(),
      });
      await print('snapshotStatus', facts);
      return EXIT_OK;
    } catch (error) {
      if (error instanceof BackupProblem) throw new CommandFailure(EXIT_FAILED, error.message);
      throw error;
    } finally {
      terminal.progress('');
    }
  },
});

async function read(path: string, terminal: Pick<Terminal, 'progress' | 'giveWay' | 'interrupted'>) {
  terminal.giveWay();
  const file = await BackupFile.open(path);
  try {
    const tell = (share: number): void => terminal.progress(`reading: ${Math.floor(100 * share)} %`);
    await file.verify((share) => tell(share / 2), terminal.interrupted);
    const image = new BackupImage();
    for await (const piece of file.image((share) => tell(0.5 + share / 2), terminal.interrupted))
      image.write(piece);
    const { revision, rows } = image.end();
    return {
      hash: await file.shortDigest(),
      revision,
      totalKey: rows,
      totalSize: file.sizeBytes,
      version: String(BACKUP_VERSION),
    };
  } catch (error) {
    if (error instanceof LaterRelease) throw new BackupProblem(`${path} ${error.reason}.`);
    if (error instanceof MalformedBytes)
      throw new BackupProblem(`${path} is damaged: ${error.message}. Take another backup.`);
    throw error;
  } finally {
    await file.close();
  }
}
