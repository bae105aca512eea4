/** Reads everything that a restore would read, and names each file that is not as it was written. */
import { type BackupRepository, DamagedFile, LaterBackup, LockedBackup, packPath } from './repository.ts';

/** Resolves to one finding for each damaged file. `only` names the packs to read, and saves the listing of all packs. */
export async function verifyBackup(
  repository: BackupRepository,
  id: string,
  progress: (share: number) => void,
  only?: { readonly packs: ReadonlySet<string>; readonly sizes: ReadonlyMap<string, number> },
): Promise<DamagedFile[]> {
  const damaged = new Map<string, DamagedFile>();
  const note = (error: unknown): undefined => {
    if (!(error instanceof DamagedFile) || error instanceof LockedBackup || error instanceof LaterBackup)
      throw error;
    if (!damaged.has(error.path)) damaged.set(error.path, error);
  };
  const manifest = await repository.manifest(id).catch(note);
  if (manifest === undefined) return [...damaged.values()];
  repository.brokenPacks(manifest, only?.sizes ?? (await repository.packSizes())).forEach(note);
  let bytes = 0;
  for (const page of manifest.parts.flatMap(({ recipe }) => recipe)) {
    const chunks = (await repository.page(page).catch(note)) ?? [];
    for (const [pack, ofPack] of Map.groupBy(chunks, ([, pack]) => pack))
      try {
        if (damaged.has(packPath(pack)) || only?.packs.has(pack) === false) continue;
        for await (const { length } of repository.contents(ofPack)) {
          bytes += length;
          progress(bytes / manifest.bytes);
        }
      } catch (error) {
        note(error);
      }
  }
  return [...damaged.values()];
}
