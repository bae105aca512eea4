/** Removes backups, and the packs that no backup needs. */

import { TargetRefusal } from '../backup-problem.ts';
import { isLogNeeded, keepLog, keptLogPath, keptLogs } from './kept-logs.ts';
import { type BackupSummary, needsLaterRelease, summaryOf } from './manifest.ts';
import { PACK_NAME } from './pack-writer.ts';
import { type BackupRepository, DamagedFile, LaterBackup, LockedBackup, packPath } from './repository.ts';
import { RepositoryLock } from './repository-lock.ts';
import { type BackupRetention, expiredOf } from './retention.ts';

export interface Pruned {
  readonly removed: readonly string[];
  readonly freedBytes: number;
  /** Why some backups or packs stay. */
  readonly hindrance?: string | undefined;
}

export interface BackupListing {
  /** Oldest first. Those of later releases are among them. */
  readonly backups: BackupSummary[];
  readonly damaged: DamagedFile[];
  /** The ids of the backups that have another key. */
  readonly locked: string[];
}

export async function listBackups(repository: BackupRepository): Promise<BackupListing> {
  const listing: BackupListing = { backups: [], damaged: [], locked: [] };
  for (const id of await repository.ids()) {
    const manifest = await repository.tryManifest(id);
    if (manifest instanceof LockedBackup) listing.locked.push(id);
    else if (manifest instanceof LaterBackup) listing.backups.push(manifest.summary);
    else if (manifest instanceof DamagedFile) listing.damaged.push(manifest);
    else listing.backups.push(summaryOf(manifest));
  }
  return listing;
}

/** After a new backup: applies the retention to the backups of its cluster that were taken in the same way. */
export async function pruneAfter(
  repository: BackupRepository,
  { clusterId, isScheduled }: BackupSummary,
  retention: BackupRetention | undefined,
): Promise<Pruned> {
  if (retention === undefined) return await prune(repository, []);
  const { backups } = await listBackups(repository);
  const alike = backups.filter((other) => other.clusterId === clusterId && other.isScheduled === isScheduled);
  return await prune(repository, expiredOf(alike, retention));
}

/** Also removes what a backup that was cut short has left. @param ids oldest first */
export async function prune(repository: BackupRepository, ids: readonly string[]): Promise<Pruned> {
  const removed: string[] = [];
  let refusal: string | undefined;
  const labels = ids.length === 0 ? [] : await repository.listLabels();
  const oldestKept = labels.find(({ id }) => !ids.includes(id))?.number ?? Infinity;
  for (const id of ids) {
    const number = labels.find((label) => label.id === id)?.number ?? 0;
    if (number > oldestKept) refusal = await refusalOf(keepLog(repository, id, number));
    refusal ??= await refusalOf(repository.forget(id));
    // The target retains the younger backups too.
    if (refusal !== undefined) break;
    removed.push(id);
  }
  if (refusal !== undefined && removed.length === 0) return { removed, freedBytes: 0, hindrance: refusal };
  const lock = await RepositoryLock.take(repository.target, 'prune');
  const { freedBytes, hindrance } = await removeUnusedPacks(repository, lock).finally(() => lock.release());
  return { removed, freedBytes, hindrance: refusal ?? hindrance };
}

async function removeUnusedPacks(
  repository: BackupRepository,
  lock: RepositoryLock,
): Promise<Omit<Pruned, 'removed'>> {
  let freedBytes = 0;
  if (await lock.meets('create'))
    return { freedBytes, hindrance: 'another backup is being taken, or was killed in the last ten minutes' };
  const unused = await repository.packSizes();
  let hasOtherKeys = false;
  const backups = [];
  for (const { id, number } of await repository.listLabels()) {
    const manifest = await repository.tryManifest(id);
    if (manifest instanceof LockedBackup) hasOtherKeys = true;
    else if (manifest instanceof LaterBackup)
      return { freedBytes, hindrance: `${manifest.message} to prune this target` };
    else if (manifest instanceof DamagedFile)
      return { freedBytes, hindrance: `${manifest.message}, so nobody knows which packs it needs` };
    else {
      backups.push({ ...summaryOf(manifest), number });
      for (const pack of Object.keys(manifest.packs)) unused.delete(pack);
    }
  }
  let hindrance: string | undefined;
  // After the backups, because another pruner writes a log before it removes the backup.
  for await (const log of keptLogs(repository)) {
    if (log === undefined) hasOtherKeys = true;
    else if (needsLaterRelease(log) || isLogNeeded(log, backups))
      for (const pack of Object.keys(log.packs)) unused.delete(pack);
    else hindrance ??= await refusalOf(repository.target.remove(keptLogPath(log.id)));
  }
  for (const [pack, bytes] of unused) {
    const isOurs = !hasOtherKeys || repository.seals.some(({ keyName }) => pack.startsWith(keyName));
    if (!PACK_NAME.test(pack) || !isOurs) continue;
    lock.check();
    const refusal = await refusalOf(repository.target.remove(packPath(pack)));
    if (refusal === undefined) freedBytes += bytes;
    hindrance ??= refusal;
  }
  return { freedBytes, hindrance };
}

async function refusalOf(removal: Promise<void>): Promise<string | undefined> {
  try {
    await removal;
    return undefined;
  } catch (error) {
    if (!(error instanceof TargetRefusal)) throw error;
    return `the target does not allow deleting: ${error.message}`;
  }
}
