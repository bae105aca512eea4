/** How much a log buffers for a slow reader and for how long, and how much it remembers of repeated lines. */

/** Bytes of waiting lines for each output. Beyond that the oldest are dropped. */
export const WAITING_BYTES_MAX = 1024 * 1024;

export const AUDIT_WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** Characters of one name in the audit log, and of all names in a line. */
export const AUDIT_NAME_LENGTH_MAX = 1024;
export const AUDIT_TARGET_LENGTH_MAX = 256 * 1024;

/** A file gets one write in a turn of the event loop, which must hold the lines of all requests of a turn. */
export const FILE_BATCH_BYTES_MAX = 4 * 1024 * 1024;

/** Bytes passed to a pipe, a socket or a terminal at once. */
export const BATCH_BYTES_MAX = 64 * 1024;

/** The delay before writing again to a pipe, a socket or a terminal that was full. */
export const RETRY_MS = 50;

/** At the end of the process, how long the last lines wait for a reader that reads nothing. */
export const LAST_LINES_IDLE_MS = 2_000;

/** At the end of the process, how long the last lines wait in total. */
export const LAST_LINES_TOTAL_MS = 6_000;

/** The interval between two log lines about refused connections of one source and kind. */
export const REFUSAL_LOG_INTERVAL_MS = 10_000;

/** Lines that a member keeps in memory for `synod debug`. Beyond that the oldest are dropped. */
export const RECENT_LINES_MAX = 1_000;
