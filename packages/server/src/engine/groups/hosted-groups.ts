/** The groups that one process of a member hosts beside group 0: opens them for protocols, and passes on ticks and messages. */

import {
  assert,
  type Entry,
  type GroupNumber,
  type Lane,
  type MemberId,
  type Replica,
  memberId as toMemberId,
} from '@synod/consensus';
import {
  type GroupRecord,
  groupsModule,
  hasOpened,
  type Placement,
  placementsModule,
  replacementIn,
} from '@synod/coordination';
import { type CopyFacts, factsOfState, tryWrite } from '@synod/coordination/control/copy-facts.ts';
import { Backoff } from '@synod/coordination/waiting/waits.ts';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { pollUntil, sleep } from '@synod/runtime/time/waiting.ts';
import { groupDirectory, isGroupName } from '@synod/runtime/volume/group-directory.ts';
import { deleteState } from '../storage/replaced-state.ts';
import type { GroupParts } from './group-parts.ts';
import type {
  GroupLog,
  GroupLogOptions,
  GroupReport,
  GroupState,
  GroupStateOptions,
  Groups,
  PlacedGroup,
  PlacedGroupOptions,
  StoredState,
} from './groups-api.ts';
import type { HostedGroup } from './hosted-group.ts';
import { KeptGroup } from './kept-group.ts';
import type { CopyKeeper } from './member-groups.ts';
import { journalEntries, readStoredState } from './stored-group.ts';

/** Members that do not host a group are first reported this long after it was opened, and then at an interval. */
const MISSING_FIRST_MS = 10_000;
const MISSING_INTERVAL_MS = 300_000;

const FOUNDED_POLL_MS = 250;
/** Copies follow each change of a placement at once. This interval is for changes of the members, and for what has failed. */
const REVIEW_MS = 1_000;

/** The pause before a group that is down is opened again doubles from the first to the last value. */
const REOPEN_FIRST_MS = 500;
const REOPEN_LAST_MS = 30_000;

interface GroupFault {
  /** Undefined: the group is open again. */
  reason: string | undefined;
  readonly atMs: number;
  /** Of faults in a row. */
  readonly count: number;
  readonly pauseMs: number;
}

export class HostedGroups implements Groups, CopyKeeper {
  /** For `list`: how a group is in another process of the member. */
  elsewhere: ((name: string) => CopyFacts | undefined) | undefined;
  private readonly around: GroupParts;
  /** A group that is down stays here, because it still knows which members its data needs. */
  private readonly groups = new Map<string, HostedGroup>();
  /** By group: its last fault. */
  private readonly faults = new Map<string, GroupFault>();
  /** By group: its files as a backup has read them. Undefined once groups may be opened. */
  private stored: Map<string, ReturnType<typeof readStoredState>> | undefined = new Map();
  private readonly begun = Promise.withResolvers<void>();
  private reportMissingAtMs = Number.POSITIVE_INFINITY;
  private readonly placed = new Map<string, KeptGroup>();
  /** Infinite until groups may be opened. */
  private reviewAtMs = Number.POSITIVE_INFINITY;
  private readonly opening = new Set<string>();
  private readonly closing = new AbortController();

  constructor(around: GroupParts) {
    this.around = around;
    void this.begun.promise.then(() => {
      around.cluster.machine.state(placementsModule).listeners.add(() => setImmediate(() => this.review()));
      this.reviewAtMs = 0;
      this.review();
    });
  }

  /** The member serves, so groups may be opened. Resolves when no backup reads their files any more. */
  begin(): Promise<void> {
    if (this.stored === undefined) return this.begun.promise;
    const stored = [...this.stored.values()];
    this.stored = undefined;
    if (stored.length === 0) this.begun.resolve();
    else
      void Promise.allSettled(stored.map(async (state) => (await state)?.close())).then(() =>
        this.begun.resolve(),
      );
    return this.begun.promise;
  }

