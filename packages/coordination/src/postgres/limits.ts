/** Limits and intervals of replicated PostgreSQL. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** Bytes of a base copy or of WAL that are read or sent at once. */
export const PIECE_BYTES = 64 * KIB;
/** Bytes that are proposed and not accepted yet. Beyond this the tap stops reading. */
export const PROPOSED_BYTES_MAX = 2 * MIB;
/** Entries are proposed again if none was accepted for this time. */
export const PROPOSE_AGAIN_MS = 300;
/** A standby gets new WAL this often. It syncs each time, so a shorter interval costs the journal's disk more. */
export const FEED_INTERVAL_MS = 50;
/** Bytes of WAL in one message to the standby. */
export const FEED_BYTES = MIB;
/** Under load, a member that the quorum does not need gets entries this often. */
export const THRIFTY_INTERVAL_MS = 20;
/** The gate's next probe waits at most this long for the WAL of the one before it, and gathers answers meanwhile. */
export const GATHER_MS = 4;
/** The gate waits this long for the WAL of a commit before a probe flushes it. */
export const OWN_FLUSH_MS = 1;
/** A question that was asked at a request counts for this long. A slower answer, such as a lock after a wait, needs a new one. */
export const EARLY_QUESTION_MS = 10;
/** The gate reads at most this much new WAL for an answer. With more, the answer waits for all of it. */
export const LOOKOUT_BYTES_MAX = 128 * KIB;
/** Answers wait for the WAL of open transactions once it has used this many transaction ids. */
export const UNLOGGED_IDS_MAX = 64;
/** PostgreSQL hears of accepted WAL this late, unless a session may be waiting for it. */
export const ACKNOWLEDGE_MS = 10;

/** Long statements are paused while the log lacks much of the primary's WAL. */
export const PACING = {
  /** Beyond this backlog, those that write are paused. */
  writersBytes: 8 * MIB,
  /** All that work count as writers once the WAL has grown by this much, for this long, without a known cause. */
  hiddenBytes: 24 * MIB,
  hiddenMs: 500,
  /** While the WAL grows, the pacer looks for its writers this often. */
  sampleMs: 1,
  /** One that was stopped inside a short lock runs on for this long. */
  nudgeMs: 1,
  /** They all do if another process has waited this long for such a lock. */
  blockedMs: 50,
  /** Or if the pacer's own question has waited this long. */
  lateMs: 250,
  /** On a busy machine they run on for longer. After this much WAL, they stay where they are until their next slice. */
  nudgeBytes: 16 * MIB,
  /** A statement counts as long when it or its transaction has this age. */
  longMs: 20,
  /** When the backlog is gone, they first run in slices of this length. A scan can write 10 MB of WAL in a slice. */
  sliceMs: 10,
  /** They run freely when the slices have caused no backlog for this long. */
  slicingMs: 500,
  /** They get a slice at least this often, because they may hold a lock that others need. */
  pauseMsMax: 2_000,
  /** The pacer closes its connection after this long without a backlog. */
  calmMs: 10_000,
} as const;

/** The archive collects this many bytes for one write, unless a reader needs them sooner. */
export const ARCHIVE_WRITE_BYTES = 256 * KIB;
/** It syncs a file in steps of this size, because one large sync would hold up the journal. */
export const ARCHIVE_SYNC_BYTES = 4 * MIB;
/** Bytes that wait for the archive's disk. Beyond this the member waits too. */
export const ARCHIVE_QUEUED_BYTES_MAX = 128 * MIB;
/** A primary syncs its files this often, to learn of failed writes. This is PostgreSQL's usual time between checkpoints. */
export const PRIMARY_SYNC_MS = 300_000;

/** A bulk load leaves members behind, so this group keeps more of its log than others. The log is in memory. */
export const LOG_TRIMMING = {
  logBytesMax: 128 * MIB,
  catchUpEntries: 200_000,
  laggardLogBytesMax: 256 * MIB,
};

/** A member that is behind the log fetches another member's archive. */
export const TRANSFER = {
  pieceBytes: 256 * KIB,
  /** A killed member fetches at most this much a second time. */
  roundBytes: 32 * MIB,
  /** The source keeps what is left for this long after the last piece. */
  holdMs: 300_000,
  /** For weighing the wait for a silent source against beginning anew. */
  usualBytesPerMs: 20_000,
} as const;

