/** The limits of requests about keys, and etcd's value for the one that a flag can change. */

/** `--max-txn-ops`: operations of a transaction, counted by branch. */
export const TRANSACTION_OPERATIONS_MAX = 128;

/**
 * Operations and compares of a transaction including all nested ones. etcd counts each branch alone, so a tree of them may hold
 * hundreds of thousands; one such transaction would stall every client of a member.
 */
export const TRANSACTION_OPERATIONS_TOTAL_MAX = 10_000;

/**
 * Nesting of transactions. Each level takes at least one operation from what the levels below may hold, so etcd's own limit allows
 * no deeper nesting. It also keeps the decoder's recursion small.
 */
export const TRANSACTION_DEPTH_MAX = 129;
