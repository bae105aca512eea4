/** The result of a run, and its text. */
import type { Tally } from './faults/schedule.ts';
import type { Plan } from './plan.ts';
import type { Verdict } from './workload/workload.ts';

export interface Report {
  readonly passed: boolean;
  /** What the runner found. The workload's findings are in the verdict. */
  readonly problems: readonly string[];
  /** Missing if the run ended before the clients were judged. */
  readonly verdict?: Verdict | undefined;
  /** What a run with `--autopilot` has instead of a verdict: lines with measurements, and the number of writes that it checked. */
  readonly figures?: readonly string[];
  readonly judged?: number;
  readonly faults: Readonly<Record<string, Tally>>;
  /** How often the members logged starts, elections and the like, and what `synod health --without` answered. */
  readonly events: Readonly<Record<string, number>>;
  /** Has the history, logs and data, if they were kept. */
  readonly directory?: string;
}

export function describeReport(plan: Plan, report: Report): string {
  const { verdict } = report;
  const lines = [
    'Faults (took effect/tried):',
    ...inColumns(
      Object.entries(report.faults).map(
        ([name, { tried, effective, skipped }]) => `${name} ${skipped ? 'skipped' : `${effective}/${tried}`}`,
      ),
    ),
    'Members:',
    ...inColumns(Object.entries(report.events).map(([name, count]) => `${name} ${count}`)),
  ];
  if (verdict !== undefined)
    lines.push(
      'Successful operations (before/during/after the faults):',
      ...Object.entries(verdict.succeeded).map(
        ([client, { before, during, after }]) => `  ${client} ${before}/${during}/${after}`,
      ),
      `Judged ${verdict.judged} operations. ${verdict.unknown} more got no definite answer.`,
      ...verdict.violations.map(({ rule, detail }) => `VIOLATION of ${rule}: ${detail}`),
      ...verdict.shortfalls.map((shortfall) => `The run does not count: ${shortfall}`),
    );
  lines.push(...(report.figures ?? []), ...report.problems.map((problem) => `PROBLEM: ${problem}`));
  if (report.directory !== undefined) lines.push(`History, logs and data: ${report.directory}`);
  if (!report.passed) lines.push(`Run it again: ${commandOf(plan)}`);
  return `\n${plan.consensus}: ${report.passed ? 'passed' : 'FAILED'}\n${lines.join('\n')}\n`;
}

function commandOf({
  seconds,
  seed,
  consensus,
  faults,
  rate,
  members,
  plant,
  everything,
  secure,
  autopilot,
  observers,
}: Plan): string {
  if (autopilot) return `npm run nemesis -- --autopilot --consensus ${consensus} --members ${members}`;
  const flags = Object.entries({
    minutes: seconds / 60,
    seed,
    consensus,
    faults,
    rate,
    members,
    ...(plant && { plant }),
  });
  const switches = Object.entries({ everything, secure, observers }).flatMap(([name, isOn]) =>
    isOn ? `--${name}` : [],
  );
  return ['npm run nemesis --', ...flags.map(([name, value]) => `--${name} ${value}`), ...switches].join(' ');
}

function inColumns(cells: readonly string[]): string[] {
  const rows = Map.groupBy(cells, (_, at) => Math.floor(at / 4)).values();
  return [...rows].map((row) => `  ${row.map((cell) => cell.padEnd(26)).join('')}`.trimEnd());
}
