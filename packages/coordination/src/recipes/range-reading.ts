/**
 * Reads, sorts and filters a range of any size in pieces, so that the member can serve other requests in between. All records
 * are from one revision. If compaction removes that revision and the query asked for the current state, starts again at the
 * revision that is current by then.
 */
import type { PageResult, RangeQuery, RangeResult } from '../keyspace/keyspace-commands.ts';
import { hasBounds, isWithinBounds, recordOrder, withoutValue } from '../keyspace/range.ts';
import type { Failure } from '../machine/commands.ts';
import { SortedRuns } from '../order/sorted-runs.ts';
import type { PieceQueue } from '../service/piece-queue.ts';
import type { ServiceFailure } from '../service/service-api.ts';
import type { Key, KeyRecord, Revision } from '../state/values.ts';
import type { CallerService, Outcome } from './caller-service.ts';
import {
  RANGE_FIRST_PIECE_RECORDS_MAX,
  RANGE_PIECE_KEYS_MAX,
  RANGE_PIECE_RECORDS_MAX,
  RANGE_RESTARTS_MAX,
} from './limits.ts';

/** True if a query can be answered in one go, regardless of the keyspace's size. */
export function isBounded(query: RangeQuery): boolean {
  const { span, countOnly, limit, sort } = query;
  if (span.to === undefined || countOnly) return true;
  return limit > 0 && limit <= RANGE_FIRST_PIECE_RECORDS_MAX && sort === undefined && !hasBounds(query);
}

/** Receives the records of a range as they are read. Either `end` or `fail` is called, once. */
export interface RangeReader {
  /** Asked before the first piece is read, as `PacedCompletion.postpone`. */
  postpone?(read: () => void): boolean;
  /** The read starts again: discard all records received so far. */
  restart(): void;
  /** The next records in the order of the answer. */
  take(records: readonly KeyRecord[], revision: Revision): void;
  /** `more` is true if the limit cut off records; `count` is the number of all keys in the span. */
  end(revision: Revision, more: boolean, count: number): void;
  fail(failure: Failure | ServiceFailure): void;
}

export interface RangeReadingParts {
  readonly service: CallerService;
  readonly pieces: PieceQueue;
  readonly query: RangeQuery;
  readonly linearizable: boolean;
  /** Limits the bytes of the records in one piece, not counting the last record. */
  readonly pieceBytesMax: number;
  readonly reader: RangeReader;
}

export class RangeReading {
  private readonly parts: RangeReadingParts;
  /** For a query with a sort or bounds: the records to merge and then cut to the limit. */
  private runs: SortedRuns<KeyRecord> | undefined;
  /** The revision of the first piece, used for all others. 0 before the first piece. */
  private revision = 0 as Revision;
  /** Keys found, and those of them within the bounds. */
  private found = 0;
  private fitting = 0;
  private restarts = 0;
  /** Ended, failed or stopped. Monotonic. */
  private isOver = false;

  constructor(parts: RangeReadingParts) {
    this.parts = parts;
  }

  /** Only the first piece needs a quorum round. It fixes the revision, and this member's state has reached that revision by then. */
  begin(): void {
    const { query, linearizable } = this.parts;
    const { sort } = query;
    const cutsLater = sort !== undefined || hasBounds(query);
    // With bounds but no sort, the records stay in key order, which is the order in which they are read.
    const order = sort === undefined ? () => 0 : recordOrder(sort);
    this.runs = cutsLater ? new SortedRuns(order, query.limit || Number.POSITIVE_INFINITY) : undefined;
    this.revision = 0 as Revision;
    this.found = 0;
    this.fitting = 0;
    this.readPiece(query.span.from, linearizable && this.restarts === 0, RANGE_FIRST_PIECE_RECORDS_MAX);
  }

  /** Stops reading. The reader gets no further calls. */
  stop(): void {
    this.isOver = true;
  }

