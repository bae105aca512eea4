/** Limits and intervals of the replica (R19). Times are in ticks or in turns of the event loop. */

/** Bytes of payloads that wait for the end of the turn or for a leader. Beyond this, `submit` refuses. */
export const SUBMIT_QUEUE_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Bytes that one turn proposes, separately for the member's own payloads and for forwarded ones. More would block the
 * event loop with checksums and copies.
 */
export const PROPOSED_BYTES_A_TURN = 2 * 1024 * 1024;

/** Bytes of forwarded payloads that wait. Beyond this they are dropped, and their members submit them again. */
export const RELAYED_QUEUE_BYTES_MAX = 64 * 1024 * 1024;

/** Bytes of one message with forwarded payloads. A single payload may be larger. */
export const FORWARD_MESSAGE_BYTES_MAX = 1024 * 1024;

/** Bytes of forwarded payloads in the transport's queue. Beyond this, payloads wait in the replica. */
export const FORWARD_QUEUED_BYTES_MAX = 16 * 1024 * 1024;

/** Reads that wait at one replica. Beyond this, `read` refuses. */
export const WAITING_READS_MAX = 100_000;

/** Election timeouts after which an unanswered read fails. */
export const READ_ELECTION_TIMEOUTS_MAX = 5;

/** A request that waits behind a backlogged link fails only after this many times its timeout. */
export const BACKLOG_TIMEOUTS_MAX = 4;

/** So many bytes of the leader's unfinished message stand for a heartbeat. A trickle must not keep a leader in place (W9). */
export const FRAME_SIGN_BYTES_MIN = 8 * 1024;

/** They do so for this many election timeouts after its last whole message. */
export const FRAME_SIGN_TIMEOUTS_MAX = 4;

/** Entries applied in one turn, so that a long replay does not delay heartbeats. */
export const APPLY_ENTRIES_PER_TURN = 1_000;

/** Entries applied since the last persist that trigger the next one. */
export const SNAPSHOT_COUNT_DEFAULT = 10_000;

/** Bytes of log in memory that trigger a persist and a trim. */
export const LOG_BYTES_DEFAULT = 64 * 1024 * 1024;

/** A log below this part of its limit may wait for a persist. */
export const SMALL_LOG_SHARE = 1 / 4;

/** Entries kept below the durable state, so that a member that lags a little needs no snapshot. */
export const CATCH_UP_ENTRIES_DEFAULT = 5_000;

/** The part of LOG_BYTES_DEFAULT that the kept entries may take. */
export const CATCH_UP_BYTES_SHARE = 0.5;

/** Bytes of journal segments that trigger a persist and a trim, whatever the size of the log in memory. */
export const JOURNAL_BYTES_MAX = 512 * 1024 * 1024;

/** While a snapshot is being sent, the log after it is kept up to this many times LOG_BYTES_DEFAULT. */
export const LOG_BYTES_DURING_TRANSFER_FACTOR = 4;

/** Bytes of a snapshot file in one message. */
export const SNAPSHOT_MESSAGE_BYTES = 128 * 1024;

/** Bytes sent to one receiver and not acknowledged yet. So many may arrive while it syncs the earlier ones. */
export const SNAPSHOT_WINDOW_BYTES = 4 * 1024 * 1024;

/** Bytes of a snapshot that one turn writes, verifies or restores. */
export const SNAPSHOT_BYTES_PER_TURN = 256 * 1024;

/** Bytes passed to the disk and not written yet at which making a file pauses. */
export const SNAPSHOT_WRITING_BYTES_MAX = 4 * 1024 * 1024;

/** Bytes of a snapshot file between two syncs. A single sync of a large file would delay the journal's syncs. */
export const SNAPSHOT_BYTES_PER_SYNC = 4 * 1024 * 1024;

/** The same while clients wait for the journal, if the disk keeps up with these syncs. */
export const BUSY_SNAPSHOT_BYTES_PER_SYNC = 512 * 1024;

/** Election timeouts without a message from the receiver after which a file is offered again. */
export const SNAPSHOT_RETRY_ELECTION_TIMEOUTS = 1;

/** Election timeouts without a message from the receiver after which a transfer fails. */
export const SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS = 10;

/** Election timeouts without a transfer after which the sender removes its file, which is as large as the state. A receiver keeps a silent stream as long. */
export const SNAPSHOT_KEPT_ELECTION_TIMEOUTS = 30;

/** Election timeouts before a snapshot that failed is made again. The pause begins at 1 and doubles up to this. */
export const SNAPSHOT_PAUSE_ELECTION_TIMEOUTS_MAX = 32;

/** A stream gives way to a file when the sender's store has grown by more than was sent, and by this much. */
export const STREAM_HELD_BYTES_MAX = 256 * 1024 * 1024;

/** A stream that makes the sender's store grow ends when the free disk is below so many times the owner's floor. */
export const STREAM_FLOOR_FACTOR = 1.5;

/** A snapshot's file up to this share of the free space fits on any disk. Refusing it would hardly help the journal. */
export const SNAPSHOT_HARMLESS_SHARE = 1 / 16;

/** Proposals of one member that wait for their results. */
export const PENDING_PROPOSALS_MAX = 100_000;

/** The usual interval of a thrifty leader. Two rounds within this time make it busy. */
export const THRIFTY_INTERVAL_MS = 8;

/** A message with more bytes of entries is a batch already, and is not held. */
export const THRIFTY_BYTES_MAX = 16 * 1024;

/** A follower with readers gets every message at once for this long. */
export const HURRIED_MS = 1_000;

/** A thrifty leader holds messages only after an interval with this many rounds. So a quorum that stalls is given up. */
export const THRIFTY_ROUNDS_MIN = 2;

/** After this many thrifty intervals, all followers compete again for one interval. */
export const THRIFTY_INTERVALS_MAX = 25;
