/** The limits of `synod postgres import`. */

/** Earlier versions lack columns of the catalogue that the import reads, and print floating-point numbers differently. */
export const SOURCE_MAJOR_MIN = 12;
/** One for the subscription, and one for each of the two tables that PostgreSQL copies at a time. */
export const SLOTS_NEEDED = 3;
/** The checks time this many commits of the cluster, and count those of the source for this long. */
export const PACE = { commits: 50, sampleMs: 1_000 } as const;
/** What `--finish` copies while nobody can write, unless the operator accepts more. */
export const PAUSE_BYTES_MAX = 32 * 2 ** 20;
/** A smaller table is first compared without a lock, because a second reading costs little. */
export const SMALL_TABLE_BYTES = 32 * 2 ** 20;
/** The copy has caught up if a commit reaches it within this time. */
export const CAUGHT_UP_MS = 1_000;
/** A comparison waits this long for a table's lock, and as long for the copy. Autovacuum yields only after 1 s. */
export const TABLE_HOLD_MS = 1_500;
/** The source takes writes again if a lock or the last row takes longer. */
export const CUT_WAIT_MS = 30_000;
/** For a fail-over, for the sessions of a killed command, and for the readers of a slot. */
export const RECOVERY_MS = 60_000;
export const POLL_MS = 20;
export const PROGRESS_MS = 500;
/** Of the names in one message. */
export const NAMES_SHOWN_MAX = 20;
