/**
 * Reads, sorts and filters a range of any size in steps, so that the member can serve other requests in between. All records are
 * of one revision. The steps read this member's own state: for a linearizable read, take the first after a quorum round.
 */

import type { PageQuery, PageResult, RangeQuery } from '../keyspace/keyspace-commands.ts';
import { hasBounds, isWithinBounds, recordOrder, withoutValue } from '../keyspace/range.ts';
import type { Failure } from '../machine/commands.ts';
import { SortedRuns } from '../order/sorting.ts';
import type { CoordinationService, ServiceFailure } from '../service/service-api.ts';
import { MEMBER_CALLER } from '../state/caller.ts';
import type { Key, KeyRecord, KeySpan, Revision } from '../state/values.ts';
import type { CallerService, Outcome } from './caller-service.ts';
import { RANGE_PIECE_KEYS_MAX, RANGE_PIECE_RECORDS_MAX, RECORD_OVERHEAD_BYTES } from './limits.ts';

export type PageSource = Pick<CallerService, 'page'>;

/** A page without a quorum round is read at once, unless a restore has dropped the keys. */
const UNLOADED: ServiceFailure = { kind: 'serviceFailure', code: 'timeout' };

/** A page could not be read. */
export class PageFailure extends Error {
  readonly failure: Failure | ServiceFailure;
  /** A restore is under way, or the reader wants the current revision and that was compacted. It may begin again at rest. */
  readonly isOvertaken: boolean;

  constructor(failure: Failure | ServiceFailure, wantsCurrent: boolean) {
    super('a page of a range could not be read');
    this.failure = failure;
    this.isOvertaken =
      failure === UNLOADED ||
      (wantsCurrent && failure.kind === 'failure' && failure.reason.code === 'revisionCompacted');
  }
}

/** Reads pages of one revision. */
export class PageReader {
  /** The current revision when the first page was read. 0 before. */
  current = 0 as Revision;
  /** Of the records of one page, not counting the last. */
  readonly bytesMax: number;
  private readonly source: PageSource;
  private readonly asked: number;

  /** @param revision 0: the current one */
  constructor(source: PageSource, revision: number, bytesMax: number) {
    this.source = source;
    this.asked = revision;
    this.bytesMax = bytesMax;
  }

  /** @throws PageFailure */
  page(span: KeySpan, options: Partial<PageQuery> = {}): PageResult {
    const query = {
      span,
      revision: this.asked || this.current,
      recordsMax: RANGE_PIECE_RECORDS_MAX,
      bytesMax: this.bytesMax,
      keysMax: RANGE_PIECE_KEYS_MAX,
      ...options,
    };
    const outcomes: Outcome<PageResult>[] = [];
    this.source.page(query, false, { complete: (outcome) => outcomes.push(outcome) });
    const [page = UNLOADED] = outcomes;
    if (page.kind !== 'page') throw new PageFailure(page, this.asked === 0);
    this.current ||= page.revision;
    return page;
  }

  /** Reads each page when it is asked for. @throws PageFailure */
  *all({ from, to }: KeySpan, options?: Partial<PageQuery>): Generator<PageResult, void> {
    for (let next: Key | undefined = from; next !== undefined; ) {
      const page = this.page({ from: next, to }, options);
      next = page.next;
      yield page;
    }
  }

  /** Yields between pages. @throws PageFailure */
  *count(span: KeySpan): Generator<undefined, number> {
    let found = 0;
    for (const { count = 0, next } of this.all(span, { countOnly: true })) {
      found += count;
      if (next !== undefined) yield;
    }
    return found;
  }

  /** Finds a short end of a span that has its last `count` keys, and counts the keys before it. Yields between pages. @throws PageFailure */
  *end(span: KeySpan, count: number): Generator<undefined, { rest: KeySpan; skipped: number }> {
    const surplus = (yield* this.count(span)) - count;
    let [rest, skipped] = [span, 0];
    while (skipped < surplus) {
      const page = this.page(rest, { countOnly: true, countMax: surplus - skipped });
      if (page.next === undefined || page.next === rest.from) break;
      rest = { from: page.next, to: span.to };
      skipped += page.count ?? 0;
      yield;
    }
    return { rest, skipped };
  }
}

