/** Parses the options of `synod sim`. An error about a wrong value lists the valid ones. */
import {
  FAULT_KINDS,
  type FaultKind,
  MEASUREMENTS,
  type Mutant,
  PARTIAL_LINK_KINDS,
  type ProtocolUnderTest,
  paxosUnderTest,
  raftUnderTest,
  type TimingModel,
  type TraceFilter,
  WORLD_MEMBERS_MAX,
  WORLD_NAMES,
  WORLD_OBSERVERS_MAX,
  WORLDS,
  type WorldName,
} from '@synod/simulator';
import { parseDuration } from '../../base/values/durations.ts';
import { closestWord } from '../../member/config/closest-word.ts';

/** The options as they stand on the command line. */
export interface SimOptions {
  readonly world?: string;
  readonly protocol: string;
  readonly members?: string;
  readonly observers?: string;
  readonly seed?: string;
  readonly seeds?: string;
  readonly minutes?: string;
  readonly faults: string;
  readonly keep?: string;
  readonly timing?: string;
  readonly mutant?: string;
  readonly mutants?: boolean;
  /** Names of tables, or `true` for all. */
  readonly compare?: string | true;
  readonly jobs?: string;
  readonly connectivity?: boolean;
  readonly trace?: boolean;
  readonly traceMembers?: string;
  readonly traceGroups?: string;
  readonly traceTime?: string;
  readonly json?: boolean;
}

export interface SimPlan {
  /** Undefined: the world of keys as the first release ran it, so that its seeds stay the same. */
  readonly worlds: readonly WorldName[] | undefined;
  /** The value of --protocol, for the command that replays a seed. */
  readonly protocol: string;
  /** Several protocols run side by side. */
  readonly protocols: readonly ProtocolUnderTest[];
  readonly members: number | undefined;
  readonly observers: number | undefined;
  readonly firstSeed: number;
  readonly lastSeed: number;
  readonly minutes: number | undefined;
  readonly faults: readonly FaultKind[];
  readonly keep: readonly number[] | undefined;
  readonly timing: TimingModel | undefined;
  readonly mutant: Mutant | undefined;
  readonly allMutants: boolean;
  /** Names of the tables to measure. */
  readonly tables: readonly string[];
  /** Number of threads. */
  readonly jobs: number;
  /** Undefined: no trace is printed. */
  readonly trace: TraceFilter | undefined;
  readonly json: boolean;
}

export class SimOptionProblem extends Error {
  override readonly name = 'SimOptionProblem';
}

const PROTOCOLS: ReadonlyMap<string, readonly ProtocolUnderTest[]> = new Map([
  ['raft', [raftUnderTest]],
  ['paxos', [paxosUnderTest]],
  ['both', [raftUnderTest, paxosUnderTest]],
]);
const TIMINGS: ReadonlyMap<string, TimingModel> = new Map([
  ['synchronous', 'synchronous'],
  ['partial', 'partial'],
  ['asynchronous', 'asynchronous'],
]);
const WORLD_CHOICES: ReadonlyMap<string, readonly WorldName[]> = new Map([
  ...WORLD_NAMES.map((name): [string, readonly WorldName[]] => [name, [name]]),
  ['all', WORLD_NAMES],
]);
/** Each named world takes those of them that it can judge. */
const ALL_FAULT_KINDS = [...FAULT_KINDS, ...PARTIAL_LINK_KINDS];

/** Every planted bug by its name, with the world that hunts it. */
export const PLANTED: ReadonlyMap<string, { readonly mutant: Mutant; readonly world: WorldName }> = new Map(
  WORLD_NAMES.flatMap((world) => WORLDS[world].mutants.map((mutant) => [mutant.name, { mutant, world }])),
);
const JOBS_MAX = 64;
const SEED_MAX = Number.MAX_SAFE_INTEGER;
const SEEDS_DEFAULT = 100;
/** The hunt for a planted bug gives up after so many seeds. Some bugs need a rare world. */
const SEEDS_TO_HUNT_DEFAULT = 5_000;

/** The values that an option of `synod sim` accepts; undefined if it accepts any. */
export function simOptionValues(flag: string): readonly string[] | undefined {
  switch (flag) {
    case 'world':
      return [...WORLD_CHOICES.keys()];
    case 'protocol':
      return [...PROTOCOLS.keys()];
    case 'timing':
      return [...TIMINGS.keys()];
    case 'faults':
      return ['swarm', 'none', ...ALL_FAULT_KINDS];
    case 'mutant':
      return [...PLANTED.keys()];
    case 'compare':
      return [...MEASUREMENTS.keys()];
    default:
      return undefined;
  }
}

