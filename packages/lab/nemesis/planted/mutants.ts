/** The simulator's planted bugs that have a name. */
import type { Mutant } from '@synod/simulator/members/mutant.ts';
import { MUTANTS } from '@synod/simulator/mutants/catalogue.ts';
import { LOCK_MUTANTS } from '@synod/simulator/mutants/lock-mutants.ts';
import { TREE_MUTANTS } from '@synod/simulator/mutants/tree-mutants.ts';

export const NAMED_MUTANTS: readonly Mutant[] = [...MUTANTS, ...TREE_MUTANTS, ...LOCK_MUTANTS];

/** Takes names separated by commas, or `nothing`. */
export function mutantsNamed(names: string): Mutant[] {
  if (names === 'nothing') return [];
  return names.split(',').map((name) => {
    const mutant = NAMED_MUTANTS.find((other) => other.name === name);
    if (mutant === undefined)
      throw new Error(`There is no planted bug "${name}". docs/internals/spec/nemesis.md lists them.`);
    return mutant;
  });
}
