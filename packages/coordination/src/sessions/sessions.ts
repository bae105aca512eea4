/**
 * The lock sessions: which exist, and which keys each has locked. A session with a TTL has a lease, so the leader's lease clock ends it, and
 * a deposed leader cannot (C19). The lease and the session end in one entry, as do a session and its locks.
 */

import { unreachable } from '@synod/consensus';
import type { Rights } from '../auth/rights.ts';
import type { Backend, Table } from '../backend/backend.ts';
import type { Leases } from '../leases/leases.ts';
import { NO_KEYS, SortedKeys } from '../order/sorting.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { ChangeWaiters } from '../state/change-waiters.ts';
import { plain } from '../state/plain-name.ts';
import type { EntryInProgress, ModuleState } from '../state/state-module.ts';
import { TextMap } from '../state/text-map.ts';
import { type Key, type LeaseId, leaseId, type SessionId, sessionId } from '../state/values.ts';
import type { Losses, NodeChecks } from './node-checks.ts';
import type {
  NewSession,
  SessionCommand,
  SessionFacts,
  SessionRefusal,
  SessionResult,
} from './session-commands.ts';
import {
  COUNTERS_ROW_KEY,
  decodeCounters,
  decodeSessionRow,
  encodeCounters,
  encodeSessionRow,
  sessionRowKey,
} from './session-row.ts';

export const SESSIONS_TABLE: Table = 24;

/** Readers wait for this topic. */
export const SESSIONS_CHANGED = 'sessions';

interface Session {
  readonly facts: SessionFacts;
  /** The keys that it has locked. Not stored, because every key's record names its holder. */
  readonly keys: SortedKeys;
  /** Keys that the entry which ends the session has freed already. They still get its lock-delay. */
  readonly freed: Key[];
}

/** Hears which keys no client may lock for a while, inside the apply. `any`: a snapshot has hidden which keys they are. */
export type LockDelayListener = (keys: readonly Key[] | 'any', delayNs: number) => void;

export class Sessions implements ModuleState<SessionCommand, SessionResult> {
  /** Who waits for changes of sessions. No part of the replicated state. */
  readonly waiters = new ChangeWaiters();
  private readonly backend: Pick<Backend, 'get' | 'scan' | 'put' | 'remove'>;
  private readonly leases: Leases;
  readonly rights: Rights;
  private checks: NodeChecks;
  private readonly delayListeners = new Set<LockDelayListener>();
  /** In the order of their creation. Durable except for the keys. */
  private readonly sessions = new Map<SessionId, Session>();
  /** By lease. */
  private readonly byLease = new Map<LeaseId, Session>();
  /** By each node and check that they depend on (`groupOf`), in the order of their creation. */
  private readonly byGroup = new TextMap<string, Set<Session>>();
  /** Rises with every change of the sessions. Monotonic. Durable. */
  index = 1;
  /**
   * How many sessions have left a lock-delay on keys. Who takes a lock names the last one it knows of, since only members have
   * clocks, and one that lags may not know of a delay yet. Monotonic. Durable.
   */
  delayCount = 0;
  /** The longest of these delays. Monotonic. Durable. */
  private longestDelayNs = 0;

  constructor(
    backend: Pick<Backend, 'get' | 'scan' | 'put' | 'remove'>,
    leases: Leases,
    { rights, checks }: { readonly rights: Rights; readonly checks: NodeChecks },
  ) {
    this.backend = backend;
    this.leases = leases;
    this.rights = rights;
    this.checks = checks;
    leases.addDependents({
      keysOf: (id) => this.byLease.get(id)?.keys ?? NO_KEYS,
      leaseEnded: (entry, id) => this.endOfLease(entry, id),
    });
  }

  /** For the module that has nodes and health checks, when it is opened. */
  useChecks(checks: NodeChecks): void {
    this.checks = checks;
  }

  /** @returns a function that removes the listener */
  listenForLockDelays(listener: LockDelayListener): () => void {
    this.delayListeners.add(listener);
    return () => this.delayListeners.delete(listener);
  }

