/** The groups that a member hosts beside group 0: opens them for protocols, and passes on ticks and messages. */
import {
  allMembers,
  assert,
  type GroupNumber,
  type Lane,
  type MemberId,
  type Replica,
  memberId as toMemberId,
} from '@synod/consensus';
import { type GroupRecord, groupsModule, replacementIn } from '@synod/coordination';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { groupDirectory, isGroupName } from './group-directory.ts';
import type { GroupSurroundings } from './group-surroundings.ts';
import type {
  GroupLog,
  GroupLogOptions,
  GroupReport,
  GroupState,
  GroupStateOptions,
  Groups,
} from './groups-api.ts';
import { driverOf, HostedGroup } from './hosted-group.ts';
import { openStateGroup } from './state-group.ts';

/** How long a removed member is kept for a group whose membership this member cannot see. */
const UNSEEN_LEAVING_MS = 30_000;
/** Members that do not host a group are first reported this long after it was opened, and then at an interval. */
const MISSING_FIRST_MS = 10_000;
const MISSING_INTERVAL_MS = 300_000;

export class HostedGroups implements Groups {
  private readonly around: GroupSurroundings;
  private readonly groups = new Map<string, HostedGroup>();
  private readonly begun = Promise.withResolvers<void>();
  /** By member: when group 0 was first ready to let it go. */
  private readonly leavingSinceMs = new Map<string, number>();
  private reportMissingAtMs = Number.POSITIVE_INFINITY;
  private openingCount = 0;
  private closed = false;

  constructor(around: GroupSurroundings) {
    this.around = around;
  }

  /** The member serves, so groups may be opened. */
  begin(): void {
    this.begun.resolve();
  }

  openLog({ hear, ...options }: GroupLogOptions): Promise<GroupLog | undefined> {
    return this.open(options.name, async (group) => {
      const replica = await group.open(options, group.transport);
      group.run(driverOf(replica, hear));
      return {
        replica,
        tell: (to, bytes) => group.transport.send(to, 'call', bytes),
        close: () => group.close(),
      };
    });
  }

  openState(options: GroupStateOptions): Promise<GroupState | undefined> {
    return this.open(options.name, (group) => openStateGroup(group, options, this.around));
  }

  directoryOf(name: string): string {
    assert(isGroupName(name), `a group has a name that suits a directory, not "${name}"`);
    const directory = groupDirectory(this.around.dataDirectory, name);
    makeDirectory(directory);
    this.around.disk.watch(directory, name);
    return directory;
  }

  list(): GroupReport[] {
    const members = this.around.cluster.machine.directory.list();
    return this.records().map((record) => ({
      name: record.name,
      status: this.groups.get(record.name)?.replica?.status(),
      missingAt: members.filter(({ id }) => !isHost(record, id)).map(({ id, name }) => name || id),
    }));
  }

  get replicas(): Replica[] {
    return [...this.groups.values()].flatMap(({ replica }) => replica ?? []);
  }

  /** All groups tick in the turn of group 0, so that their heartbeats to a peer leave in one write. */
  tick(): void {
    if (this.groups.size === 0) return;
    for (const group of this.groups.values()) group.tick();
    if (performance.now() > this.reportMissingAtMs) this.reportMissing();
  }

  /** Drops messages for a group that is not open here. */
  receive(number: GroupNumber, from: MemberId, lane: Lane, bytes: Uint8Array): void {
    for (const group of this.groups.values())
      if (group.number === number) group.driver?.receive(from, lane, bytes);
  }

  peerUnreachable(peer: MemberId): void {
    for (const { driver } of this.groups.values()) driver?.peerUnreachable(peer);
  }

  /** Whether a group may still need a removed member for its quorum (GR3). */
  needs(member: string): boolean {
    const sinceMs = this.leavingSinceMs.get(member) ?? performance.now();
    this.leavingSinceMs.set(member, sinceMs);
    return this.records().some((record) => {
      if (!isHost(record, member)) return false;
      const group = this.groups.get(record.name);
      if (group?.needsMember?.(member)) return true;
      const status = group?.replica?.status();
      if (status === undefined) return performance.now() - sinceMs < UNSEEN_LEAVING_MS;
      return status.changingMembership || allMembers(status.membership).includes(toMemberId(member));
    });
  }

  /** The name of a group that a member has hosted, and in which no quorum confirms a read now. */
  async withoutQuorum(member: string): Promise<string | undefined> {
    for (const { name } of this.records().filter((record) => isHost(record, member))) {
      const replica = this.groups.get(name)?.replica;
      if (replica === undefined || (await new Promise((done) => replica.read(done))) !== undefined)
        return name;
    }
    return undefined;
  }

  /** Includes what the member's last repair has set aside, which the next one deletes. */
  hasLastCopy(id: string): boolean {
    const isIt = (member: string): boolean => member === id || replacementIn([{ id }], member) !== undefined;
    return [...this.groups.values()].some((group) => group.haveLastCopy?.(isIt));
  }

  /** Whether this holds for every group that is open or being opened. */
  every(holds: (replica: Replica) => boolean): boolean {
    return this.openingCount === 0 && this.replicas.every(holds);
  }

  async close(): Promise<void> {
    this.closed = true;
    this.begun.resolve();
    await Promise.all([...this.groups.values()].map((group) => group.close()));
  }

  private async open<Opened>(
    name: string,
    open: (group: HostedGroup) => Promise<Opened>,
  ): Promise<Opened | undefined> {
    await this.begun.promise;
    if (this.closed) return undefined;
    assert(!this.groups.has(name), `the group ${name} is closed before it is opened again`);
    this.openingCount++;
    try {
      const group = new HostedGroup(name, this.directoryOf(name), this.around);
      this.groups.set(name, group);
      group.atClose(() => this.groups.delete(name));
      this.reportMissingAtMs = performance.now() + MISSING_FIRST_MS;
      return await open(group);
    } catch (error) {
      if (!this.closed) this.around.cannotOpen(name, error as Error);
      return undefined;
    } finally {
      this.openingCount--;
    }
  }

  private records(): GroupRecord[] {
    return this.around.cluster.machine.state(groupsModule).list();
  }

  private reportMissing(): void {
    this.reportMissingAtMs = performance.now() + MISSING_INTERVAL_MS;
    for (const { name, missingAt } of this.list())
      if (missingAt.length > 0)
        this.groups
          .get(name)
          ?.log.warn(
            'some members do not host a group, and count as failed in it: start all members with the same --listen-…-urls flags',
            { members: missingAt },
          );
  }
}

function isHost({ hosts }: GroupRecord, id: string): boolean {
  return hosts.some(({ member }) => member === id);
}
