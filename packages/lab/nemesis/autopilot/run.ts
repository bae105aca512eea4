/** The process of a run with `--autopilot`: destroys one voter after the other under load, and only watches what the cluster does. */

import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { quantile } from '@synod/simulator/compare/measurement-table.ts';
import { shell } from '../../harness/namespaces.ts';
import { removeData } from '../../harness/remove-data.ts';
import { Load, STORES, STORES_OF_VERSION_5 } from '../../harness/stores/load.ts';
import { ROWS } from '../../harness/stores/rows.ts';
import type { Store } from '../../harness/stores/store.ts';
import { Problem, Watchdog } from '../cluster/watchdog.ts';
import type { Report } from '../report.ts';
import type { Assignment } from '../run.ts';
import { ManagedCluster } from './managed-cluster.ts';

/** The leaders of these groups are lost. A killed process closes its connections. A frozen one falls silent, like a machine without power. */
const VICTIMS = [
  { group: 'postgres', fate: 'killed' },
  { group: '0', fate: 'frozen' },
] as const;
const DEAD_AFTER_MS = 15_000;
const ELECTION_TIMEOUT_MS_MAX = 2_000;
/** The votes and a client's new connection take about as long as this many writes without a fault. */
const WRITES_PER_ELECTION = 3;
/** After its group's election, a standby of PostgreSQL must also be promoted. */
const PROMOTION_MS = 3_000;
const CALM_MS = 10_000;

if (!process.connected) process.exit();
// Exit handlers kill the members.
for (const event of ['disconnect', 'SIGINT', 'SIGTERM', 'SIGHUP']) process.on(event, () => process.exit());

const { plan, directory } = JSON.parse(process.argv[2]!) as Assignment;
const watchdog = new Watchdog(plan.patienceSeconds);
const cluster = new ManagedCluster(plan, directory, watchdog);
const destroyed = { tried: 0, effective: 0, skipped: false };
const problems: string[] = [];
const figures: string[] = [];
let judged = 0;
/** The time for the votes and a client's new connection. It grows on a slow machine. */
let electionWorkMs = 1_000;
/** By a member's address for clients: rejected when the member is destroyed. */
const losses = new Map<string, PromiseWithResolvers<never>>();

try {
  await Promise.race([run(), watchdog.failed]);
} catch (error) {
  problems.push(error instanceof Problem ? error.message : inspect(error));
}
process.send!({
  passed: problems.length === 0,
  problems,
  figures,
  judged,
  faults: { destroy: destroyed },
  events: watchdog.events,
} satisfies Report);

async function run(): Promise<void> {
  if (process.pid !== 1)
    throw new Problem('--autopilot needs a network namespace. Run it as root, with unshare and iproute2');
  shell('ip link set lo up');
  await cluster.found(plan.members + VICTIMS.length, [
    `--voters=${plan.members}`,
    `--autopilot-dead-after=${DEAD_AFTER_MS}ms`,
  ]);
  for (const { addresses } of cluster.members) losses.set(addresses.client, Promise.withResolvers());
  const load = new Load({
    members: () => cluster.running.map(({ addresses }) => addresses),
    access: cluster.access,
    pauseMs: 100,
  });
  await load.add([...STORES, ...STORES_OF_VERSION_5].map(leavingTheDead));
  await cluster.untilWhole();
  load.start();
  await load.progress(20);
  figures.push('Longest time between two acknowledged writes, in seconds:');
  await measure(load, 'calm', () => sleep(CALM_MS));
  const pausesMs = load.writers.map(({ pauseMsMax }) => pauseMsMax);
  electionWorkMs = Math.max(electionWorkMs, WRITES_PER_ELECTION * quantile(pausesMs, 0.5));
  for (const victim of VICTIMS) await destroyLeader(load, victim);
  await load.stop();
  await checkData(load);
  checkVoters();
}

