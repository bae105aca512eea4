/** Finds out, at a bounded cost, whether the backups in a target can still be restored. It runs after each scheduled backup. */
import { counted } from '@synod/dashboard/text/quantities.ts';
import { BackupProblem } from '../backup-problem.ts';
import { CHECKED_BACKUPS_MAX, REREAD_BYTES_MIN, REREAD_OVERWRITTEN_MAX } from './limits.ts';
import { type BackupRepository, DamagedFile, LaterBackup, LockedBackup, packPath } from './repository.ts';
import { verifyBackup } from './verify-backup.ts';

/** What a check has found, and what the next check goes on from. */
export interface TargetCheck {
  /** The newest backup of which every chunk has been read back. */
  readonly verifiedId?: string | undefined;
  /** The last of the older packs that was read again. */
  readonly cursor?: string | undefined;
  /** Paths. A new backup takes nothing from these files. */
  readonly damaged: readonly string[];
  /** How many backups cannot be restored, and why the newest of them cannot. */
  readonly unrestorable?: { readonly count: number; readonly cause: string } | undefined;
}

/** A pack, and the backup whose recipes say where its chunks are. */
interface PackTurn {
  readonly pack: string;
  readonly id: string;
  readonly bytes: number;
}

/** Reads the packs that a backup has beyond the last verified backup, and this share of the other packs, in turn. */
export async function checkTarget(
  repository: BackupRepository,
  { id, share, last }: { readonly id: string; readonly share: number; readonly last: TargetCheck },
): Promise<TargetCheck> {
  const others = (await repository.ids()).filter((one) => one !== id).slice(-CHECKED_BACKUPS_MAX);
  const verified = new Set(last.verifiedId === undefined ? [] : await packsOf(repository, last.verifiedId));
  const added = new Set((await packsOf(repository, id)).filter((pack) => !verified.has(pack)));
  const turns = nextTurns(await turnsOf(repository, others), last.cursor ?? '', share);
  const sizes = await repository.packSizes();
  const overwritten = [...repository.keptPacks.keys()].filter((pack) => sizes.has(pack));
  const suspects = new Set([...last.damaged, ...overwritten.slice(0, REREAD_OVERWRITTEN_MAX).map(packPath)]);
  const harms = new Map<string, DamagedFile[]>();
  // Oldest first, so that damage is followed into the later backups that use the same pack.
  for (const one of [...others, id]) {
    const due = one === id ? added : new Set(turns.flatMap((turn) => (turn.id === one ? turn.pack : [])));
    const found = await harmsOf(
      repository,
      one,
      sizes,
      (pack) => due.has(pack) || suspects.has(packPath(pack)),
    );
    for (const { path } of found) suspects.add(path);
    if (found.length > 0) harms.set(one, found);
  }
  // Somebody may have pruned a backup meanwhile.
  const kept = new Set(await repository.ids());
  if (!kept.has(id))
    throw new BackupProblem(`${id} has vanished from ${repository.target.address}. Check the mount`);
  const lasting = [...harms].flatMap(([one, found]) => (kept.has(one) ? [found] : []));
  const cause = lasting.at(-1)?.[0]?.finding;
  const paths = new Set(lasting.flat().map(({ path }) => path));
  return {
    verifiedId: harms.has(id) ? last.verifiedId : id,
    cursor: turns.at(-1)?.pack,
    damaged: [...sizes.keys()].map(packPath).filter((path) => paths.has(path)),
    unrestorable: cause === undefined ? undefined : { count: lasting.length, cause },
  };
}

/** What to tell the operator if this process has met backups that need kept versions. */
export async function keptVersionsWarning(repository: BackupRepository): Promise<string | undefined> {
  if (repository.files.used.size === 0) return undefined;
  const hit: string[] = [];
  for (const id of (await repository.ids()).slice(-CHECKED_BACKUPS_MAX)) {
    const manifest = await repository.tryManifest(id);
    if (!(manifest instanceof DamagedFile) && repository.keptFilesOf(manifest).length > 0) hit.push(id);
  }
  if (hit.length === 0) return undefined;
  return `Somebody has deleted or overwritten files of ${counted(hit.length, 'backup')} in ${repository.target.address}, up to ${hit.at(-1)}. They can be restored only while the bucket keeps the earlier versions. Find out who did it, and replace the credentials. This warning lasts while the target has those backups: \`synod backup prune --backup ID\` removes one`;
}

/** @param turns sorted by pack, so that the cursor outlasts the removal of its pack */
export function nextTurns(turns: readonly PackTurn[], cursor: string, share: number): PackTurn[] {
  const start = turns.findLastIndex(({ pack }) => pack <= cursor) + 1;
  let bytesLeft = Math.max(REREAD_BYTES_MIN, share * turns.reduce((sum, { bytes }) => sum + bytes, 0));
  const next: PackTurn[] = [];
  for (const turn of [...turns.slice(start), ...turns.slice(0, start)]) {
    if (bytesLeft <= 0) break;
    bytesLeft -= turn.bytes;
    next.push(turn);
  }
  return next;
}

/** Each pack is read through the oldest backup that uses it, because later backups use no other chunks of it. */
async function turnsOf(repository: BackupRepository, ids: readonly string[]): Promise<PackTurn[]> {
  const turns = new Map<string, PackTurn>();
  for (const id of ids) {
    const manifest = await repository.tryManifest(id);
    if (manifest instanceof DamagedFile) continue;
    for (const [pack, { bytes }] of Object.entries(manifest.packs))
      if (!turns.has(pack)) turns.set(pack, { pack, id, bytes });
  }
  return [...turns.values()].sort((one, other) => (one.pack < other.pack ? -1 : 1));
}

async function packsOf(repository: BackupRepository, id: string): Promise<string[]> {
  const manifest = await repository.tryManifest(id);
  return manifest instanceof DamagedFile ? [] : Object.keys(manifest.packs);
}

async function harmsOf(
  repository: BackupRepository,
  id: string,
  sizes: ReadonlyMap<string, number>,
  isDue: (pack: string) => boolean,
): Promise<DamagedFile[]> {
  const manifest = await repository.tryManifest(id);
  if (manifest instanceof LockedBackup || manifest instanceof LaterBackup) return [];
  if (manifest instanceof DamagedFile) return [manifest];
  const due = new Set(Object.keys(manifest.packs).filter(isDue));
  return due.size === 0
    ? repository.brokenPacks(manifest, sizes)
    : await verifyBackup(repository, id, () => {}, { packs: due, sizes });
}
