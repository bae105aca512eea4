/** Faults below TCP: nftables rules in the members' network namespaces. Each takes effect if a rule counts a packet. */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Member } from '../cluster/member.ts';
import type { Fault } from './fault.ts';
import { chooseLinks } from './links.ts';

type Rule = readonly [member: Member, hook: 'input' | 'output', text: string];

export const PACKET_FAULTS: readonly Fault[] = [
  {
    name: 'firewall',
    needs: 'nftables',
    run(scene) {
      const action = scene.random.pick(['drop', 'reject with tcp reset']);
      // Either member may have opened the connection that carries a direction.
      const rules = chooseLinks(scene, action).flatMap(([from, to]): Rule[] => [
        [from, 'output', `tcp dport ${to.machine.proxy.port} counter ${action}`],
        [to, 'input', `tcp sport ${from.machine.proxy.port} counter ${action}`],
      ]);
      return enforce(rules, scene.durationMs);
    },
  },
  {
    name: 'packet-loss',
    needs: 'nftables',
    run({ random, victims, durationMs, say }) {
      const percent = random.pick([10, 40, 100]);
      const hook = random.pick(['input', 'output'] as const);
      say(`${percent}% of the ${hook} of ${victims}, clients included, for ${durationMs} ms`);
      const text = `numgen random mod 100 <= ${percent - 1} counter drop`;
      return enforce(
        victims.map((member) => [member, hook, text]),
        durationMs,
      );
    },
  },
];

async function enforce(rules: readonly Rule[], durationMs: number): Promise<boolean> {
  const listings = [...Map.groupBy(rules, ([member]) => member)].map(async ([{ name }, own]) => {
    const nft = (command: string) => promisify(execFile)('ip', ['netns', 'exec', name, 'nft', command]);
    const chains = own.map(
      ([, hook, text], at) => `chain c${at} { type filter hook ${hook} priority 0; ${text}; };`,
    );
    await nft(`table ip nemesis { ${chains.join(' ')} }`);
    await sleep(durationMs);
    const { stdout } = await nft('list table ip nemesis');
    await nft('delete table ip nemesis');
    return stdout;
  });
  return /packets [1-9]/.test((await Promise.all(listings)).join());
}
