/** The tables of the file store: their numbers, keys and rows. All three are part of the format. */
import { latin1Decode } from '@synod/consensus';
import {
  COUNT,
  type FieldCodec,
  FLAG,
  fieldsOf,
  LATIN1,
  listOf,
  oneOf,
  optional,
} from '@synod/consensus/bytes/fields.ts';
import { rowOf, TEXT } from '../../state/field-codec.ts';
import type { BlobFacts, BlobId, BlobJoin, BlobPlacement, DiskFacts } from '../model/blob-upkeep.ts';
import { type BucketEvent, EVENT_NAMES, type EventRule } from '../model/bucket-events.ts';
import type {
  BucketFacts,
  BucketSnapshot,
  FileLock,
  FilePart,
  OpenUpload,
  StoredFile,
  UploadedPart,
} from '../model/file-values.ts';
import { ATTRIBUTES } from './file-attributes.ts';
import { type ByteText, NUMBER_BYTES, numberIn } from './row-keys.ts';
import { ROW_FORMAT, type RowStore, TypedRows } from './typed-rows.ts';

/** Each row with a file holds one reference to each of its parts. */
export interface FileRow extends Omit<StoredFile, 'inline' | 'versionId' | 'namedMs'> {
  /** Orders the versions of a key. */
  readonly serial: number;
  readonly isNullVersion: boolean;
  /** The id of the upload in parts that made it, or empty. */
  readonly upload: string;
  /** When a move gave it its key. Undefined: there was none, or it was before REVISED_IN. */
  readonly movedMs: number | undefined;
}

/** What a name in a folder stands for. */
export interface NameRow {
  /** The revision and time at which the name got this meaning. */
  readonly since: number;
  readonly sinceMs: number;
  /** 0 for a file. */
  readonly folder: number;
  readonly file: FileRow | undefined;
}

/** Sums over everything below a folder. */
export interface FolderSums {
  readonly files: number;
  readonly bytes: number;
  /** No key is longer, counted from the folder. Only rises. */
  readonly longest: number;
}

export interface BucketRow extends Omit<BucketFacts, 'files' | 'bytes' | 'keptBytes'> {
  readonly id: number;
  /** The oldest revision whose past is complete. Only rises. */
  readonly horizon: number;
}

/** Says when a row of the history may go. */
export interface TrashRow {
  readonly historyKey: string;
  readonly removedMs: number;
  /** The key at that time, if users see the row in the trash. */
  readonly shownAs: ByteText | undefined;
  readonly size: number;
  /** A folder that was removed with its content, and has no other name. Otherwise 0. */
  readonly ownedFolder: number;
}

export interface VersionRow {
  readonly isDeleteMarker: boolean;
  readonly file: FileRow;
}

export interface DiskRow extends DiskFacts {
  readonly token: string;
  readonly run: string;
}

export interface EventStreamRow {
  readonly waiting: number;
  /** The source of the current batch, and the sequence of its last event. 0: there is no batch. */
  readonly source: string;
  readonly batchEnd: number;
}

export type BlobRow = Omit<BlobFacts, keyof BlobId>;

