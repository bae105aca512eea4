/**
 * The one history that all machines of a run must follow. The first machine to reach a point writes it, and every other machine, and
 * every replay, is compared with that. A machine's position is the number of commands in its state.
 */
import { differenceBetween, type KeptValue, shown } from './kept-values.ts';
import { CAUSES, likelyCauses, type MachinePast } from './likely-causes.ts';
import { LIBRARY_FAULT, type MachineFinding, type MachineWorld } from './machine-world.ts';

/** What clients submit. The number tells equal commands apart, and the application's machine never sees it. */
export interface NumberedCommand {
  readonly number: number;
  readonly command: unknown;
}

export interface LedgerLine extends NumberedCommand {
  readonly index: number;
  readonly result: KeptValue;
  readonly by: MachinePast;
}

/** The state, and then the answer to each query. */
export interface StateView {
  readonly values: readonly KeptValue[];
  readonly by: MachinePast;
}

export class CommandLedger {
  /** By number, as the clients made them. A machine may change its own copy. */
  readonly submitted: unknown[] = [];
  /** In the order of the log. */
  readonly lines: LedgerLine[] = [];
  /** The position just after each command, by its number. */
  readonly positions = new Map<number, number>();
  /** The last error of `commandCodec.decode`, by the command's number. */
  readonly undecoded = new Map<number, string>();
  /** A machine kept commands through a crash without `commit`, so the library may have lost their results. */
  mayLackResults = false;
  /** By position and `machineVersion`, because a later version may keep its state in another form. */
  private readonly views: Map<number, StateView>[] = [];
  /** What each value of a view is. */
  private readonly subjects: readonly string[];
  private readonly world: MachineWorld;

  constructor(world: MachineWorld) {
    this.world = world;
    this.subjects = ['their state', ...world.plan.queries.map((query) => `the answer to ${shown(query)}`)];
  }

  positionAt(index: number): number {
    return this.lines.findLastIndex((line) => line.index <= index) + 1;
  }

  hasView(position: number, version: number): boolean {
    return this.views[position]?.has(version) === true;
  }

  /** A machine at this position has applied a command. */
  applied(position: number, facts: Omit<LedgerLine, 'command'>): void {
    const line = { ...facts, command: this.submitted[facts.number] };
    const first = this.lines[position];
    if (first === undefined && !this.positions.has(line.number))
      this.positions.set(line.number, this.lines.push(line));
    else if (first === undefined)
      this.world.fail({
        what: `${line.by.member} applied a command a second time.`,
        at: line,
        causes: [LIBRARY_FAULT],
      });
    else if (first.index !== line.index || first.number !== line.number) {
      const [has, lacks] = first.index < line.index ? [first, line] : [line, first];
      const undecoded = this.undecoded.get(has.number);
      this.world.fail({
        what: `${this.describe(has.by)} applied a command where ${this.describe(lacks.by)} went on with index ${lacks.index}.`,
        at: has,
        details: undecoded === undefined ? [] : [`\`commandCodec.decode\` threw: ${undecoded}`],
        causes: [has.by.release === lacks.by.release ? LIBRARY_FAULT : CAUSES.releases],
      });
    } else
      this.compare('the result of a command', [first.result, line.result], [first.by, line.by], {
        at: line,
        causes: [],
      });
  }

  /** @param suspect the cause that the moment of this view suggests */
  viewed(position: number, view: StateView, suspect: string | undefined): void {
    this.views[position] ??= new Map();
    const first = this.views[position].get(view.by.version);
    if (first === undefined) {
      this.views[position].set(view.by.version, view);
      return;
    }
    for (const [place, value] of view.values.entries()) {
      this.compare(
        `${this.subjects[place]} ${position === 0 ? 'before the first' : 'after a'} command`,
        [first.values[place]!, value],
        [first.by, view.by],
        {
          at: this.lines[position - 1],
          causes: suspect === undefined ? [] : [suspect],
        },
      );
    }
  }

  describe({ member, release, version, filledBy }: MachinePast): string {
    const facts = [
      ...(this.world.plan.factories.length > 1 ? [`release ${release + 1}, machineVersion ${version}`] : []),
      ...(filledBy === undefined ? [] : [`after \`${filledBy}\``]),
    ];
    return facts.length === 0 ? member : `${member} (${facts.join(', ')})`;
  }

  private compare(
    subject: string,
    values: readonly [KeptValue, KeptValue],
    [earlier, later]: readonly [MachinePast, MachinePast],
    { at, causes }: Pick<MachineFinding, 'at' | 'causes'>,
  ): void {
    const difference = differenceBetween(...values);
    if (difference === undefined) return;
    const parting = this.partingOfVersions();
    this.world.fail({
      what: `Members differ in ${subject}${difference.where && `,${difference.where}`}.`,
      at,
      details: [
        `${this.describe(earlier)}: ${difference.one}`,
        `${this.describe(later)}: ${difference.other}`,
        ...(parting === undefined
          ? []
          : [`two versions had equal states until index ${parting.index}: ${shown(parting.command)}`]),
      ],
      causes: [
        ...new Set([
          ...(parting === undefined ? [] : [CAUSES.releases]),
          ...causes,
          ...likelyCauses(later, earlier),
        ]),
      ],
    });
  }

  /** The first command before which two versions looked equal, and after which they did not. That alone is no fault. */
  private partingOfVersions(): LedgerLine | undefined {
    const areEqual = (position: number): boolean | undefined => {
      const [one, other] = this.views[position]?.values() ?? [];
      return other?.values.every(
        (value, place) => differenceBetween(value, one!.values[place]!) === undefined,
      );
    };
    return this.lines.find((_, position) => areEqual(position) === true && areEqual(position + 1) === false);
  }
}
