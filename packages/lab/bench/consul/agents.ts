/**
 * What idle agents cost: `node packages/lab/bench/consul/agents.ts [--agents 200] [--seconds 60]`. The first is a process
 * with 20 HTTP checks every 10 s. The others have one check each, and share a process. Needs network namespaces.
 */
import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { until } from '@synod/network/test/until.ts';
import { buildPackage } from '../../harness/install.ts';
import { UNSHARE } from '../../harness/namespaces.ts';
import { cpuSeconds, ownBytes } from '../../harness/server-usage.ts';
import { ShellMachine, threeJoinedMembers } from '../../harness/shell-machines.ts';

const { values } = parseArgs({
  options: { agents: { type: 'string', default: '200' }, seconds: { type: 'string', default: '60' } },
});
if (process.pid !== 1)
  process.exit(
    spawnSync(UNSHARE[0]!, [...UNSHARE.slice(1), ...process.argv], { stdio: 'inherit' }).status ?? 1,
  );
const [count, seconds] = [Number(values.agents), Number(values.seconds)];

const { first, members } = await threeJoinedMembers('', buildPackage());
const token = await first.admin('synod token create --role agent');
const [own, crowd] = [hostWith(20, 11), hostWith(1, 12)];
const agent = own.start(`synod agent ${token} --name measured --data-dir agent --config-file web.json`).pid!;
const others = crowd.start(`${process.execPath} ${import.meta.dirname}/agent-crowd.ts ${token} ${count - 1}`);
const areReady = (): boolean => {
  if (others.exitCode) throw new Error(crowd.log.slice(-2_000));
  return (own.log + crowd.log).match(/the agent is ready/g)?.length === count;
};
await until('all agents are ready', areReady, { withinMs: 600_000, everyMs: 500 });
await own.shows('curl -s localhost:8500/v1/health/state/critical', /^\[\]$/);

const before = await reading();
await sleep(seconds * 1000);
const after = await reading();
const share = (who: 'agent' | 'members'): string =>
  `${((100 * (after[who] - before[who])) / seconds).toFixed(2)} % of a core`;
process.stdout.write(`an agent with 20 checks: ${(ownBytes(agent) / 2 ** 20).toFixed(1)} MiB of its own, ${share('agent')}
${after.alive} live agents in ${seconds} s: ${after.entries - before.entries} log entries; three members together: ${share('members')}\n`);
process.exit(0);

function hostWith(checks: number, number: number): ShellMachine {
  const host = new ShellMachine(`h${number}`, number);
  const check = { http: 'http://localhost:8080', interval: '10s' };
  host.write(
    'web.json',
    JSON.stringify({ services: Array.from({ length: checks }, (_, at) => ({ name: `web-${at}`, check })) }),
  );
  host.start(`${process.execPath} -e 'http.createServer((_, page) => page.end("ok")).listen(8080)'`);
  return host;
}

async function reading() {
  const get = async (path: string) => JSON.parse(await own.run(`curl -s localhost:8500/v1/agent/${path}`));
  const all: { Status: number }[] = await get('members');
  return {
    entries: Number((await get('self')).Stats.raft.commit_index),
    alive: all.filter(({ Status }) => Status === 1).length - members.length,
    agent: cpuSeconds([agent]),
    members: cpuSeconds(members.map(({ child }) => child.pid!)),
  };
}