/** Reads a copy: a view would take its whole buffer along to another thread. */
export const OWN_BYTES: FieldCodec<Uint8Array> = {
  write: (writer, bytes) => writer.bytes(bytes),
  read: (reader) => new Uint8Array(reader.bytes()),
};
/** A sum of sizes. Before REVISED_IN nothing bounded a bucket, so its sums may be cut off here, and are then too low. */
const SUM: FieldCodec<number> = {
  write: (writer, sum) => writer.varint(Math.max(0, Math.min(sum, Number.MAX_SAFE_INTEGER))),
  read: COUNT.read,
};
export const BLOB_ID = fieldsOf<BlobId>({ life: COUNT, number: COUNT });
const PART = { id: COUNT, size: COUNT, checksum: TEXT };
const FILE_REST = fieldsOf<Omit<FileRow, 'serial' | 'movedMs'>>({
  isNullVersion: FLAG,
  upload: TEXT,
  revision: COUNT,
  size: COUNT,
  etag: TEXT,
  modifiedMs: COUNT,
  attributes: ATTRIBUTES,
  parts: listOf(fieldsOf<FilePart>(PART)),
});
/** Begins with the serial, which is never 0. A moved file has a 0 and its `movedMs` before that. */
const FILE: FieldCodec<FileRow> = {
  write(writer, file) {
    if (file.movedMs !== undefined) for (const number of [0, file.movedMs]) writer.varint(number);
    writer.varint(file.serial);
    FILE_REST.write(writer, file);
  },
  read(reader) {
    const first = reader.varint();
    const movedMs = first === 0 ? reader.varint() : undefined;
    const serial = first || reader.varint();
    return Object.assign(FILE_REST.read(reader), { serial, movedMs });
  },
};
const NAME = fieldsOf<NameRow>({ since: COUNT, sinceMs: COUNT, folder: COUNT, file: optional(FILE) });
const BUCKET = fieldsOf<BucketRow>({
  id: COUNT,
  name: TEXT,
  createdMs: COUNT,
  versioning: oneOf('off', 'enabled', 'suspended'),
  quotaBytes: COUNT,
  trashMs: COUNT,
  horizon: COUNT,
  attributes: ATTRIBUTES,
});
const TRASH = fieldsOf<TrashRow>({
  historyKey: LATIN1,
  removedMs: COUNT,
  shownAs: optional(LATIN1),
  size: COUNT,
  ownedFolder: COUNT,
});
const LOCK = fieldsOf<FileLock>({
  key: TEXT,
  token: TEXT,
  isExclusive: FLAG,
  isDeep: FLAG,
  owner: TEXT,
  user: TEXT,
  expiresMs: COUNT,
});
const DISK = fieldsOf<DiskRow>({
  number: COUNT,
  member: TEXT,
  status: oneOf('in', 'leaving', 'gone'),
  life: COUNT,
  floor: COUNT,
  token: TEXT,
  run: TEXT,
});
const BLOB = fieldsOf<BlobRow>({
  size: COUNT,
  have: listOf(COUNT),
  join: listOf(fieldsOf<BlobJoin>({ disk: COUNT, plan: COUNT })),
});
const PLACEMENT = fieldsOf<BlobPlacement>({
  have: listOf(COUNT),
  join: listOf(COUNT),
  blobs: COUNT,
  bytes: SUM,
});
const UPLOAD = fieldsOf<OpenUpload>({ key: TEXT, uploadId: TEXT, createdMs: COUNT, attributes: ATTRIBUTES });
const UPLOADED = fieldsOf<UploadedPart>({ ...PART, number: COUNT, etag: TEXT, modifiedMs: COUNT });
const EVENT_NAME = oneOf(...EVENT_NAMES);
export const EVENT_RULES = listOf(
  fieldsOf<EventRule>({ id: TEXT, target: TEXT, names: listOf(EVENT_NAME), prefix: TEXT, suffix: TEXT }),
);
const EVENT = fieldsOf<BucketEvent>({
  sequence: COUNT,
  name: EVENT_NAME,
  rule: TEXT,
  timeMs: COUNT,
  bucket: TEXT,
  key: TEXT,
  size: optional(COUNT),
  etag: optional(TEXT),
  versionId: optional(TEXT),
});

