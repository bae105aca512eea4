/** `synod backup list|verify|prune`. They need no server. */

import { fromLaterRelease, releaseOf } from '@synod/coordination/state/later-release.ts';
import { sizeText } from '../../../base/values/sizes.ts';
import { needsLaterRelease } from '../../../services/backup/repository/manifest.ts';
import { warnIfBlind, warnOfNewerDeleted } from '../../../services/backup/repository/open-repository.ts';
import { chooseExpired, listBackups, type Pruned, prune } from '../../../services/backup/repository/prune.ts';
import { addressOf, LaterBackup, manifestPath } from '../../../services/backup/repository/repository.ts';
import {
  type BackupRetention,
  parseRetention,
  RETENTION_FORM,
} from '../../../services/backup/repository/retention.ts';
import { verifyBackup } from '../../../services/backup/repository/verify-backup.ts';
import type { BackupTarget } from '../../../services/backup/targets/backup-target.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { columns, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import type { Terminal } from '../../../terminal/process/terminal.ts';
import { KEY_FLAG, withRepository } from '../backup/backup-command.ts';

export const KEEP_FLAG = { keep: textFlag('which backups to keep, such as 7 or last=3,daily=7; empty: all') };
export const BACKUP_FLAG = { backup: textFlag('the id of a backup, or its beginning; empty: the newest') };

export const backupList = clientCommand({
  isOffline: true,
  usage: '<target> [options]',
  description: '',
  flags: KEY_FLAG,
  places: ['file'],
  examples: ['synod backup list /mnt/backups', 'synod backup list s3://backups/synod -w json'],
  run: (context) =>
    withRepository(context, {}, async (repository) => {
      const { damaged, locked, ...listed } = await listBackups(repository);
      const backups = listed.backups.map((backup) => ({
        ...backup,
        needsRelease: backup.clusterVersion === undefined ? undefined : releaseOf(backup.clusterVersion),
      }));
      const hidden = backups.map(({ id }) => id).filter((id) => repository.files.used.has(manifestPath(id)));
      const rows = backups.map((backup) => [
        backup.id,
        backup.clusterId,
        `${backup.revision}`,
        sizeText(backup.bytes),
        sizeText(backup.writtenBytes),
        [
          backup.isScheduled ? 'scheduled' : 'by hand',
          ...(backup.withoutQuorum.length > 0 ? ['without a quorum'] : []),
          ...(backup.gaps.length > 0 ? ['incomplete'] : []),
          ...(hidden.includes(backup.id) ? ['from a kept version'] : []),
        ].join(', '),
        backup.release ?? '-',
        backup.needsRelease === undefined ? '-' : `${backup.needsRelease} or later`,
      ]);
      const titles = ['ID', 'Cluster', 'Revision', 'Size', 'Written', 'Taken', 'Release', 'Needs'];
      report(
        context,
        { backups, damaged: damaged.map(({ path }) => path), locked, hidden },
        columns(context, titles, rows),
      );
      warnOfOtherKeys(context.terminal, 'Warning', locked);
      const doubt = repository.doubtfulNote();
      if (doubt !== undefined) context.terminal.error(`${doubt}.\n`);
      for (const { message } of damaged) context.terminal.error(`Error: ${message}\n`);
      return damaged.length === 0 ? EXIT_OK : EXIT_FAILED;
    }),
});

