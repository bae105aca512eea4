/**
 * Which members have a copy of which group, as a module of group 0's state (docs/internals/spec/placement.md). A group without a
 * placement is on every member. A move passes through its stages in this order, and a new move may replace it in any of them:
 *
 *     copying    the members of the target get the state, and confirm that
 *     vacating   the other holders send their clients away, and confirm that
 *     switching  the group's leader makes the target its voters, and releases the other holders
 */
import { latin1Decode, latin1Encode, majoritySize, unreachable } from '@synod/consensus';
import { COUNT, FLAG, fieldsOf, listOf, oneOf } from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { Rights } from '../auth/rights.ts';
import type { Backend } from '../backend/backend.ts';
import type { MemberDirectory } from '../members/member-directory.ts';
import { membersModule } from '../members/members-module.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import { isPlainLearner, type MemberFacts, type Revision } from '../state/values.ts';
import { type GroupRecords, groupsModule } from './groups-module.ts';

export const PLACEMENT_VERSION = 8;

/** Members are given by id, in ascending order. */
export interface Placement {
  readonly name: string;
  /** Rises with each move and each stage. A command that names another edition does nothing. */
  readonly edition: number;
  readonly stage: 'settled' | 'copying' | 'vacating' | 'switching';
  /** Those that serve its clients. */
  readonly hosts: readonly string[];
  /** The hosts after the move. */
  readonly target: readonly string[];
  /** Those that take part and keep their store: the hosts, the target, and all that were either since the last release. */
  readonly holders: readonly string[];
  /** Those whose confirmation this stage lacks. */
  readonly awaited: readonly string[];
  /** Why the last move was made, for the operator. */
  readonly reason: string;
}

export interface GroupMove {
  readonly name: string;
  /** Of the placement that the planner saw. 0: there was none. */
  readonly edition: number;
  readonly target: readonly string[];
  /** Those of the target that must have the state before a copy is given up: a majority, with all that are not hosts yet. */
  readonly awaited: readonly string[];
  readonly reason: string;
}

export type PlacementCommand = { readonly module: 'placements' } & (
  | /** Founds the group on the target if it does not exist. */ ({ readonly kind: 'move' } & GroupMove)
  | { readonly kind: 'confirm'; readonly name: string; readonly edition: number; readonly member: string }
  | { readonly kind: 'release'; readonly name: string; readonly edition: number }
  /** 0: as many as `copiesOf` gives by default. */
  | { readonly kind: 'setCopies'; readonly name: string; readonly copies: number }
  | { readonly kind: 'drain'; readonly member: string; readonly isDrained: boolean }
  | { readonly kind: 'drop'; readonly name: string }
);

export interface PlacementChanged {
  readonly kind: 'placementChanged';
  /** False: the state was not as the command expected, and nothing has changed. */
  readonly isDone: boolean;
  readonly revision: Revision;
}

export const COPIES = [3, 5] as const;

const PLACEMENTS_TABLE = 41;
const COPIES_TABLE = 42;
const DRAINED_TABLE = 43;
const IDS = listOf(TEXT);
const NUMBER = rowOf(1, COUNT);
const PLACEMENT = rowOf(
  1,
  fieldsOf<Placement>({
    name: TEXT,
    edition: COUNT,
    stage: oneOf('settled', 'copying', 'vacating', 'switching'),
    hosts: IDS,
    target: IDS,
    holders: IDS,
    awaited: IDS,
    reason: TEXT,
  }),
);

interface PlacementsParts {
  readonly backend: Backend;
  readonly directory: MemberDirectory;
  readonly groups: GroupRecords;
  readonly rights: Pick<Rights, 'refusalOfRoot'>;
}

export class Placements implements ModuleState<PlacementCommand, PlacementChanged> {
  /** Called inside the apply after each change, and after a snapshot. They may only take note. */
  readonly listeners = new Set<() => void>();
  private readonly parts: PlacementsParts;
  private readonly byName = new Map<string, Placement>();
  private readonly copies = new Map<string, number>();
  private readonly drained = new Set<string>();

  constructor(parts: PlacementsParts) {
    this.parts = parts;
  }

  load(): void {
    const { backend } = this.parts;
    for (const collection of [this.byName, this.copies, this.drained]) collection.clear();
    for (const { key, value } of backend.scan(PLACEMENTS_TABLE, {}))
      this.byName.set(latin1Decode(key), PLACEMENT.decode(value));
    for (const { key, value } of backend.scan(COPIES_TABLE, {}))
      this.copies.set(latin1Decode(key), NUMBER.decode(value));
    for (const { key } of backend.scan(DRAINED_TABLE, {})) this.drained.add(latin1Decode(key));
    this.changed();
  }

  /** Undefined: the group is on every member. */
  of(name: string): Placement | undefined {
    return this.byName.get(name);
  }

  /** Whether the member stores the group's writes, or is about to. */
  holds(member: string, name: string): boolean {
    return this.byName.get(name)?.holders.includes(member) ?? true;
  }

  isDrained(member: string): boolean {
    return this.drained.has(member);
  }

  /** The voters and spares that have started and are not drained. */
  takers(): MemberFacts[] {
    return this.parts.directory
      .list()
      .filter((member) => member.name !== '' && !isPlainLearner(member) && !this.drained.has(member.id));
  }

  /** By default a group outlasts as many failures as group 0, up to two. */
  copiesOf(name: string): number {
    const voters = this.takers().filter(({ isLearner }) => !isLearner);
    return this.copies.get(name) ?? (voters.length >= 5 ? 5 : 3);
  }

  /** Whether the planner decides where the group lives. Until then it stays on every member. */
  isDue(name: string): boolean {
    if (this.byName.has(name) || this.takers().length > this.copiesOf(name)) return true;
    return this.parts.directory.list().some(({ id }) => this.drained.has(id));
  }