/** However little the data compresses, an archive may have this much WAL, and this share of its base copy. */
export const WAL_ALLOWANCE_MIN = { bytes: 512 * MIB, share: 1 / 8 } as const;
/** A backup takes a new base copy after this much WAL, or after this share of the old copy's size if that is more. */
export const BACKUP_REBASE_AFTER = { walBytes: 32 * MIB, share: 1 / 16 } as const;
/** A small copy is also due after this many timelines, because a standby fetches a whole segment for each. */
export const REBASE_TIMELINES = 8;
/** Before a copy for a backup, a standby may replay for this long. */
export const REBASE_REPLAY_MS = 60_000;
/** The pause after a base copy has failed. */
export const REBASE_RETRY_MS = 30_000;
/** The least WAL that is kept even if the base copy does not need it, for members and backups that lag. */
export const KEPT_WAL_BYTES = 128 * MIB;
/** Near the floor of free disk, a member looks this often whether a new base copy would give room back. */
export const RECLAIM_CHECK_MS = 2_000;
/** It takes one if the archive would shrink by this much. */
export const RECLAIM_BYTES_MIN = 16 * MIB;
/** What a byte of WAL takes on a standby's disk: the journal, the archive, PostgreSQL's WAL, and the table. */
export const WAL_AMPLIFICATION = 4;
/** How often a primary compares its WAL with the free space. */
export const BRAKE_INTERVAL_MS = 25;
/** WAL of this last span counts as not on the disks yet. So a fast writer is stopped earlier than a slow one. */
export const BRAKE_LOOKBACK_MS = 400;
/** Below the floor, running writes are cancelled again after this much WAL. */
export const BRAKE_WAL_BYTES = MIB;
/** The position of a reader that streams from a logical slot is recorded this often. */
export const SLOT_RECORD_MS = 1_000;
/** How often a primary with `max_slot_wal_keep_size` looks how far its tap is behind. */
export const SLOT_LIMIT_CHECK_MS = 50;
/** A standby repeats its feedback every second. The primary keeps its rows for this long after the last one. */
export const FEEDBACK_LIFE_MS = 10_000;
/** A standby that has more to replay lets another one take over. */
export const TAKEOVER_LAG_BYTES_MAX = 64 * MIB;

/** Bytes of answers that one session holds back. Beyond this it stops reading from PostgreSQL. */
export const HELD_BYTES_MAX = 2 * MIB;
/** PostgreSQL's own limit for the first message of a connection. */
export const STARTUP_BYTES_MAX = 10_000;
/** Bytes of a message that a member or a command reads whole. */
export const MESSAGE_BYTES_MAX = 64 * MIB;
/** Bytes at the beginning of a forwarded message that the proxy looks at. */
export const INSPECTED_BYTES_MAX = 256 * KIB;
/** Names that the proxy remembers of a session: of custom parameters, of statements that set them, and of functions. */
export const TRAIL_NAMES_MAX = 1_000;

/** A client must send its first message within this time. */
export const STARTUP_TIMEOUT_MS = 10_000;
/** Logins that may be under way at a server. Each takes one of its `max_connections`. */
export const LOGINS_MAX = 32;
/** A login whose client is silent for this long makes way: for an address that has fewer, and for any. */
export const LOGIN_STALL_MS = { forFewer: 1_000, forAny: 5_000 } as const;
/** A login waits this long for its turn, and then the router tries again. It is shorter than QUESTION_MS. */
export const LOGIN_TURN_MS = 1_500;
/** A connection waits this long for a primary. */
export const PRIMARY_WAIT_MS = 15_000;
/** It waits longer while a new database is created. */
export const FIRST_PRIMARY_WAIT_MS = 120_000;
/** Answers wait this long for a log that does not move. Then their connections end. */
export const QUORUM_WAIT_MS = 10_000;
/** How often a primary asks a quorum whether it still is one. */
export const QUORUM_CHECK_MS = 100;
/** A PostgreSQL that neither answers nor makes progress for this time counts as failed. */
export const STALL_MS = 30_000;
/** How often a member checks that its primary takes new connections. */
export const ADMISSION_CHECK_MS = 5_000;
/** How often the member tries a login at a standby. */
export const STANDBY_LOGIN_MS = 15_000;
/** A bulk load can hold up the journal for seconds. A leader steps down only after this time. */
export const SLOW_DISK_MS = 10_000;
/** A hand-over waits this long for open transactions, and then for each next session that leaves. */
export const DRAIN_MS = 5_000;
/** Sessions that a member moves at a time, and how long one may keep the next from beginning. */
export const MOVES_MAX = 16;
export const MOVE_TURN_MS = 1_000;
/** A clean stop may make no progress for this long, while clients wait. After that the server is ended. */
export const CLEAN_STOP_MS = 5_000;
/** A hand-over repeats its checkpoint until one is this short, or no shorter than half of the last. */
export const SHORT_CHECKPOINT_MS = 200;
/** How often a long wait looks whether the server still works. */
export const PROGRESS_CHECK_MS = 1_000;
/** A new leader waits this long for a sign of life from the primary before it takes over. */
export const SIGN_OF_LIFE_MS = 300;
/** Other questions between members wait this long. */
export const QUESTION_MS = 2_000;
/** The silence after which the system checks that a client is still there. */
export const KEEPALIVE_MS = 60_000;

/** How often a short wait looks at its condition. */
export const POLL_MS = 10;
/** How often a role looks at its surroundings if nothing wakes it. */
export const WATCH_MS = 250;
/** How often a member looks whether the cluster's users have changed. */
export const USERS_LOOK_MS = 1_000;
/** The pause after a failure doubles from the first to the last value. */
export const RETRY_FIRST_MS = 100;
export const RETRY_LAST_MS = 30_000;
/** A member rests after its second failure in a row as the primary. A term of `shortMs` or longer ends the row. */
export const FAILED_TERMS = { shortMs: 60_000, restFirstMs: 5_000, restLastMs: 1_800_000 } as const;
/** A member that stops spends at most this long on those checkpoints, because service managers kill it after 30 s. */
export const STOPPING_CHECKPOINT_MS = 15_000;
/** It waits this long for its whole hand-over. */
export const HAND_OVER_MS = STOPPING_CHECKPOINT_MS + DRAIN_MS + CLEAN_STOP_MS;