  openLog({ hear, ...options }: GroupLogOptions): Promise<GroupLog | undefined> {
    return this.open(options.name, async (group, { driverOf }) => {
      const replica = await group.open(options, group.transport);
      group.run(driverOf(replica, hear));
      return {
        replica,
        closing: group.signal,
        tell: (to, bytes) => group.transport.send(to, 'call', bytes),
        close: () => group.close(),
      };
    });
  }

  openState(options: GroupStateOptions): Promise<GroupState | undefined> {
    return this.open(options.name, (group, code) => code.openStateGroup(group, options, this.around));
  }

  keepPlaced(options: PlacedGroupOptions): PlacedGroup {
    const { name } = options;
    assert(!this.placed.has(name), `the group ${name} is kept once`);
    const copy = new KeptGroup(options, this.around, {
      open: (calledOff) =>
        this.open(name, (group, code) => code.openStateGroup(group, options, this.around), calledOff),
      catchUp: () => this.catchUp(name),
      hosts: () => this.hostsOf(name),
      giveUp: () => this.giveUp(name),
    });
    this.placed.set(name, copy);
    setImmediate(() => this.review());
    return copy;
  }

  private placementOf(name: string): Placement | undefined {
    return this.around.cluster.machine.state(placementsModule).of(name);
  }

  hostsOf(name: string): MemberId[] {
    const everyone = () => this.around.cluster.machine.directory.list().map(({ id }) => id);
    return (this.placementOf(name)?.hosts ?? everyone()).map(toMemberId);
  }

  isDrained(member: string): boolean {
    return this.around.cluster.machine.state(placementsModule).isDrained(member);
  }

  async catchUp(name: string): Promise<boolean> {
    const replica = this.groups.get(name)?.replica;
    return replica !== undefined && (await new Promise((done) => replica.read(done))) === undefined;
  }

  tryWrite(name: string): void {
    const { member, replica } = this.groups.get(name) ?? {};
    if (replica !== undefined && member !== undefined) tryWrite(member);
  }

  currentName(firstName: string): string {
    const records = this.around.cluster.machine.state(groupsModule);
    let name = firstName;
    for (let count = 2; records.isDropped(name); count++) name = `${firstName}-${count}`;
    return name;
  }

  async untilFounded(name: string): Promise<boolean> {
    const { signal } = this.closing;
    await pollUntil(() => this.recordOf(this.currentName(name)), { everyMs: FOUNDED_POLL_MS, signal });
    return !signal.aborted;
  }

  async storedState(options: Pick<GroupStateOptions, 'name' | 'modules'>): Promise<StoredState | undefined> {
    const { name } = options;
    const record = this.recordOf(name);
    if (record === undefined || this.stored === undefined) return this.groups.get(name)?.state;
    if (!this.stored.has(name)) this.stored.set(name, readStoredState(this.around, record, options));
    return await this.stored.get(name);
  }

  entriesAfter(name: string, index: number): Entry[] | undefined {
    const record = this.recordOf(name);
    return record && journalEntries(this.around, record, index);
  }

  takeDown(name: string, reason: string): void {
    if (this.closing.signal.aborted) return;
    const last = this.faults.get(name);
    // One cause often shows in several places at once.
    if (last?.reason !== undefined && performance.now() < last.atMs + last.pauseMs / 2) return;
    const atMs = performance.now();
    const isRepeated = last !== undefined && atMs - last.atMs < 2 * REOPEN_LAST_MS;
    const count = isRepeated ? last.count + 1 : 1;
    const pauseMs = Backoff.pauseMs(REOPEN_FIRST_MS, REOPEN_LAST_MS, count);
    this.faults.set(name, { reason, atMs, count, pauseMs });
    this.around.log.error('a group is down at this member, which will open it again', {
      group: name,
      reason,
      'pause-ms': pauseMs,
    });
    // If the files cannot be released, the next opening rejects, and that ends the member.
    this.groups
      .get(name)
      ?.close()
      .catch(() => {});
  }

