/** Finds the hand-over that evens out how many groups each member leads. */
import { type HostChoice, isTaker } from './host-choice.ts';
import type { GroupStep, SeenGroup, SeenHost } from './planner.ts';

/**
 * Looks for the shortest chain of hand-overs from a member to one that leads at least two groups fewer, and gives its last link.
 * That link either evens the counts, or leaves them as even as they were and the chain shorter. So hand-overs come to an end.
 */
export function nextHandOver(choice: HostChoice, groups: readonly SeenGroup[]): GroupStep | undefined {
  const led = new Map(choice.all.map(({ id }): [string, SeenGroup[]] => [id, []]));
  for (const group of groups) if (group.leader !== undefined) led.get(group.leader)?.push(group);
  const leads = ({ id }: SeenHost): number => led.get(id)!.length;
  const busiestFirst = choice.all.toSorted((a, b) => leads(b) - leads(a));

  for (const level of new Set(busiestFirst.map(leads))) {
    // Each member that was reached, with the beginning of its chain. The loop also visits those that it adds.
    const reached = new Map(busiestFirst.filter((host) => leads(host) >= level).map((host) => [host, host]));
    for (const [from, first] of reached) {
      const links = led
        .get(from.id)!
        .flatMap((group) => successorsIn(choice, group).map((to) => ({ name: group.name, to })))
        .sort((a, b) => leads(a.to) - leads(b.to));
      for (const { name, to } of links) {
        if (leads(to) <= level - 2) {
          const reason = `${first.name} leads ${leads(first)} groups and ${to.name} leads ${leads(to)}`;
          return { kind: 'handOver', name, from: from.id, to: to.id, reason };
        }
        if (!reached.has(to)) reached.set(to, first);
      }
    }
  }
  return undefined;
}

function successorsIn(choice: HostChoice, { placement, successors }: SeenGroup): SeenHost[] {
  if (placement?.stage !== 'settled') return [];
  return choice
    .hostsAmong(successors)
    .filter((host) => host.isUp && isTaker(host) && !host.isWitness && placement.hosts.includes(host.id));
}
