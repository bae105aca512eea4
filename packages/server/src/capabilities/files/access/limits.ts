/** The limits of signing in at the doors. */

/** An account is looked up again after this time. So a right that was taken away works for at most this long. */
export const ACCOUNT_LIFETIME_MS = 1_000;

/** With more accounts in use at a time, some are looked up more often. */
export const CACHED_ACCOUNTS_MAX = 1_000;

/** A bucket's policy is looked up again after this time. So a new demand for TLS holds at all members after at most this long. */
export const POLICY_LIFETIME_MS = 1_000;

/** With more buckets in use at a time, some policies are looked up more often. */
export const CACHED_POLICIES_MAX = 1_000;
