/** `synod sim --connectivity`: plays every partial partition of three and five members, and measures how soon commits resume. */
import {
  type ConnectivityCase,
  type ConnectivitySurvey,
  describeCase,
  everyDirectedCase,
  everyUndirectedCase,
  type ProtocolUnderTest,
  RESUME_ELECTION_TIMEOUTS,
  RuleBroken,
  surveyConnectivity,
} from '@synod/simulator';
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE } from '../../terminal/process/exit-codes.ts';
import { ProgressLine } from '../../terminal/process/progress-line.ts';
import { readSimOptions, SimOptionProblem, type SimOptions, traceOf } from './options.ts';

interface Graphs {
  readonly title: string;
  readonly members: number;
  readonly cases: () => ConnectivityCase[];
}

const GRAPHS: readonly Graphs[] = [
  { title: 'directed graphs on three members', members: 3, cases: () => everyDirectedCase(3) },
  { title: 'undirected graphs on five members', members: 5, cases: () => everyUndirectedCase(5) },
];

/** Options that make no sense here, because the scenarios are fixed. */
const UNSUPPORTED = [
  'world',
  'observers',
  'seeds',
  'minutes',
  'keep',
  'timing',
  'mutant',
  'mutants',
  'compare',
  'jobs',
] as const;
const LATE_SHOWN_MAX = 10;

interface ConnectivityPlan {
  readonly protocols: readonly ProtocolUnderTest[];
  readonly seed: number;
  readonly graphs: readonly Graphs[];
  readonly json: boolean;
}

type ProtocolPlan = Omit<ConnectivityPlan, 'protocols'> & { readonly protocol: ProtocolUnderTest };

/** @returns the exit code */
export function simConnectivity(options: SimOptions): number {
  let plan: ConnectivityPlan;
  try {
    plan = readConnectivityOptions(options);
  } catch (error) {
    if (!(error instanceof SimOptionProblem)) throw error;
    process.stderr.write(`synod sim: ${error.message}\n`);
    return EXIT_USAGE;
  }
  let failed = false;
  for (const protocol of plan.protocols)
    for (const graphs of plan.graphs) {
      const survey = play({ ...plan, protocol }, graphs);
      if (survey === undefined || survey.late.length > 0) failed = true;
    }
  return failed ? EXIT_FAILED : EXIT_OK;
}

/** @throws SimOptionProblem */
export function readConnectivityOptions(options: SimOptions): ConnectivityPlan {
  const given = UNSUPPORTED.find((option) => options[option] !== undefined) ?? (traceOf(options) && 'trace');
  if (given !== undefined || options.faults !== 'swarm')
    throw new SimOptionProblem(
      `--connectivity plays scenarios of its own: leave --${given ?? 'faults'} away. It takes --protocol, --members, --seed and --json`,
    );
  const { protocols, members, firstSeed, json } = readSimOptions({ ...options, seed: options.seed ?? '1' });
  const graphs = GRAPHS.filter((each) => members === undefined || each.members === members);
  if (graphs.length === 0)
    throw new SimOptionProblem(`--connectivity has --members 3 and --members 5, not ${members}`);
  return { protocols, seed: firstSeed, graphs, json };
}

/** @returns undefined if a rule broke */
function play(plan: ProtocolPlan, { title, cases }: Graphs): ConnectivitySurvey | undefined {
  const { protocol, seed, json } = plan;
  const all = cases();
  const progress = new ProgressLine({ quiet: json });
  let played = 0;
  try {
    const survey = surveyConnectivity(all, protocol, seed, (count) => {
      played = count;
      progress.show(() => `${protocol.name}, ${title}: ${count} of ${all.length}`);
    });
    progress.clear();
    process.stdout.write(
      json ? `${JSON.stringify(asJson(plan, title, survey))}\n` : asText(plan, title, survey),
    );
    return survey;
  } catch (error) {
    if (!(error instanceof RuleBroken)) throw error;
    progress.clear();
    const { rule, message } = error;
    const of = describeCase(all[played]!);
    process.stdout.write(
      json
        ? `${JSON.stringify({ protocol: protocol.name, seed, graphs: title, failure: { rule, message, of } })}\n`
        : `${protocol.name}, ${title}: ${rule} broke with ${of}\n${message}\n`,
    );
    return undefined;
  }
}

function asJson({ protocol, seed }: ProtocolPlan, title: string, survey: ConnectivitySurvey): object {
  const late = survey.late.map(({ of, electionTimeouts }) => ({
    of: describeCase(of),
    electionTimeouts: Number.isFinite(electionTimeouts) ? electionTimeouts : null,
  }));
  const slowest = Number.isFinite(survey.slowest) ? survey.slowest : null;
  return { protocol: protocol.name, seed, graphs: title, ...survey, slowest, late, failure: null };
}

function asText({ protocol, seed }: ProtocolPlan, title: string, survey: ConnectivitySurvey): string {
  const { cases, median, ninetyNinth, slowest, late } = survey;
  const lines = [
    `${protocol.name}, ${title}: ${cases} cases, commits go on after ${median} election timeouts (median), ${ninetyNinth} (99 of 100), ${slowest} (slowest), ${late.length} late`,
  ];
  for (const { of, electionTimeouts } of late.slice(0, LATE_SHOWN_MAX)) {
    const when = Number.isFinite(electionTimeouts) ? `after ${electionTimeouts}` : 'not at all';
    lines.push(`  ${when}, not within ${RESUME_ELECTION_TIMEOUTS}, with seed ${seed}: ${describeCase(of)}`);
  }
  if (late.length > LATE_SHOWN_MAX) lines.push(`  and ${late.length - LATE_SHOWN_MAX} more`);
  return `${lines.join('\n')}\n`;
}
