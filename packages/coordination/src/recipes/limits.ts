/** The limits of the recipes, and what happens when they are reached. */

/** Random ids to try for a lease. After that the grant fails with `leaseExists`. */
export const LEASE_ID_TRIES_MAX = 8;

/** TTL of the lease granted to a lock or campaign whose client has none. The same as in etcd's sessions. */
export const SESSION_TTL_SECONDS = 60;

/** Limits of each piece of a range: its records, and the keys examined, including deleted ones. */
export const RANGE_PIECE_RECORDS_MAX = 500;
export const RANGE_PIECE_KEYS_MAX = 2_000;

/** What a record takes in memory besides its key and value. */
export const RECORD_OVERHEAD_BYTES = 256;

/** How often a read of the current revision begins again because of a compaction. Then its client must try again. */
export const RANGE_RESTARTS_MAX = 3;
