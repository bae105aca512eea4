/**
 * How much background work a member does at a time: enough to keep up, without delaying requests. The simulator
 * varies it.
 */
import {
  COMMIT_INTERVAL_MS,
  COMMIT_ROWS,
  DELETED_ROWS_A_TURN,
  LEASE_CHECKPOINT_INTERVAL_MS,
  LEASE_EXPIRIES_A_BATCH,
  SAVED_INDEX_BACK_OFF_MS,
  SAVED_INDEX_ROWS_MIN,
  SWEEP_ROWS_A_TURN,
  WATCH_CATCH_UP_ROWS_A_TURN,
  WATCH_LIMITS,
  type WatchLimits,
  ZNODE_REAP_INTERVAL_MS,
} from '../limits.ts';

export interface MemberPaces {
  /** See `FeedOptions`. */
  readonly childrenMax?: number | undefined;
  readonly watchLimits: WatchLimits;
  readonly catchUpRowsATurn: number;
  readonly leaseExpiriesABatch: number;
  readonly leaseCheckpointIntervalMs: number;
  /** How often containers and TTL znodes are looked at. */
  readonly znodeReapIntervalMs: number;
  readonly deletedRowsATurn: number;
  readonly sweepRowsATurn: number;
  /** The index of a keyspace with fewer rows is not saved. */
  readonly savedIndexRowsMin: number;
  readonly savedIndexBackOffMs: number;
  readonly commitRows: number;
  readonly commitIntervalMs: number;
  /** Entries wait while the rows of so many commits are not written. Undefined: they never wait. */
  readonly commitsBehindMax?: number | undefined;
  /** A tick that takes more ticks than this to come is a stall of the member. Undefined: ticks may be left out. */
  readonly stallTicks?: number | undefined;
}

export const SHIPPED_PACES: MemberPaces = {
  watchLimits: WATCH_LIMITS,
  catchUpRowsATurn: WATCH_CATCH_UP_ROWS_A_TURN,
  leaseExpiriesABatch: LEASE_EXPIRIES_A_BATCH,
  leaseCheckpointIntervalMs: LEASE_CHECKPOINT_INTERVAL_MS,
  znodeReapIntervalMs: ZNODE_REAP_INTERVAL_MS,
  deletedRowsATurn: DELETED_ROWS_A_TURN,
  sweepRowsATurn: SWEEP_ROWS_A_TURN,
  savedIndexRowsMin: SAVED_INDEX_ROWS_MIN,
  savedIndexBackOffMs: SAVED_INDEX_BACK_OFF_MS,
  commitRows: COMMIT_ROWS,
  commitIntervalMs: COMMIT_INTERVAL_MS,
  stallTicks: 3,
};
