/** Removes backups, and the packs that no backup needs. */

import { TargetRefusal } from '../backup-problem.ts';
import { isLogNeeded, keepLog, keptLogPath, keptLogs, unreadableLog } from './kept-logs.ts';
import { type BackupSummary, needsLaterRelease, summaryOf, timeMsOfId } from './manifest.ts';
import { PACK_NAME } from './pack-writer.ts';
import { type BackupRepository, DamagedFile, LaterBackup, LockedBackup, packPath } from './repository.ts';
import { RepositoryLock } from './repository-lock.ts';
import { type BackupRetention, expiredOf } from './retention.ts';

const REMOVE_BY_ID = 'To give such a backup up, run `synod backup prune --backup ID`';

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
  const isAlike = (other: BackupSummary) =>
    other.clusterId === clusterId && other.isScheduled === isScheduled;
  const { ids, doubt } = await chooseExpired(repository, retention, isAlike);
  const pruned = await prune(repository, ids);
  return { ...pruned, hindrance: pruned.hindrance ?? doubt };
}

/**
 * The backups that can go whatever the unreadable ones are (B12). `doubt` says why the rules may remove more.
 * A backup that lacks a pack or needs kept versions displaces no sound one.
 */
export async function chooseExpired(
  repository: BackupRepository,
  retention: BackupRetention,
  counts: (backup: BackupSummary) => boolean = () => true,
): Promise<{ ids: string[]; doubt: string | undefined }> {
  const labels = await repository.listLabels();
  const sizes = await repository.packSizes();
  const backups = new Map<string, BackupSummary>();
  const unreadable = new Map<string, DamagedFile>();
  for (const { id } of labels) {
    const manifest = await repository.tryManifest(id);
    if (manifest instanceof LaterBackup || repository.isAbandoned(id)) continue;
    if (manifest instanceof DamagedFile) unreadable.set(id, manifest);
    else if (counts(manifest)) {
      const broken = repository.brokenPacks(manifest, sizes).map(({ path }) => path);
      const gaps = [...manifest.gaps, ...broken, ...repository.keptFilesOf(manifest)];
      backups.set(id, { ...summaryOf(manifest), gaps });
    }
  }
  const ids = expiredOf([...backups.values()], retention);
  // An unreadable backup may be of any cluster. It matters if more backups would then expire.
  const matters = ([alike]: BackupSummary[]): boolean => {
    const guessed = labels.flatMap(({ id }) =>
      unreadable.has(id)
        ? { ...alike!, id, takenAtMs: timeMsOfId(id), gaps: [], withoutQuorum: [] }
        : (backups.get(id) ?? []),
    );
    return expiredOf(guessed, retention).length > ids.length;
  };
  const clusters = [...Map.groupBy(backups.values(), ({ clusterId }) => clusterId).values()];
  if (unreadable.size === 0 || (clusters.length > 0 && !clusters.some(matters)))
    return { ids, doubt: undefined };
  const causes = [...unreadable.values()].map(({ message }) => message);
  const more = causes.length > 1 ? `. \`synod backup list\` names ${causes.length - 1} more` : '';
  return {
    ids,
    doubt: `the rules cannot count a backup that cannot be read: ${causes[0]}${more}. ${REMOVE_BY_ID}`,
  };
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
  let firstLocked = Infinity;
  const backups = [];
  for (const { id, number } of await repository.listLabels()) {
    const manifest = await repository.tryManifest(id);
    if (manifest instanceof LockedBackup) {
      hasOtherKeys = true;
      // One without a number has the target's first key.
      if (!repository.isAbandoned(id)) firstLocked = Math.min(firstLocked, number < Infinity ? number : 0);
    } else if (manifest instanceof LaterBackup)
      return { freedBytes, hindrance: `${manifest.message} to prune this target` };
    else if (manifest instanceof DamagedFile)
      return {
        freedBytes,
        hindrance: `${manifest.message}, so nobody knows which packs it needs. ${REMOVE_BY_ID}`,
      };
    else {
      backups.push({ ...summaryOf(manifest), number });
      for (const pack of Object.keys(manifest.packs)) unused.delete(pack);
    }
  }
  let hindrance: string | undefined;
  // After the backups, because another pruner writes a log before it removes the backup.
  for await (const { id, log } of keptLogs(repository)) {
    // A log that follows a backup with another key usually has that key too.
    if (
      log === undefined &&
      firstLocked === Infinity &&
      backups.some((one) => one.isScheduled && one.id < id)
    )
      return {
        freedBytes,
        hindrance: `${unreadableLog(repository, id).message}, so nobody knows which packs it needs. Add its key to the key file, or delete it`,
      };
    if (log === undefined) hasOtherKeys = true;
    else if (needsLaterRelease(log) || firstLocked < log.number || isLogNeeded(log, backups))
      for (const pack of Object.keys(log.packs)) unused.delete(pack);
    else hindrance ??= await refusalOf(repository.files.remove(keptLogPath(id)));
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