  faultOf(name: string): string | undefined {
    return this.faults.get(name)?.reason;
  }

  directoryOf(name: string): string {
    assert(isGroupName(name), `a group has a name that suits a directory, not "${name}"`);
    const directory = groupDirectory(this.around.dataDirectory, name);
    makeDirectory(directory);
    this.around.disk.watch(directory, name);
    return directory;
  }

  list(): GroupReport[] {
    return this.records().map(({ name }) => ({
      name,
      status: this.groups.get(name)?.replica?.status() ?? this.elsewhere?.(name)?.status,
    }));
  }

  keeps(name: string): boolean {
    return this.groups.has(name) || this.faults.has(name) || this.placed.has(name);
  }

  placeable(): string[] {
    const records = this.around.cluster.machine.state(groupsModule);
    return [...this.placed.keys()].filter((name) => !records.isDropped(name));
  }

  copies(): CopyFacts[] {
    const { machine } = this.around.cluster;
    const ids = [...machine.directory.list(), ...machine.directory.leaving()].map(({ id }) => id);
    // Includes what a member's last repair has set aside, which the next one deletes.
    const isOr = (id: string) => (member: string) =>
      member === id || replacementIn([{ id }], member) !== undefined;
    return this.names.map((name) => {
      const { replica, member, check, needsMember, haveLastCopy } = this.groups.get(name) ?? {};
      return {
        name,
        isPlaceable: this.placed.has(name) && !machine.state(groupsModule).isDropped(name),
        isHosted: this.groups.has(name) || this.faults.has(name),
        isOpening: this.opening.has(name),
        status: replica?.status(),
        fault: this.faultOf(name),
        ...(replica && member ? factsOfState(member) : { successors: [] }),
        isDisputed: check?.isUndecided === true,
        needed: ids.filter((id) => needsMember?.(id)),
        lastCopiesAt: ids.filter((id) => haveLastCopy?.(isOr(id))),
      };
    });
  }

  async refresh(): Promise<void> {}

  /** Changes when a group is added, opens, closes or gets another leader. */
  get outline(): string {
    return this.names
      .map((name) => [
        name,
        this.opening.has(name),
        this.faultOf(name),
        this.groups.get(name)?.replica?.wayUp,
      ])
      .join();
  }

  async sumAt(name: string, index: number): Promise<number | undefined> {
    return await this.groups.get(name)?.check?.sumAt(index);
  }

  handOver(name: string, to: MemberId): void {
    const { member, replica } = this.groups.get(name) ?? {};
    if (replica !== undefined && member?.placement.successors().includes(to)) replica.transferLeadership(to);
  }

  get replicas(): Replica[] {
    return [...this.groups.values()].flatMap(({ replica }) => replica ?? []);
  }

  /** All groups tick in the turn of group 0, so that their heartbeats to a peer leave in one write. */
  tick(): void {
    if (performance.now() > this.reviewAtMs) this.review();
    if (this.groups.size === 0) return;
    for (const group of this.groups.values()) group.guard(() => group.tick());
    if (performance.now() > this.reportMissingAtMs) this.reportMissing();
  }

  /** @returns false if the group is not open in this process */
  receive(number: GroupNumber, from: MemberId, lane: Lane, bytes: Uint8Array): boolean {
    for (const group of this.groups.values()) {
      if (group.number !== number) continue;
      group.guard(() => group.driver?.receive(from, lane, bytes));
      return true;
    }
    return false;
  }

  peerUnreachable(peer: MemberId): void {
    for (const { driver } of this.groups.values()) driver?.peerUnreachable(peer);
  }

  async close(): Promise<void> {
    this.closing.abort();
    const begun = this.begin();
    const ending = [...this.placed.values()].map((copy) => copy.end());
    await begun;
    await Promise.all([...ending, ...[...this.groups.values()].map((group) => group.close())]);
  }

