/** Opens a target for a command, and tells the user what is wrong with it. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { passphrasesIn } from '../../../base/flags/passphrase-file.ts';
import type { CommandContext } from '../../../terminal/commands/client-command.ts';
import type { textFlag } from '../../../terminal/commands/flags.ts';
import type { Terminal } from '../../../terminal/process/terminal.ts';
import { NO_VERSION_LISTING } from '../backup-problem.ts';
import type { BackupTarget } from '../targets/backup-target.ts';
import { addressOf, BackupRepository } from './repository.ts';

type KeyContext = CommandContext<{ 'backup-key-file': ReturnType<typeof textFlag> }>;

/** @throws ConfigFailure */
export function givenPassphrases({ flags }: KeyContext): string[] {
  return passphrasesIn(
    { text: flags['backup-key-file'], origin: '--backup-key-file' },
    { readFile: (path) => readFileSync(path), workingDirectory: resolve() },
  );
}

/** Whether the AWS_ variables are those of a file of credentials, which has one secret for the cluster and its file store. */
export function leadsToOwnStore({ environment, client }: KeyContext): boolean {
  const secret = environment['AWS_SECRET_ACCESS_KEY'];
  return Boolean(secret) && secret === client.options.user?.password;
}

/** Warns of what is wrong with the target. */
export async function openRepository(
  target: BackupTarget,
  passphrases: readonly string[],
  options: Parameters<typeof BackupRepository.open>[2],
  terminal: Pick<Terminal, 'error'>,
): Promise<BackupRepository> {
  const repository = await BackupRepository.open(target, passphrases, options);
  if (repository.lostDescription)
    terminal.error(`Warning: ${repository.lostDescription.message}. The next backup writes it again.\n`);
  const warning = await repository.keyWarning();
  if (warning !== undefined) terminal.error(`Warning: ${warning}\n`);
  tellOfKeptVersions(repository, terminal);
  return repository;
}

export function tellOfKeptVersions(
  { files, target }: BackupRepository,
  terminal: Pick<Terminal, 'error'>,
): void {
  files.onFirstUse = (path) =>
    terminal.error(
      `Warning: somebody has deleted or overwritten ${addressOf(target, path)}. Synod reads the versions that the bucket has kept of such files.\n`,
    );
}

/** A bucket may hide the backup that should be chosen. */
export function warnIfBlind({ files, target }: BackupRepository, terminal: Pick<Terminal, 'error'>): void {
  if (files.isBlind)
    terminal.error(
      `Warning: deleted backups are not seen, because ${target.address} ${NO_VERSION_LISTING}.\n`,
    );
}

/** @param id of the newest backup that the target shows */
export function warnOfNewerDeleted(
  repository: BackupRepository,
  id: string,
  terminal: Pick<Terminal, 'error'>,
): void {
  const doubt = repository.doubtfulNote(id);
  if (doubt !== undefined) terminal.error(`Warning: ${id} may not be the newest backup. ${doubt}.\n`);
}
