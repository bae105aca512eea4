/** Chooses the directed links that a network fault hits, in one of the simulator's shapes. */
import { linksToCut } from '@synod/simulator/faults/cut-links.ts';
import type { CutShape } from '@synod/simulator/faults/fault.ts';
import type { Member } from '../cluster/member.ts';
import type { Scene } from './fault.ts';

export type Link = readonly [from: Member, to: Member];

const SHAPES: readonly CutShape[] = ['isolate', 'halves', 'deaf', 'mute', 'bridge', 'star', 'chain', 'graph'];

/** Also announces the fault. */
export function chooseLinks(
  { cluster: { members }, random, victim, durationMs, say }: Scene,
  what: string,
): Link[] {
  // An isolated leader exposes the most bugs, so that shape gets extra weight.
  const shape = random.chance(0.3) ? 'isolate' : random.pick(SHAPES);
  const links = linksToCut(shape, members.indexOf(victim), random.below(2 ** 30), members.length).map(
    ([from, to]): Link => [members[from]!, members[to]!],
  );
  say(`${what} for ${durationMs} ms, ${shape} (${links.map((link) => link.join('>')).join(' ')})`);
  return links;
}