  private review(): void {
    if (this.reviewAtMs === Number.POSITIVE_INFINITY || this.closing.signal.aborted) return;
    this.reviewAtMs = performance.now() + REVIEW_MS;
    for (const [name, copy] of this.placed) {
      copy.review();
      if (copy.isOver) this.placed.delete(name);
    }
    const records = this.around.cluster.machine.state(groupsModule);
    for (const name of this.names) {
      if (this.placed.has(name) || !records.isDropped(name)) continue;
      const forget = () => this.groups.delete(name);
      this.faults.delete(name);
      this.groups.get(name)?.close().then(forget, forget);
    }
  }

  /** The journal stays, because it has this member's votes and promises (H3). */
  private async giveUp(name: string): Promise<void> {
    const group = this.groups.get(name);
    const replica = group?.replica;
    if (replica !== undefined) await new Promise<void>((done) => replica.trimAll(done));
    await group?.close();
    this.groups.delete(name);
    this.faults.delete(name);
    if (deleteState(groupDirectory(this.around.dataDirectory, name)))
      this.around.log.info('gave up its copy of a group', { group: name });
  }

  private async open<Opened>(
    name: string,
    open: (group: HostedGroup, code: Awaited<ReturnType<typeof loadGroupCode>>) => Promise<Opened>,
    calledOff?: AbortSignal,
  ): Promise<Opened | undefined> {
    const code = await loadGroupCode();
    await this.begun.promise;
    await this.afterFault(name);
    if (this.closing.signal.aborted || calledOff?.aborted) return undefined;
    const before = this.groups.get(name);
    assert(before?.signal.aborted !== false, `the group ${name} is closed before it is opened again`);
    let group: HostedGroup | undefined;
    this.opening.add(name);
    try {
      group = new code.HostedGroup(name, this.directoryOf(name), this.around, (why) =>
        this.takeDown(name, why),
      );
      this.groups.set(name, group);
      group.atClose(() => this.faultOf(name) === undefined && this.groups.delete(name));
      this.reportMissingAtMs = performance.now() + MISSING_FIRST_MS;
      const opened = await open(group, code);
      group.signal.throwIfAborted();
      const fault = this.faults.get(name);
      if (fault?.reason !== undefined) group.log.info('a group that was down is open again');
      if (fault !== undefined) fault.reason = undefined;
      return opened;
    } catch (error) {
      if (this.closing.signal.aborted || group?.signal.aborted) return undefined;
      this.takeDown(name, `it cannot be opened: ${(error as Error).message}`);
      this.around.cannotOpen(name, error as Error);
      return undefined;
    } finally {
      this.opening.delete(name);
    }
  }

  /** Waits until a group that is down has released its files and the back-off is over. Its journal is then read anew. */
  private async afterFault(name: string): Promise<void> {
    const fault = this.faults.get(name);
    if (fault?.reason === undefined) return;
    await this.groups.get(name)?.close();
    await sleep(fault.atMs + fault.pauseMs - performance.now(), this.closing.signal);
  }

  private get names(): string[] {
    return [...new Set([...this.groups.keys(), ...this.faults.keys(), ...this.placed.keys()])];
  }

  private records(): GroupRecord[] {
    return this.around.cluster.machine.state(groupsModule).list();
  }

  private recordOf(name: string): GroupRecord | undefined {
    return this.records().find((record) => record.name === name);
  }

  private reportMissing(): void {
    this.reportMissingAtMs = performance.now() + MISSING_INTERVAL_MS;
    for (const record of this.records()) {
      const missing = this.around.cluster.machine.directory.list().filter(({ id }) => !hasOpened(record, id));
      if (missing.length > 0 && !this.placed.has(record.name))
        this.groups
          .get(record.name)
          ?.log.warn(
            'some members do not host a group, and count as failed in it. Unless they are starting, give all members the same --listen-…-urls flags',
            { members: missing.map(({ id, name }) => name || id) },
          );
    }
  }
}

/** Many members never open a group. */
async function loadGroupCode() {
  return { ...(await import('./hosted-group.ts')), ...(await import('./state-group.ts')) };
}
