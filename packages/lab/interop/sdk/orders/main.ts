/** Runs examples/orders as three processes on three members, under load, through rolling deployments and killed leaders. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { fail } from '../../../harness/install.ts';
import { targetNamed } from '../../../harness/target.ts';
import { checkEndings, checkLock, checkOrders, checkRuns, type ShopCheck } from './checks.ts';
import { Customers } from './customers.ts';
import { ShopFleet } from './fleet.ts';
import { SHOP_BUGS } from './planted.ts';

const USAGE = `Usage: node packages/lab/interop/sdk/orders/main.ts [options]
  --deployments N   each replaces one process, in turn (default: 50)
  --kills N         leaders to kill meanwhile (default: 10)
  --consensus NAME  raft or paxos (default: raft)
  --plant BUG       ${Object.keys(SHOP_BUGS).join(', ')}
SYNOD_INTEROP_KEEP=1 keeps the logs.`;
const GROUPS = ['keys', 'queues-1', 'postgres', 'files'];
/** How long a new process serves before the next deployment. */
const SERVING_MS = 500;
/** Enough for a lease and a message's timeout to end, and for the longest run. */
const CATCH_UP_MS = 30_000;
const FAULTS_SHOWN = 5;

function readFlags() {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  try {
    const { values } = parseArgs({
      options: { deployments: text('50'), kills: text('10'), consensus: text('raft'), plant: text('') },
    });
    for (const name of ['deployments', 'kills'] as const)
      if (!/^\d+$/.test(values[name])) throw new Error(`--${name} needs a whole number.`);
    if (!['raft', 'paxos'].includes(values.consensus)) throw new Error('There is no such protocol.');
    if (values.plant !== '' && !Object.hasOwn(SHOP_BUGS, values.plant))
      throw new Error('There is no such bug.');
    return { ...values, deployments: Number(values.deployments), kills: Number(values.kills) };
  } catch (error) {
    return fail(`${(error as Error).message}\n${USAGE}`);
  }
}

const { deployments, kills, consensus, plant } = readFlags();
const say = (text: string): void => console.log(`${process.uptime().toFixed(0).padStart(4)} s  ${text}`);

/** The kills are spread over the deployments, which go on meanwhile. */
async function disturb(fleet: ShopFleet): Promise<void> {
  let deployed = 0;
  const deploy = async (): Promise<void> => {
    for (; deployed < deployments; deployed++) {
      await sleep(SERVING_MS);
      await fleet.stopShop(deployed % 3);
      await fleet.startShop(deployed % 3);
    }
  };
  const kill = async (): Promise<void> => {
    for (let killed = 0; killed < kills; killed++) {
      while (deployed < Math.floor((killed * deployments) / kills))
        await sleep(100, undefined, { ref: false });
      await sleep(Math.random() * 2 * SERVING_MS);
      const group = GROUPS[killed % GROUPS.length]!;
      say(`killing the leader of ${group}, after ${deployed} deployments`);
      await fleet.killLeader(group);
    }
  };
  await Promise.all([deploy(), kill()]);
}

async function run(fleet: ShopFleet): Promise<ShopCheck[]> {
  await fleet.start();
  const fromMs = Date.now();
  const customers = new Customers(fleet.urls);
  await disturb(fleet).finally(() => customers.stop());
  const toMs = Date.now();
  say(`${deployments} deployments and ${kills} killed leaders on ${consensus}`);
  const checkWork = () => Promise.all([checkOrders(fleet, customers), checkRuns(fleet, fromMs, toMs)]);
  // A busy machine has a backlog, so wait for as long as it shrinks.
  let fewest = Number.POSITIVE_INFINITY;
  for (let shrunkAtMs = toMs; fewest > 0 && Date.now() < shrunkAtMs + CATCH_UP_MS; await sleep(500)) {
    const open = (await checkWork()).flatMap(({ faults }) => faults).length;
    if (open < fewest) [fewest, shrunkAtMs] = [open, Date.now()];
  }
  await Promise.all(fleet.urls.map((_, place) => fleet.stopShop(place)));
  return [...(await checkWork()), checkLock(fleet), checkEndings(fleet)];
}

const fleet = await ShopFleet.prepare(targetNamed(consensus === 'paxos' ? 'synod-paxos' : 'synod'), plant);
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => fleet.destroy().finally(() => process.exit(1)));
const checks = await run(fleet).finally(() => fleet.destroy());
for (const { claim, counted, faults } of checks) {
  console.log(`${faults.length === 0 ? 'ok    ' : 'FAILED'}  ${claim}: ${counted}`);
  for (const fault of faults.slice(0, FAULTS_SHOWN)) console.log(`          ${fault}`);
  if (faults.length > FAULTS_SHOWN) console.log(`          and ${faults.length - FAULTS_SHOWN} more`);
}
process.exit(checks.some(({ faults }) => faults.length > 0) ? 1 : 0);
