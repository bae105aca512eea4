/**
 * The list of members as clients want it, as part of the replicated state. Which members vote at the moment is known
 * to the consensus core. The leader changes the core's membership step by step until it matches this list
 * (../service/membership-keeper.ts).
 */
import { assert, unreachable } from '@synod/consensus';
import type { Alarms } from '../alarms/alarms.ts';
import type { Rights } from '../auth/rights.ts';
import { type Backend, TABLE } from '../backend/backend.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import type { EntryInProgress, ModuleState } from '../state/state-module.ts';
import { isPlainLearner, type MemberFacts } from '../state/values.ts';
import type { MemberCommand, MemberFailure, MemberResult } from './member-commands.ts';
import {
  type DirectoryEntry,
  decodeDirectoryEntry,
  directoryRowKey,
  encodeDirectoryEntry,
  type Standing,
} from './member-row.ts';
import { replacementId } from './replacement-id.ts';

type Publish = Extract<MemberCommand, { kind: 'publish' }>;
type Add = Extract<MemberCommand, { kind: 'add' }>;

export interface MemberDirectoryParts {
  readonly backend: Pick<Backend, 'scan' | 'put' | 'remove'>;
  /** The founding members. The same list on every member, even on one that joined later. */
  readonly founders: readonly MemberFacts[];
  /** Called inside every command that succeeds. */
  readonly changed: () => void;
  readonly rights: Pick<Rights, 'refusalOfRoot'>;
  readonly alarms: Pick<Alarms, 'forget'>;
}

export class MemberDirectory implements ModuleState<MemberCommand, MemberResult> {
  private readonly parts: MemberDirectoryParts;
  /**
   * By id, including removed members, because ids are not reused. Durable, except for founders that no command has
   * named yet.
   */
  private readonly entries = new Map<string, DirectoryEntry>();
  private wasChanged = false;

  constructor(parts: MemberDirectoryParts) {
    this.parts = parts;
  }

  /** @throws MalformedBytes when a row is not what this version wrote. */
  load(): void {
    this.entries.clear();
    this.wasChanged = false;
    for (const founder of this.parts.founders)
      this.entries.set(founder.id, { facts: founder, standing: 'member', isRequested: false });
    for (const { key, value } of this.parts.backend.scan(TABLE.members, {})) {
      const entry = decodeDirectoryEntry(key, value);
      this.entries.set(entry.facts.id, entry);
      this.wasChanged ||= entry.isRequested || entry.standing !== 'member';
    }
  }

  /** Whether a client ever changed the list. From then on the consensus follows it. */
  get isInForce(): boolean {
    return this.wasChanged;
  }

  /** The current members, sorted by id, so that every member gives the same list. */
  list(): MemberFacts[] {
    return this.withStanding('member');
  }

  /** Removed members that the consensus may still need, sorted by id. */
  leaving(): MemberFacts[] {
    return this.withStanding('leaving');
  }

  /** All removed members. */
  removed(): MemberFacts[] {
    return [...this.leaving(), ...this.withStanding('gone')];
  }

  /** Undefined: there never was a member with this id. */
  standing(id: string): Standing | undefined {
    return this.entries.get(id)?.standing;
  }

  /** Undefined: there is no such member, or it was removed. */
  member(id: string): MemberFacts | undefined {
    const entry = this.entries.get(id);
    return entry?.standing === 'member' ? entry.facts : undefined;
  }

  apply(entry: EntryInProgress, command: MemberCommand): MemberResult {
    const reason = this.change(command);
    if (reason !== undefined) return { kind: 'failure', reason, revision: entry.current };
    if (command.kind === 'remove' || command.kind === 'replace') this.parts.alarms.forget(command.id);
    this.parts.changed();
    return { kind: 'membersChanged', members: this.list(), revision: entry.current };
  }

  refusal(caller: Caller | undefined, command: MemberCommand): Refusal | undefined {
    switch (command.kind) {
      case 'publish':
      case 'retire':
        // Only members propose these, never a client.
        return undefined;
      case 'add':
      case 'remove':
      case 'replace':
      case 'update':
      case 'promote':
        return this.parts.rights.refusalOfRoot(caller);
      default:
        return unreachable(command);
    }
  }

  /** Changes only this list. @returns why it failed, if it did */
  change(command: MemberCommand): MemberFailure | undefined {
    switch (command.kind) {
      case 'publish':
        this.publish(command);
        return undefined;
      case 'add':
        return this.add(command);
      case 'remove':
        return this.remove(command.id);
      case 'replace':
        return this.replace(command.id);
      case 'update':
        return this.update(command.id, command.peerUrls);
      case 'promote':
        return this.promote(command.id);
      case 'retire':
        this.retire(command.id);
        return undefined;
      default:
        return unreachable(command);
    }
  }