  private readPiece(from: Key, linearizable: boolean, recordsMax: number): void {
    const { service, query, pieceBytesMax, reader } = this.parts;
    const page = {
      span: { from, to: query.span.to },
      revision: query.revision || this.revision,
      recordsMax: Math.min(recordsMax, this.recordsLeft),
      bytesMax: pieceBytesMax,
      keysMax: RANGE_PIECE_KEYS_MAX,
    };
    service.page(page, linearizable, {
      postpone: (read) => this.revision === 0 && reader.postpone?.(read) === true,
      complete: (result) => this.read(result),
    });
  }

  /** How many more records to read. Unlimited if the limit is applied only after sorting or filtering. */
  private get recordsLeft(): number {
    const { limit } = this.parts.query;
    return limit > 0 && this.runs === undefined ? limit - this.found : Number.POSITIVE_INFINITY;
  }

  private read(result: Outcome<PageResult>): void {
    if (this.isOver) return;
    if (result.kind !== 'page') {
      this.refused(result);
      return;
    }
    const { records, next } = result;
    if (this.revision === 0) this.revision = result.revision;
    this.found += records.length;
    this.keep(records);
    if (next === undefined) this.readAll(this.found);
    // Only deleted keys may follow after the limit. The count shows whether any records do.
    else if (this.recordsLeft === 0) this.count();
    else this.later(() => this.readPiece(next, false, RANGE_PIECE_RECORDS_MAX));
  }

  private keep(records: readonly KeyRecord[]): void {
    const { query } = this.parts;
    if (this.runs === undefined) {
      this.fitting += records.length;
      this.give(records);
      return;
    }
    const fitting = records.filter((record) => isWithinBounds(record, query));
    this.fitting += fitting.length;
    this.runs.add(fitting);
  }

  private give(records: readonly KeyRecord[]): void {
    if (records.length === 0) return;
    const { query, reader } = this.parts;
    reader.take(query.keysOnly ? records.map(withoutValue) : records, this.revision);
  }

  private refused(failure: Failure | ServiceFailure): void {
    const isOvertaken =
      failure.kind === 'failure' &&
      failure.reason.code === 'revisionCompacted' &&
      this.parts.query.revision === 0;
    if (!isOvertaken) {
      this.fail(failure);
      return;
    }
    this.parts.reader.restart();
    if (this.restarts++ < RANGE_RESTARTS_MAX) this.begin();
    else this.readAtOnce();
  }

  private readAtOnce(): void {
    const { service, query, reader } = this.parts;
    const complete = (result: Outcome<RangeResult>): void => {
      if (this.isOver) return;
      if (result.kind !== 'range') {
        this.fail(result);
        return;
      }
      this.isOver = true;
      if (result.records.length > 0) reader.take(result.records, result.revision);
      reader.end(result.revision, result.more, result.count);
    };
    service.range(query, false, { complete });
  }

  private count(): void {
    const { service, query } = this.parts;
    const counting = { ...query, countOnly: true, limit: 0, revision: query.revision || this.revision };
    const complete = (result: Outcome<RangeResult>): void => {
      if (this.isOver) return;
      if (result.kind === 'range') this.readAll(result.count);
      else this.refused(result);
    };
    service.range(counting, false, { complete });
  }

  private readAll(count: number): void {
    const { limit } = this.parts.query;
    const { runs } = this;
    if (runs === undefined) this.end(count > this.found, count);
    else this.sort(runs.merged(), () => this.end(limit > 0 && this.fitting > limit, count));
  }

  private sort(merging: Generator<void, readonly KeyRecord[]>, done: () => void): void {
    if (this.isOver) return;
    const step = merging.next();
    if (step.done === true) this.giveFrom(step.value, 0, done);
    else this.later(() => this.sort(merging, done));
  }

  private giveFrom(records: readonly KeyRecord[], from: number, done: () => void): void {
    const to = from + RANGE_PIECE_RECORDS_MAX;
    this.give(records.slice(from, to));
    if (to >= records.length) done();
    else this.later(() => this.giveFrom(records, to, done));
  }

  private later(piece: () => void): void {
    this.parts.pieces.later(() => {
      if (!this.isOver) piece();
    });
  }

  private end(more: boolean, count: number): void {
    this.isOver = true;
    this.parts.reader.end(this.revision, more, count);
  }

  private fail(failure: Failure | ServiceFailure): void {
    this.isOver = true;
    this.parts.reader.fail(failure);
  }
}
