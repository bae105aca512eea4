/** Limits of a major upgrade. */

/** Characters of a tool's output, or of one of its files, that an error quotes. */
export const TOOL_OUTPUT_MAX = 2_000;
/** Objects that a failed rehearsal names. */
export const OBJECTS_SHOWN_MAX = 30;
/** A member has this long to start an empty database of the new version. */
export const TRIAL_MS = 300_000;
/** The WAL in the deciding entry. A server without sessions writes a few hundred bytes during a base copy. */
export const DECISION_BYTES_MAX = 1024 * 1024;
/** Connections that `pg_upgrade` and `vacuumdb` use at once. The least `max_connections` has room for them. */
export const JOBS = 4;
/** The command gives up after this long without an answer from any member. */
export const UNREACHABLE_MS = 120_000;
