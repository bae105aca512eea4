/** Reports a failing seed: the broken rule, the ways to replay it, and the shortest schedule of faults that still fails. */
import {
  describeFault,
  PLAYGROUND_PORT,
  replayCommand,
  replayFragment,
  type SeedReplay,
  type SideBySideReport,
  shrinkAsync,
  type WorldName,
} from '@synod/simulator';
import type { SimPlan } from './options.ts';
import { runSides } from './tasks.ts';

const SHRINK_RUNS_MAX = 150;

export async function reportFailure(
  failing: SideBySideReport,
  world: WorldName | undefined,
  plan: SimPlan,
): Promise<void> {
  const { failure, seed, reports } = failing;
  const on = reports.at(-1)!.failure === undefined ? reports.map(({ protocol }) => protocol) : [];
  const where = on.length === 0 ? ` on ${reports.at(-1)!.protocol}` : ` between ${on.join(' and ')}`;
  process.stdout.write(`\n${failure!.stack}\n\n`);
  process.stdout.write(
    `Seed ${seed} broke ${failure!.rule}${where} after ${(failing.simulatedMs / 1000).toFixed(1)} simulated seconds. Again:\n`,
  );
  process.stdout.write(waysToReplay({ ...plan, world, seed }));
  if (plan.keep === undefined && failing.schedule.length > 0) await reportShortest(failing, world, plan);
}

async function reportShortest(
  failing: SideBySideReport,
  world: WorldName | undefined,
  plan: SimPlan,
): Promise<void> {
  const { seed } = failing;
  const shrunk = await shrinkAsync(
    failing,
    (keep) => runSides(world, seed, { ...plan, trace: false, keep }),
    SHRINK_RUNS_MAX,
  );
  const { schedule, failure } = shrunk.report;
  process.stdout.write(
    `\nOf ${failing.schedule.length} faults ${schedule.length} are needed (found in ${shrunk.runs} runs):\n`,
  );
  for (const fault of schedule) process.stdout.write(`  ${describeFault(fault)}\n`);
  process.stdout.write(`${failure!.message}\n${waysToReplay({ ...plan, world, seed, keep: shrunk.keep })}`);
}

function waysToReplay(replay: SeedReplay): string {
  if (replay.world !== undefined) return `  ${replayCommand(replay)}\n`;
  const link = `http://127.0.0.1:${PLAYGROUND_PORT}/${replayFragment(replay)}`;
  return `  ${replayCommand(replay)}\nTo watch it, start \`npm run playground\` in a clone and open:\n  ${link}\n`;
}
