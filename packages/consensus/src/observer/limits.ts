/** The shape and the pace of the observers' tree (docs/internals/spec/observers.md). */

export const CHILDREN_MAX = 32;
export const LEVELS_MAX = 3;

/** A proposal or a question is dropped after this many parents. The tree may be too deep, or have a cycle, while observers move (O4). */
export const HOPS_MAX = 8;

/** An observer reports no leader once a quorum's last confirmation is this many election timeouts old (O5). */
export const FRESH_TIMEOUTS = 3;

/** A parent sends its word to all children in one turn, so that it wakes once. */
export const WORDS_A_TIMEOUT = 3;

/** Bytes of entries that a parent has sent to a child, and that the child has not applied. */
export const WINDOW_BYTES = 8 * 1024 * 1024;
export const MESSAGE_BYTES = 512 * 1024;

/** Reads of a parent for its children. Every level repeats a late read, so without a limit the levels would multiply them. */
export const READS_AT_ONCE = 4;

export const SNAPSHOTS_AT_ONCE = 2;
