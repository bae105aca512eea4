/** The limits and paces of namespaces, and the names under which members ask each other about them. */

/** The number is the version of the format. */
export const ROUTE_STREAM = 'namespace-1';

/** As a label of DNS, with room for the group's prefix and id. */
export const NAME_RULE = /^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$/;
export const PORT_MAX = 65_535;
/** A new store has some pages already. */
export const QUOTA_BYTES_MIN = 2 ** 20;
/** bcrypt reads no more. */
export const PASSWORD_BYTES_MAX = 72;

/** Members follow each change at once. This interval is for what has failed, and for changes of leaders. */
export const REVIEW_MS = 1_000;
export const ANSWER_MS = 2_000;
/** A member that tries a port for a new namespace gives it up after this time, if it is not told to. */
export const PORT_HOLD_MS = 3 * ANSWER_MS;

/** A connection waits this long for any host, and the shorter time for this member's own copy. */
export const HOST_WAIT_MS = 5_000;
export const OWN_COPY_WAIT_MS = 500;
export const POLL_MS = 25;
/** A dismissed connection without requests is closed after this time. A busy one has learned of its end by then. */
export const IDLE_DISMISSED_MS = 1_000;

/** A restore fails if its next piece takes longer. */
export const PIECE_WAIT_MS = 60_000;
/** As base64 it fits into a request of the usual limit. */
export const PIECE_BYTES_MAX = 512 * 1024;

/** For a protocol whose clients cannot compact, if the member does not compact by itself. It leaves time for an undo. */
export const BRIEF_HISTORY = { kind: 'periodic', periodMs: 3_600_000 } as const;