/** The comment of each table names the pieces of its keys. */
const TABLES = {
  /** Name of a counter. */
  counters: [64, COUNT],
  /** Name. */
  buckets: [65, BUCKET],
  /** Bucket. These wait until their trash is gone. */
  deletedBuckets: [66, BUCKET],
  /** Bucket → its `keptBytes`. */
  keptBytes: [67, SUM],
  /** Folder, name. A folder's name ends in a slash, so a walk in depth gives keys in the order of their bytes. */
  names: [68, NAME],
  /** Folder. */
  folders: [69, fieldsOf<FolderSums>({ files: COUNT, bytes: SUM, longest: COUNT })],
  /** Folder, ended name, the revision that ended this meaning. Folder 0 has the ids of erased versions. */
  history: [70, NAME],
  /** Bucket, time, serial. */
  trash: [71, TRASH],
  /** Bucket, second → the last revision of that second. */
  moments: [72, COUNT],
  /** Bucket, revision. */
  snapshots: [73, fieldsOf<BucketSnapshot>({ name: TEXT, revision: COUNT, createdMs: COUNT })],
  /** Revision of the snapshot that needs an expired row, serial. */
  pinned: [74, TRASH],
  /** Bucket, revision of a deleted snapshot that may still have pinned rows. */
  deletedSnapshots: [75, FLAG],
  /** Bucket, ended key, inverted serial. Has all but the current files. */
  versions: [76, fieldsOf<VersionRow>({ isDeleteMarker: FLAG, file: FILE })],
  /** Bucket, key → the serial of its null version in `versions`. */
  nullVersions: [77, COUNT],
  /** Bucket, ended key, upload. */
  uploads: [78, UPLOAD],
  /** Upload, number of the part. */
  uploadedParts: [79, UPLOADED],
  /** Bucket, the time at which an upload began, upload → its key. */
  uploadAges: [80, TEXT],
  /** Bucket, key. */
  locks: [81, listOf(LOCK)],
  /** Time at which the last lock of a row expires, its key in `locks`. */
  lockDeadlines: [82, FLAG],
  /** Part → the number of its references beyond the first. */
  sharedParts: [83, COUNT],
  /** Part. */
  inlineParts: [84, OWN_BYTES],
  /** Part, the offset at which the blob ends. */
  extents: [85, BLOB_ID],
  /** Bucket, time, part that has no reference. */
  unnamedParts: [86, FLAG],
  /** Life, number. */
  blobs: [87, BLOB],
  /** Holders. */
  placements: [88, PLACEMENT],
  /** Holders, life, number. */
  placed: [89, BLOB_ID],
  /** Disk. */
  disks: [90, DISK],
  /** Period, hash, revision → the token and paths of a move. Before REVISED_IN: one of a fixed number of slots. */
  recentMoves: [91, TEXT],
  /** Folder that lies in the trash as it was removed → its key in `trash`. */
  wholeFolders: [92, LATIN1],
  /** Name of the bucket. */
  eventRules: [93, EVENT_RULES],
  /** Target for which events wait. */
  eventStreams: [94, fieldsOf<EventStreamRow>({ waiting: COUNT, source: TEXT, batchEnd: COUNT })],
  /** Ended target, sequence. */
  events: [95, EVENT],
} as const;

export const FILE_TABLE_NUMBERS: readonly number[] = Object.values(TABLES).map(([number]) => number);

export type FileTables = {
  readonly [Name in keyof typeof TABLES]: TypedRows<ReturnType<(typeof TABLES)[Name][1]['read']>>;
};

export function fileTable(name: keyof typeof TABLES): number {
  return TABLES[name][0];
}

/** For readers of an image. Undefined: the row is of another table. */
export function blobInRow(table: number, key: Uint8Array, value: Uint8Array): BlobFacts | undefined {
  if (table !== fileTable('blobs')) return undefined;
  const id = latin1Decode(key);
  return {
    life: numberIn(id, 0),
    number: numberIn(id, NUMBER_BYTES),
    ...rowOf(ROW_FORMAT, BLOB).decode(value),
  };
}

export function openFileTables(backend: RowStore): FileTables {
  const opened = Object.entries(TABLES).map(([name, [number, codec]]) => [
    name,
    new TypedRows<unknown>(backend, number, codec),
  ]);
  return Object.fromEntries(opened) as FileTables;
}

/** The revision that ended the row of the history with this key. */
export function endOf(historyKey: string): number {
  return numberIn(historyKey, -NUMBER_BYTES);
}

/** A number from 1 that no bucket, folder, part, version or upload has had. */
export function nextSerial({ counters }: FileTables): number {
  const serial = (counters.get('serial') ?? 0) + 1;
  counters.put('serial', serial);
  return serial;
}

/** When a change happens: the index of its entry, and the time at the member that proposed it. */
export interface ChangeStamp {
  readonly revision: number;
  readonly nowMs: number;
}

/** A change in one bucket. */
export interface BucketEdit extends ChangeStamp {
  readonly bucket: BucketRow;
}
