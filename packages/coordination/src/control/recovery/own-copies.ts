/** What this member has of each group, and how it makes itself a group's only member. Works on the journals, so a group need not be open. */

import {
  assert,
  beginLogAt,
  type CoreStatus,
  describeJournalError,
  type Entry,
  type ForceResult,
  forceAlone,
  type JournalError,
  type JournalOptions,
  PAXOS_SURVIVORS,
  type ProtocolName,
  RAFT_SURVIVORS,
  type RecoveredLog,
  readJournal,
  type SnapshotMeta,
  type SurvivorRules,
} from '@synod/consensus';
import { type GroupRecord, groupsModule } from '../../groups/groups-module.ts';
import { placementsModule } from '../../groups/placements-module.ts';
import type { CoordinationMachine } from '../../machine/machine.ts';
import type { ControlLog } from '../ports.ts';
import { type GroupCopy, isBegunBy, type ReportedGroup, type SurvivorReport } from './recovery-plan.ts';
import type {
  ForceOrder,
  GroupIdentity,
  OutdatedJournal,
  RecoveryRecord,
  RecoveryStore,
  TextEntry,
} from './recovery-record.ts';

const RULES: Readonly<Record<ProtocolName, SurvivorRules>> = { raft: RAFT_SURVIVORS, paxos: PAXOS_SURVIVORS };

/** What recovery needs of a member before its replicas open. Each method may throw an error with a message for the operator. */
export interface RecoveryPorts {
  readonly self: string;
  readonly name: string;
  readonly protocol: ProtocolName;
  readonly machine: CoordinationMachine;
  /** Of group 0. */
  readonly founders: readonly string[];
  readonly store: RecoveryStore;
  readonly log: ControlLog;
  readonly payloadText: { encode(bytes: Uint8Array): string; decode(text: string): Uint8Array };
  /** With the checks of a start, and a disk of its own that the caller closes. */
  journalOf(
    group: GroupIdentity,
    knownLife: number | undefined,
  ): JournalOptions & { readonly disk: { close(): void } };
  /** Why the group has no state here. A store that was `setAside` can be put back. */
  lackOfState(group: GroupIdentity): 'setAside' | 'deleted' | undefined;
  /** As a former host does (H3). */
  deleteState(group: GroupIdentity): Promise<void>;
  /** Makes room for the group's files, if the member has none. */
  makeDirectory(group: GroupIdentity): void;
  /** Gives the group an empty store that has applied the log up to `index`. */
  beginEmpty(group: GroupIdentity, index: number): Promise<void>;
}

export class OwnCopies {
  readonly rules: SurvivorRules;
  private readonly ports: RecoveryPorts;
  private readonly record: RecoveryRecord;

  constructor(ports: RecoveryPorts, record: RecoveryRecord) {
    this.ports = ports;
    this.record = record;
    this.rules = RULES[ports.protocol];
  }

  /** Group 0 first. */
  get groups(): ReportedGroup[] {
    const { founders, machine } = this.ports;
    const placements = machine.state(placementsModule);
    const others = machine
      .state(groupsModule)
      .list()
      .map((group) => ({ ...group, holders: placements.of(group.name)?.holders }));
    return [{ name: '', number: 0, founders, hosts: [] }, ...others];
  }

  /** @param ofOthers groups that another survivor knows. After a restart, this member may have their journals, but not their records. */
  report(copyOf: (group: GroupRecord) => GroupCopy, ofOthers: readonly ReportedGroup[] = []): SurvivorReport {
    const { self, name, machine } = this.ports;
    const { directory, appliedIndex } = machine;
    const unknown = ofOthers.filter(
      (group) => group.number > 0 && machine.state(groupsModule).named(group.name) === undefined,
    );
    return {
      id: self,
      name,
      appliedIndex,
      members: [...directory.list(), ...directory.leaving()].map(({ id, name }) => ({ id, name })),
      groups: [...this.groups, ...unknown].map((group) => ({ ...group, copy: copyOf(group) })),
    };
  }

  /** Reads the whole journal. */
  copyOf(group: GroupIdentity, status: CoreStatus | undefined): GroupCopy {
    const log = this.read(group);
    if (typeof log === 'string') return { problem: log };
    const lack = this.ports.lackOfState(group);
    return {
      position: log && this.rules.position(log, status?.commitIndex),
      awaitsState: lack !== undefined,
      isFormer: (lack === 'deleted' && group.number > 0) || this.record.isOutdated(group.number),
    };
  }