/** @throws SimOptionProblem */
export function readSimOptions(options: SimOptions): SimPlan {
  const { firstSeed, lastSeed } = seedsOf(options);
  const protocols = oneOf('--protocol', options.protocol, PROTOCOLS);
  const plan: SimPlan = {
    worlds: worldsOf(options),
    protocol: options.protocol,
    protocols,
    members:
      options.members === undefined ? undefined : whole('--members', options.members, 1, WORLD_MEMBERS_MAX),
    observers:
      options.observers === undefined
        ? undefined
        : whole('--observers', options.observers, 1, WORLD_OBSERVERS_MAX),
    firstSeed,
    lastSeed,
    minutes: options.minutes === undefined ? undefined : minutesOf(options.minutes),
    faults: faultsOf(options.faults, worldsOf(options) === undefined ? FAULT_KINDS : ALL_FAULT_KINDS),
    keep: options.keep === undefined ? undefined : keepOf(options.keep),
    timing: options.timing === undefined ? undefined : oneOf('--timing', options.timing, TIMINGS),
    mutant: options.mutant === undefined ? undefined : mutantOf(options.mutant, protocols),
    allMutants: options.mutants === true,
    tables: tablesOf(options.compare),
    jobs: options.jobs === undefined ? 1 : whole('--jobs', options.jobs, 1, JOBS_MAX),
    trace: traceOf(options),
    json: options.json === true,
  };
  checkTogether(options, plan);
  checkWorlds(plan);
  return plan;
}

/** Rejects options that exclude each other. */
function checkTogether(options: SimOptions, { firstSeed, lastSeed, jobs, trace }: SimPlan): void {
  const { protocol, members, seed, seeds, minutes, keep, timing, mutant, mutants } = options;
  const worlds = [options.world, members, seed, seeds, minutes, keep, timing, mutant, mutants, trace];
  if (options.compare !== undefined && (protocol !== 'raft' || worlds.some((value) => value !== undefined)))
    throw new SimOptionProblem(
      '--compare measures both protocols in worlds of its own: give only --jobs and --json with it',
    );
  if (options.seed !== undefined && options.seeds !== undefined)
    throw new SimOptionProblem('--seed and --seeds exclude each other: give one seed, or a range of them');
  if (options.mutant !== undefined && options.mutants === true)
    throw new SimOptionProblem('--mutant and --mutants exclude each other: plant one bug, or each in turn');
  if (options.keep !== undefined && firstSeed !== lastSeed)
    throw new SimOptionProblem('--keep numbers the faults of one schedule: give its seed with --seed');
  if (trace !== undefined && (options.mutants === true || jobs > 1))
    throw new SimOptionProblem('--trace prints one world after the other: it excludes --mutants and --jobs');
}

/** A planted bug brings its world. Those of the world of keys lie below the state machine, so every world can have them. */
function worldsOf({ world, mutant }: SimOptions): SimPlan['worlds'] {
  const worlds = world === undefined ? undefined : oneOf('--world', world, WORLD_CHOICES);
  const home = mutant === undefined ? 'keys' : oneOf('--mutant', mutant, PLANTED).world;
  if (home === 'keys') return worlds;
  if (world !== undefined && world !== home)
    throw new SimOptionProblem(`--mutant ${mutant} is a bug of the world ${home}: give --world ${home}`);
  return [home];
}

/** Rejects options that a chosen world cannot follow. */
function checkWorlds({ worlds, allMutants, members, observers, faults, keep }: SimPlan): void {
  if (observers !== undefined && worlds?.join() !== 'observers')
    throw new SimOptionProblem('--observers is the size of one world: give --world observers');
  if (keep !== undefined && worlds !== undefined && worlds.length > 1)
    throw new SimOptionProblem('--keep numbers the faults of one schedule: give one world with --world');
  for (const name of worlds ?? (allMutants ? WORLD_NAMES : [])) {
    const { membersMin = 1, faults: known } = WORLDS[name];
    if (members !== undefined && members < membersMin)
      throw new SimOptionProblem(
        `the world ${name} needs --members ${membersMin} or more: choose another with --world`,
      );
    if (
      worlds?.length === 1 &&
      faults.length > 0 &&
      known.length > 0 &&
      !faults.some((fault) => known.includes(fault))
    )
      throw new SimOptionProblem(`the world ${name} has none of these --faults. It has: ${known.join(', ')}`);
  }
}

function tablesOf(compare: SimOptions['compare']): readonly string[] {
  if (compare === undefined) return [];
  const known = new Map([...MEASUREMENTS.keys()].map((name) => [name, name]));
  if (compare === true) return [...known.keys()];
  return compare.split(',').map((word) => oneOf('--compare', word.trim(), known));
}

