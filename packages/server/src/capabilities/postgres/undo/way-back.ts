/** Chooses the base copy and the WAL that lead to an earlier moment (PG16). */
import type { BaseCopy } from '@synod/coordination/postgres/log/log-state.ts';
import { segmentStart, type WalTimeline } from '@synod/coordination/postgres/log/positions.ts';

/** The WAL in one backup or archive. */
export interface WalStretch {
  /** Only stretches of one log can be joined. */
  readonly log: string;
  readonly timelines: readonly WalTimeline[];
  readonly fromLsn: number;
  readonly endLsn: number;
  /** Every commit before this time lies below `endLsn`. */
  readonly untilMs: number;
  /** Undefined: its backup was removed. */
  readonly base: BaseCopy | undefined;
}

/** The stretches to read, in order. The first has the base copy. Undefined: the moment cannot be reached. */
export function wayBackTo<Stretch extends WalStretch>(
  all: readonly Stretch[],
  timeMs: number,
): Stretch[] | undefined {
  const sorted = all.toSorted((one, other) => one.untilMs - other.untilMs);
  for (const last of sorted.filter(({ untilMs }) => untilMs >= timeMs))
    for (const { sinceMs, way } of waysTo(last, sorted)) if (sinceMs <= timeMs) return way();
  return undefined;
}

/** The spans of time that can be reached, oldest first. */
export function reachOf(all: readonly WalStretch[]): [fromMs: number, untilMs: number][] {
  const sorted = all.toSorted((one, other) => one.untilMs - other.untilMs);
  const spans: [number, number][] = [];
  for (const last of sorted.toReversed()) {
    const [next] = spans;
    const touches = next !== undefined && last.untilMs >= next[0];
    if (touches && (last.base?.takenAtMs ?? Infinity) >= next[0]) continue;
    const fromMs = Math.min(...Array.from(waysTo(last, sorted), ({ sinceMs }) => sinceMs));
    if (touches) next[0] = Math.min(next[0], fromMs);
    else if (fromMs <= last.untilMs) spans.unshift([fromMs, last.untilMs]);
  }
  return spans;
}

/** For each base copy from which WAL without a gap leads to the end of `last`. Newest first. */
function* waysTo<Stretch extends WalStretch>(last: Stretch, sorted: readonly Stretch[]) {
  const chain: Stretch[] = [];
  let neededLsn = last.endLsn;
  for (const one of sorted.slice(0, sorted.indexOf(last) + 1).reverse()) {
    if (one.log !== last.log) continue;
    const endLsn = Math.min(one.endLsn, last.endLsn, forkOf(one.timelines, last.timelines));
    if (endLsn < neededLsn) continue;
    const { base } = one;
    if (base !== undefined && base.endLsn <= endLsn && segmentStart(base.startLsn) >= one.fromLsn)
      yield { sinceMs: base.takenAtMs, way: () => [one, ...chain.toReversed()] };
    if (one !== last && one.fromLsn >= neededLsn) continue;
    chain.push(one);
    neededLsn = one.fromLsn;
  }
}

/** Below this position two histories have the same WAL. */
function forkOf(one: readonly WalTimeline[], other: readonly WalTimeline[]): number {
  let at = 0;
  while (at < one.length && one[at]?.id === other[at]?.id && one[at]?.startLsn === other[at]?.startLsn) at++;
  return Math.min(one[at]?.startLsn ?? Infinity, other[at]?.startLsn ?? Infinity);
}
