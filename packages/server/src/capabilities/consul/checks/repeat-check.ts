/** Runs one check again and again, at a member or at an agent. */
import type { CheckPlan } from './check-plan.ts';
import type { CheckResult } from './check-result.ts';
import { TIMER_MAX_MS } from './run-check.ts';
import { SteadyStatus } from './steady-status.ts';

/** For a check whose result in the catalogue is out of date. It should not wait for a long interval. */
export const FIRST_RUN_WITHIN_MS = 1_000;

export interface CheckRepetition {
  /** Whether the first result counts without the thresholds. Asked when it has come. */
  readonly isNew: () => boolean;
  /** Checks that were registered together should not run together, so the first run is at a random time. */
  readonly firstWithinMs: number;
  readonly run: (ending: AbortController) => Promise<CheckResult>;
  /** Gets the results that count. */
  readonly take: (result: CheckResult) => void;
}

/** @returns a function that ends the runs */
export function repeatCheck(
  plan: CheckPlan,
  { isNew, firstWithinMs, run, take }: CheckRepetition,
): () => void {
  let steady: SteadyStatus | undefined;
  const runIn = (delayMs: number): NodeJS.Timeout => setTimeout(runOnce, Math.min(delayMs, TIMER_MAX_MS));
  let timer: NodeJS.Timeout | undefined = runIn(Math.random() * firstWithinMs);
  let ending: AbortController | undefined;
  async function runOnce(): Promise<void> {
    const startedMs = performance.now();
    ending = new AbortController();
    const result = await run(ending);
    ending = undefined;
    if (timer === undefined) return;
    timer = runIn(Math.max(0, plan.intervalMs - (performance.now() - startedMs)));
    steady ??= new SteadyStatus(plan, isNew());
    const status = steady.take(result.status);
    if (status !== undefined) take({ ...result, status });
  }
  return () => {
    clearTimeout(timer);
    timer = undefined;
    ending?.abort();
  };
}
