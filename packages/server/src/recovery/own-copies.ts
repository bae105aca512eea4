/** What this member has of each group, and how it makes itself a group's only member. Works on the journals, so a group need not be open. */
import { promisify } from 'node:util';
import {
  allMembers,
  type CoreStatus,
  describeJournalError,
  type Entry,
  type ForceResult,
  forceAlone,
  type JournalOptions,
  PAXOS_SURVIVORS,
  type ProtocolName,
  RAFT_SURVIVORS,
  type RecoveredLog,
  readJournal,
  type SurvivorRules,
} from '@synod/consensus';
import {
  beginEmptyAt,
  type CoordinationMachine,
  type GroupRecord,
  groupsModule,
  placementsModule,
} from '@synod/coordination';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { groupDirectory } from '../groups/group-directory.ts';
import type { MemberConfig } from '../host/member-config.ts';
import type { Log } from '../log/log.ts';
import { LmdbBackend } from '../storage/lmdb-backend.ts';
import { forgetAwaitedState, isStateAwaited } from '../storage/replaced-state.ts';
import type { ForceOrder, GroupIdentity, RecoveryFile, TextEntry } from './recovery-file.ts';
import type { GroupCopy, ReportedGroup, SurvivorReport } from './recovery-plan.ts';

const RULES: Readonly<Record<ProtocolName, SurvivorRules>> = { raft: RAFT_SURVIVORS, paxos: PAXOS_SURVIVORS };

export interface OwnCopiesParts {
  readonly self: string;
  readonly config: Pick<MemberConfig, 'name' | 'dataDirectory' | 'protocol'>;
  readonly machine: CoordinationMachine;
  /** Of group 0. */
  readonly founders: readonly string[];
  readonly file: RecoveryFile;
  readonly log: Log;
  /** With the checks of a start, and a disk of its own that the caller closes. */
  readonly journalOf: (
    group: GroupIdentity,
    directory: string,
    knownLife: number | undefined,
  ) => JournalOptions & { readonly disk: { close(): void } };
}

export class OwnCopies {
  readonly rules: SurvivorRules;
  private readonly parts: OwnCopiesParts;

  constructor(parts: OwnCopiesParts) {
    this.parts = parts;
    this.rules = RULES[parts.config.protocol];
  }

  /** Group 0 first. */
  get groups(): ReportedGroup[] {
    const { founders, machine } = this.parts;
    const placements = machine.state(placementsModule);
    const others = machine
      .state(groupsModule)
      .list()
      .map((group) => ({ ...group, holders: placements.of(group.name)?.holders }));
    return [{ name: '', number: 0, founders, hosts: [] }, ...others];
  }

  report(copyOf = (group: GroupRecord): GroupCopy => this.copyOf(group, undefined)): SurvivorReport {
    const { self, config, machine } = this.parts;
    const { directory, appliedIndex } = machine;
    return {
      id: self,
      name: config.name,
      appliedIndex,
      members: [...directory.list(), ...directory.leaving()].map(({ id, name }) => ({ id, name })),
      groups: this.groups.map((group) => ({ ...group, copy: copyOf(group) })),
    };
  }

  /** Reads the whole journal. */
  copyOf(group: GroupIdentity, status: CoreStatus | undefined): GroupCopy {
    const log = this.read(group);
    if (typeof log === 'string') return { problem: log };
    const awaitsState = isStateAwaited(this.directoryOf(group));
    return { position: log && this.rules.position(log, status?.commitIndex), awaitsState };
  }

  /** The groups that a recovery has begun empty at this member, and that are still placed on lost members. */
  begunHere(): string[] {
    const { self, file } = this.parts;
    return this.groups.flatMap((group) => {
      if (!group.holders?.every((id) => file.isLost(id))) return [];
      const membership = this.copyOf(group, undefined).position?.memberships.at(-1);
      const isAlone = membership !== undefined && allMembers(membership).join() === self;
      return isAlone && !isStateAwaited(this.directoryOf(group)) ? group.name : [];
    });
  }

  contribution(group: GroupIdentity, after: number): TextEntry[] {
    const log = this.read(group);
    if (typeof log === 'string') throw new Error(log);
    return (log === undefined ? [] : this.rules.contribution(log, after)).map((entry) => ({
      ...entry,
      payload: Buffer.from(entry.payload).toString('base64'),
    }));
  }

  /** None of these groups may be open. Forcing a journal twice only adds an entry. Rejects with a message for the operator. */
  async carryOutOrders(): Promise<void> {
    const { file } = this.parts;
    if (file.facts.orders.length === 0) return;
    for (const order of file.facts.orders) await this.force(order);
    file.update({ orders: [] });
  }

  private async force({ group, epoch, entries: texts }: ForceOrder): Promise<void> {
    const { log, self } = this.parts;
    makeDirectory(this.directoryOf(group));
    if (group.number > 0 && isStateAwaited(this.directoryOf(group))) await this.beginEmpty(group);
    const journal = this.journalOf(group);
    const entries = texts.map(
      (entry): Entry => ({ ...entry, payload: Buffer.from(entry.payload, 'base64') }),
    );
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

  /** For a former host of a group that is given up. The log goes on, so that it agrees with the journals of other former hosts. */
  private async beginEmpty(group: GroupIdentity): Promise<void> {
    const directory = this.directoryOf(group);
    const log = this.read(group);
    if (typeof log === 'string') throw new Error(log);
    const backend = new LmdbBackend({ directory });
    beginEmptyAt(backend, log?.snapshot.index ?? 0);
    await promisify(backend.commit.bind(backend))().finally(() => backend.close());
    forgetAwaitedState(directory);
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

  private journalOf(group: GroupIdentity): ReturnType<OwnCopiesParts['journalOf']> {
    const { hosts = [] } = this.groups.find(({ number }) => number === group.number) ?? {};
    const knownLife = hosts.find(({ member }) => member === this.parts.self)?.life;
    return this.parts.journalOf(group, this.directoryOf(group), knownLife);
  }

  private directoryOf({ number, name }: GroupIdentity): string {
    const { dataDirectory } = this.parts.config;
    return number === 0 ? dataDirectory : groupDirectory(dataDirectory, name);
  }
}
