/** What the commands `synod backup` share: their target, their progress and their errors. */
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { ConfigFailure } from '../../../base/flags/config-problem.ts';
import { timeText } from '../../../base/values/moments.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import {
  type BackupManifest,
  type BackupSummary,
  timeMsOfId,
} from '../../../services/backup/repository/manifest.ts';
import {
  givenPassphrases,
  openRepository,
  tellOfKeptVersions,
  warnIfBlind,
  warnOfNewerDeleted,
} from '../../../services/backup/repository/open-repository.ts';
import { listBackups } from '../../../services/backup/repository/prune.ts';
import {
  type BackupRepository,
  DamagedFile,
  LaterBackup,
  manifestPath,
} from '../../../services/backup/repository/repository.ts';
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
  const { environment, terminal } = context;
  checkFormat(context);
  const address = firstWord(context, 'a target: a directory, or s3://BUCKET/PREFIX');
  if (address === '') throw badArguments('the target must not be empty');
  return await withBackups(terminal, async () => {
    const passphrases = givenPassphrases(context);
    const repository = await openRepository(openTarget(address, environment), passphrases, options, terminal);
    return await work(repository, progressOn(terminal));
  });
}

/** Turns the problems of `work` into the command's failure. */
export async function withBackups(terminal: Terminal, work: () => Promise<number>): Promise<number> {
  try {
    terminal.giveWay();
    return await work();
  } catch (error) {
    const isExpected = [BackupProblem, ConfigFailure, StartFailure].some((kind) => error instanceof kind);
    throw isExpected ? new CommandFailure(EXIT_FAILED, (error as Error).message) : error;
  } finally {
    terminal.progress('');
  }
}

/**
 * The newest backup from before a time that is wanted. It stops at an unreadable one that may be that backup (B12).
 * @throws BackupProblem
 */
export async function newestBackup(
  repository: BackupRepository,
  { untilMs = Infinity, isWanted = (_: BackupSummary): boolean => true, flag = '--backup ID' } = {},
): Promise<BackupManifest | undefined> {
  let unreadable: DamagedFile | undefined;
  let wayOn = 'No older backup can be read instead';
  for (const id of (await repository.ids()).toReversed()) {
    if (timeMsOfId(id) > untilMs) continue;
    const manifest = await repository.tryManifest(id);
    if (manifest instanceof LaterBackup && !isWanted(manifest.summary)) continue;
    if (manifest instanceof DamagedFile) unreadable ??= manifest;
    else if (isWanted(manifest)) {
      if (unreadable === undefined) return manifest;
      wayOn = `To use the older backup of ${timeText(manifest.takenAtMs)} instead, give ${flag.replace('ID', id)}`;
      break;
    }
  }
  if (unreadable !== undefined) throw new BackupProblem(`${unreadable.message}. ${wayOn}`);
  return undefined;
}

/** The backup whose id begins so, or the newest. @throws BackupProblem */
export async function backupToRestore(
  repository: BackupRepository,
  given: string,
  terminal: Pick<Terminal, 'error'>,
): Promise<BackupManifest> {
  tellOfKeptVersions(repository, terminal);
  warnIfBlind(repository, terminal);
  const found = await repository.find(given);
  if (given !== '') return await repository.manifest(found);
  const manifest = (await newestBackup(repository)) ?? (await repository.manifest(found));
  const { id, gaps, clusterId } = manifest;
  if (gaps.length > 0)
    throw new BackupProblem(
      `the newest backup lacks ${gaps.join('; ')}. Choose it with --backup ${id}, or an older one from \`synod backup list\``,
    );
  // The other backups are read only for these warnings, so their faults stop nothing.
  const backups = (await listBackups(repository).catch(() => undefined))?.backups ?? [];
  const { used } = repository.files;
  if (used.size > 0 && !used.has(manifestPath(id)))
    terminal.error(
      'Warning: somebody has deleted or overwritten older backups, and the newest may be from after that. `synod backup list` shows them.\n',
    );
  warnOfNewerDeleted(repository, id, terminal);
  if (backups.some((other) => other.clusterId !== clusterId))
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