/** Each client knows one member. Its call fails when that one is destroyed, so that a pause is the cluster's and not the client's own timeout. */
function leavingTheDead(store: Store): Store {
  return {
    ...store,
    open(at, ...rest) {
      const client = store.open(at, ...rest);
      for (const name of ['create', 'replace', 'take', 'delete'] as const) {
        const call: ((name: string, value: string) => Promise<unknown>) | undefined =
          client[name]?.bind(client);
        if (call !== undefined)
          Object.assign(client, {
            [name]: (item: string, value: string) =>
              Promise.race([call(item, value), losses.get(at.client)!.promise]),
          });
      }
      return client;
    },
  };
}

async function destroyLeader(load: Load, { group, fate }: (typeof VICTIMS)[number]): Promise<void> {
  const { leader } = (await cluster.untilWhole()).groups.find(({ name }) => name === group)!;
  const { life, dataDir, addresses } = cluster.running.find(({ name }) => name === leader)!;
  const startMs = performance.now();
  destroyed.tried++;
  await measure(load, `${leader}, the leader of group ${group}, is ${fate}`, async () => {
    cluster.lost.add(life);
    if (fate === 'killed') await life.kill();
    else life.signal('SIGSTOP');
    const loss = losses.get(addresses.client)!;
    loss.promise.catch(() => {});
    loss.reject(new Error('its member is destroyed'));
    await sleep(DEAD_AFTER_MS * 0.8);
  });
  await measure(load, `autopilot replaces ${leader}`, async () => {
    await cluster.untilWhole();
    destroyed.effective++;
    process.send!(
      `the cluster is whole ${seconds(performance.now() - startMs)} s after the loss of ${leader}`,
    );
    await load.progress(10);
  });
  await life.kill();
  await removeData(dataDir);
}

async function measure({ writers }: Load, phase: string, work: () => Promise<void>): Promise<void> {
  process.send!(phase);
  for (const writer of writers) Object.assign(writer, { pauseMsMax: 0, lastError: undefined });
  await work();
  const failed = writers.filter(({ lastError }) => lastError !== undefined).map(({ store }) => store.name);
  figures.push(
    `  ${phase}: ${failed.length === 0 ? 'no write failed' : `writes of ${failed.join(', ')} failed`}`,
    `    ${writers.map(({ store, pauseMsMax }) => `${store.name} ${seconds(pauseMsMax)}`).join(', ')}`,
  );
  for (const { store, pauseMsMax, lastError } of writers)
    if (pauseMsMax > ELECTION_TIMEOUT_MS_MAX + electionWorkMs + (store.name === ROWS.name ? PROMOTION_MS : 0))
      problems.push(
        `${phase}: ${store.name} waited ${seconds(pauseMsMax)} s, longer than an election (${lastError ?? 'no write failed'})`,
      );
}

async function checkData(load: Load): Promise<void> {
  const before = problems.length;
  for (const { name, addresses } of cluster.running)
    for (const comparison of await load.compare(undefined, addresses))
      problems.push(
        ...comparison.problems.map((problem) => `among the ${comparison.store.name} at ${name}, ${problem}`),
      );
  judged = load.writers.reduce((sum, { ledger }) => sum + ledger.acknowledgedCount, 0);
  figures.push(`Acknowledged writes: ${judged}. Lost or wrong at any member: ${problems.length - before}.`);
}

/** O10, from every membership that a member has logged. */
function checkVoters(): void {
  const groups = new Set<string>();
  let falls = 0;
  for (const { name, life } of cluster.members) {
    const counts = new Map<string, number>();
    for (const line of life.log().match(/^.*"the membership changed".*\n/gm) ?? []) {
      const { group = '0', voters } = JSON.parse(line) as { group?: string; voters: string[] };
      if (voters.length < (counts.get(group) ?? 0)) {
        falls++;
        problems.push(`the number of voters fell at ${name}: ${line}`);
      }
      counts.set(group, voters.length);
      groups.add(group);
    }
  }
  figures.push(`The number of voters fell ${falls} times in the groups ${[...groups].sort().join(', ')}.`);
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}
