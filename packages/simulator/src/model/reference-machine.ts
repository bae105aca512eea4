/**
 * The reference state machine: applies the committed log once, in order, and so knows the right result of every proposal. The
 * answers of the production members are compared with it (known-log replay).
 */

import { decodeEnvelope, type Entry, unreachable } from '@synod/consensus';
import {
  type Command,
  type CommandResult,
  decodeCommandsOf,
  type Failure,
  type FailureReason,
  FIRST_OBSERVER_LIFE,
  type LeaseCommand,
  type MemberCommand,
  type MemberFacts,
  type ObserverCommand,
  type PutCommand,
  type RangeQuery,
  type RangeResult,
  type Revision,
  type StateCommand,
  type StateModules,
  type TransactionCommand,
  type TransactionOperationResult,
} from '@synod/coordination';
import { ReferenceAlarms } from './reference-alarms.ts';
import { ReferenceKeyspace } from './reference-keyspace.ts';
import { ReferenceLeases } from './reference-leases.ts';
import { ReferenceMembers } from './reference-members.ts';
import { ReferenceRoster } from './reference-roster.ts';
import { type ModuleReference, type SimulatedModule, withModules } from './simulated-module.ts';

/** The result of one log entry. */
export interface EntryOutcome {
  readonly index: number;
  readonly results: readonly CommandResult[];
  /** The revision after the entry. */
  readonly revision: number;
}

/** Called when a lease ends. `expired`: by the leader's clock. */
export type LeaseEndListener = (id: string, expired: boolean) => void;

export class ReferenceMachine {
  readonly keyspace = new ReferenceKeyspace();
  readonly leases = new ReferenceLeases();
  readonly alarms = new ReferenceAlarms();
  readonly members: ReferenceMembers;
  private readonly roster = new ReferenceRoster();
  /** By origin, the outcome of the first entry with this origin. */
  private readonly outcomes = new Map<string, EntryOutcome>();
  /** By member, its newest life in the log. Proposals of that life with a sequence number below `floor` no longer count. */
  private readonly lives = new Map<string, { readonly incarnation: number; floor: number }>();
  /** By log index, the revision after the entry. */
  private readonly revisionAfter: number[] = [1];
  /** By log index, the compact revision after the entry. */
  private readonly compactedAfter: number[] = [0];
  private readonly leaseEnded: LeaseEndListener;
  /** Entries ignored because they repeat an origin or come too late (S2). */
  duplicates = 0;

  /** By name, the references of modules that are not shipped. */
  private readonly others: ReadonlyMap<string, ModuleReference>;
  private readonly modules: StateModules;
  private clusterVersion = 1;

  constructor(
    leaseEnded: LeaseEndListener,
    founders: readonly MemberFacts[] = [],
    others: readonly SimulatedModule[] = [],
    modules: StateModules = withModules(others),
  ) {
    this.leaseEnded = leaseEnded;
    const apply = (command: StateCommand) => ({
      kind: 'observersChanged',
      isDone: this.roster.apply(command as ObserverCommand, this.revisionAfter.length),
    });
    this.others = new Map(others.map((one) => [one.module.name, one.createReference(this)])).set(
      'observers',
      { apply },
    );
    this.modules = modules;
    this.members = new ReferenceMembers(founders);
  }

  outcomeOf(member: string, incarnation: number, sequence: number): EntryOutcome | undefined {
    return this.outcomes.get(originKey(member, incarnation, sequence));
  }

  /** The right answer of a member that has applied the log up to `index`. */
  range(query: RangeQuery, index: number): RangeResult | Failure {
    return this.keyspace.range(query, this.revisionAfter[index]!, this.compactedAfter[index]!);
  }

  apply(entry: Entry): void {
    if (entry.kind === 'command') this.applyCommand(entry);
    this.revisionAfter.push(this.keyspace.revision);
    this.compactedAfter.push(this.keyspace.compactRevision);
  }

  private applyCommand(entry: Entry): void {
    const { member, incarnation, sequence, oldestPending, body } = decodeEnvelope(entry.payload);
    const key = originKey(member, incarnation, sequence);
    const isOfObserver = incarnation >= FIRST_OBSERVER_LIFE;
    if (isOfObserver && !this.roster.has(member, incarnation)) return;
    // The lives of an observer have no order.
    const proposer = isOfObserver ? `${member}/${incarnation}` : member;
    let life = this.lives.get(proposer);
    if (life === undefined || life.incarnation < incarnation) life = { incarnation, floor: 1 };
    // A proposal that its member gave up long ago may still be committed. It has no effect.
    if (this.outcomes.has(key) || incarnation < life.incarnation || sequence < life.floor) {
      this.duplicates++;
      return;
    }
    life.floor = Math.max(life.floor, Math.min(oldestPending, sequence));
    this.lives.set(proposer, life);
    const results = decodeCommandsOf(this.modules, body).map((command) => this.run(command as Command));
    this.keyspace.endEntry();
    this.outcomes.set(key, { index: entry.index, results, revision: this.keyspace.revision });
  }

  private run(command: Command): CommandResult {
    const reason = this.alarms.stopped(command);
    if (reason !== undefined) return this.failure(reason);
    switch (command.module) {
      case 'keyspace':
        switch (command.kind) {
          case 'put':
            return this.put(command);
          case 'deleteRange':
            return this.deleteRange(command.span, command.previous);
          case 'transaction':
            return this.transaction(command);
          case 'compact':
            return this.compact(command.revision);
          default:
            return unreachable(command);
        }
      case 'leases':
        return this.runLease(command);
      case 'members':
        return this.runMember(command);
      case 'alarms':
        return {
          kind: 'alarmsChanged',
          alarms: this.alarms.apply(command),
          revision: this.keyspace.current,
        };
      case 'auth':
        throw new Error('simulated clients do not change users and roles');
      case 'versions':
        this.clusterVersion = Math.max(this.clusterVersion, command.version);
        return { kind: 'versionRaised', version: this.clusterVersion, revision: this.keyspace.current };
      default:
        return this.runOther(command);
    }
  }