function mutantOf(name: string, protocols: readonly ProtocolUnderTest[]): Mutant {
  const { mutant } = oneOf('--mutant', name, PLANTED);
  const { protocol } = mutant;
  if (protocol !== undefined && !protocols.some((each) => each.name === protocol))
    throw new SimOptionProblem(
      `--mutant ${name} is a bug of ${protocol}: give --protocol ${protocol} or both`,
    );
  return mutant;
}

function seedsOf({ seed, seeds, minutes, mutants }: SimOptions): { firstSeed: number; lastSeed: number } {
  if (seed !== undefined) {
    const only = whole('--seed', seed, 0, SEED_MAX);
    return { firstSeed: only, lastSeed: only };
  }
  const usual = mutants === true ? SEEDS_TO_HUNT_DEFAULT : SEEDS_DEFAULT;
  if (seeds === undefined) return { firstSeed: 1, lastSeed: minutes === undefined ? usual : SEED_MAX };
  const [first, last, ...rest] = seeds.split('..');
  if (first === '' || last === undefined || last === '' || rest.length > 0)
    throw new SimOptionProblem(`--seeds is FIRST..LAST, as in 1..2000, not ${seeds}`);
  const firstSeed = whole('--seeds', first!, 0, SEED_MAX);
  const lastSeed = whole('--seeds', last, 0, SEED_MAX);
  if (lastSeed < firstSeed)
    throw new SimOptionProblem(`--seeds is FIRST..LAST with the smaller first, not ${seeds}`);
  return { firstSeed, lastSeed };
}

function faultsOf(text: string, kinds: readonly FaultKind[]): readonly FaultKind[] {
  if (text === 'swarm') return kinds;
  if (text === 'none') return [];
  const known = new Map(kinds.map((kind) => [kind as string, kind]));
  return text.split(',').map((word) => oneOf('--faults', word.trim(), known, ['swarm', 'none']));
}

/** Each filter implies --trace. @throws SimOptionProblem */
export function traceOf({
  trace,
  traceMembers,
  traceGroups,
  traceTime,
}: SimOptions): TraceFilter | undefined {
  if (trace !== true && (traceMembers ?? traceGroups ?? traceTime) === undefined) return undefined;
  const members = traceMembers?.split(',').map((word) => {
    const [, place] = /^m?(\d+)$/.exec(word.trim()) ?? [];
    if (place === undefined)
      throw new SimOptionProblem(`--trace-members is a list of members, as in m0,m2, not ${traceMembers}`);
    return Number(place);
  });
  return {
    members,
    groups: traceGroups?.split(',').map((word) => word.trim()),
    ...spanOf(traceTime ?? '..'),
  };
}

function spanOf(text: string): { fromMs: number; untilMs: number } {
  const ends = text.split('..');
  const [fromMs = 0, untilMs = Number.POSITIVE_INFINITY] = ends.map((end) =>
    end === '' ? undefined : (parseDuration(end, { bareMs: 1000 }) ?? Number.NaN),
  );
  if (ends.length === 2 && fromMs <= untilMs) return { fromMs, untilMs };
  throw new SimOptionProblem(
    `--trace-time is FROM..UNTIL in seconds with the smaller first, as in 12.5..14 or 60.., not ${text}`,
  );
}

function keepOf(text: string): readonly number[] {
  if (text === 'none') return [];
  return text.split(',').map((word) => whole('--keep', word.trim(), 1, SEED_MAX));
}

function minutesOf(text: string): number {
  const minutes = Number(text) || (parseDuration(text) ?? 0) / 60_000;
  if (!(minutes > 0))
    throw new SimOptionProblem(`--minutes is a number above 0 or a duration such as 90s, not ${text}`);
  return minutes;
}

function whole(option: string, text: string, min: number, max: number): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  const bound = max === SEED_MAX ? `from ${min} on` : `from ${min} to ${max}`;
  throw new SimOptionProblem(`${option} is a whole number ${bound}, not ${text}`);
}

function oneOf<Value>(
  option: string,
  word: string,
  known: ReadonlyMap<string, Value>,
  more: readonly string[] = [],
): Value {
  const value = known.get(word);
  if (value !== undefined) return value;
  const words = [...known.keys(), ...more];
  const close = closestWord(word, words);
  const hint = close === undefined ? '' : ` Did you mean ${close}?`;
  throw new SimOptionProblem(`${option} does not know ${word}.${hint} It knows: ${words.join(', ')}`);
}
