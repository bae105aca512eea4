/** Limits on hashing passwords, which is slow on purpose. */

/** Passwords that wait for a worker. Further ones are refused with "too many requests", unless none of their account waits. */
export const PASSWORDS_WAITING_MAX = 1_000;

/** The most worker threads. One processor is left to the main loop if there are several. */
export const PASSWORD_WORKERS_MAX = 4;

/** bcrypt ignores everything after this many bytes, so longer passwords are refused when they are set. */
export const PASSWORD_BYTES_MAX = 72;

/** Right passwords, wrong ones and senders that a member remembers. Past it, the oldest is forgotten. */
export const REMEMBERED_MAX = 10_000;

/** A sender may try so many wrong passwords for a name at once, and then one in each interval. */
export const FREE_TRIES = 5;
export const TRY_INTERVAL_MS = 1_000;
/** The interval for a wrong password that is sent again. That is no guess, and needs no comparison. */
export const REPEAT_INTERVAL_MS = 50;
/** A try that would have to wait longer is refused with "too many requests". */
export const TRY_WAIT_MS_MAX = 5_000;
