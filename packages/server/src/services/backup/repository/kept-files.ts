/**
 * Reads the files of a target, also those that somebody has deleted or overwritten, if the bucket has kept their versions (B10).
 * A file is written once, and its reader can tell whether the bytes are right. So any version that fits is the file.
 */
import type { BackupTarget, FileSpan, FileVersion, TargetFile } from '../targets/backup-target.ts';

/** A file with this ending, or a kept version of it, says that a pruning has removed the files of that backup in its folder. */
const REMOVED = '.removed';
/** The id with which the names in `backups/` and `logs/` begin. */
const ID = /^.*?Z-[\da-f]{12}/;

export interface FolderNames {
  readonly current: readonly string[];
  /** The files that are deleted, and have no note of a pruning. */
  readonly hidden: readonly string[];
  firstVersion(name: string): TargetFile | undefined;
}

export class KeptFiles {
  /** The paths for which a kept version has stood in. */
  readonly used = new Set<string>();
  /** Is called once, for the next of them. */
  onFirstUse: ((path: string) => void) | undefined;
  /** The bucket has versions, but does not show them to these credentials. */
  isBlind = false;
  private readonly target: BackupTarget;
  /** By folder and name, as listed last. Oldest first, because later ones are not Synod's. */
  private readonly folders = new Map<string, Promise<Map<string, FileVersion[]>>>();

  constructor(target: BackupTarget) {
    this.target = target;
  }

  async names(folder: string): Promise<FolderNames> {
    const current = new Map((await this.target.list(folder)).map((file) => [file.name, file]));
    const kept = await this.list(folder);
    const isPruned = (name: string): boolean =>
      [current, kept].some((names) => names.has(`${ID.exec(name)?.[0]}${REMOVED}`));
    const hidden = [...kept.keys()].filter((name) => !current.has(name) && !isPruned(name));
    const firstVersion = (name: string) => kept.get(name)?.[0] ?? current.get(name);
    return { current: [...current.keys()], hidden, firstVersion };
  }

  /** The kept versions in a folder, by name. */
  list(folder: string): Promise<Map<string, FileVersion[]>> {
    const listing = Promise.resolve(this.target.keptVersions?.(folder)).then((versions) => {
      this.isBlind ||= versions === undefined && this.target.hasVersions?.() === true;
      return Map.groupBy(versions?.toReversed() ?? [], ({ name }) => name);
    });
    this.folders.set(folder, listing);
    return listing;
  }

  /** The current version, unless it is missing or does not fit, and a kept version fits. */
  async read(path: string, fits: (bytes: Buffer) => boolean, span?: FileSpan): Promise<Buffer | undefined> {
    const [folder = '', name = ''] = path.split('/');
    const kept = (await (this.folders.get(folder) ?? this.list(folder))).get(name) ?? [];
    const current = await this.target.read(path, span);
    if (kept.length === 0 || (current && fits(current))) return current;
    for (const { version } of kept) {
      const bytes = await this.target.read(path, span, version);
      if (bytes === undefined || !fits(bytes)) continue;
      this.use(path);
      return bytes;
    }
    return current;
  }

  use(path: string): void {
    this.onFirstUse?.(path);
    this.onFirstUse = undefined;
    this.used.add(path);
  }

  /** Removes the files of one backup in one folder, and leaves a note that this was meant. */
  async remove(first: string, ...others: readonly string[]): Promise<void> {
    const { target } = this;
    // A target that refuses deletions gets no note.
    await target.remove(first);
    const note = target.hasVersions?.() ? `${ID.exec(first)?.[0]}${REMOVED}` : undefined;
    if (note !== undefined) await target.write(note, new Uint8Array());
    for (const path of others) await target.remove(path);
    // Its version is hidden last, so a lifecycle rule ends it after those of the files.
    if (note !== undefined && target.keepsWrites?.()) await target.remove(note);
  }
}
