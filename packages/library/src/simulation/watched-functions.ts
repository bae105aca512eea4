/** Watches a machine whose state is in memory. */
import { isPromise } from 'node:util/types';
import { InvalidError } from '@synod/sdk/errors.ts';
import type { ApplyContext, MachineFunctions } from '../machine/state-machines.ts';
import type { NumberedCommand } from './command-ledger.ts';
import { type KeptValue, keep, keepError } from './kept-values.ts';
import { CAUSES } from './likely-causes.ts';
import {
  COMMAND_FAILED,
  type StateLabel,
  WatchedMachine,
  type WatchedMachineParts,
} from './watched-machine.ts';

type InMemory = MachineFunctions<unknown, unknown, unknown, unknown, unknown>;
type Saved = readonly [label: StateLabel, saved: unknown];

export class WatchedFunctions
  extends WatchedMachine<InMemory>
  implements MachineFunctions<NumberedCommand, unknown, undefined, number, Saved>
{
  readonly stateDigest?: () => unknown;

  constructor(machine: InMemory, parts: WatchedMachineParts) {
    super(machine, parts);
    if (machine.stateDigest !== undefined)
      this.stateDigest = () => parts.globals.call('`stateDigest`', () => machine.stateDigest!());
  }

  apply(numbered: NumberedCommand, { index, time, version, random }: ApplyContext): unknown {
    if (this.isGuarded) this.view('shared');
    let result: unknown;
    const kept = this.outcomeOf(() => {
      result = this.parts.globals.call('`apply`', () =>
        this.machine.apply(numbered.command, { index, time, version, random }),
      );
      return result;
    });
    if (kept.kind === 'error' && result !== undefined)
      this.threw('apply', new Error(kept.text), ['Its result is not data.'], {
        index,
        command: numbered.command,
      });
    this.noteResult(numbered, index, kept);
    this.view();
    if (kept.kind === 'error') throw new Error(COMMAND_FAILED);
    return result;
  }

  /** Asks all queries. @returns the position, by which the client sees whether the answers were stale */
  read(): number {
    this.view('shared');
    return this.position;
  }

  save(): Saved {
    const saved = this.parts.globals.call('`save`', () => this.machine.save());
    if (saved === undefined) throw new Error('it returned nothing');
    return [{ position: this.position, writer: this.machineVersion }, saved];
  }

  load([label, saved]: Saved): void {
    this.filled('load', label);
    try {
      this.parts.globals.call('`load`', () => this.machine.load(saved));
    } catch (error) {
      this.threw('load', error, ['It cannot read what `save` of this or another release returned.']);
    }
    this.view('load');
  }

  private view(suspect?: keyof typeof CAUSES): void {
    try {
      this.noteView(this.values(), suspect);
      if (this.isGuarded) this.noteView(this.values(), 'read');
    } catch (error) {
      this.threw(this.stateDigest === undefined ? 'save' : 'stateDigest', error, [
        'It must return data in every state.',
        CAUSES.load,
      ]);
    }
    this.checkInvariant();
  }

  private values(): KeptValue[] {
    const state = this.stateDigest === undefined ? this.save()[1] : this.stateDigest();
    const { queries } = this.parts.world.plan;
    // `apply` cannot wait for a digest that is a promise. The members still compare it.
    return [
      keep(isDropped(state) ? undefined : state, this.classes, { isResult: false }),
      ...queries.map((query) => this.outcomeOf(() => this.answer(query))),
    ];
  }

  private outcomeOf(call: () => unknown): KeptValue {
    try {
      return keep(call(), this.classes);
    } catch (error) {
      return keepError(error);
    }
  }

  private checkInvariant(): void {
    try {
      const holds = this.callInvariant();
      if (holds === false) this.invariantBroke();
      if (isDropped(holds))
        this.parts.world.failure ??= new InvalidError(
          '`invariant` returned a promise',
          'Remove `async`: only a DiskMachine can wait between two commands.',
        );
    } catch (error) {
      this.invariantBroke(error);
    }
  }
}

/** True for a promise, whose rejection is then ignored. */
function isDropped(value: unknown): boolean {
  if (isPromise(value)) value.catch(() => undefined);
  return isPromise(value);
}
