/**
 * Autopilot's changes to the list of members (docs/internals/spec/managed.md). They are a module of their own, because every group has
 * the members' module, and a newer command there would raise the version of all groups.
 */

import { COUNT, listOf, oneOf } from '@synod/consensus/bytes/fields.ts';
import type { MemberDirectory } from '../members/member-directory.ts';
import { membersModule } from '../members/members-module.ts';
import { commandTable } from '../state/command-table.ts';
import { TEXT } from '../state/field-codec.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import { isPlainLearner, isSpare, type Revision } from '../state/values.ts';

export const AUTOPILOT_VERSION = 7;

/** Members are given by id. */
export interface AutopilotStep {
  /**
   * - `replace`: the spare gets the vote of `voter`, which is removed.
   * - `exchange`: the spare and `voter` change roles.
   * - `promote`: the spare becomes a further voter.
   * - `drop`: the spare is removed.
   */
  readonly action: 'replace' | 'exchange' | 'promote' | 'drop';
  readonly spare: string;
  /** Empty if the action needs none. */
  readonly voter: string;
  /** The voters that the planner saw, sorted. With any others the step does nothing, so only one of two leaders' swaps counts (O10). */
  readonly voters: readonly string[];
}

/** A learner that has joined becomes a voter if there are too few, and a spare otherwise. */
interface Enlistment {
  readonly id: string;
  readonly votersWanted: number;
}

export type AutopilotCommand = { readonly module: 'autopilot' } & (
  | ({ readonly kind: 'enlist' } & Enlistment)
  | ({ readonly kind: 'step' } & AutopilotStep)
);

export interface RolesAssigned {
  readonly kind: 'rolesAssigned';
  /** False: the list was not as the command expected, and nothing has changed. */
  readonly isDone: boolean;
  readonly revision: Revision;
}

export class RoleAssignments implements ModuleState<AutopilotCommand, RolesAssigned> {
  private readonly directory: MemberDirectory;

  constructor(directory: MemberDirectory) {
    this.directory = directory;
  }

  load(): void {}

  apply(entry: EntryInProgress, command: AutopilotCommand): RolesAssigned {
    const isDone = command.kind === 'enlist' ? this.enlist(command) : this.take(command);
    return { kind: 'rolesAssigned', isDone, revision: entry.current };
  }

  /** No client can propose these commands. */
  refusal(): undefined {
    return undefined;
  }

  private get voters(): string[] {
    return this.directory.list().flatMap(({ id, isLearner }) => (isLearner ? [] : id));
  }

  private enlist({ id, votersWanted }: Enlistment): boolean {
    const member = this.directory.member(id);
    if (member === undefined || !isPlainLearner(member)) return false;
    this.directory.assign([[id, this.voters.length < votersWanted ? 'voter' : 'spare']]);
    return true;
  }

  private take({ action, spare, voter, voters }: AutopilotStep): boolean {
    const { directory } = this;
    const member = directory.member(spare);
    if (member === undefined || !isSpare(member) || voters.join() !== this.voters.join()) return false;
    if (action === 'promote' || action === 'drop')
      directory.assign([[spare, action === 'drop' ? 'removed' : 'voter']]);
    else if (!voters.includes(voter)) return false;
    else
      directory.assign([
        [spare, 'voter'],
        [voter, action === 'replace' ? 'removed' : 'spare'],
      ]);
    return true;
  }
}

export const autopilotModule: StateModule<AutopilotCommand, RolesAssigned, RoleAssignments> = {
  ...commandTable<AutopilotCommand>('autopilot', {
    enlist: [39, { id: TEXT, votersWanted: COUNT }],
    step: [
      40,
      {
        action: oneOf('replace', 'exchange', 'promote', 'drop'),
        spare: TEXT,
        voter: TEXT,
        voters: listOf(TEXT),
      },
    ],
  }),
  tables: [],
  since: AUTOPILOT_VERSION,
  mendsMembers: true,
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ state }) => new RoleAssignments(state(membersModule)),
};