/** For a reader that checks the rights itself. */
export function pagesOfMember(service: Pick<CoordinationService, 'page'>): PageSource {
  return { page: (...page) => service.page(...page, MEMBER_CALLER) };
}

/** Whether a span has too many keys to read in one go. False if it cannot be read at all. */
export function isLongSpan(service: Pick<CoordinationService, 'page'>, span: KeySpan): boolean {
  const { count = 0, next } = glance(service, span, { countOnly: true }) ?? {};
  return next !== undefined || count > RANGE_PIECE_RECORDS_MAX;
}

/** The size of the first value of a span. 0 if it has none, or cannot be read. */
export function firstValueBytes(service: Pick<CoordinationService, 'page'>, span: KeySpan): number {
  return glance(service, span, {})?.records[0]?.value.length ?? 0;
}

/** A first page with one record at most. Undefined: the span cannot be read. */
function glance(
  service: Pick<CoordinationService, 'page'>,
  span: KeySpan,
  options: Partial<PageQuery>,
): PageResult | undefined {
  try {
    return new PageReader(pagesOfMember(service), 0, 1).page(span, { ...options, isGlance: true });
  } catch (error) {
    if (error instanceof PageFailure) return undefined;
    throw error;
  }
}

export interface RangeEnd {
  /** The records after those that were yielded. */
  readonly records: readonly KeyRecord[];
  /** The limit has cut off records. */
  readonly more: boolean;
  /** The number of all keys in the span. */
  readonly count: number;
}

/** Each step yields the next records of the answer, or the bytes of those that it keeps for sorting. @throws PageFailure */
export function* rangeSteps(
  pages: PageReader,
  query: RangeQuery,
): Generator<readonly KeyRecord[] | number | undefined, RangeEnd> {
  const { span, sort, keysOnly, countOnly } = query;
  const limit = query.limit || Number.POSITIVE_INFINITY;
  const shown = (records: readonly KeyRecord[]) => (keysOnly ? records.map(withoutValue) : records);
  if (countOnly) return { records: [], more: false, count: yield* pages.count(span) };
  if (sort !== undefined || hasBounds(query)) return yield* sortedSteps(pages, query, shown);
  let found = 0;
  for (let { from } = span; ; ) {
    const recordsMax = Math.min(RANGE_PIECE_RECORDS_MAX, limit - found);
    const { records, next } = pages.page({ from, to: span.to }, { recordsMax });
    found += records.length;
    if (next === undefined) return { records: shown(records), more: false, count: found };
    if (found === limit) {
      const all = found + (yield* pages.count({ from: next, to: span.to }));
      return { records: shown(records), more: all > found, count: all };
    }
    yield shown(records);
    from = next;
  }
}

/** The limit applies only after sorting and filtering, so all records are read, unless the query wants the last keys. */
function* sortedSteps(
  pages: PageReader,
  query: RangeQuery,
  shown: (records: readonly KeyRecord[]) => readonly KeyRecord[],
): ReturnType<typeof rangeSteps> {
  const { span, sort } = query;
  const limit = query.limit || Number.POSITIVE_INFINITY;
  const runs = new SortedRuns<KeyRecord>(sort === undefined ? () => 0 : recordOrder(sort), limit);
  const wantsLast = sort?.target === 'key' && sort.order === 'descending' && !hasBounds(query);
  const { rest, skipped } = wantsLast ? yield* pages.end(span, limit) : { rest: span, skipped: 0 };
  let [count, fitting] = [skipped, skipped];
  for (const { records, next } of pages.all(rest)) {
    const within = records.filter((record) => isWithinBounds(record, query));
    count += records.length;
    fitting += within.length;
    const kept = runs.add(within);
    if (next !== undefined) yield bytesOfRecords(kept);
  }
  let piece: KeyRecord[] = [];
  let bytes = 0;
  for (const record of yield* runs.merged()) {
    piece.push(record);
    bytes += bytesOf(record);
    if (bytes < pages.bytesMax) continue;
    yield shown(piece);
    piece = [];
    bytes = 0;
  }
  return { records: shown(piece), more: fitting > limit, count };
}

/** What they take in memory. */
function bytesOfRecords(records: readonly KeyRecord[]): number {
  return records.reduce((sum, record) => sum + bytesOf(record), 0);
}

function bytesOf({ key, value }: KeyRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + value.length;
}
