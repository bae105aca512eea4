/** What `simulateMachine()` takes, returns and throws. */
import type { ReplicatedMachine } from '../machine/state-machines.ts';

/** The options of `simulateMachine()`. */
export interface MachineSimulation<Factories extends MachineFactories> {
  /** Makes a new machine for each start of a member. A list has the releases of your program, oldest first, for rolling upgrades. */
  readonly machine: Factories;
  /** Makes the next command. With several releases, make the commands of all of them. */
  readonly command: (random: CommandRandom) => CommandFor<MachineOf<Factories>>;
  /** Commands that are applied first, in order. They must succeed. */
  readonly setup?: readonly CommandFor<MachineOf<Factories>>[];
  /** They are asked after each command, and members must give equal answers. Together they should show the whole state. */
  readonly queries?: readonly Parameters<MachineOf<Factories>['read']>[0][];
  /** Throws or returns false if the state is wrong. It runs after each command from the end of `setup` on. For a `DiskMachine` it may be asynchronous. */
  readonly invariant?: (machine: MachineOf<Factories>) => unknown;
  /** Runs the seeds from 1 to this number. Default: 5. */
  readonly seeds?: number;
  /** Runs only this seed, whatever `seeds` is. */
  readonly seed?: number;
  /** Default: both. */
  readonly protocol?: 'raft' | 'paxos';
  /** From 3 to 7. Default: 3. */
  readonly members?: number;
}

/** Makes a machine that shares no state with any other. */
export type MachineFactory = () => ReplicatedMachine<unknown, unknown, unknown, unknown>;

/** One factory, or one for each release. */
export type MachineFactories = MachineFactory | readonly MachineFactory[];

/** What the factories make. */
export type MachineOf<Factories extends MachineFactories> = ReturnType<
  Extract<Factories extends readonly unknown[] ? Factories[number] : Factories, MachineFactory>
>;

/** The commands of a machine. */
export type CommandFor<Machine> = Machine extends {
  apply(command: infer Command, context: never): unknown;
  save(): unknown;
}
  ? Command
  : Machine extends { applyBatch(batch: readonly (infer Committed)[]): unknown }
    ? Committed[keyof Committed & 'command']
    : never;

/** Random numbers that the seed decides. */
export interface CommandRandom {
  /** From 0 to below 1. */
  next(): number;
  /** A whole number from 0 to below `end`. */
  below(end: number): number;
  /** True with this probability. */
  chance(probability: number): boolean;
  /** One of the values. */
  pick<const Value>(from: readonly Value[]): Value;
}

/** What happened in a run that found no fault. */
export interface MachineSimulationReport {
  readonly seed: number;
  readonly protocol: 'raft' | 'paxos';
  /** Commands that the machine got. */
  readonly commands: number;
  /** Those of them that ended in an error. If most do, the run has shown little. */
  readonly failedCommands: number;
  /** Submissions that repeated an id. */
  readonly retries: number;
  /** Ends of a member without warning. */
  readonly crashes: number;
  /** States that a member received from another. */
  readonly snapshots: number;
  /** Faults, starts, elections and the members' warnings, each with its simulated time. */
  readonly history: readonly string[];
}

/** A fault that `simulateMachine()` found. Its message says what differed, the likely cause, and how to repeat the run. */
export class MachineSimulationError extends Error {
  override readonly name = 'MachineSimulationError';
  declare readonly seed: number;
  declare readonly protocol: 'raft' | 'paxos';
  /** The position in the log of the command at or after which the fault showed, if there is one. */
  declare readonly index: number | undefined;
  /** That command. */
  declare readonly command: unknown;
  /** As in the report, up to the fault. */
  declare readonly history: readonly string[];
}
