/**
 * `node packages/lab/bench/groups/spread.ts [--consensus NAME] [--rate N] [--rounds N] [--seconds S]`: gives three and nine members in
 * turn the same load over nine namespaces, and over nine queues, and compares their busiest members. Each group has three copies.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { cpuSeconds } from '../../harness/server-usage.ts';
import { etcdBystander } from '../floods/bystanders.ts';
import { builtTarget, type GroupSite, medianOf, send, startSite, VALUE } from './site.ts';

const GROUPS = Array.from({ length: 9 }, (_, at) => `g${at + 1}`);
const WARM_UP_SECONDS = 15;

const { values } = parseArgs({
  options: {
    consensus: { type: 'string', default: 'raft' },
    /** Writes a second, to each group. */
    rate: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '8' },
  },
});
const target = builtTarget(values.consensus);

/** Every group is written through every member in turn, as behind a load balancer. */
type Write = (group: number, member: number) => Promise<unknown>;

const LOADS: Readonly<Record<string, (site: GroupSite) => Promise<Write>>> = {
  async namespaces({ cluster }) {
    const clients: ReturnType<typeof etcdBystander>[][] = [];
    for (const name of GROUPS) {
      const port = await cluster.createNamespace(name, ['--copies=3']);
      clients.push(cluster.members.map(({ options }) => etcdBystander(port + options.namespacePortOffset!)));
    }
    return (group, member) => clients[group]![member]!.write('key', VALUE);
  },
  async queues({ sqs, synod }) {
    for (const [at, QueueName] of GROUPS.entries()) {
      await sqs[0]!.call('CreateQueue', { QueueName, tags: { 'synod:group': `${at + 1}` } });
      await synod('group', 'set', `queues-${at + 1}`, '--copies=3');
    }
    return (group, member) => send(sqs[member]!, GROUPS[group]!);
  },
};

for (const [name, prepare] of Object.entries(LOADS)) {
  const sites: { readonly site: GroupSite; write: Write; readonly shares: number[] }[] = [];
  try {
    for (const memberCount of [3, 9]) {
      const site = await startSite({ target, memberCount, extraFlags: ['--queue-groups=9'] });
      const side = { site, write: async () => {}, shares: [] } as (typeof sites)[number];
      sites.push(side);
      side.write = await prepare(site);
      await site.synod('group', 'list', '--wait');
      await busiestShare(site, side.write, WARM_UP_SECONDS);
    }
    for (let round = 0; round < Number(values.rounds); round++)
      for (const { site, write, shares } of sites)
        shares.push(await busiestShare(site, write, Number(values.seconds)));
    const [three, nine] = sites.map(({ shares }) => medianOf(shares)) as [number, number];
    const rounds = sites.map(({ shares }) => shares.map((share) => share.toFixed(3)).join(' ')).join(' | ');
    console.log(
      `${name}: the busiest of 3 uses ${three.toFixed(3)} of a core, of 9 ${nine.toFixed(3)}: ${(nine / three).toFixed(2)} (${rounds})`,
    );
  } finally {
    await Promise.all(sites.map(({ site }) => site.cluster.destroy()));
  }
}
process.exit(0);

/** Writes begin on time, whether or not the answers keep up. Rejects if one fails. */
async function busiestShare({ cluster }: GroupSite, write: Write, seconds: number): Promise<number> {
  const usage = (): number[] => cluster.members.map(({ processId }) => cpuSeconds([processId]));
  const perMs = (GROUPS.length * Number(values.rate)) / 1000;
  const [before, beganMs] = [usage(), performance.now()];
  const writes: Promise<unknown>[] = [];
  while (writes.length < perMs * seconds * 1000) {
    for (let at = writes.length; at < perMs * (performance.now() - beganMs); at++)
      writes.push(write(at % GROUPS.length, Math.floor(at / GROUPS.length) % cluster.members.length));
    await delay(1);
  }
  await Promise.all(writes);
  return Math.max(...usage().map((after, at) => after - before[at]!)) / seconds;
}
