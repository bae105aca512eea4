/** Buckets: their settings, quotas and snapshots, and the moments of their past. */
import type { BucketSettings } from '../model/file-changes.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import type { BucketFacts, BucketSnapshot, PastMoment } from '../model/file-values.ts';
import {
  BUCKET_BYTES_MAX,
  BUCKETS_MAX,
  FILE_BYTES_MAX,
  SNAPSHOTS_MAX,
  TRASH_DEFAULT_MS,
} from '../model/limits.ts';
import { patched } from './file-attributes.ts';
import {
  type BucketEdit,
  type BucketRow,
  type ChangeStamp,
  type FileTables,
  nextSerial,
} from './file-tables.ts';
import type { NameTree } from './name-tree.ts';
import { numberKey } from './row-keys.ts';

const BUCKET_NAME = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
/** A name must also work as a host name. */
const NO_HOST_NAME = /\.\.|\.-|-\.|^\d+\.\d+\.\d+\.\d+$/;
/** It begins with a letter, so that it cannot be taken for a revision or a time. */
const SNAPSHOT_NAME = /^[A-Za-z][A-Za-z0-9.-]{0,63}$/;

export class FileBuckets {
  private readonly tables: FileTables;
  private readonly tree: NameTree;
  private readonly isRevised: () => boolean;

  constructor(tables: FileTables, tree: NameTree, isRevised: () => boolean) {
    this.tables = tables;
    this.tree = tree;
    this.isRevised = isRevised;
  }

  /** The index of the last entry that the store applied. */
  get revision(): number {
    return this.tables.counters.get('revision') ?? 0;
  }

  all(): BucketRow[] {
    return Array.from(this.tables.buckets.scan(), ([, bucket]) => bucket);
  }

  named(name: string): BucketRow {
    const bucket = BUCKET_NAME.test(name) ? this.tables.buckets.get(name) : undefined;
    if (bucket === undefined) throw new FileRefusal('noSuchBucket', name);
    return bucket;
  }

  edit({ revision, nowMs }: ChangeStamp, place: { readonly bucket: string }): BucketEdit {
    return { revision, nowMs, bucket: this.named(place.bucket) };
  }

  facts(bucket: BucketRow): BucketFacts {
    const { id, name, createdMs, versioning, quotaBytes, trashMs, attributes } = bucket;
    const { files, bytes } = this.tree.sums(this.tree.folder(bucket, ''));
    const keptBytes = this.tables.keptBytes.get(numberKey(id)) ?? 0;
    return { name, createdMs, versioning, quotaBytes, trashMs, attributes, files, bytes, keptBytes };
  }

  create({ nowMs }: ChangeStamp, settings: BucketSettings): void {
    const name = settings.bucket;
    if (!BUCKET_NAME.test(name) || NO_HOST_NAME.test(name)) throw new FileRefusal('badBucketName', name);
    if (this.tables.buckets.get(name) !== undefined) throw new FileRefusal('bucketExists', name);
    if (this.all().length >= BUCKETS_MAX)
      throw new FileRefusal('tooLarge', `more than ${BUCKETS_MAX} buckets`);
    const { versioning = 'off', quotaBytes = 0, trashMs = TRASH_DEFAULT_MS } = settings;
    const attributes = patched({}, settings.patch);
    const id = nextSerial(this.tables);
    this.tables.buckets.put(name, {
      id,
      name,
      createdMs: nowMs,
      versioning,
      quotaBytes,
      trashMs,
      horizon: 0,
      attributes,
    });
  }

  configure(settings: BucketSettings): void {
    const bucket = this.named(settings.bucket);
    const {
      versioning = bucket.versioning,
      quotaBytes = bucket.quotaBytes,
      trashMs = bucket.trashMs,
    } = settings;
    const attributes = patched(bucket.attributes, settings.patch);
    this.tables.buckets.put(bucket.name, { ...bucket, versioning, quotaBytes, trashMs, attributes });
  }

  /** The sweep removes what is left of it. */
  delete(bucket: BucketRow): void {
    const { buckets, deletedBuckets, versions, snapshots } = this.tables;
    const id = numberKey(bucket.id);
    if (this.tree.folder(bucket, '') ?? versions.first(id) ?? snapshots.first(id))
      throw new FileRefusal('bucketNotEmpty', bucket.name);
    buckets.remove(bucket.name);
    deletedBuckets.put(id, bucket);
  }

