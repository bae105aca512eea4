/** The limits of the file store. Those that `apply` reads are part of the format: all members must have the same. */
import { FULL_STORE_SHARE } from '../../limits.ts';

const MIB = 1024 * 1024;
const MINUTE_MS = 60_000;
export const DAY_MS = 24 * 60 * MINUTE_MS;

/** The cluster version from which the rules that ask `isRevised` hold. */
export const REVISED_IN = 4;

/** The cluster version from which buckets have events and public files. */
export const WEB_SINCE = 5;

export const KEY_BYTES_MAX = 1024;
/** Characters of all names and values of a file or bucket. */
export const ATTRIBUTES_LENGTH_MAX = 64 * 1024;
export const BUCKETS_MAX = 1000;
export const SNAPSHOTS_MAX = 1000;
export const PARTS_MAX = 10_000;
export const PART_BYTES_MIN = 5 * MIB;
export const FILE_BYTES_MAX = 5 * MIB * MIB;
/** A bucket stays below this. A rename counts its folder twice for a moment, and that sum must still be exact. */
export const BUCKET_BYTES_MAX = 2 ** 52;
/** The receipts of one body must fit into one log entry. */
export const BODY_BLOBS_MAX = 32_768;
export const REMOVALS_MAX = 1000;
/** For changes that touch each file of a folder. Other requests to the store wait meanwhile. */
export const FOLDER_FILES_MAX = 20_000;
export const FOLDER_ATTRIBUTES_LENGTH_MAX = 64 * MIB;
export const FOLDER_PARTS_MAX = 1_000_000;
/** Before REVISED_IN, the tokens of moves shared this many rows. */
export const EARLIER_MOVE_SLOTS = 16_384;
export const LOCKS_OF_KEY_MAX = 64;
export const LOCK_OWNER_LENGTH_MAX = 4096;

export const PAGE_ENTRIES_MAX = 1000;
export const PAGE_ATTRIBUTES_LENGTH_MAX = 2 * MIB;
/** Rows that one question looks at before it lets other work in. */
export const QUESTION_ROWS_MAX = 2000;
/** The same for a client's listing. Reading and passing them on takes about two milliseconds. */
export const LISTING_STEP_ROWS = 256;
/** If more names end while one page is listed, the rest of the page also visits the names in the trash. */
export const ENDED_NAMES_MAX = 2000;
/** Rows or blobs that one command of upkeep changes. */
export const BATCH_MAX = 256;

export const EVENT_RULES_MAX = 100;
/** While this many events wait for a target, changes that its rules cover are refused. */
export const WAITING_EVENTS_MAX = 100_000;
export const BATCH_EVENTS_MAX = 100;

export const COPIES = 3;
export const RECEIPTS = 2;

export const TRASH_DEFAULT_MS = 30 * DAY_MS;
/** Even a bucket without trash keeps its past this long, for listings of several pages. */
export const TRASH_MIN_MS = MINUTE_MS;
/** How long data outlives its last name, for downloads that have begun (F12). */
export const UNNAMED_MS = 60 * MINUTE_MS;
export const UPLOAD_MS = 7 * DAY_MS;

/** How much trash gives way to new writes (F17). */
export const GIVING_WAY = {
  /** Of the store's quota. The alarm of a full store ends only below the first. */
  fromStoreShare: FULL_STORE_SHARE,
  toStoreShare: FULL_STORE_SHARE - 0.05,
  /** Each time that the disks refuse a blob: this share of all blobs' bytes, and at least so many full blobs. */
  blobShare: 0.01,
  blobsMin: 16,
  /** How often a write is tried again meanwhile. */
  rounds: 12,
} as const;

export interface BlobTuning {
  /** Up to this size, a body goes through the log. */
  readonly inlineBytesMax: number;
  readonly blobBytes: number;
  /** Each block has a checksum. Part of the format of blob files. */
  readonly blockBytes: number;
  /** While all uploads together hold more than this, they cut blobs of one block. */
  readonly bufferedBytesMax: number;
  /** While more than this is on its way to third disks, uploads wait for them. */
  readonly trailingBytesMax: number;
  /** The pause of a task of the keeper that has nothing to do. */
  readonly roundMs: number;
  /** A member that leaves a probe unanswered this long is passed over. */
  readonly silentMs: number;
  /** The blobs of a member that is unreachable this long get copies elsewhere. */
  readonly awayMs: number;
  /** How often expired trash, uploads and locks are looked for. */
  readonly sweepMs: number;
  /** How often the names of all blob files are compared with the state. */
  readonly surveyMs: number;
  /** Every blob is read once in this time. */
  readonly scrubMs: number;
}

export const BLOB_TUNING: BlobTuning = {
  inlineBytesMax: 4096,
  blobBytes: 8 * MIB,
  blockBytes: MIB,
  bufferedBytesMax: 32 * MIB,
  trailingBytesMax: 16 * MIB,
  roundMs: 500,
  silentMs: 3000,
  awayMs: 10 * MINUTE_MS,
  sweepMs: 10_000,
  surveyMs: DAY_MS,
  scrubMs: 30 * DAY_MS,
};
