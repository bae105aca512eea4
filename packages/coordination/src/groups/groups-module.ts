/**
 * The list of a cluster's other groups, as a module of group 0's state. It gives each group a number and founders that
 * all members agree on, and remembers with which journal each member took part (docs/internals/spec/groups.md).
 */
import { continuesLife } from '@synod/consensus';
import { COUNT, fieldsOf, listOf } from '@synod/consensus/bytes/fields.ts';
import type { Backend } from '../backend/backend.ts';
import type { MemberDirectory } from '../members/member-directory.ts';
import { membersModule } from '../members/members-module.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import type { MemberFacts, Revision } from '../state/values.ts';

export interface GroupRecord {
  readonly name: string;
  /** From 1, in the order of founding. */
  readonly number: number;
  /** Its first voters. None: the group was dropped, and this record only keeps its name and number from being used again (H5). */
  readonly founders: readonly string[];
  /** The members that have opened the group. */
  readonly hosts: readonly GroupHost[];
}

export interface GroupHost {
  readonly member: string;
  /** The latest life of its journal: see `lifeOf` in the engine. */
  readonly life: number;
}

/** Both commands found the group if it does not exist. */
export type GroupCommand =
  | { readonly module: 'groups'; readonly kind: 'found'; readonly name: string }
  /** Records a host's life, unless a later one is known. */
  | { readonly module: 'groups'; readonly kind: 'enter'; readonly name: string; readonly host: GroupHost };

export interface GroupKnown {
  readonly kind: 'groupKnown';
  readonly group: GroupRecord;
  readonly revision: Revision;
}

const GROUPS_TABLE = 40;
const TAG = { found: 240, enter: 241 } as const;
const HOST = fieldsOf<GroupHost>({ member: TEXT, life: COUNT });
const RECORD = rowOf(
  1,
  fieldsOf<GroupRecord>({
    name: TEXT,
    number: COUNT,
    founders: listOf(TEXT),
    hosts: listOf(HOST),
  }),
);

export class GroupRecords implements ModuleState<GroupCommand, GroupKnown> {
  private readonly backend: Backend;
  private readonly directory: MemberDirectory;
  private readonly byName = new Map<string, GroupRecord>();

  constructor(backend: Backend, directory: MemberDirectory) {
    this.backend = backend;
    this.directory = directory;
  }

  load(): void {
    this.byName.clear();
    for (const { value } of this.backend.scan(GROUPS_TABLE, {})) {
      const group = RECORD.decode(value);
      this.byName.set(group.name, group);
    }
  }

  /** In the order of founding. */
  list(): GroupRecord[] {
    return [...this.byName.values()].filter(({ name }) => !this.isDropped(name));
  }

  dropped(): GroupRecord[] {
    return [...this.byName.values()].filter(({ name }) => this.isDropped(name));
  }

  /** Also a dropped one. */
  named(name: string): GroupRecord | undefined {
    return this.byName.get(name);
  }

  isDropped(name: string): boolean {
    return this.byName.get(name)?.founders.length === 0;
  }

  found(name: string, founders: readonly string[]): GroupRecord {
    return this.put({ name, number: this.byName.size + 1, founders, hosts: [] });
  }

  drop(name: string): void {
    this.put({ ...(this.byName.get(name) ?? this.found(name, [])), founders: [], hosts: [] });
  }

  apply(entry: EntryInProgress, command: GroupCommand): GroupKnown {
    const { name } = command;
    const voters = foundersAmong(this.directory.list()).map(({ id }) => id);
    const before = this.byName.get(name) ?? this.found(name, voters);
    const group = command.kind === 'enter' ? this.put(withHost(before, command.host)) : before;
    return { kind: 'groupKnown', group, revision: entry.current };
  }

  /** No client can propose these commands. */
  refusal(): undefined {
    return undefined;
  }

  private put(group: GroupRecord): GroupRecord {
    this.byName.set(group.name, group);
    putGroupRecord(this.backend, group);
    return group;
  }
}

export function putGroupRecord(backend: Pick<Backend, 'put'>, group: GroupRecord): void {
  backend.put(GROUPS_TABLE, Uint8Array.of(group.number >> 8, group.number & 0xff), RECORD.encode(group));
}

/** The voters, except those that were added and have never started. These have no name. */
export function foundersAmong(members: readonly MemberFacts[]): MemberFacts[] {
  return members.filter(({ isLearner, name }) => !isLearner && name !== '');
}

/** The ids of the members that may have data of the group. A restore gives it to the founders before any of them opens the group. */
export function holdersOf({ hosts, founders }: GroupRecord): readonly string[] {
  return hosts.length === 0 ? founders : hosts.map(({ member }) => member);
}

export function hasOpened({ hosts }: GroupRecord, id: string): boolean {
  return hosts.some(({ member }) => member === id);
}

function withHost(group: GroupRecord, host: GroupHost): GroupRecord {
  const known = group.hosts.find(({ member }) => member === host.member);
  if (known !== undefined && !continuesLife(host.life, known.life)) return group;
  return { ...group, hosts: [...group.hosts.filter((other) => other !== known), host] };
}

export const groupsModule: StateModule<GroupCommand, GroupKnown, GroupRecords> = {
  name: 'groups',
  // A new cluster has other members, and founds its groups anew.
  tables: [{ number: GROUPS_TABLE, inNewCluster: 'dropped' }],
  tags: Object.values(TAG),
  since: 3,
  // The logs of groups have new entries and snapshots from this version on.
  revisedIn: 10,
  write(writer, command) {
    writer.u8(TAG[command.kind]);
    TEXT.write(writer, command.name);
    if (command.kind === 'enter') HOST.write(writer, command.host);
  },
  read: (reader, tag) =>
    tag === TAG.found
      ? { module: 'groups', kind: 'found', name: TEXT.read(reader) }
      : { module: 'groups', kind: 'enter', name: TEXT.read(reader), host: HOST.read(reader) },
  mendsMembers: true,
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ backend, state }) => new GroupRecords(backend, state(membersModule)),
};
