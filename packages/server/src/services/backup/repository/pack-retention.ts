/** Extends the Object Lock of a new backup's packs, because the bucket counts its period from each upload (B11). */
import { BackupProblem, TargetRefusal } from '../backup-problem.ts';
import { EXTENSIONS_AT_ONCE, RETENTION_LEAD_MS, RETENTION_SPARE_MS_MAX } from './limits.ts';
import type { BackupManifest } from './manifest.ts';
import { type BackupRepository, packPath } from './repository.ts';

export interface RetentionOrder {
  readonly repository: BackupRepository;
  /** Gets a fault that leaves the backup whole. */
  readonly warn?: (text: string, fault: { readonly isCertain: boolean }) => void;
  readonly interrupted: AbortSignal;
}

interface NewBackup {
  readonly packs: readonly string[];
  /** The backup whose packs it shares. */
  readonly last: BackupManifest | undefined;
  /** A file that was just written, and so has the bucket's default retention. */
  readonly freshPath: string;
}

/** Resolves to the time until which all packs are locked. Undefined: the bucket locks nothing, or the order was warned. */
export async function retainPacks(
  { repository: { target }, interrupted, warn }: RetentionOrder,
  { packs, last, freshPath }: NewBackup,
): Promise<number | undefined> {
  let isLocked = false;
  try {
    const usual = await target.retentionOf?.(freshPath);
    if (usual === undefined) return undefined;
    isLocked = true;
    const neededMs = usual.untilMs + RETENTION_LEAD_MS;
    // With time to spare, the next backups need to extend only their own packs.
    const spareMs = Math.min(Math.max(0, usual.untilMs - Date.now()) / 4, RETENTION_SPARE_MS_MAX);
    const { lockedUntilMs = 0, packs: locked = {} } = last ?? {};
    const lasts = lockedUntilMs >= neededMs;
    const untilMs = Math.min(lasts ? lockedUntilMs : Infinity, Math.ceil((neededMs + spareMs) / 1000) * 1000);
    const due = packs.filter((pack) => !(lasts && pack in locked));
    for (let at = 0; at < due.length; at += EXTENSIONS_AT_ONCE) {
      interrupted.throwIfAborted();
      const some = due.slice(at, at + EXTENSIONS_AT_ONCE);
      await Promise.all(some.map((pack) => target.retain?.(packPath(pack), { ...usual, untilMs })));
    }
    return untilMs;
  } catch (error) {
    if (!(error instanceof BackupProblem)) throw error;
    const remedy =
      error instanceof TargetRefusal
        ? '. The credentials need s3:GetObjectRetention and s3:PutObjectRetention'
        : '';
    const harm = 'older files of the backup lose their lock before the backup does';
    warn?.(`${isLocked ? 'The' : 'If the bucket has Object Lock, the'} ${harm}: ${error.message}${remedy}`, {
      isCertain: isLocked,
    });
    return undefined;
  }
}
