/** The parameters that every read takes: how fresh the answer must be, and which index a blocking read waits for. */
import { parseGoDuration } from '../../../base/values/durations.ts';
import { badRequest } from './consul-error.ts';
import { WAIT_DEFAULT_MS, WAIT_MAX_MS } from './limits.ts';

/** `default` and `consistent` read after a quorum round. `stale` reads this member's own state. */
export type ConsistencyMode = 'default' | 'consistent' | 'stale';

export interface QueryOptions {
  /** A blocking read answers once its index is above this one. 0: answer at once. */
  readonly index: number;
  readonly waitMs: number;
  readonly mode: ConsistencyMode;
  /** For an answer to `?cached`. Otherwise empty. */
  readonly cacheHeaders: Readonly<Record<string, string>>;
}

export interface Freshness {
  /** The time since this member last knew of a leader. */
  readonly ageMs: number;
  /** Whether the endpoint takes `?cached`. Others ignore it. */
  readonly isCacheable: boolean;
  /** The request's header of this name. */
  readonly cacheControl: string;
}

const CONFLICTS = [
  ['stale', 'consistent'],
  ['cached', 'consistent'],
] as const;
const NO_HEADERS = {};

/** @throws ConsulError */
export function queryOptionsOf(query: URLSearchParams, freshness: Freshness): QueryOptions {
  for (const [one, other] of CONFLICTS)
    if (query.has(one) && query.has(other))
      throw badRequest(`Cannot specify ?${one} with ?${other}, conflicting semantics.`);
  const options: QueryOptions = {
    index: indexOf(query.get('index') ?? ''),
    waitMs: waitMsOf(query.get('wait') ?? ''),
    mode: modeOf(query, freshness.ageMs),
    cacheHeaders: NO_HEADERS,
  };
  if (!query.has('cached') || !freshness.isCacheable) return options;
  // The member's own state is the cache, and the log keeps it fresh.
  if (!isFreshEnough(freshness)) return { ...options, cacheHeaders: { 'x-cache': 'MISS' } };
  const age = String(Math.floor(freshness.ageMs / 1000));
  return { ...options, mode: 'stale', cacheHeaders: { 'x-cache': 'HIT', age } };
}

function modeOf(query: URLSearchParams, ageMs: number): ConsistencyMode {
  const given = query.get('max_stale') || '0';
  const ageMsMax = parseGoDuration(given);
  if (ageMsMax === undefined) throw badRequest(`Invalid max_stale value ${JSON.stringify(given)}`);
  if (query.has('consistent')) return 'consistent';
  return (ageMsMax > 0 ? ageMs <= ageMsMax : query.has('stale')) ? 'stale' : 'default';
}

function isFreshEnough({ ageMs, cacheControl }: Freshness): boolean {
  const millisecondsOf = (directive: RegExp): number | undefined => {
    const seconds = directive.exec(cacheControl)?.[1];
    if (seconds === undefined) return undefined;
    if (!/^\d+(\.\d+)?$/.test(seconds)) throw badRequest('Invalid Cache-Control header.');
    return Number(seconds) * 1000;
  };
  const ageMsMax = millisecondsOf(/max-age=([^,\s]*)/i) ?? Number.POSITIVE_INFINITY;
  const afterErrorMs = millisecondsOf(/stale-if-error=([^,\s]*)/i) ?? 0;
  // An age above 0 means that there is no leader, so a fresh read would fail.
  if (ageMs > 0 && ageMs < afterErrorMs) return true;
  return ageMs < ageMsMax && !/must-revalidate|no-cache/i.test(cacheControl);
}

/** Numbers beyond the safe ones are above every index, so the read waits its whole time, as it should. */
function indexOf(given: string): number {
  if (given === '') return 0;
  if (!/^\d{1,20}$/.test(given)) throw badRequest('Invalid index');
  return Number(given);
}

function waitMsOf(given: string): number {
  if (given === '') return WAIT_DEFAULT_MS;
  const waitMs = parseGoDuration(given);
  if (waitMs === undefined) throw badRequest('Invalid wait time');
  return waitMs <= 0 ? WAIT_DEFAULT_MS : Math.min(waitMs, WAIT_MAX_MS);
}

export function wantsPretty(query: URLSearchParams): boolean {
  return query.has('pretty') && query.get('pretty') !== 'false';
}
