/** Limits and times of backups at a member. */

/** The longest that a call waits for the capabilities' work before a backup. */
export const PREPARE_POLL_MS = 1_000;
/** A backup waits this long for groups that are being opened, and then for a moment that suits all groups. */
export const OPENING_WAIT_MS = 8_000;
export const MOMENT_WAIT_MS = 15_000;
export const CAPTURE_POLL_MS = 5;
/** The longest that a member may take to begin a backup, and to give a step of it. */
export const BEGIN_MS_MAX = 60_000;
export const STEP_MS_MAX = 60_000;
/** A step has at least this many bytes, unless its run ends. */
export const STEP_BYTES = 512 * 1024;
/** Stores change in small places. */
export const STORE_CHUNK_BYTES = 8 * 1024;

/** Successes, and failures, that the cluster remembers. */
export const HISTORY_ENTRIES_MAX = 20;
/** Members compare their histories this often, and whenever one changes. */
export const HISTORY_EXCHANGE_MS = 60_000;
export const HISTORY_TEXT_LENGTH_MAX = 2_000;

export const SCHEDULE_POLL_MS = 1_000;
/** A scheduled backup logs its progress this often. */
export const PROGRESS_LOG_MS = 60_000;
/** The pause after a scheduled backup has failed doubles from the first to the last value. */
export const FAILURE_PAUSE_FIRST_MS = 10_000;
export const FAILURE_PAUSE_LAST_MS = 3_600_000;
/** Health warns when the target has left a request unanswered for this long. */
export const TARGET_SLOW_MS = 60_000;
/** The backup fails when a request has waited this long. */
export const TARGET_WAIT_MS_MAX = 300_000;
/** A backup that lies further in the future was taken under a wrong clock. */
export const BACKUP_SKEW_MS_MAX = 60_000;
/** A stopping member gives a scheduled backup this long to clean up. */
export const CLEAN_UP_MS = 2_000;

/** The number is the version of the format in `placed-part.ts`. */
export const IMAGE_STREAM = 'group-image-1';
