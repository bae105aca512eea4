/** Stands between one start of a member and the application's machine, and tells the ledger what the machine does. */

import type { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import type { AnyMachine } from '../machine/application.ts';
import type { CommandCodec, MachineSettings } from '../machine/state-machines.ts';
import { type ClassTable, classTableOf } from '../values/classes.ts';
import { asBuffer } from '../values/encoding.ts';
import type { CommandLedger, NumberedCommand } from './command-ledger.ts';
import { type KeptValue, messageOf } from './kept-values.ts';
import { CAUSES, formOf, impurityOf, type MachinePast } from './likely-causes.ts';
import { type MachineWorld, START_DATE_MS } from './machine-world.ts';
import { withGlobals } from './own-globals.ts';

export interface WatchedMachineParts {
  readonly world: MachineWorld;
  readonly ledger: CommandLedger;
  readonly member: string;
  readonly release: number;
  readonly globals: MemberGlobals;
  /** False while a test of the library makes this member differ. */
  readonly isCompared: () => boolean;
}

/** Goes with each saved state and snapshot. See `MachinePast` for `writer`. */
export interface StateLabel {
  readonly position: number;
  readonly writer: number;
}

/** The message of what the library gets for any error of a command. Clients tell it from the library's own errors. */
export const COMMAND_FAILED = 'The machine refused the command';

export const NUMBER_BYTES = 8;

/** Before so many of its first commands, a machine is checked for changes that it did not make itself. */
const GUARDED_COMMANDS = 50;
/** Clocks are so far apart that even the year differs. */
const CLOCK_SPREAD_MS = 20 * 365 * 86_400_000;

/** The clock and the random numbers of one start of a member. */
export class MemberGlobals {
  /** See `MachinePast`. */
  impurity: string | undefined;
  private readonly world: MachineWorld;
  private readonly random: SeededRandom;
  private offsetMs: number;

  constructor(world: MachineWorld, stream: string) {
    this.world = world;
    this.random = world.randomFor(stream);
    this.offsetMs = this.random.whole(-CLOCK_SPREAD_MS, CLOCK_SPREAD_MS);
  }

  /** @param caller undefined for a function that may well use the clock */
  call<Value>(caller: string | undefined, call: () => Value): Value {
    const used = (source: string, value: number): number => {
      if (caller !== undefined) this.impurity = `${caller} calls ${source}`;
      return value;
    };
    const nowMs = (source: string): number => {
      // A duration that is measured within one call must differ too.
      this.offsetMs += this.random.below(3);
      return used(source, this.world.dateMs + this.offsetMs);
    };
    return withGlobals({ nowMs, random: () => used('Math.random()', this.random.next()) }, call);
  }
}

export abstract class WatchedMachine<Machine extends AnyMachine> implements MachineSettings<NumberedCommand> {
  readonly machine: Machine;
  readonly machineVersion: number;
  readonly commandCodec?: CommandCodec<NumberedCommand>;
  readonly valueClasses: AnyMachine['valueClasses'];
  readonly valueFormat: AnyMachine['valueFormat'];
  protected readonly classes: ClassTable;
  /** How many commands the state has. */
  protected position = 0;
  protected filledBy: MachinePast['filledBy'];
  private writer: number;
  protected hasBatched = false;
  protected readonly parts: WatchedMachineParts;

  constructor(machine: Machine, parts: WatchedMachineParts) {
    this.machine = machine;
    this.parts = parts;
    this.writer = machine.machineVersion ?? 1;
    this.machineVersion = machine.machineVersion ?? 1;
    this.valueClasses = machine.valueClasses;
    this.valueFormat = machine.valueFormat;
    this.classes = classTableOf(machine.valueClasses);
    if (machine.commandCodec !== undefined) this.commandCodec = this.numbered(machine.commandCodec);
  }

  versionNeeded({ command }: NumberedCommand): number {
    return this.machine.versionNeeded?.(command) ?? 1;
  }

  protected get past(): MachinePast {
    const { member, release, globals } = this.parts;
    const { machineVersion: version, filledBy, writer, hasBatched } = this;
    return { member, release, version, filledBy, writer, hasBatched, impurity: globals.impurity };
  }

  protected get isGuarded(): boolean {
    return this.position < this.parts.world.plan.setup.length + GUARDED_COMMANDS;
  }

  protected filled(by: NonNullable<MachinePast['filledBy']>, { position, writer }: StateLabel): void {
    this.writer = writer;
    this.position = position;
    if (position > 0) this.filledBy = by;
  }

  protected noteResult({ number }: NumberedCommand, index: number, result: KeptValue): void {
    if (this.parts.isCompared())
      this.parts.ledger.applied(this.position, { number, index, result, by: this.past });
    this.position++;
  }

  protected noteView(values: readonly KeptValue[], suspect: keyof typeof CAUSES | undefined): void {
    const by = this.past;
    const cause =
      suspect && (impurityOf(by) ?? (suspect === by.filledBy ? formOf(by) : undefined) ?? CAUSES[suspect]);
    if (this.parts.isCompared()) this.parts.ledger.viewed(this.position, { values, by }, cause);
  }

  /** An answer may depend on the clock without harm. So all members answer at the same time, with the same random numbers. */
  protected answer(query: unknown): unknown {
    const random = this.parts.world.randomFor('answers');
    let nowMs = START_DATE_MS;
    return withGlobals({ nowMs: () => nowMs++, random: () => random.next() }, () => this.machine.read(query));
  }

  protected callInvariant(): unknown {
    const { world, globals, isCompared } = this.parts;
    if (this.position < world.plan.setup.length || !isCompared()) return true;
    return globals.call(undefined, () => world.plan.invariant?.(this.machine as never));
  }

  protected invariantBroke(error?: unknown): void {
    const { world, ledger } = this.parts;
    const { position, filledBy } = this;
    world.fail({
      what: `The invariant does not hold at ${ledger.describe(this.past)}: ${error === undefined ? 'it returned false.' : messageOf(error)}`,
      at: ledger.lines[position - 1],
      causes: [
        position === 0
          ? 'A new machine breaks it. Give the commands that establish it as `setup`.'
          : 'This command breaks it. A command that throws keeps the changes that it has made.',
        ...(filledBy === undefined ? [] : [CAUSES[filledBy]]),
        ...(world.plan.factories.length > 1 ? [CAUSES.releases] : []),
      ],
      error,
    });
  }

  /** A function has failed that must not fail. */
  protected threw(name: string, error: unknown, causes: readonly string[], at = this.lastCommand): void {
    const { world, ledger } = this.parts;
    world.fail({
      what: `\`${name}\` failed at ${ledger.describe(this.past)}: ${messageOf(error)}`,
      at,
      causes: [...causes, formOf(this.past) ?? []].flat(),
      error,
    });
  }

  protected get lastCommand(): { readonly index: number; readonly command: unknown } | undefined {
    return this.parts.ledger.lines[this.position - 1];
  }

  private numbered(codec: CommandCodec<unknown>): CommandCodec<NumberedCommand> {
    const { globals, ledger } = this.parts;
    return {
      encode: ({ number, command }) =>
        Buffer.concat([numberBytes(number), globals.call(undefined, () => codec.encode(command))]),
      decode: (bytes) => {
        const number = asBuffer(bytes).readDoubleLE();
        try {
          return { number, command: globals.call('`decode`', () => codec.decode(bytes.slice(NUMBER_BYTES))) };
        } catch (error) {
          ledger.undecoded.set(number, messageOf(error));
          throw error;
        }
      },
    };
  }
}

export function numberBytes(number: number): Buffer {
  const bytes = Buffer.alloc(NUMBER_BYTES);
  bytes.writeDoubleLE(number);
  return bytes;
}
