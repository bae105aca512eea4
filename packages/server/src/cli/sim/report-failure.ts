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
/** The suggested trace begins this long before the failure. */
const TRACE_SECONDS = 2;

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
  process.stdout.write(waysToReplay({ ...plan, world, seed }, failing));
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
    (keep) => runSides(world, seed, { ...plan, trace: undefined, keep }),
    SHRINK_RUNS_MAX,
  );
  const { schedule, failure } = shrunk.report;
  process.stdout.write(
    `\nOf ${failing.schedule.length} faults ${schedule.length} are needed (found in ${shrunk.runs} runs):\n`,
  );
  for (const fault of schedule) process.stdout.write(`  ${describeFault(fault)}\n`);
  process.stdout.write(
    `${failure!.message}\n${waysToReplay({ ...plan, world, seed, keep: shrunk.keep }, shrunk.report)}`,
  );
}

function waysToReplay(replay: SeedReplay, { reports }: SideBySideReport): string {
  const fromSeconds = Math.max(0, Math.floor(reports.at(-1)!.simulatedMs / 1000) - TRACE_SECONDS);
  const commands = `  ${replayCommand(replay)}
To read its last events, add --trace-time ${fromSeconds}.. and narrow them with --trace-members m0,m1 or --trace-groups 0.
`;
  if (replay.world !== undefined) return commands;
  const link = `http://127.0.0.1:${PLAYGROUND_PORT}/${replayFragment(replay)}`;
  return `${commands}To watch it, start \`npm run playground\` in a clone and open:\n  ${link}\n`;
}
