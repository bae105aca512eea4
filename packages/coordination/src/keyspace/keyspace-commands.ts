/** The commands and reads of the keyspace, and their results. */
import type { LeaseFailure } from '../leases/lease-commands.ts';
import {
  type FailureOf,
  type Key,
  type KeyRecord,
  type KeySpan,
  type LeaseId,
  NO_LEASE,
  type Revision,
} from '../state/values.ts';

export type KeyspaceCommand = PutCommand | DeleteRangeCommand | TransactionCommand | CompactCommand;

export interface PutCommand {
  readonly module: 'keyspace';
  readonly kind: 'put';
  readonly key: Key;
  readonly value: Uint8Array;
  readonly lease: LeaseId;
  /** Whether the result has the record from before the put. */
  readonly previous: boolean;
  /** Keep the key's current value. The key must exist. */
  readonly keepValue: boolean;
  /** Keep the key's current lease. The key must exist. */
  readonly keepLease: boolean;
}

export interface DeleteRangeCommand {
  readonly module: 'keyspace';
  readonly kind: 'deleteRange';
  readonly span: KeySpan;
  /** Whether the result has the deleted records. */
  readonly previous: boolean;
}

export interface TransactionCommand {
  readonly module: 'keyspace';
  readonly kind: 'transaction';
  readonly compares: readonly Comparison[];
  readonly success: readonly TransactionOperation[];
  readonly failure: readonly TransactionOperation[];
}

export type TransactionOperation = RangeOperation | PutCommand | DeleteRangeCommand | TransactionCommand;

export interface RangeOperation {
  readonly module: 'keyspace';
  readonly kind: 'range';
  readonly query: RangeQuery;
}

export type ComparisonResult = 'equal' | 'greater' | 'less' | 'notEqual';

/**
 * A condition of a transaction. It must hold for every key in the span. If the span has no keys, a comparison of
 * values fails, and others compare with 0 or with no lease.
 */
export type Comparison = { readonly span: KeySpan; readonly result: ComparisonResult } & (
  | { readonly target: 'version' | 'createRevision' | 'modRevision'; readonly number: number }
  | { readonly target: 'value'; readonly value: Uint8Array }
  | { readonly target: 'lease'; readonly lease: LeaseId }
);

export interface CompactCommand {
  readonly module: 'keyspace';
  readonly kind: 'compact';
  readonly revision: Revision;
}

export type SortTarget = 'key' | 'version' | 'createRevision' | 'modRevision' | 'value';

/** A read of one part of a range, in key order. Each limit is at least 1. */
export interface PageQuery {
  readonly span: KeySpan;
  /** 0: the current revision. */
  readonly revision: number;
  readonly recordsMax: number;
  /** The page ends once its keys and values have this many bytes. */
  readonly bytesMax: number;
  /** Keys examined, including deleted ones. */
  readonly keysMax: number;
  /** The page has `keys` instead of `records`, so no row is read. */
  readonly skipsRecords?: boolean;
  /** The page has only a `count`. */
  readonly countOnly?: boolean;
  /** A count ends at this number, or up to a block of the index earlier. */
  readonly countMax?: number;
  /** The member only estimates the cost of a request. Its metrics count no read. */
  readonly isGlance?: boolean;
}

/** A read of a range. It has no optional fields, so that protocols state their defaults. */
export interface RangeQuery {
  readonly span: KeySpan;
  /** 0: the current revision. */
  readonly revision: number;
  /** The most records to return. 0: all. */
  readonly limit: number;
  readonly sort: { readonly target: SortTarget; readonly order: 'ascending' | 'descending' } | undefined;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /** Bounds of revisions, inclusive. 0: no bound. */
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

/** The `revision` of every result is that of the keyspace after the command. */
export type KeyspaceResult =
  | KeyPutResult
  | DeleteRangeResult
  | KeyTransactionResult
  | { readonly kind: 'compacted'; readonly revision: Revision }
  | FailureOf<KeyspaceFailure>;

export interface KeyPutResult {
  readonly kind: 'put';
  readonly revision: Revision;
  /** Only if it was asked for and the key existed. */
  readonly previous: KeyRecord | undefined;
}

export interface DeleteRangeResult {
  readonly kind: 'deleteRange';
  readonly revision: Revision;
  readonly deleted: number;
  readonly previous: readonly KeyRecord[];
}

export interface RangeResult {
  readonly kind: 'range';
  /** The keyspace's current revision, not the one that was read. */
  readonly revision: Revision;
  readonly records: readonly KeyRecord[];
  /** Whether there are more records than the limit. */
  readonly more: boolean;
  /** The number of keys in the span, before limit and revision bounds. */
  readonly count: number;
}

/** One part of a range, in key order. */
export interface PageResult {
  readonly kind: 'page';
  /** The keyspace's current revision, not the one that was read. */
  readonly revision: Revision;
  readonly records: readonly KeyRecord[];
  readonly keys?: readonly Key[];
  /** The keys before `next`, if the query only counts. */
  readonly count?: number;
  /** The first key of the next page. Undefined: this was the last page. */
  readonly next: Key | undefined;
}

export interface KeyTransactionResult {
  readonly kind: 'transaction';
  readonly revision: Revision;
  readonly succeeded: boolean;
  readonly results: readonly TransactionOperationResult[];
}

export type TransactionOperationResult =
  | RangeResult
  | KeyPutResult
  | DeleteRangeResult
  | KeyTransactionResult;

/** Why a command or a read failed. Nothing was changed. */
export type KeyspaceFailure =
  | { readonly code: 'revisionCompacted'; readonly compactRevision: Revision }
  | { readonly code: 'revisionInFuture'; readonly currentRevision: Revision }
  /** The transaction would examine too many keys. Every member has to apply it, and other writes wait meanwhile. */
  | { readonly code: 'transactionLooksAtTooMany' }
  | { readonly code: 'keyNotFound' }
  | Extract<LeaseFailure, { readonly code: 'leaseNotFound' }>;

/** A put without a lease and other options, except for those given. */
export function putCommand(key: Key, value: Uint8Array, options: Partial<PutCommand> = {}): PutCommand {
  return {
    module: 'keyspace',
    kind: 'put',
    key,
    value,
    lease: NO_LEASE,
    previous: false,
    keepValue: false,
    keepLease: false,
    ...options,
  };
}

/** Reads all current records of a span, unless the options say otherwise. */
export function rangeQuery(span: KeySpan, options: Partial<RangeQuery> = {}): RangeQuery {
  return {
    span,
    revision: 0,
    limit: 0,
    sort: undefined,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
    ...options,
  };
}
