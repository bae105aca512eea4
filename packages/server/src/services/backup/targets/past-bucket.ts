/** A bucket with versions as it was at an earlier moment. Nothing that was written or deleted since shows. */
import { BackupProblem, NO_VERSION_LISTING } from '../backup-problem.ts';
import type { BackupTarget, FileSpan, FileVersion } from './backup-target.ts';
import type { BucketVersion, S3Target } from './s3-target.ts';

export class PastBucket implements BackupTarget {
  readonly address: string;
  private readonly bucket: S3Target;
  private readonly atMs: number;
  /** By the beginning of their paths. The past does not change. */
  private readonly listings = new Map<string, Promise<Map<string, BucketVersion[]>>>();

  constructor(bucket: S3Target, atMs: number) {
    this.address = bucket.address;
    this.bucket = bucket;
    this.atMs = atMs;
  }

  async list(folder: string): Promise<FileVersion[]> {
    const files = await this.versionsOf(`${folder}/`);
    return [...files.values()].flatMap(([current]) => (current!.isMarker ? [] : current!));
  }

  async keptVersions(folder: string): Promise<FileVersion[]> {
    const files = await this.versionsOf(`${folder}/`);
    return [...files.values()].flatMap(([, ...kept]) => kept.filter(({ isMarker }) => !isMarker));
  }

  async read(path: string, span?: FileSpan, version?: string): Promise<Buffer | undefined> {
    const start = path.replace(/\/.*/, '/');
    const [current] = (await this.versionsOf(start)).get(path.slice(start.length)) ?? [];
    if (version === undefined && current?.isMarker !== false) return undefined;
    return await this.bucket.read(path, span, version ?? current?.version);
  }

  async write(): Promise<void> {
    throw new BackupProblem(`${this.address} is a view of the past, and cannot be changed. Leave ?at= out`);
  }

  remove(): Promise<void> {
    return this.write();
  }

  /** By the rest of the path, newest first. */
  private versionsOf(start: string): Promise<Map<string, BucketVersion[]>> {
    const listing =
      this.listings.get(start) ??
      this.bucket.listVersions(start).then((all) => {
        if (all === undefined) throw new BackupProblem(`${this.address} ${NO_VERSION_LISTING}`);
        const past = all.filter(({ modifiedMs }) => modifiedMs <= this.atMs);
        return Map.groupBy(past, ({ name }) => name);
      });
    this.listings.set(start, listing);
    return listing;
  }
}
