/** Runs the worlds of `synod sim --seeds` until all have passed, one fails, the time is over, or the user stops it. */
import type { SeedReport, SideBySideReport, WorldName } from '@synod/simulator';
import { EXIT_FAILED, EXIT_INTERRUPTED, EXIT_OK } from '../../terminal/process/exit-codes.ts';
import { ProgressLine } from '../../terminal/process/progress-line.ts';
import type { SimOptions, SimPlan } from './options.ts';
import { reportFailure } from './report-failure.ts';
import { type Interruption, runTasks } from './run-tasks.ts';
import type { SimTask } from './tasks.ts';
import { TotalsByProtocol } from './totals.ts';

/** Runs one world after the other, each with its own totals and an equal share of the minutes. @returns the exit code */
export async function runSeeds(
  plan: SimPlan,
  options: SimOptions,
  interruption: Interruption,
): Promise<number> {
  const worlds = plan.worlds ?? [undefined];
  const share = { ...plan, minutes: plan.minutes === undefined ? undefined : plan.minutes / worlds.length };
  let exitCode: number = EXIT_OK;
  for (const world of worlds) {
    if (world !== undefined && !plan.json) process.stdout.write(`world ${world}\n`);
    const code = await runSeedsOf(world, share, options, interruption);
    if (exitCode === EXIT_OK) exitCode = code;
    if (interruption.by !== undefined) break;
  }
  return exitCode;
}

async function runSeedsOf(
  world: WorldName | undefined,
  plan: SimPlan,
  options: SimOptions,
  interruption: Interruption,
): Promise<number> {
  const startedMs = performance.now();
  const totals = new TotalsByProtocol(plan.protocols.map(({ name }) => name));
  const progress = new ProgressLine({ quiet: plan.trace !== undefined });
  let failing: SideBySideReport | undefined;
  let compared = 0;
  const isOver = (): boolean =>
    failing !== undefined ||
    interruption.by !== undefined ||
    (plan.minutes !== undefined && performance.now() - startedMs >= plan.minutes * 60_000);
  await runTasks(seedsOf(world, plan, isOver), plan, options, interruption, (answer) => {
    if (answer.kind !== 'seed') return;
    const { report } = answer;
    for (const each of report.reports) totals.add(each);
    compared += report.answersCompared;
    if (plan.json) writeJson(report);
    // Seeds start in their order, so this is the first failing seed even if a later one ends sooner.
    if (report.failure !== undefined && (failing === undefined || report.seed < failing.seed))
      failing = report;
    progress.show(() => `${totals.progress()}, ${failing === undefined ? 'no failures' : '1 failure'}`);
  });
  progress.clear();
  if (!plan.json) printTotals(plan, totals, compared, failing, interruption);
  else writeSummary(world, totals, compared, failing, interruption);
  if (failing !== undefined) {
    if (!plan.json) await reportFailure(failing, world, plan);
    return EXIT_FAILED;
  }
  return interruption.by === undefined ? EXIT_OK : EXIT_INTERRUPTED;
}

function* seedsOf(
  world: WorldName | undefined,
  { firstSeed, lastSeed }: SimPlan,
  isOver: () => boolean,
): Generator<SimTask, void> {
  for (let seed = firstSeed; seed <= lastSeed && !isOver(); seed++) yield { kind: 'seed', world, seed };
}

function printTotals(
  plan: SimPlan,
  totals: TotalsByProtocol,
  compared: number,
  failing: SideBySideReport | undefined,
  interruption: Interruption,
): void {
  const lines = totals.lines();
  const failures = failing === undefined ? 'no failures' : '1 failure';
  if (plan.protocols.length > 1) {
    const same = `${compared} answers compared between the two`;
    lines.push(`both   ${same}, ${totals.speed} times real time, ${failures}`);
  } else lines[0] += `, ${failures}`;
  if (interruption.by !== undefined) lines.push(`stopped before the end by ${interruption.by}`);
  if (failing === undefined) lines.push(`trace hash ${totals.traceHash}`);
  process.stdout.write(`${lines.join('\n')}\n`);
}

/** Writes one line for each protocol. A difference between the protocols is reported as a failure of the last one. */
function writeJson({ reports, failure }: SideBySideReport): void {
  for (const [i, report] of reports.entries()) {
    const reported = i === reports.length - 1 ? failure : report.failure;
    process.stdout.write(`${JSON.stringify(asJson(report, reported))}\n`);
  }
}

function asJson(report: SeedReport, failure: SeedReport['failure']): object {
  const { failure: _own, struck, schedule, accounts: _accounts, ...rest } = report;
  return {
    ...rest,
    scheduledFaults: schedule.length,
    struck: Object.fromEntries(struck),
    failure: failure === undefined ? null : { rule: failure.rule, message: failure.message },
  };
}

function writeSummary(
  world: WorldName | undefined,
  totals: TotalsByProtocol,
  answersCompared: number,
  failing: SideBySideReport | undefined,
  interruption: Interruption,
): void {
  const summary = {
    world,
    protocols: Object.fromEntries(totals.byProtocol),
    answersCompared,
    simulatedSecondsASecond: totals.speed,
    traceHash: totals.traceHash,
    failedSeed: failing?.seed ?? null,
    stoppedBy: interruption.by ?? null,
  };
  process.stdout.write(`${JSON.stringify({ summary })}\n`);
}
