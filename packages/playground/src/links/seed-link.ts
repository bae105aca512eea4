/** Reads the link that `synod sim` prints for a seed. */
import { FAULT_KINDS } from '@synod/simulator/faults/fault.ts';
import type { Mutant } from '@synod/simulator/members/mutant.ts';
import { MUTANTS } from '@synod/simulator/mutants/catalogue.ts';
import { WORLD_MEMBERS_MAX } from '@synod/simulator/world/world-shape.ts';
import type { SeedChoice } from '../engine/seed-timeline.ts';
import { LinkProblem, numberOf, parametersOf, wordOf } from './link-parameters.ts';

/** @throws LinkProblem */
export function readSeedLink(query: string): SeedChoice {
  const parameters = parametersOf(query, [
    'protocol',
    'seed',
    'members',
    'timing',
    'faults',
    'mutant',
    'keep',
  ]);
  const optional = <Value>(name: string, read: (text: string) => Value): Value | undefined => {
    const text = parameters.get(name);
    return text === null ? undefined : read(text);
  };
  const protocol = wordOf('protocol', parameters.get('protocol') ?? 'raft', ['raft', 'paxos', 'both']);
  const faults = parameters.get('faults') ?? 'swarm';
  return {
    protocol,
    seed: numberOf('seed', parameters.get('seed') ?? '3'),
    members: optional('members', (text) => numberOf('members', text, { min: 1, max: WORLD_MEMBERS_MAX })),
    timing: optional('timing', (text) =>
      wordOf('timing', text, ['synchronous', 'partial', 'asynchronous'] as const),
    ),
    faults:
      faults === 'swarm' ? FAULT_KINDS : itemsOf(faults).map((kind) => wordOf('A fault', kind, FAULT_KINDS)),
    mutant: optional('mutant', (name) => mutantOf(name, protocol)),
    keep: optional('keep', (text) => itemsOf(text).map((item) => numberOf('keep', item, { min: 1 }))),
  };
}

/** The bugs that can be planted with this choice of protocol. */
export function mutantsFor(protocol: SeedChoice['protocol']): Mutant[] {
  return MUTANTS.filter((mutant) => protocol === 'both' || (mutant.protocol ?? protocol) === protocol);
}

function mutantOf(name: string, protocol: SeedChoice['protocol']): Mutant {
  const mutant = mutantsFor(protocol).find((each) => each.name === name);
  if (mutant !== undefined) return mutant;
  throw new LinkProblem(`There is no planted bug “${name}” for ${protocol}. The page “Seeds” lists them.`);
}

function itemsOf(text: string): string[] {
  return text === 'none' ? [] : text.split(',');
}