  /** The groups that a recovery has forced on this member, although their placement has only others. */
  begunHere(): string[] {
    const { self } = this.ports;
    const hasLostHolder = ({ holders = [] }: ReportedGroup): boolean =>
      !holders.includes(self) && holders.some((id) => this.record.isLost(id));
    return this.groups
      .filter((group) => hasLostHolder(group) && isBegunBy(self, this.copyOf(group, undefined)))
      .map(({ name }) => name);
  }

  contribution(group: GroupIdentity, after: number): TextEntry[] {
    const log = this.logOf(group);
    return (log === undefined ? [] : this.rules.contribution(log, after)).map((entry) => ({
      ...entry,
      payload: this.ports.payloadText.encode(entry.payload),
    }));
  }

  /** None of these groups may be open. Forcing a journal twice only adds an entry. Rejects with a message for the operator. */
  async carryOutOrders(): Promise<void> {
    const { record } = this;
    const { orders, outdated = [] } = record.facts;
    const isForced = ({ group }: OutdatedJournal): boolean =>
      orders.some((order) => order.group.number === group.number);
    const waiting = outdated.filter((one) => one.start === undefined && !isForced(one));
    if (orders.length === 0 && waiting.length === outdated.length) return;
    for (const order of orders) await this.force(order);
    for (const one of outdated)
      if (one.start !== undefined && !isForced(one)) await this.beginAnew(one.group, one.start);
    record.update({ orders: [], outdated: waiting.length > 0 ? waiting : undefined });
  }

  private async beginAnew(group: GroupIdentity, start: SnapshotMeta): Promise<void> {
    await this.ports.deleteState(group);
    const journal = this.journalOf(group);
    const error = await new Promise<JournalError | undefined>((done) =>
      beginLogAt(journal, start, this.rules, done),
    );
    journal.disk.close();
    if (error !== undefined) throw new Error(describeJournalError(error));
    this.ports.log.info('dropped its log of a group from before a recovery', { group: group.name });
  }

  private async force({ group, epoch, entries: texts }: ForceOrder): Promise<void> {
    const { log, self, payloadText, makeDirectory, lackOfState, beginEmpty } = this.ports;
    makeDirectory(group);
    // A former host of a group that is given up. The log goes on, so that it agrees with the journals of other former hosts.
    if (group.number > 0 && lackOfState(group) !== undefined)
      await beginEmpty(group, this.logOf(group)?.snapshot.index ?? 0);
    assert(lackOfState(group) === undefined, 'a group goes on from a copy that has its state');
    const journal = this.journalOf(group);
    const entries = texts.map((entry): Entry => ({ ...entry, payload: payloadText.decode(entry.payload) }));
    const result = await new Promise<ForceResult>((done) =>
      forceAlone(journal, (recovered, id) => this.rules.forced(recovered, id, { epoch, entries }), done),
    ).finally(() => journal.disk.close());
    if (!result.ok) throw new Error(describeJournalError(result.error));
    const facts = { 'member-id': self, entries: result.entries };
    if (group.number === 0)
      log.warn('forced a new cluster of this member alone: what only the lost members had is lost', facts);
    else
      log.warn('forced a group to go on from this member: what only the lost members had is lost', {
        group: group.name,
        ...facts,
      });
  }

  private logOf(group: GroupIdentity): RecoveredLog | undefined {
    const log = this.read(group);
    if (typeof log === 'string') throw new Error(log);
    return log;
  }

  /** @returns undefined if there is no journal, or why it cannot be used */
  private read(group: GroupIdentity): RecoveredLog | string | undefined {
    const journal = this.journalOf(group);
    const found = readJournal(journal);
    journal.disk.close();
    if (!found.ok) return describeJournalError(found.error);
    const { state } = found.journal;
    return state.identity && state.log(state.identity);
  }

  private journalOf(group: GroupIdentity): ReturnType<RecoveryPorts['journalOf']> {
    const { hosts = [] } = this.groups.find(({ number }) => number === group.number) ?? {};
    const knownLife = hosts.find(({ member }) => member === this.ports.self)?.life;
    return this.ports.journalOf(group, knownLife);
  }
}