  apply(entry: EntryInProgress, command: PlacementCommand): PlacementChanged {
    return { kind: 'placementChanged', isDone: this.change(command), revision: entry.current };
  }

  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.parts.rights.refusalOfRoot(caller);
  }

  /** Also for other modules, whose command then changes both states at once. @returns whether it took effect */
  change(command: PlacementCommand): boolean {
    const isDone = this.carryOut(command);
    if (isDone) this.changed();
    return isDone;
  }

  private changed(): void {
    for (const listener of this.listeners) listener();
  }

  private carryOut(command: PlacementCommand): boolean {
    if (command.kind === 'drain') return this.drain(command.member, command.isDrained);
    const { name } = command;
    const known = this.byName.get(name);
    if (this.parts.groups.isDropped(name)) return false;
    if ('edition' in command && command.edition !== (known?.edition ?? 0)) return false;
    switch (command.kind) {
      case 'move':
        return this.move(command, known);
      case 'confirm':
        if (!known?.awaited.includes(command.member)) return false;
        return this.put({ ...known, awaited: without(known.awaited, [command.member]) });
      case 'release':
        if (known?.stage !== 'switching') return false;
        return this.put({ ...known, edition: known.edition + 1, stage: 'settled', holders: known.hosts });
      case 'setCopies':
        return this.setCopies(name, command.copies);
      case 'drop':
        this.parts.groups.drop(name);
        this.byName.delete(name);
        this.parts.backend.remove(PLACEMENTS_TABLE, latin1Encode(name));
        return this.setCopies(name, 0);
      default:
        return unreachable(command);
    }
  }

  private move({ name, edition, reason, ...move }: GroupMove, known: Placement | undefined): boolean {
    const { directory, groups } = this.parts;
    const target = union(move.target);
    const awaited = target.filter((id) => move.awaited.includes(id));
    if (target.length === 0 || target.some((id) => directory.standing(id) === undefined)) return false;
    const next = { name, edition: edition + 1, target, reason };
    if (groups.named(name) === undefined) {
      groups.found(name, target);
      return this.put({ ...next, stage: 'settled', hosts: target, holders: target, awaited: [] });
    }
    const everyone = union([...directory.list(), ...directory.leaving()].map(({ id }) => id));
    const { hosts = everyone, holders = everyone } = known ?? {};
    // H2: no copy is given up before these have theirs.
    if (awaited.length < majoritySize(target.length) || without(target, [...hosts, ...awaited]).length > 0)
      return false;
    return this.put({ ...next, stage: 'copying', hosts, holders: union([...holders, ...target]), awaited });
  }

  /** Goes on to the next stage if this one awaits nobody. */
  private put(placement: Placement): true {
    const { name, edition, stage, target, holders, awaited } = placement;
    if (awaited.length === 0 && stage === 'copying')
      return this.put({
        ...placement,
        edition: edition + 1,
        stage: 'vacating',
        hosts: target,
        awaited: without(holders, target),
      });
    if (awaited.length === 0 && stage === 'vacating')
      return this.put({ ...placement, edition: edition + 1, stage: 'switching' });
    this.byName.set(name, placement);
    this.parts.backend.put(PLACEMENTS_TABLE, latin1Encode(name), PLACEMENT.encode(placement));
    return true;
  }

  private setCopies(name: string, copies: number): boolean {
    const { backend } = this.parts;
    if (copies === 0) {
      this.copies.delete(name);
      backend.remove(COPIES_TABLE, latin1Encode(name));
    } else if (COPIES.some((allowed) => allowed === copies)) {
      this.copies.set(name, copies);
      backend.put(COPIES_TABLE, latin1Encode(name), NUMBER.encode(copies));
    } else return false;
    return true;
  }

  private drain(member: string, isDrained: boolean): boolean {
    const { backend, directory } = this.parts;
    if (directory.member(member) === undefined) return false;
    if (isDrained) {
      // A drain must not take a group below three copies.
      if (this.takers().filter(({ id }) => id !== member).length < COPIES[0]) return false;
      this.drained.add(member);
      backend.put(DRAINED_TABLE, latin1Encode(member), NUMBER.encode(1));
    } else {
      this.drained.delete(member);
      backend.remove(DRAINED_TABLE, latin1Encode(member));
    }
    return true;
  }
}

function union(ids: readonly string[]): string[] {
  return [...new Set(ids)].sort();
}

function without(ids: readonly string[], others: readonly string[]): string[] {
  return ids.filter((id) => !others.includes(id));
}

export const placementsModule: StateModule<PlacementCommand, PlacementChanged, Placements> = {
  ...commandTable<PlacementCommand>('placements', {
    move: [96, { name: TEXT, edition: COUNT, target: IDS, awaited: IDS, reason: TEXT }],
    confirm: [97, { name: TEXT, edition: COUNT, member: TEXT }],
    release: [98, { name: TEXT, edition: COUNT }],
    setCopies: [99, { name: TEXT, copies: COUNT }],
    drain: [100, { member: TEXT, isDrained: FLAG }],
    drop: [101, { name: TEXT }],
  }),
  // A restore gives every group to every member of the new cluster.
  tables: [
    { number: PLACEMENTS_TABLE, inNewCluster: 'dropped' },
    { number: COPIES_TABLE, inNewCluster: 'keptWithGroups' },
    { number: DRAINED_TABLE, inNewCluster: 'dropped' },
  ],
  since: PLACEMENT_VERSION,
  mendsMembers: true,
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ backend, state }) =>
    new Placements({
      backend,
      directory: state(membersModule),
      groups: state(groupsModule),
      rights: state(authModule).rights,
    }),
};
