/** Reports a failing seed: the broken rule, the ways to replay it, and the shortest schedule of faults that still fails. */
import {
  describeFault,
  PLAYGROUND_PORT,
  replayCommand,
  replayFragment,
  runSideBySide,
  type SeedReplay,
  type Shrunk,
  type SideBySideReport,
  shrink,
} from '@synod/simulator';
import type { SimPlan } from './options.ts';
import { worldOptions } from './tasks.ts';

const SHRINK_RUNS_MAX = 150;

export function reportFailure(failing: SideBySideReport, plan: SimPlan): void {
  const { failure, seed, reports } = failing;
  const on = reports.at(-1)!.failure === undefined ? reports.map(({ protocol }) => protocol) : [];
  const where = on.length === 0 ? ` on ${reports.at(-1)!.protocol}` : ` between ${on.join(' and ')}`;
  process.stdout.write(`\n${failure!.stack}\n\n`);
  process.stdout.write(
    `Seed ${seed} broke ${failure!.rule}${where} after ${(failing.simulatedMs / 1000).toFixed(1)} simulated seconds. Again:\n`,
  );
  process.stdout.write(waysToReplay({ ...plan, seed }));
  if (plan.keep === undefined && failing.schedule.length > 0) reportShortest(failing, plan);
}

function reportShortest(failing: SideBySideReport, plan: SimPlan): void {
  const { seed } = failing;
  const options = { ...worldOptions(plan), listener: undefined };
  const shrunk: Shrunk<SideBySideReport> = shrink(
    failing,
    (keep) => runSideBySide(seed, plan.protocols, { ...options, keep }),
    SHRINK_RUNS_MAX,
  );
  const { schedule, failure } = shrunk.report;
  process.stdout.write(
    `\nOf ${failing.schedule.length} faults ${schedule.length} are needed (found in ${shrunk.runs} runs):\n`,
  );
  for (const fault of schedule) process.stdout.write(`  ${describeFault(fault)}\n`);
  process.stdout.write(`${failure!.message}\n${waysToReplay({ ...plan, seed, keep: shrunk.keep })}`);
}

function waysToReplay(replay: SeedReplay): string {
  const link = `http://127.0.0.1:${PLAYGROUND_PORT}/${replayFragment(replay)}`;
  return `  ${replayCommand(replay)}\nTo watch it, start \`npm run playground\` in a clone and open:\n  ${link}\n`;
}