  load(): void {
    const knownDelays = this.delayCount;
    this.sessions.clear();
    this.byLease.clear();
    this.byGroup.clear();
    this.index = 1;
    this.delayCount = 0;
    this.longestDelayNs = 0;
    const loaded: SessionFacts[] = [];
    for (const { key, value } of this.backend.scan(SESSIONS_TABLE, {})) {
      if (key.length === COUNTERS_ROW_KEY.length) Object.assign(this, decodeCounters(value));
      else loaded.push(decodeSessionRow(value));
    }
    for (const facts of loaded.sort((a, b) => a.createIndex - b.createIndex)) this.add(facts);
    this.waiters.allChanged();
    if (this.delayCount > knownDelays)
      for (const listener of this.delayListeners) listener('any', this.longestDelayNs);
  }

  apply(entry: EntryInProgress, command: SessionCommand): SessionResult {
    if (command.kind === 'end') throw new Error('end is applied in steps');
    const { module: _, kind: __, ...session } = command;
    const reason = this.create(session);
    return reason === undefined
      ? { kind: 'sessionCreated', revision: entry.current }
      : { kind: 'sessionRefused', reason, revision: entry.current };
  }

  applyInSteps(entry: EntryInProgress, command: SessionCommand): Generator<void, SessionResult> | undefined {
    return command.kind === 'end' ? this.endAsked(entry, command.id) : undefined;
  }

  /** To end a session changes its keys, so it needs the right to write them. */
  refusal(caller: Caller | undefined, command: SessionCommand): Refusal | undefined {
    switch (command.kind) {
      case 'create':
        return this.refusalOnNode(caller, command.node);
      case 'end': {
        const session = this.sessions.get(command.id);
        if (session === undefined) return this.rights.refusalOfUser(caller);
        return (
          this.refusalOnNode(caller, session.facts.node) ??
          this.rights.refusalOfKeys(caller, session.keys, 'write')
        );
      }
      default:
        return unreachable(command);
    }
  }

  private refusalOnNode(caller: Caller | undefined, name: string): Refusal | undefined {
    return this.rights.refusalOfNames(caller, [{ kind: 'session', name }], 'write');
  }

  has(id: SessionId): boolean {
    return this.sessions.has(id);
  }

  find(id: SessionId): SessionFacts | undefined {
    return this.sessions.get(id)?.facts;
  }

  hasAnyOn(node: string): boolean {
    return this.byGroup.has(groupOf(node));
  }

  keysLockedBy(id: SessionId): Iterable<Key> {
    return this.sessions.get(id)?.keys ?? [];
  }

  /** All sessions, or those of one node, in the order of their creation. */
  *list(node?: string): Iterable<SessionFacts> {
    for (const { facts } of node === undefined ? this.sessions.values() : this.on(node)) yield facts;
  }

  /** A check turned critical, or is gone. Ends the sessions that depend on it. */
  endOfCheck(entry: EntryInProgress, node: string, check: string): Generator<void, void> {
    return this.end(entry, this.on(node, check));
  }

  /** A node is gone. Ends its sessions. */
  endOfNode(entry: EntryInProgress, node: string): Generator<void, void> {
    return this.end(entry, this.on(node));
  }

  /**
   * An entry may write a key only once. So if it writes a locked key and then ends the holder, it must free the key itself.
   * @returns what to do with the key; undefined if the session outlives these losses
   */
  freeBeforeEnd(id: SessionId, key: Key, { nodes, checks }: Losses): SessionFacts['atEnd'] | undefined {
    const session = this.sessions.get(id);
    if (session === undefined) return undefined;
    const { facts, freed } = session;
    if (!nodes.some((node) => isOn(facts, node)) && !checks.some((check) => needsCheck(facts, check)))
      return undefined;
    freed.push(key);
    return facts.atEnd;
  }

  /** A session locked a key. */
  locked(id: SessionId, key: Key): void {
    this.sessions.get(id)?.keys.add(key);
  }

  /** A key was unlocked or deleted. The session may have ended already. */
  unlocked(id: SessionId, key: Key): void {
    this.sessions.get(id)?.keys.delete(key);
  }

