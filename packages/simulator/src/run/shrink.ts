/**
 * Shortens a failing schedule of faults by delta debugging (Zeller): removes parts, larger ones first, while the same rule
 * still breaks.
 */
import type { Fault } from '../faults/fault.ts';
import type { SeedFailure } from './run-seed.ts';

/** The part of a run's report that shrinking needs. */
export interface Shrinkable {
  readonly failure: SeedFailure | undefined;
  readonly schedule: readonly Fault[];
  readonly simulatedMs: number;
}

export interface Shrunk<Report> {
  readonly report: Report;
  /** Numbers of the remaining faults. */
  readonly keep: readonly number[];
  readonly runs: number;
}

/** `rerun` runs the same seed with these faults only. */
export function shrink<Report extends Shrinkable>(
  failing: Report,
  rerun: (keep: readonly number[]) => Report,
  runsMax: number,
): Shrunk<Report> {
  const search = shrinking(failing, runsMax);
  let step = search.next();
  while (step.done !== true) step = search.next(rerun(step.value));
  return step.value;
}

/** As `shrink`, for worlds that run asynchronously. */
export async function shrinkAsync<Report extends Shrinkable>(
  failing: Report,
  rerun: (keep: readonly number[]) => Promise<Report>,
  runsMax: number,
): Promise<Shrunk<Report>> {
  const search = shrinking(failing, runsMax);
  let step = search.next();
  while (step.done !== true) step = search.next(await rerun(step.value));
  return step.value;
}

/** Yields the faults to keep, and is given the report of that run. */
type Search<Report, Result> = Generator<readonly number[], Result, Report>;

function* shrinking<Report extends Shrinkable>(
  failing: Report,
  runsMax: number,
): Search<Report, Shrunk<Report>> {
  let best = failing;
  let keep = failing.schedule.map(({ number }) => number);
  let runs = 0;
  function* attempt(numbers: readonly number[]): Search<Report, boolean> {
    if (runs >= runsMax) return false;
    runs++;
    const report = yield numbers;
    if (report.failure?.rule !== failing.failure?.rule) return false;
    best = report;
    keep = [...numbers];
    return true;
  }
  // Faults after the failure cannot matter, and often none matters.
  yield* attempt(
    failing.schedule.filter(({ atMs }) => atMs <= failing.simulatedMs).map(({ number }) => number),
  );
  yield* attempt([]);
  for (let size = Math.ceil(keep.length / 2); size >= 1 && keep.length > 0 && runs < runsMax; ) {
    let shortened = false;
    for (let from = 0; from < keep.length; ) {
      if (yield* attempt([...keep.slice(0, from), ...keep.slice(from + size)])) shortened = true;
      else from += size;
    }
    if (size === 1 && !shortened) break;
    size = Math.max(1, shortened && size === 1 ? 1 : Math.floor(size / 2));
  }
  return { report: best, keep, runs };
}
