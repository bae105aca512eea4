/** The limits and intervals of this package, each with what happens there. */

// Watches

export interface WatchLimits {
  /** Changes of the past read in one step. Then the next stream has its turn. */
  readonly rowsAStepMax: number;
  /** Bytes of the past read in one step, which also limits a batch to a watcher, except for a single large revision. */
  readonly bytesAStepMax: number;
  /**
   * Deliveries (events times watchers) in one step. The revision that reaches the limit ends the step and the turn. New changes get as
   * many in a turn. Past that, their watchers fall behind.
   */
  readonly deliveriesAStepMax: number;
  /** A revision with more changes is large: it is read over many steps and delivered when it is complete. */
  readonly changesAtOnceMax: number;
  /** Watchers served by one reading of a large revision. The rest wait for the next reading. */
  readonly watchersAReadingMax: number;
  /** The memory for the events of a large revision. Past it, each watcher reads its events from the history again. */
  readonly bytesHeldMax: number;
}

export const WATCH_LIMITS: WatchLimits = {
  rowsAStepMax: 1_000,
  bytesAStepMax: 1024 * 1024,
  deliveriesAStepMax: 20_000,
  // The default limit of operations in a transaction. Only a deleted range or the end of a lease makes larger revisions.
  changesAtOnceMax: 128,
  watchersAReadingMax: 5_000,
  bytesHeldMax: 32 * 1024 * 1024,
};

/** After a compaction, the sweep waits up to this time for all watchers that are behind. */
export const SWEEP_WAIT_MS = 1_000;
/** The same for those whose clients are not the cause, unless the member needs the space. */
export const SWEEP_WAIT_FOR_PROMPT_MS = 30_000;

/** So many events for watchers of znodes count as one key of `APPLY_LIMITS`. Shorter turns would take more writes to sockets. */
export const ZNODE_EVENTS_A_KEY = 64;

/** The rows that a step reports if it did enough work for a turn: more than any turn allows. */
export const TURN_IS_OVER = Number.POSITIVE_INFINITY;

/** Rows of history that watchers may read per turn of the event loop to catch up. */
export const WATCH_CATCH_UP_ROWS_A_TURN = 2_000;

// Keyspace

/** Levels of transactions inside transactions. Deeper ones are malformed. Far above what any protocol permits. */
export const TRANSACTION_DEPTH_MAX = 256;

/** Keys that a transaction may examine if fewer exist. Past it: `transactionLooksAtTooMany`. They take about 100 ms. */
export const TRANSACTION_KEYS_MAX = 40_000;

/** Rows visited in one step to remove what is compacted. */
export const SWEEP_ROWS_A_TURN = 500;
/** Rows of a large deletion that are written in one turn. They take about a millisecond. */
export const DELETED_ROWS_A_TURN = 256;

/** The sweep pauses while this many times COMMIT_ROWS wait for the disk, so that commits do not grow without limit. */
export const SWEEP_HELD_AT_COMMITS = 4;

// Leases

/** The longest TTL of a lease, about 285 years. Past it: `leaseTtlTooLarge`. */
export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;

/** How often the log gets the remaining time of a long lease. Shorter leases have no checkpoints. */
export const LEASE_CHECKPOINT_INTERVAL_MS = 5 * 60 * 1000;

/** Leases in one checkpoint command. The rest goes into the next one. */
export const LEASES_A_CHECKPOINT_MAX = 1_000;

/** How long to wait before an expired lease is revoked again after a failure. */
export const LEASE_EXPIRY_RETRY_MS = 3_000;

/** Expired leases in one batch, so that many expiries at once do not delay clients. */
export const LEASE_EXPIRIES_A_BATCH = 500;

// Tree

/** How often the leader looks for containers and TTL znodes to delete, as in ZooKeeper. */
export const ZNODE_REAP_INTERVAL_MS = 60_000;

/** Znodes in one command that deletes them. The rest goes with the next one. */
export const ZNODES_A_REAP_MAX = 1_000;

// Store

/** Bytes in one piece of an image. */
export const IMAGE_PIECE_BYTES = 64 * 1024;

/** A start builds the index of fewer rows in about a fifth of a second, so it is not saved. */
export const SAVED_INDEX_ROWS_MIN = 200_000;
/** No save begins for this time after one that has failed, or after two compactions within it. The next compaction would void the save. */
export const SAVED_INDEX_BACK_OFF_MS = 60_000;

/** Uncommitted rows in the backend that cause a commit at the next tick. */
export const COMMIT_ROWS = 5_000;

/** The longest time between commits while entries are applied. Limits the replay after a crash. */
export const COMMIT_INTERVAL_MS = 1_000;

/**
 * The share of the quota below which a store counts as not full. There a member clears its own alarm, far enough
 * below the quota that a few writes do not raise it again. A command that is too large even then is refused without
 * an alarm.
 */
export const FULL_STORE_SHARE = 0.8;

/** A memory that is full for no longer than this costs no history. Writes stop at once, but the cause may be a passing answer. */
export const MEMORY_PEAK_TICKS = 50;

/** Backups that a member streams at the same time. Past it: `tooManyRequests`. */
export const BACKUPS_AT_ONCE_MAX = 2;

// Requests

/**
 * Bytes of client commands that may wait for their results at one member. Past it: `tooManyRequests`, after which
 * clients back off.
 */
export const PENDING_COMMAND_BYTES_MAX = 128 * 1024 * 1024;

/**
 * Commands of one connection that may share a log entry, for modules that allow it. The others wait for the next entry. All
 * commands of an entry may be applied in one turn of the event loop.
 */
export const ORDERED_COMMANDS_AN_ENTRY = 256;

/**
 * A request that waits for the log or the leader ends after this time and REQUEST_TIMEOUT_ELECTIONS election
 * timeouts, as in etcd.
 */
export const REQUEST_TIMEOUT_BASE_MS = 5_000;
export const REQUEST_TIMEOUT_ELECTIONS = 2;

/**
 * Election timeouts after which an unanswered request is sent to the leader again. With a new leader that happens at
 * once.
 */
export const REQUEST_RETRY_ELECTIONS = 1;

/** Simple tokens that a member remembers. Past it, the least recently used one is forgotten. */
export const SIMPLE_TOKENS_MAX = 100_000;

// Members among themselves

/** Unanswered questions to other members. Past it: `tooManyRequests`. */
export const PEER_CALLS_MAX = 50_000;

/** Rows that a hash of the keyspace reads per turn of the event loop: about a millisecond of work. */
export const HASH_ROWS_A_TURN = 500;

/** Hashes that a member computes at the same time. Past it: `tooManyRequests`. */
export const HASHES_AT_ONCE_MAX = 8;

/** How long to wait for another member's hash of the keyspace. Past it, the comparison ignores that member. */
export const HASH_ANSWER_MAX_MS = 60_000;

/** Hashes of past compactions that a member keeps. Past it, the oldest is forgotten, as in etcd. */
export const COMPACTION_HASHES_MAX = 10;

/** How long a member is without a leader before it reports that, and the interval of further reports. */
export const LEADERLESS_NOTICE_MS = 5_000;
export const LEADERLESS_REPEAT_MS = 60_000;

/** The highest revision, zxid or counter that an import may bring. Above it there is room to count on exactly. */
export const IMPORTED_NUMBER_MAX: number = 2 ** 52;

/** So many bytes of rows begin a commit. The store holds a second copy of them until it ends. */
export const COMMIT_BYTES = 4 * 1024 * 1024;
