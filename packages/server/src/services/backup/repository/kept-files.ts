/**
 * Reads the files of a target, also those that somebody has deleted or overwritten, if the bucket has kept their versions (B10).
 * A file is written once, and its reader can tell whether the bytes are right. So any version that fits is the file.
 */
import { isDeepStrictEqual } from 'node:util';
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

interface FolderListing {
  readonly current: ReadonlyMap<string, TargetFile>;
  /** Oldest first, because later versions are not Synod's. */
  readonly kept: ReadonlyMap<string, readonly FileVersion[]>;
}

export class KeptFiles {
  /** The paths for which a kept version has stood in. */
  readonly used = new Set<string>();
  /** Gets the first of those paths. */
  onFirstUse: ((path: string) => void) | undefined;
  private readonly target: BackupTarget;
  /** Both by folder, as listed last. */
  private readonly current = new Map<string, readonly TargetFile[]>();
  private readonly kept = new Map<string, Promise<FolderListing['kept']>>();
  private listsVersions = true;

  constructor(target: BackupTarget) {
    this.target = target;
  }

  /** The bucket has versions, but does not show them to these credentials. */
  get isBlind(): boolean {
    return !this.listsVersions && this.target.hasVersions?.() === true;
  }

  async names(folder: string): Promise<FolderNames> {
    const { current, kept } = await this.list(folder);
    const isPruned = (name: string): boolean =>
      [current, kept].some((names) => names.has(`${ID.exec(name)?.[0]}${REMOVED}`));
    const hidden = [...kept.keys()].filter((name) => !current.has(name) && !isPruned(name));
    const firstVersion = (name: string) => kept.get(name)?.[0] ?? current.get(name);
    return { current: [...current.keys()], hidden, firstVersion };
  }

  /** A bucket may keep far more versions than it has files. They are listed again only if a file has gone or changed. */
  async list(folder: string): Promise<FolderListing> {
    const files = await this.target.list(folder);
    const current = new Map(files.map((file) => [file.name, file]));
    const isUnchanged = (file: TargetFile) => isDeepStrictEqual(file, current.get(file.name));
    if (!this.current.get(folder)?.every(isUnchanged)) this.kept.delete(folder);
    this.current.set(folder, files);
    return { current, kept: await this.keptIn(folder) };
  }

  /** The current version, unless it is missing or does not fit, and a kept version fits. */
  async read(path: string, fits: (bytes: Buffer) => boolean, span?: FileSpan): Promise<Buffer | undefined> {
    const [folder = '', name = ''] = path.split('/');
    const kept = (await this.keptIn(folder)).get(name) ?? [];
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
    if (this.used.size === 0) this.onFirstUse?.(path);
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

  private keptIn(folder: string): Promise<FolderListing['kept']> {
    const listing =
      this.kept.get(folder) ??
      Promise.resolve(this.target.keptVersions?.(folder)).then((versions) => {
        this.listsVersions &&= versions !== undefined;
        return Map.groupBy(versions?.toReversed() ?? [], ({ name }) => name);
      });
    this.kept.set(folder, listing);
    return listing;
  }
}
