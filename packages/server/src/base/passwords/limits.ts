/** Limits on hashing passwords, which is slow on purpose. */

/** Passwords that wait for a worker. Further ones are refused with "too many requests". */
export const PASSWORDS_WAITING_MAX = 1_000;

/** The most worker threads. One processor is left to the main loop if there are several. */
export const PASSWORD_WORKERS_MAX = 4;

/** bcrypt ignores everything after this many bytes, so longer passwords are refused when they are set. */
export const PASSWORD_BYTES_MAX = 72;

/** Right passwords that a member remembers. Past it, the oldest one is compared again. */
export const VERIFIED_PASSWORDS_MAX = 10_000;
