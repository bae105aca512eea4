/**
 * The tasks of `synod sim`: running one seed, hunting one planted bug, or measuring one table. Tasks and answers are plain
 * data, so a task can run in any thread.
 */
import { setImmediate } from 'node:timers/promises';
import {
  filteredTrace,
  MEASUREMENTS,
  paxosUnderTest,
  type RunOptions,
  raftUnderTest,
  runSeed,
  runSideBySide,
  runWorld,
  runWorldSideBySide,
  type SideBySideReport,
  type Table,
  type TraceFilter,
  type WorldName,
} from '@synod/simulator';
import { PLANTED, type SimPlan } from './options.ts';

export type SimTask =
  | { readonly kind: 'seed'; readonly world: WorldName | undefined; readonly seed: number }
  | { readonly kind: 'hunt'; readonly mutant: string; readonly protocol: string }
  | { readonly kind: 'table'; readonly name: string };

export type SimAnswer =
  | { readonly kind: 'table'; readonly table: Table }
  | { readonly kind: 'seed'; readonly report: SideBySideReport }
  | { readonly kind: 'hunt'; readonly hunt: Hunt };

/** The result of the hunt for one planted bug. */
export interface Hunt {
  readonly mutant: string;
  readonly world: WorldName;
  readonly protocol: string;
  readonly of: string;
  readonly what: string;
  readonly found: { readonly seed: number; readonly rule: string } | undefined;
  readonly simulatedSeconds: number;
  readonly realSeconds: number;
}

/** The options of every world of a plan. */
function worldOptions(plan: SimPlan, seen = new Set<string>()): Omit<RunOptions, 'protocol'> {
  const { members, observers, timing, faults, keep, mutant, trace } = plan;
  const print =
    trace &&
    filteredTrace(trace, (atMs, text) => process.stdout.write(`${(atMs / 1000).toFixed(6)} ${text}\n`));
  const listener: typeof print =
    print &&
    ((atMs, text, subject) => {
      for (const name of namesOf({ ...subject, groups: subject.group === undefined ? [] : [subject.group] }))
        seen.add(name);
      print(atMs, text, subject);
    });
  return { members, observers, timing, faults, keep, mutant, listener };
}

function namesOf({ members = [], groups = [] }: TraceFilter): string[] {
  return [...members.map((place) => `m${place}`), ...groups];
}

/** A tick that a promise's reaction asks for runs when no reaction is left. */
const settle = () => new Promise<void>((resolve) => process.nextTick(resolve));

/** Runs one seed on each protocol of the plan. */
export async function runSides(
  world: WorldName | undefined,
  seed: number,
  plan: SimPlan,
): Promise<SideBySideReport> {
  const seen = new Set<string>();
  const options = worldOptions(plan, seen);
  const report =
    world === undefined
      ? runSideBySide(seed, plan.protocols, options)
      : await runWorldSideBySide({ name: world, settle }, seed, plan.protocols, options);
  for (const name of namesOf(plan.trace ?? {}).filter((wanted) => !seen.has(wanted)))
    process.stderr.write(`Warning: this run has no ${name}. It has ${[...seen].sort().join(', ')}.\n`);
  return report;
}

/** `isOver` returns true once the answer is no longer needed. */
export async function runTask(task: SimTask, plan: SimPlan, isOver: () => boolean): Promise<SimAnswer> {
  // Lets the event loop handle signals between two worlds.
  await setImmediate();
  if (task.kind === 'seed') return { kind: 'seed', report: await runSides(task.world, task.seed, plan) };
  if (task.kind === 'table')
    return { kind: 'table', table: MEASUREMENTS.get(task.name)!([raftUnderTest, paxosUnderTest]) };
  return { kind: 'hunt', hunt: await huntOne(task.mutant, task.protocol, plan, isOver) };
}

async function huntOne(
  mutantName: string,
  protocolName: string,
  plan: SimPlan,
  isOver: () => boolean,
): Promise<Hunt> {
  const startedMs = performance.now();
  const protocol = plan.protocols.find(({ name }) => name === protocolName)!;
  const { mutant, world } = PLANTED.get(mutantName)!;
  const options = { ...worldOptions(plan), protocol, mutant };
  const isNamed = plan.worlds !== undefined || world !== 'keys';
  let simulatedMs = 0;
  let found: Hunt['found'];
  for (let seed = plan.firstSeed; seed <= plan.lastSeed && found === undefined && !isOver(); seed++) {
    await setImmediate();
    const report = isNamed ? await runWorld({ name: world, settle }, seed, options) : runSeed(seed, options);
    simulatedMs += report.simulatedMs;
    if (report.failure !== undefined) found = { seed, rule: report.failure.rule };
  }
  return {
    mutant: mutant.name,
    world,
    protocol: protocolName,
    of: mutant.of,
    what: mutant.what,
    found,
    simulatedSeconds: Math.round(simulatedMs / 1000),
    realSeconds: Number(((performance.now() - startedMs) / 1000).toFixed(2)),
  };
}
