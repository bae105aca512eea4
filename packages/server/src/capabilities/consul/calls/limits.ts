/** The limits of Consul's protocol, each with what happens there. They are Consul's defaults. */

/** The largest body of a request, unless its route says otherwise. A larger one is answered with 413. */
export const BODY_BYTES_MAX = 512 * 1024;

/** How long a blocking read waits if it does not say. */
export const WAIT_DEFAULT_MS = 300_000;

/** The longest wait of a blocking read. A longer one counts as this. */
export const WAIT_MAX_MS = 600_000;

/** A random part of up to this share is added to each wait, so that clients do not all return at once. */
export const WAIT_JITTER_SHARE = 1 / 16;

/** Records of a long list that are examined in one step. */
export const RECORDS_A_STEP = 128;

/** How often a write that takes a lock is tried again because of another session's end, before it is answered with an error. */
export const LOCK_TRIES_MAX = 10;

/** Operations in a transaction. More are answered with 413. */
export const TRANSACTION_OPERATIONS_MAX = 128;

/** Sessions may have these TTLs. Others are refused. */
export const SESSION_TTL_MIN_MS = 10_000;
export const SESSION_TTL_MAX_MS = 24 * 60 * 60 * 1000;

/** The lock-delay of a session that does not say, and the longest one, which a longer one counts as. */
export const LOCK_DELAY_DEFAULT_NS = 15e9;
export const LOCK_DELAY_MAX_NS = 60e9;

/** How often a request is repeated because users and roles change while it is served. Then it is answered with an error. */
export const CALLER_TRIES_MAX = 5;

/** Levels of objects and lists in a body. More are answered with 400, because what is stored must be written out again. */
export const JSON_DEPTH_MAX = 64;

/** Rules in one policy. More are refused. */
export const POLICY_RULES_MAX = 1_000;

/** What a blocking query takes in memory besides its URL. */
export const BLOCKING_QUERY_BYTES = 8 * 1024;