  /** For autopilot: gives current members new roles, by id, as one change. */
  assign(roles: readonly (readonly [id: string, role: 'voter' | 'spare' | 'removed'])[]): void {
    for (const [id, role] of roles) {
      const entry = this.entries.get(id);
      assert(entry !== undefined, 'autopilot assigns roles to members');
      const facts = { ...entry.facts, isLearner: role === 'spare', isEnlisted: true } as const;
      this.set(role === 'removed' ? { ...entry, standing: 'leaving' } : { ...entry, facts });
      if (role === 'removed') this.parts.alarms.forget(id);
    }
    this.parts.changed();
  }

  /** For a namespace, whose list only shows its hosts, and for a removal that a recovery takes back. The list does not come into force, and an id may return. */
  mirror(id: string, facts: MemberFacts | undefined): void {
    if (facts !== undefined) this.set({ facts, standing: 'member', isRequested: false });
    else if (this.entries.delete(id)) {
      this.parts.backend.remove(TABLE.members, directoryRowKey(id));
      this.parts.alarms.forget(id);
    }
    this.parts.changed();
  }

  private publish({ id, name, peerUrls, clientUrls }: Publish): void {
    const entry = this.entries.get(id);
    if (entry === undefined)
      this.set({
        facts: { id, name, peerUrls, clientUrls, isLearner: false },
        standing: 'member',
        isRequested: false,
      });
    else if (entry.standing === 'member') this.set({ ...entry, facts: { ...entry.facts, name, clientUrls } });
  }

  private add({ id, peerUrls, isLearner, learnersMax }: Add): MemberFailure | undefined {
    const standing = this.standing(id);
    if (standing === 'member') return { code: 'memberExists' };
    if (standing !== undefined) return { code: 'memberNotFound' };
    if (this.isUrlTaken(peerUrls, id)) return { code: 'peerUrlExists' };
    const learners = this.list().filter(isPlainLearner).length;
    if (isLearner && learners >= learnersMax) return { code: 'tooManyLearners' };
    this.wasChanged = true;
    this.set({
      facts: { id, name: '', peerUrls, clientUrls: [], isLearner },
      standing: 'member',
      isRequested: true,
    });
    return undefined;
  }

  private remove(id: string): MemberFailure | undefined {
    const entry = this.entries.get(id);
    if (entry?.standing !== 'member') return { code: 'memberNotFound' };
    const isVoter = (member: MemberFacts): boolean => !member.isLearner;
    if (isVoter(entry.facts) && this.list().filter(isVoter).length === 1) return { code: 'lastVoter' };
    this.wasChanged = true;
    this.set({ ...entry, standing: 'leaving' });
    return undefined;
  }

  private replace(id: string): MemberFailure | undefined {
    const entry = this.entries.get(id);
    if (entry?.standing !== 'member') return { code: 'memberNotFound' };
    const facts = { ...entry.facts, id: replacementId(id), name: '', clientUrls: [] };
    if (this.entries.has(facts.id)) return { code: 'memberExists' };
    this.wasChanged = true;
    this.set({ ...entry, standing: 'leaving' });
    this.set({ facts, standing: 'member', isRequested: true });
    return undefined;
  }

  private update(id: string, peerUrls: readonly string[]): MemberFailure | undefined {
    const entry = this.entries.get(id);
    if (entry?.standing !== 'member') return { code: 'memberNotFound' };
    if (this.isUrlTaken(peerUrls, id)) return { code: 'peerUrlExists' };
    this.wasChanged = true;
    this.set({ ...entry, facts: { ...entry.facts, peerUrls }, isRequested: true });
    return undefined;
  }

  private promote(id: string): MemberFailure | undefined {
    const entry = this.entries.get(id);
    if (entry?.standing !== 'member') return { code: 'memberNotFound' };
    if (!entry.facts.isLearner) return { code: 'memberNotLearner' };
    this.set({ ...entry, facts: { ...entry.facts, isLearner: false } });
    return undefined;
  }

  private retire(id: string): void {
    const entry = this.entries.get(id);
    if (entry?.standing === 'leaving') this.set({ ...entry, standing: 'gone' });
  }

  private isUrlTaken(peerUrls: readonly string[], by: string): boolean {
    return this.list().some(
      (member) => member.id !== by && member.peerUrls.some((url) => peerUrls.includes(url)),
    );
  }

  private withStanding(standing: Standing): MemberFacts[] {
    return [...this.entries.values()]
      .filter((entry) => entry.standing === standing)
      .map(({ facts }) => facts)
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  private set(entry: DirectoryEntry): void {
    const { id } = entry.facts;
    this.entries.set(id, entry);
    this.parts.backend.put(TABLE.members, directoryRowKey(id), encodeDirectoryEntry(entry));
  }
}
