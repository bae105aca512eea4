/** The limits of the client, each with what happens there. */

/** The shortest and the longest delay before endpoints are tried again. It doubles each time. */
export const RETRY_DELAY_MS_MIN = 50;
export const RETRY_DELAY_MS_MAX = 1_000;
/** The longest delay before the only endpoint is asked again whether it has a leader. */
export const LEADER_POLL_MS = 100;
/** The shortest interval of pings, whatever --keepalive-time says: servers close connections that ping too often. */
export const KEEPALIVE_TIME_MS_MIN = 10_000;
/** How long a member that cannot serve new calls may still answer earlier ones. */
export const LEAVE_GRACE_MS = 2_000;
/** After this time without any answer to its calls, a connection is pinged. */
export const SILENCE_MS = 500;
/** If the ping is not answered within this time, the connection is closed and other members are tried. */
export const SILENCE_PING_TIMEOUT_MS = 1_500;
/** Renewals within the TTL of a lease. */
export const LEASE_RENEWALS_PER_TTL = 3;
/** Messages of a long answer that wait for their reader. At this number the stream is paused. */
export const ANSWERS_WAITING_MAX = 16;
/** Answers of a watch that wait for their reader. At this number the stream is paused. */
export const WATCH_ANSWERS_WAITING_MAX = 64;
/** How long an endpoint is tried alone before the next one is tried in parallel. */
export const ENDPOINT_STAGGER_MS = 500;
/** New tokens that may be refused in a row. After that the refusal is reported. */
export const SIGN_INS_MAX = 3;
/**
 * A mirror reads this many records at once, and writes at most this many bytes in a transaction, which every server
 * accepts.
 */
export const MIRROR_PAGE_RECORDS = 1_000;
export const MIRROR_BATCH_BYTES = 1024 * 1024;
