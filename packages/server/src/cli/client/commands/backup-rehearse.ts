/** `synod backup rehearse`: proves that a backup can be restored, and tells the cluster. */

import { existsSync, statSync } from 'node:fs';
import { callOwn } from '@synod/client/own-calls.ts';
import { durationText } from '@synod/dashboard/text/quantities.ts';
import { sizeText } from '../../../base/values/sizes.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import type { BackupManifest, BackupSummary } from '../../../services/backup/repository/manifest.ts';
import type { BackupRepository } from '../../../services/backup/repository/repository.ts';
import { verifyBackup } from '../../../services/backup/repository/verify-backup.ts';
import { BACKUP_CALLS, type RehearsalOutcome } from '../../../services/backup/taking/declared-calls.ts';
import { ClusterBackups, SOURCE_FLAGS } from '../../../services/undo/cluster-backups.ts';
import { UNDO_CALLS } from '../../../services/undo/serve-undo.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { callService, checkFormat, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { alignedRows } from '../../../terminal/process/help-layout.ts';
import { backupToRestore, newestBackup, warnOfGaps, withBackups } from '../backup/backup-command.ts';
import { rehearse } from '../backup/rehearsal.ts';
import { BACKUP_FLAG } from './backup.ts';

const FLAGS = { 'backup-key-file': SOURCE_FLAGS['backup-key-file'], ...BACKUP_FLAG };

type Context = CommandContext<typeof FLAGS>;

export const backupRehearse = clientCommand({
  usage: '[<target>] [options] [-- <flags of synod init>]',
  description: `Restores a backup as a copy on loopback, in a directory below TMPDIR. Reads from every capability, says how long the restore
took, and removes the copy. Without a target it takes the cluster's newest backup. \`synod health\` shows the result.`,
  flags: FLAGS,
  places: ['file'],
  examples: [
    'synod backup rehearse',
    'TMPDIR=/mnt/scratch synod backup rehearse s3://backups/synod --backup-key-file backup.key',
    'synod backup rehearse /mnt/backups -- --without namespaces',
  ],
  run: (context) => withBackups(context.terminal, () => run(context)),
});

async function run(context: Context): Promise<number> {
  const { flags, terminal } = context;
  checkFormat(context);
  const words = context.words.slice(0, context.wordsBeforeDashes);
  const from = firstWord({ ...context, words }, 'at most one target', { min: 0 });
  const keyFile = flags['backup-key-file'];
  if (existsSync(keyFile) && statSync(keyFile).isFIFO())
    throw badArguments('the copy reads --backup-key-file again, so it cannot be a pipe. Give a file');
  const withTarget = { ...context, flags: { ...flags, from } };
  // A target may be rehearsed on a machine that knows no cluster.
  const asks = from === '' || context.isGiven('endpoints');
  const backups = asks ? await ClusterBackups.ask(withTarget) : new ClusterBackups(withTarget);
  const [address] = backups.addresses();
  if (address === undefined)
    throw badArguments(
      'the cluster takes no scheduled backups or is isolated, or this user lacks the role root. Give a target',
    );
  let { clusterId } = backups.isOwn(address)
    ? await callService(context, UNDO_CALLS, 'identify', { of: '' })
    : { clusterId: undefined };
  try {
    const repository = await backups.open(address);
    const manifest = await choose(context, repository, clusterId);
    const { id: backupId, bytes } = manifest;
    clusterId = manifest.clusterId;
    const { keyName } = (await repository.listLabels()).find(({ id }) => id === backupId) ?? {};
    const { tookMs, found } = await rehearse({
      manifest,
      flags: [
        ...[`--restore=${address}`, `--backup=${backupId}`, `--cluster-key=${backups.keyFileWith(keyName)}`],
        ...context.words.slice(words.length),
      ],
      floorBytes: backups.floorBytes,
      environment: backups.variables(address),
      interrupted: terminal.interrupted,
      progress: (doing) => terminal.progress(doing),
    }).catch((error: Error) => {
      throw error instanceof CommandFailure
        ? error
        : new BackupProblem(`backup ${backupId}: ${error.message}`);
    });
    terminal.progress('');
    if (await needsKeptVersions(repository, manifest))
      throw new BackupProblem(
        `backup ${backupId}: somebody has deleted or overwritten its files. It can be restored, but only while the bucket keeps their versions. \`synod backup verify\` names the files`,
      );
    await tellCluster(context, { clusterId, tookMs });
    return report(context, { backupId, bytes, tookMs, found }, [
      `Backup ${backupId} (${sizeText(bytes)}) was restored and healthy in ${durationText(tookMs / 1000)}. The copy is removed. It had:`,
      ...alignedRows(Object.entries(found)).map((line) => `  ${line}`),
    ]);
  } catch (error) {
    if (error instanceof BackupProblem && clusterId !== undefined && !terminal.interrupted.aborted)
      await tellCluster(context, { clusterId, problem: error.message });
    throw error;
  }
}

/** Several clusters may share a target, so the newest of this cluster comes first. */
async function choose(
  { flags, terminal }: Context,
  repository: BackupRepository,
  clusterId: string | undefined,
): Promise<BackupManifest> {
  const isWanted = (backup: BackupSummary) => backup.clusterId === clusterId;
  const own = flags.backup === '' && clusterId ? await newestBackup(repository, { isWanted }) : undefined;
  const manifest = await backupToRestore(repository, own?.id ?? flags.backup, terminal);
  warnOfGaps(terminal, manifest);
  return manifest;
}

/** Reads only the packs that have kept versions. A repeated upload leaves such a version too. */
async function needsKeptVersions(repository: BackupRepository, manifest: BackupManifest): Promise<boolean> {
  const sizes = await repository.packSizes();
  const packs = new Set(Object.keys(manifest.packs).filter((pack) => repository.keptPacks.has(pack)));
  if (packs.size > 0) await verifyBackup(repository, manifest.id, () => {}, { packs, sizes });
  return repository.keptFilesOf(manifest).length > 0;
}

async function tellCluster({ client, terminal }: Context, outcome: RehearsalOutcome): Promise<void> {
  await callOwn(client, BACKUP_CALLS, 'rehearsed', outcome).catch(({ message }: Error) =>
    terminal.error(`Warning: \`synod health\` will not show this rehearsal: ${message}\n`),
  );
}
