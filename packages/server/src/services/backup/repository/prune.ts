/** Removes backups, and the packs that no backup needs. */
import { type BackupSummary, summaryOf } from './manifest.ts';
import { PACK_NAME } from './pack-writer.ts';
import { type BackupRepository, DamagedFile, packPath } from './repository.ts';
import { RepositoryLock } from './repository-lock.ts';
import { type BackupRetention, expiredOf } from './retention.ts';

export interface Pruned {
  readonly removed: readonly string[];
  readonly freedBytes: number;
  /** Why no pack was removed. */
  readonly hindrance?: string;
}

export interface BackupListing {
  /** Oldest first. */
  readonly backups: BackupSummary[];
  readonly damaged: DamagedFile[];
}

export async function listBackups(repository: BackupRepository): Promise<BackupListing> {
  const listing: BackupListing = { backups: [], damaged: [] };
  for (const id of await repository.ids())
    try {
      listing.backups.push(summaryOf(await repository.manifest(id)));
    } catch (error) {
      if (!(error instanceof DamagedFile)) throw error;
      listing.damaged.push(error);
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

/** Also removes what a backup that was cut short has left. */
export async function prune(repository: BackupRepository, removed: readonly string[]): Promise<Pruned> {
  for (const id of removed) await repository.forget(id);
  const lock = await RepositoryLock.take(repository.target, 'prune');
  let freedBytes = 0;
  try {
    if (await lock.meets('create'))
      return {
        removed,
        freedBytes,
        hindrance: 'another backup is being taken, or was killed in the last ten minutes',
      };
    const unused = await repository.packSizes();
    for (const id of await repository.ids())
      for (const pack of Object.keys((await repository.manifest(id)).packs)) unused.delete(pack);
    for (const [pack, bytes] of unused) {
      if (!PACK_NAME.test(pack)) continue;
      lock.check();
      await repository.target.remove(packPath(pack));
      freedBytes += bytes;
    }
    return { removed, freedBytes };
  } catch (error) {
    if (!(error instanceof DamagedFile)) throw error;
    return { removed, freedBytes, hindrance: `${error.message}, so nobody knows which packs it needs` };
  } finally {
    await lock.release();
  }
}