  /** A bucket above its quota still takes changes that do not grow it. */
  checkQuota(bucket: BucketRow, growthBytes: number): void {
    if (growthBytes <= 0) return;
    const { bytes, keptBytes } = this.facts(bucket);
    const totalBytes = bytes + keptBytes + growthBytes;
    if (bucket.quotaBytes > 0 && totalBytes > bucket.quotaBytes)
      throw new FileRefusal('quotaExceeded', bucket.name);
    // The earlier rule refuses only what no earlier release could apply. The growth may overstate by one replaced file.
    const isTooLarge = this.isRevised()
      ? totalBytes >= BUCKET_BYTES_MAX
      : bucket.versioning === 'off' && bytes + growthBytes > Number.MAX_SAFE_INTEGER + FILE_BYTES_MAX;
    if (isTooLarge)
      throw new FileRefusal(
        'tooLarge',
        bucket.name,
        'a bucket holds less than 4 PiB with its copies and versions; delete some, or use another bucket',
      );
  }

  addKeptBytes({ id }: BucketRow, bytes: number): void {
    const { keptBytes } = this.tables;
    const sum = (keptBytes.get(numberKey(id)) ?? 0) + bytes;
    if (sum === 0) keptBytes.remove(numberKey(id));
    else keptBytes.put(numberKey(id), sum);
  }

  raiseHorizon({ id, name }: BucketRow, horizon: number): void {
    const bucket = this.tables.buckets.get(name);
    if (bucket?.id === id && horizon > bucket.horizon) this.tables.buckets.put(name, { ...bucket, horizon });
  }

  snapshots({ id }: BucketRow): BucketSnapshot[] {
    return Array.from(this.tables.snapshots.scan(numberKey(id)), ([, snapshot]) => snapshot);
  }

  createSnapshot({ bucket, revision, nowMs }: BucketEdit, name: string): BucketSnapshot {
    if (!SNAPSHOT_NAME.test(name))
      throw new FileRefusal(
        'badRequest',
        "a snapshot's name is a letter and up to 63 letters, digits, dots and hyphens",
      );
    const others = this.snapshots(bucket);
    if (others.some((other) => other.name === name)) throw new FileRefusal('snapshotExists', name);
    if (others.length >= SNAPSHOTS_MAX)
      throw new FileRefusal('tooLarge', `more than ${SNAPSHOTS_MAX} snapshots`);
    const snapshot = { name, revision, createdMs: nowMs };
    this.tables.snapshots.put(numberKey(bucket.id, revision), snapshot);
    return snapshot;
  }

  deleteSnapshot(bucket: BucketRow, name: string): void {
    const revision = this.snapshotRevision(bucket, name);
    this.tables.snapshots.remove(numberKey(bucket.id, revision));
    this.tables.deletedSnapshots.put(numberKey(bucket.id, revision), true);
  }

  /** Undefined: the present. */
  revisionAt(bucket: BucketRow, moment: PastMoment | undefined): number | undefined {
    if (moment === undefined) return undefined;
    if ('snapshot' in moment) return this.snapshotRevision(bucket, moment.snapshot);
    const given = 'revision' in moment ? moment.revision : moment.timeMs;
    if (!Number.isSafeInteger(given) || given < 0) throw new FileRefusal('badRequest', `the moment ${given}`);
    const revision = 'revision' in moment ? given : this.revisionAtTime(bucket, given);
    if (revision < bucket.horizon && this.tables.snapshots.get(numberKey(bucket.id, revision)) === undefined)
      throw new FileRefusal('pastExpired');
    return revision < this.revision ? revision : undefined;
  }

  private revisionAtTime({ id }: BucketRow, timeMs: number): number {
    const to = numberKey(Math.floor(timeMs / 1000) + 1);
    const [moment] = this.tables.moments.some(numberKey(id), { to, reverse: true, limit: 1 });
    return moment?.[1] ?? 0;
  }

  private snapshotRevision(bucket: BucketRow, name: string): number {
    const snapshot = this.snapshots(bucket).find((one) => one.name === name);
    if (snapshot === undefined) throw new FileRefusal('noSuchSnapshot', name);
    return snapshot.revision;
  }
}