export const backupVerify = clientCommand({
  isOffline: true,
  usage: '<target> [options]',
  description: 'Reads everything that a restore would read, and names each file that is missing or damaged.',
  flags: { ...KEY_FLAG, ...BACKUP_FLAG, all: booleanFlag('check every backup in the target') },
  places: ['file'],
  examples: ['synod backup verify /mnt/backups', 'synod backup verify /mnt/backups --all'],
  run(context) {
    const { flags, terminal } = context;
    if (flags.all && flags.backup !== '') throw badArguments('give --all or --backup, not both');
    return withRepository(context, {}, async (repository, progress) => {
      const chosen = await repository.find(flags.backup);
      warnIfBlind(repository, terminal);
      const backups: VerifiedBackup[] = [];
      const listed = flags.all ? await listBackups(repository) : undefined;
      const locked = listed?.locked ?? [];
      const lacksKey = locked.some((id) => !repository.isAbandoned(id));
      warnOfOtherKeys(terminal, lacksKey ? 'Error' : 'Warning', locked);
      const later = listed?.backups.filter(needsLaterRelease) ?? [];
      for (const { id, clusterVersion } of later)
        terminal.error(
          `Error: the backup ${id} ${fromLaterRelease({ clusterVersion: clusterVersion! })} to verify it.\n`,
        );
      for (const id of flags.all ? await repository.ids() : [chosen]) {
        if (locked.includes(id) || later.some((one) => one.id === id)) continue;
        const found = await verifyBackup(repository, id, (share) => progress(share, id));
        const needsKept = found.length === 0 && repository.files.used.size > 0;
        const keptFiles = needsKept ? repository.keptFilesOf(await repository.manifest(id)) : [];
        backups.push({
          id,
          damaged: found.map(({ path, finding }) => ({ path, message: finding })),
          keptFiles,
        });
      }
      report(
        context,
        { backups, locked },
        backups.flatMap((backup) => verdictLines(repository.target, backup)),
      );
      if (flags.backup === '') warnOfNewerDeleted(repository, chosen, terminal);
      if (backups.some(({ damaged }) => damaged.length > 0))
        terminal.error(
          'Error: delete the damaged files, and take a new backup. It writes their data again. To restore an older backup, find a sound one with --all.\n',
        );
      else if (backups.some(({ keptFiles }) => keptFiles.length > 0))
        terminal.error(
          'Error: find out who has deleted or overwritten these files. Then take a new backup. It writes their data again.\n',
        );
      else if (later.length === 0 && !lacksKey) return EXIT_OK;
      return EXIT_FAILED;
    });
  },
});

export const backupPrune = clientCommand({
  isOffline: true,
  usage: '<target> [options]',
  description:
    'Removes backups, and frees the space that no other backup needs. --keep counts for each cluster alone.',
  flags: { ...KEY_FLAG, ...KEEP_FLAG, backup: textFlag('remove the backup with this id') },
  places: ['file'],
  examples: ['synod backup prune /mnt/backups --keep last=3,monthly=12'],
  run(context) {
    const { keep, backup } = context.flags;
    const retention = retentionOf(keep);
    if (keep !== '' && backup !== '') throw badArguments('give --keep or --backup, not both');
    return withRepository(context, {}, async (repository) => {
      const named = backup === '' ? [] : [await repository.find(backup)];
      for (const id of named) {
        const manifest = await repository.tryManifest(id);
        if (manifest instanceof LaterBackup) throw manifest;
      }
      const { ids, doubt } = retention
        ? await chooseExpired(repository, retention)
        : { ids: named, doubt: undefined };
      const pruned = await prune(repository, ids);
      const hint = keep === '' && backup === '' ? ['No backup is removed without --keep or --backup'] : [];
      report(context, pruned, [...prunedLines(pruned), ...hint]);
      if (doubt !== undefined) context.terminal.error(`Error: ${doubt}.\n`);
      return pruned.removed.length === ids.length && doubt === undefined ? EXIT_OK : EXIT_FAILED;
    });
  },
});

interface VerifiedBackup {
  readonly id: string;
  readonly damaged: readonly { readonly path: string; readonly message: string }[];
  readonly keptFiles: readonly string[];
}

function verdictLines(target: BackupTarget, { id, damaged, keptFiles }: VerifiedBackup): string[] {
  if (damaged.length > 0)
    return [`Backup ${id} cannot be restored:`, ...damaged.map(({ message }) => `  ${message}`)];
  if (keptFiles.length === 0) return [`Backup ${id} is sound`];
  return [
    `Backup ${id} can be restored, but only while the bucket keeps earlier versions of:`,
    ...keptFiles.map((path) => `  ${addressOf(target, path)}`),
  ];
}

function warnOfOtherKeys(terminal: Terminal, level: 'Warning' | 'Error', ids: readonly string[]): void {
  for (const id of ids)
    terminal.error(
      `${level}: the backup ${id} is left out, because the key file lacks its key. Add the line of that key, or remove the backup with \`synod backup prune --backup\`.\n`,
    );
}

export function retentionOf(text: string): BackupRetention | undefined {
  const retention = parseRetention(text);
  if (retention === undefined && text !== '')
    throw badArguments(`--keep must be ${RETENTION_FORM} (it is ${JSON.stringify(text)})`);
  return retention;
}

export function prunedLines({ removed, freedBytes, hindrance }: Pruned): string[] {
  return [
    ...removed.map((id) => `Removed backup ${id}`),
    hindrance === undefined
      ? `Freed ${sizeText(freedBytes)}`
      : `Freed ${freedBytes === 0 ? 'no space' : `only ${sizeText(freedBytes)}`}: ${hindrance}`,
  ];
}
