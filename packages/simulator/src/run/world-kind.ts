/** What a kind of world consists of: its clients and checkers, and the planted bugs that they must find. */
import { type FaultKind, SLOWING_KINDS } from '../faults/fault.ts';
import type { Mutant } from '../members/mutant.ts';
import type { World, WorldOptions } from './world.ts';

export interface WorldKind {
  readonly mutants: readonly Mutant[];
  /** The faults that its checkers can judge. */
  readonly faults: readonly FaultKind[];
  /** Undefined: it runs with any number of members. */
  readonly membersMin?: number;
  /** `options.mutant` is one of `mutants`, or a bug below the state machine. */
  open(options: WorldOptions, settle: Settle): Scenario;
}

/** Resolves when all pending reactions of promises have run. Only the platform can tell. */
export type Settle = () => Promise<void>;

/** One seed of a kind of world. */
export interface Scenario {
  readonly world: World;
  /** Runs from the first start to the last check. @throws RuleBroken */
  run(): void | Promise<void>;
  /** How often each case occurred that the checkers judge. */
  tally(): Tally;
}

/** `operations`: those that the scenario's own checker has judged. */
export type Tally = Readonly<Record<string, number>> & { readonly operations: number };

/** Faults that neither change the membership nor damage a disk. */
export const PASSING_FAULTS: readonly FaultKind[] = [
  'crash',
  'pause',
  'cut',
  'clog',
  'network',
  'transfer',
  'clockRate',
  'clockJump',
  ...SLOWING_KINDS,
];

export function sumOf<Item>(items: readonly Item[], count: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + count(item), 0);
}