  private runOther(command: StateCommand): CommandResult {
    const { clusterVersion } = this;
    const needed = this.modules.versionOf(command);
    if (needed > clusterVersion)
      return this.failure({ code: 'clusterVersionTooLow', needed, clusterVersion });
    const reference = this.others.get(command.module);
    if (reference === undefined) throw new Error(`no reference for the module ${command.module}`);
    return { ...reference.apply(command), revision: this.keyspace.current } as CommandResult;
  }

  private putFailure({ key, lease, keepValue, keepLease }: PutCommand): FailureReason | undefined {
    if (lease !== '' && !this.leases.leases.has(lease)) return { code: 'leaseNotFound', id: lease };
    const needsKey = keepValue || keepLease;
    return needsKey && this.keyspace.live(key) === undefined ? { code: 'keyNotFound' } : undefined;
  }

  private put(command: PutCommand): CommandResult {
    const reason = this.putFailure(command);
    return reason === undefined ? this.write(command) : this.failure(reason);
  }

  private write(command: PutCommand) {
    const live = this.keyspace.live(command.key);
    const value = command.keepValue && live !== undefined ? live.value : command.value;
    const lease = command.keepLease && live !== undefined ? live.lease : command.lease;
    const previous = this.keyspace.put(command.key, value, lease);
    const { current } = this.keyspace;
    return { kind: 'put' as const, revision: current, previous: command.previous ? previous : undefined };
  }

  private deleteRange(span: Parameters<ReferenceKeyspace['deleteSpan']>[0], withPrevious: boolean) {
    const gone = this.keyspace.deleteSpan(span);
    const previous = withPrevious ? gone : [];
    return {
      kind: 'deleteRange' as const,
      revision: this.keyspace.current,
      deleted: gone.length,
      previous,
    };
  }

  /** The workload has no nested transactions; the state machine's own tests cover them. */
  private transaction(command: TransactionCommand): CommandResult {
    const succeeded = command.compares.every((comparison) => this.keyspace.holds(comparison));
    const operations = succeeded ? command.success : command.failure;
    for (const operation of operations) {
      const reason = operation.kind === 'put' ? this.putFailure(operation) : undefined;
      if (reason !== undefined) return this.failure(reason);
      if (operation.kind !== 'range') continue;
      const probe = this.rangeNow(operation.query);
      if (probe.kind === 'failure') return probe;
    }
    const results: TransactionOperationResult[] = [];
    for (const operation of operations) {
      if (operation.kind === 'put') results.push(this.write(operation));
      else if (operation.kind === 'deleteRange')
        results.push(this.deleteRange(operation.span, operation.previous));
      else if (operation.kind === 'range') {
        const result = this.rangeNow(operation.query);
        if (result.kind === 'range') results.push(result);
      }
    }
    return { kind: 'transaction', revision: this.keyspace.current, succeeded, results };
  }

  private rangeNow(query: RangeQuery): RangeResult | Failure {
    return this.keyspace.range(query, this.keyspace.current, this.keyspace.compactRevision);
  }

  private compact(revision: Revision): CommandResult {
    const { keyspace } = this;
    if (revision <= keyspace.compactedTo)
      return this.failure({
        code: 'revisionCompacted',
        compactRevision: keyspace.compactRevision as Revision,
      });
    if (revision > keyspace.current)
      return this.failure({ code: 'revisionInFuture', currentRevision: keyspace.current });
    keyspace.compactedTo = revision;
    return { kind: 'compacted', revision: keyspace.current };
  }

  private runMember(command: MemberCommand): CommandResult {
    const reason = this.members.apply(command);
    if (reason !== undefined) return this.failure(reason);
    if (command.kind === 'remove' || command.kind === 'replace') this.alarms.forget(command.id);
    return { kind: 'membersChanged', members: this.members.present, revision: this.keyspace.current };
  }

  private runLease(command: LeaseCommand): CommandResult {
    const { keyspace, leases } = this;
    switch (command.kind) {
      case 'grant': {
        const { id, ttlSeconds } = command;
        const reason = leases.grant(id, ttlSeconds);
        if (reason !== undefined) return this.failure(reason);
        return { kind: 'leaseGranted', id, ttlSeconds, revision: keyspace.current };
      }
      case 'revoke': {
        const expired = command.cause === 'expired';
        const ended = expired ? leases.expire(command) : leases.revoke(command.id);
        if (!ended) return this.failure({ code: 'leaseNotFound', id: command.id });
        this.leaseEnded(command.id, expired);
        for (const key of keyspace.keysOn(command.id)) keyspace.delete(key);
        for (const other of this.others.values()) other.leaseEnded?.(command.id, expired);
        return { kind: 'leaseRevoked', revision: keyspace.current };
      }
      case 'checkpoint':
        leases.acceptClock(command.epoch);
        return { kind: 'leasesCheckpointed', revision: keyspace.current };
      default:
        return unreachable(command);
    }
  }

  private failure(reason: FailureReason): Failure {
    return { kind: 'failure', reason, revision: this.keyspace.current };
  }
}

function originKey(member: string, incarnation: number, sequence: number): string {
  return `${member}/${incarnation}/${sequence}`;
}
