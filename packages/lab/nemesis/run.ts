/** The process of one run: starts cluster and workload, injects faults, and sends progress and the report to launch.ts. */
import { inspect } from 'node:util';
import { createAccess } from '../harness/everything-on.ts';
import type { Ability } from './cluster/abilities.ts';
import { Cluster } from './cluster/cluster.ts';
import { compareWholeStates } from './cluster/comparison.ts';
import { createMachines, saveSmallDisks } from './cluster/machines.ts';
import { Problem, Watchdog } from './cluster/watchdog.ts';
import { Schedule } from './faults/schedule.ts';
import type { Plan } from './plan.ts';
import type { Report } from './report.ts';
import { startWorkload } from './workload/start.ts';
import type { Verdict, Workload } from './workload/workload.ts';

export interface Assignment {
  readonly plan: Plan;
  readonly directory: string;
  readonly abilities: readonly Ability[];
  readonly ports: number[];
}

if (!process.connected) process.exit();
// Exit handlers kill the members.
for (const event of ['disconnect', 'SIGINT', 'SIGTERM', 'SIGHUP']) process.on(event, () => process.exit());

const { plan, directory, abilities, ports } = JSON.parse(process.argv[2]!) as Assignment;
const watchdog = new Watchdog(plan.patienceSeconds);
const stall = setTimeout(() => watchdog.fail('the run hangs'), 5 * plan.patienceSeconds * 1_000);
const schedule = new Schedule(plan, abilities, say);
const machines = createMachines(directory, abilities, ports);
const hosts = new Set(machines.flatMap(({ peer, proxy }) => [peer.host, proxy.host]));
const access = createAccess(directory, plan.secure ? [...hosts, 'localhost'] : undefined);
const cluster = new Cluster({ ...plan, directory, watchdog, access }, machines);
const problems: string[] = [];
let verdict: Verdict | undefined;
try {
  await Promise.race([run(), watchdog.failed]);
} catch (error) {
  problems.push(error instanceof Problem ? error.message : inspect(error));
}
const passed = problems.length === 0 && verdict?.passed === true;
if (!passed || plan.keep) {
  for (const { life } of cluster.servers) life.signal('SIGSTOP');
  saveSmallDisks(machines);
}
process.send!({
  passed,
  problems,
  verdict,
  faults: schedule.tallies,
  events: watchdog.events,
} satisfies Report);

async function run(): Promise<void> {
  await cluster.found(plan.members, { isReleased: schedule.startsOnRelease });
  if (plan.observers) await cluster.addObservers();
  const workload = await startWorkload({
    seed: plan.seed,
    rate: plan.rate,
    everything: plan.everything,
    access: cluster.access,
    directory,
    addresses: () => cluster.servers.map(({ machine }) => machine.addresses),
  });
  if (!schedule.startsOnRelease) workload.useNewFeatures();
  await Promise.race([runPhases(workload), workload.violated]);
  say('judging');
  verdict = await workload.finish();
  if (!verdict.passed) return;
  await compareWholeStates(cluster);
  await Promise.all(cluster.servers.map(({ life }) => life.stop()));
}

async function runPhases(workload: Workload): Promise<void> {
  const untilEnough = (when: string) =>
    watchdog
      .until(`every client to succeed ${when} the faults`, () => workload.hasEnough())
      .finally(() => problems.push(...workload.lacking()));
  await untilEnough('before');
  workload.enter('during');
  await schedule.run(cluster, workload);
  workload.enter('after');
  await untilEnough('after');
}

/** Uses the same time of day as the members' logs. */
function say(line: string): void {
  stall.refresh();
  if (process.connected) process.send!(`${new Date().toISOString().slice(11, 23)} ${line}`);
}
