/** What the commands `synod backup` share: their target, their progress and their errors. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { ConfigFailure } from '../../../base/flags/config-problem.ts';
import { passphrasesIn } from '../../../base/flags/passphrase-file.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import type { BackupManifest, BackupSummary } from '../../../services/backup/repository/manifest.ts';
import { listBackups } from '../../../services/backup/repository/prune.ts';
import { BackupRepository } from '../../../services/backup/repository/repository.ts';
import { openTarget } from '../../../services/backup/targets/open-target.ts';
import type { CommandContext } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { textFlag } from '../../../terminal/commands/flags.ts';
import { checkFormat, firstWord } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import type { Terminal } from '../../../terminal/process/terminal.ts';

export const KEY_FLAG = { 'backup-key-file': textFlag('file with the key of an encrypted target') };

/** Where nobody watches a terminal, progress is a new line this often. */
const LOGGED_PROGRESS_MS = 10_000;
const SHOWN_PROGRESS_MS = 100;

export type ShowProgress = (share: number, detail?: string) => void;

/** Opens the target that the command's argument names, and turns the problems of `work` into the command's failure. */
export async function withRepository(
  context: CommandContext<typeof KEY_FLAG>,
  options: { readonly creates?: boolean },
  work: (repository: BackupRepository, progress: ShowProgress) => Promise<number>,
): Promise<number> {
  const { flags, environment, terminal } = context;
  checkFormat(context);
  const address = firstWord(context, 'a target: a directory, or s3://BUCKET/PREFIX');
  if (address === '') throw badArguments('the target must not be empty');
  try {
    const passphrases = passphrasesIn(
      { text: flags['backup-key-file'], origin: '--backup-key-file' },
      { readFile: (path) => readFileSync(path), workingDirectory: resolve() },
    );
    terminal.giveWay();
    const repository = await BackupRepository.open(openTarget(address, environment), passphrases, options);
    if (repository.lostDescription)
      terminal.error(`Warning: ${repository.lostDescription.message}. The next backup writes it again.\n`);
    const warning = await repository.keyWarning();
    if (warning !== undefined) terminal.error(`Warning: ${warning}\n`);
    return await work(repository, progressOn(terminal));
  } catch (error) {
    const isExpected = [BackupProblem, ConfigFailure, StartFailure].some((kind) => error instanceof kind);
    throw isExpected ? new CommandFailure(EXIT_FAILED, (error as Error).message) : error;
  } finally {
    terminal.progress('');
  }
}

/** The backup whose id begins so, or the newest. @throws BackupProblem */
export async function backupToRestore(
  repository: BackupRepository,
  given: string,
  terminal: Pick<Terminal, 'error'>,
): Promise<BackupManifest> {
  const manifest = await repository.manifest(await repository.find(given));
  if (given !== '') return manifest;
  const { id, gaps, clusterId } = manifest;
  if (gaps.length > 0)
    throw new BackupProblem(
      `the newest backup lacks ${gaps.join('; ')}. Choose it with --backup ${id}, or an older one from \`synod backup list\``,
    );
  if ((await listBackups(repository)).backups.some((other) => other.clusterId !== clusterId))
    terminal.error(`Warning: the target has backups of several clusters. The newest is of ${clusterId}.\n`);
  return manifest;
}

export function progressOn(terminal: Pick<Terminal, 'error' | 'progress'>): ShowProgress {
  const isWatched = process.stderr.isTTY === true;
  let shownMs = performance.now();
  return (share, detail) => {
    if (performance.now() - shownMs < (isWatched ? SHOWN_PROGRESS_MS : LOGGED_PROGRESS_MS)) return;
    shownMs = performance.now();
    const text = `${Math.floor(100 * share)} %${detail === undefined ? '' : `: ${detail}`}`;
    if (isWatched) terminal.progress(text);
    else terminal.error(`${text}\n`);
  };
}

/** Warns of what a backup may lack. */
export function warnOfGaps(
  terminal: Pick<Terminal, 'error'>,
  { gaps, withoutQuorum, member }: BackupSummary,
): void {
  for (const gap of gaps) terminal.error(`Warning: the backup lacks ${gap}.\n`);
  if (withoutQuorum.length > 0)
    terminal.error(
      `Warning: no quorum answered in ${withoutQuorum.join(', ')}. The backup has what ${member} had, and may lack the last writes.\n`,
    );
}