  private create(session: NewSession): SessionRefusal | undefined {
    const { id, node, leaseSeconds } = session;
    if (this.sessions.has(id)) return { code: 'sessionExists', id };
    if (!this.checks.hasNode(node)) return { code: 'nodeNotRegistered', node };
    for (const check of [...session.nodeChecks, ...session.serviceChecks]) {
      const status = this.checks.statusOf(node, check);
      if (status === undefined) return { code: 'checkNotRegistered', check };
      if (status === 'critical') return { code: 'checkIsCritical', check };
    }
    if (leaseSeconds > 0 && this.leases.grant(leaseOfSession(id), leaseSeconds) !== undefined)
      return { code: 'sessionExists', id };
    this.changed();
    const facts: SessionFacts = { ...session, createIndex: this.index };
    this.add(facts);
    this.backend.put(SESSIONS_TABLE, sessionRowKey(id), encodeSessionRow(facts));
    return undefined;
  }

  private add(facts: SessionFacts): void {
    const session: Session = { facts, keys: new SortedKeys(), freed: [] };
    this.sessions.set(facts.id, session);
    for (const group of groupsOf(facts))
      this.byGroup.set(group, (this.byGroup.get(group) ?? new Set<Session>()).add(session));
    if (facts.leaseSeconds > 0) this.byLease.set(leaseOfSession(facts.id), session);
  }

  private *endAsked(entry: EntryInProgress, id: SessionId): Generator<void, SessionResult> {
    const session = this.sessions.get(id);
    if (session !== undefined) yield* this.end(entry, [session]);
    return { kind: 'sessionEnded', revision: entry.current };
  }

  private endOfLease(entry: EntryInProgress, id: LeaseId): Generator<void, void> {
    const session = this.byLease.get(id);
    return this.end(entry, session === undefined ? [] : [session]);
  }

  private on(node: string, check?: string): Session[] {
    return [...(this.byGroup.get(groupOf(node, check)) ?? [])];
  }

  /** Ends sessions, their leases and their locks in one revision. */
  private *end(entry: EntryInProgress, ending: readonly Session[]): Generator<void, void> {
    for (const session of ending) {
      const { facts, keys, freed } = session;
      const { id, lockDelayNs } = facts;
      this.sessions.delete(id);
      for (const group of groupsOf(facts)) {
        const neighbours = this.byGroup.get(group);
        if (neighbours?.delete(session) && neighbours.size === 0) this.byGroup.delete(group);
      }
      this.backend.remove(SESSIONS_TABLE, sessionRowKey(id));
      const isDelayed = lockDelayNs > 0 && keys.size + freed.length > 0;
      if (isDelayed) {
        this.delayCount++;
        this.longestDelayNs = Math.max(lockDelayNs, this.longestDelayNs);
      }
      this.changed();
      if (isDelayed)
        for (const listener of this.delayListeners) listener(keys.toArray().concat(freed), lockDelayNs);
    }
    // Keys of the leases are deleted first, so that none is unlocked and then deleted in the same revision.
    for (const { facts } of ending) {
      const lease = leaseOfSession(facts.id);
      if (!this.byLease.delete(lease)) continue;
      const revocation = this.leases.revoke(lease);
      if (revocation.kind === 'revoked') yield* entry.deleteLeased(revocation.keys);
    }
    for (const { facts, keys } of ending) {
      const locked = keys.toArray();
      if (facts.atEnd === 'delete') yield* entry.deleteKeys(locked);
      else yield* entry.unlockKeys(locked);
    }
  }

  private changed(): void {
    this.index++;
    const { index, delayCount, longestDelayNs } = this;
    this.backend.put(SESSIONS_TABLE, COUNTERS_ROW_KEY, encodeCounters({ index, delayCount, longestDelayNs }));
    this.waiters.changed(SESSIONS_CHANGED);
  }
}

function groupOf(node: string, check?: string): string {
  return JSON.stringify(check === undefined ? [plain(node)] : [plain(node), plain(check)]);
}

function groupsOf({ node, nodeChecks, serviceChecks }: SessionFacts): string[] {
  return [undefined, ...nodeChecks, ...serviceChecks].map((check) => groupOf(node, check));
}

function isOn(session: SessionFacts, node: string): boolean {
  return plain(session.node) === plain(node);
}

function needsCheck(session: SessionFacts, { node, id }: Losses['checks'][number]): boolean {
  const isMeant = (check: string): boolean => plain(check) === plain(id);
  return isOn(session, node) && (session.nodeChecks.some(isMeant) || session.serviceChecks.some(isMeant));
}

/** The lease that ends a session with a TTL. Clients renew the session by renewing the lease. */
export function leaseOfSession(id: SessionId): LeaseId {
  return leaseId(sessionId(id).slice(0, 16));
}
