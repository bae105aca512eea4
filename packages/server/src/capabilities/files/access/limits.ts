/** The limits of signing in at the doors. */

/** An account is looked up again after this time. So a right that was taken away works for at most this long. */
export const ACCOUNT_LIFETIME_MS = 1_000;

/** With more accounts in use at a time, some are looked up more often. */
export const CACHED_ACCOUNTS_MAX = 1_000;
