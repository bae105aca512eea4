/** `simulateMachine()`: searches for faults in an application's replicated machine, one simulated cluster for each seed and protocol. */
import { checkChoice, checkOptions, checkWhole } from '@synod/sdk/argument-checks.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import type {
  CommandFor,
  CommandRandom,
  MachineFactories,
  MachineOf,
  MachineSimulation,
  MachineSimulationReport,
} from './machine-simulation.ts';

const SEEDS_DEFAULT = 5;

const OPTIONS: Record<keyof MachineSimulation<never>, true> = {
  machine: true,
  command: true,
  setup: true,
  queries: true,
  invariant: true,
  seeds: true,
  seed: true,
  protocol: true,
  members: true,
};

/**
 * Runs a machine of `replicate()` in simulated clusters, under crashes, partitions, snapshots, a replaced member and rolling upgrades.
 * Resolves with a report on each run.
 * @throws MachineSimulationError at the first fault that it finds, and InvalidError if an option is not valid
 * @example
 * await simulateMachine({
 *   machine() {
 *     let total = 0;
 *     return {
 *       apply: (amount: number) => (total += amount),
 *       read: (_query: 'total') => total,
 *       save: () => total,
 *       load: (saved: number) => void (total = saved),
 *     };
 *   },
 *   command: (random) => random.below(10),
 *   queries: ['total'],
 * });
 */
export async function simulateMachine<
  const Factories extends MachineFactories,
  // Without it, TypeScript widens the `type` in `command: () => ({ type: 'add' })` to a string.
  const Command extends CommandFor<MachineOf<Factories>> = CommandFor<MachineOf<Factories>>,
>(
  options: MachineSimulation<Factories> & { readonly command: (random: CommandRandom) => Command },
): Promise<MachineSimulationReport[]> {
  checkOptions('simulateMachine()', options, OPTIONS);
  const { command, invariant, setup = [], queries = [], seed, seeds = SEEDS_DEFAULT, members = 3 } = options;
  const factories = [options.machine as MachineFactories].flat();
  if (factories.length === 0 || factories.some((factory) => typeof factory !== 'function'))
    throw new InvalidError(
      '`machine` is not a function, or a list of functions',
      'Each member needs a machine of its own: write `machine: () => new MyMachine()`.',
    );
  if (typeof command !== 'function')
    throw new InvalidError(
      '`command` is not a function',
      'Give a function that makes a command from random numbers.',
    );
  if (invariant !== undefined && typeof invariant !== 'function')
    throw new InvalidError(
      '`invariant` is not a function',
      'Give a function that throws if the state is wrong.',
    );
  for (const [name, list] of Object.entries({ setup, queries }))
    if (!Array.isArray(list)) throw new InvalidError(`\`${name}\` is not a list`, 'Give an array.');
  checkWhole('seed', seed, 0, Number.MAX_SAFE_INTEGER);
  checkWhole('seeds', seeds, 1, Number.MAX_SAFE_INTEGER);
  checkWhole('members', members, 3, 7);
  checkChoice('protocol', options.protocol, ['raft', 'paxos']);

  // Tests that use only `simulateCluster` need not load it.
  const { MachineRun } = await import('./machine-run.ts');
  const plan = { factories, command, invariant, setup, queries, members };
  const reports: MachineSimulationReport[] = [];
  for (let next = seed ?? 1; next <= (seed ?? seeds); next++)
    for (const protocol of options.protocol === undefined ? (['raft', 'paxos'] as const) : [options.protocol])
      reports.push(await new MachineRun({ ...plan, seed: next, protocol }).run());
  return reports;
}
