/** `synod backup rehearse`: proves that a backup can be restored, and tells the cluster. */

import { callOwn } from '@synod/client/own-calls.ts';
import { durationText } from '@synod/dashboard/text/quantities.ts';
import { sizeText } from '../../../base/values/sizes.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import type { BackupManifest } from '../../../services/backup/repository/manifest.ts';
import type { RestoreRehearsal } from '../../../services/backup/taking/backup-history.ts';
import { BACKUP_CALLS } from '../../../services/backup/taking/declared-calls.ts';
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
  const { terminal } = context;
  checkFormat(context);
  const words = context.words.slice(0, context.wordsBeforeDashes);
  const { backups, address, manifest } = await choose(
    context,
    firstWord({ ...context, words }, 'at most one target', { min: 0 }),
  );
  const { id: backupId, bytes } = manifest;
  warnOfGaps(terminal, manifest);
  const ofBackup = [
    `--restore=${address}`,
    `--backup=${backupId}`,
    `--cluster-key=${backups.keyFiles()[0] ?? ''}`,
  ];
  const { tookMs, found } = await rehearse({
    manifest,
    flags: [...ofBackup, ...context.words.slice(words.length)],
    floorBytes: backups.floorBytes,
    environment: backups.variables(address),
    interrupted: terminal.interrupted,
    progress: (doing) => terminal.progress(doing),
  }).catch(async (error: Error) => {
    if (error instanceof CommandFailure) throw error;
    if (!terminal.interrupted.aborted) await tellCluster(context, manifest, { problem: error.message });
    throw new BackupProblem(`the rehearsal of backup ${backupId} failed: ${error.message}`);
  });
  terminal.progress('');
  await tellCluster(context, manifest, { tookMs });
  return report(context, { backupId, bytes, tookMs, found }, [
    `Backup ${backupId} (${sizeText(bytes)}) was restored and healthy in ${durationText(tookMs / 1000)}. The copy is removed. It had:`,
    ...alignedRows(Object.entries(found)).map((line) => `  ${line}`),
  ]);
}

/** @param from the target, or empty */
async function choose(context: Context, from: string) {
  const { flags, terminal } = context;
  const withTarget = { ...context, flags: { ...flags, from } };
  // A target may be rehearsed on a machine that knows no cluster.
  const asks = from === '' || context.isGiven('endpoints');
  const backups = asks ? await ClusterBackups.ask(withTarget) : new ClusterBackups(withTarget);
  let id = flags.backup;
  const own = from === '' ? await callService(context, UNDO_CALLS, 'identify', { of: '' }) : undefined;
  const [address] = backups.addresses();
  if (address === undefined)
    throw badArguments(
      'the cluster has no scheduled backups, or this user lacks the role root. Give a target',
    );
  const repository = await backups.open(address);
  // Several clusters may share a target.
  if (id === '' && own !== undefined)
    id =
      (await newestBackup(repository, { isWanted: ({ clusterId }) => clusterId === own.clusterId }))?.id ??
      '';
  return { backups, address, manifest: await backupToRestore(repository, id, terminal) };
}

async function tellCluster(
  { client, terminal }: Context,
  { id: backupId, clusterId }: BackupManifest,
  outcome: Pick<RestoreRehearsal, 'tookMs' | 'problem'>,
): Promise<void> {
  await callOwn(client, BACKUP_CALLS, 'rehearsed', { backupId, clusterId, ...outcome }).catch(
    ({ message }: Error) =>
      terminal.error(`Warning: \`synod health\` will not show this rehearsal: ${message}\n`),
  );
}
