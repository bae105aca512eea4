/**
 * Runs the corruption checks: plans them, raises the alarm for a member whose data differs, and moves leadership away
 * from such a member (docs/internals/spec/corruption.md).
 */
import type { MemberId, ReplicaApi } from '@synod/consensus';
import { type AlarmCommand, isNamedCorrupt } from '../../alarms/alarm.ts';
import type { Machine } from '../../machine/machine-api.ts';
import type { Revision } from '../../state/values.ts';
import type { VoterReports } from '../placement/voter-reports.ts';
import { CompactionCheck, CompactionHashes } from './compaction-check.ts';
import type { KeyspaceHashCalls, KeyspaceSum } from './keyspace-hash-calls.ts';
import { ParentCheck, type ParentCheckParts } from './parent-check.ts';
import { PeriodicCheck } from './periodic-check.ts';
import { StartCheck } from './start-check.ts';

export interface CorruptionCheckPlan {
  /** How often the leader compares the current state of all members, and an observer its own with its parent's. Undefined: never. */
  readonly periodMs: number | undefined;
  /** How often the leader compares stored hashes of compactions. Undefined: never, and members store none. */
  readonly compactionPeriodMs: number | undefined;
}

export const NO_CORRUPTION_CHECKS: CorruptionCheckPlan = {
  periodMs: undefined,
  compactionPeriodMs: undefined,
};

export interface CorruptionChecksParts extends ParentCheckParts {
  readonly plan: CorruptionCheckPlan;
  readonly self: MemberId;
  readonly machine: Pick<Machine, 'alarms' | 'hasAlarm'>;
  readonly hashes: KeyspaceHashCalls;
  readonly nowMs: () => number;
  readonly leads: () => boolean;
  /** See PeriodicCheckParts. */
  readonly read: (done: (failure: string | undefined) => void) => void;
  /** Submits a command of the member itself. */
  readonly submit: (command: AlarmCommand) => void;
  /** Transfers leadership to a member that is not `isUnfit`, if this member leads. */
  readonly handOver: (isUnfit: (member: MemberId) => boolean) => void;
}

/** The member of an alarm if the damaged member is not known, as in etcd. */
const NO_MEMBER = '0000000000000000';

export class CorruptionChecks {
  private readonly parts: CorruptionChecksParts;
  private readonly periodic: PeriodicCheck;
  private readonly ofObserver: ParentCheck;
  private readonly compactions: CompactionHashes;
  private readonly compaction: CompactionCheck;
  /** Undefined: `checkBeforeServing` was not called. */
  private startCheck: StartCheck | undefined = undefined;
  /** When the next checks are due. Every member keeps these times, so that a new leader does not begin at once. */
  private periodicDueMs: number;
  private compactionDueMs: number;
  /** A check is running. Others are skipped meanwhile. */
  private isRunning = false;

  constructor(parts: CorruptionChecksParts) {
    this.parts = parts;
    const blame = (member: MemberId | undefined): void => this.raise(member);
    this.compactions = new CompactionHashes({ own: (revision, done) => parts.hashes.own(revision, done) });
    this.periodic = new PeriodicCheck({ ...parts, blame });
    this.ofObserver = new ParentCheck(parts);
    this.compaction = new CompactionCheck({ ...parts, blame, kept: this.compactions });
    this.periodicDueMs = parts.nowMs() + (parts.plan.periodMs ?? 0);
    this.compactionDueMs = parts.nowMs() + (parts.plan.compactionPeriodMs ?? 0);
  }

  /**
   * Compares this member with the others once, before it takes part. `done` gets whether it may serve. `waitTicks`: how
   * long to wait for members that cannot be reached.
   */
  checkBeforeServing(waitTicks: number, done: (isSound: boolean) => void): void {
    this.startCheck = new StartCheck({ ...this.parts, waitTicks, done });
  }

  tick(): void {
    this.startCheck?.tick();
    const { plan, self, leads, path, handOver } = this.parts;
    if (leads() && this.isNamed(self)) handOver((member) => this.isNamed(member));
    const nowMs = this.parts.nowMs();
    if (plan.periodMs !== undefined && nowMs >= this.periodicDueMs) {
      this.periodicDueMs = nowMs + plan.periodMs;
      if (leads()) this.begin(this.periodic);
      else if (path().length > 0) this.begin(this.ofObserver);
    }
    if (plan.compactionPeriodMs !== undefined && nowMs >= this.compactionDueMs) {
      this.compactionDueMs = nowMs + plan.compactionPeriodMs;
      if (leads()) this.begin(this.compaction);
    }
  }

  /** A compaction took effect on this member. */
  compacted(revision: Revision): void {
    if (this.parts.plan.compactionPeriodMs !== undefined) this.compactions.compacted(revision);
  }

  /** The hash that this member stored at a compaction. */
  kept(revision: Revision): KeyspaceSum | undefined {
    return this.compactions.at(revision);
  }

  /** The state was replaced, so the stored hashes are invalid. */
  restored(): void {
    this.compactions.forget();
  }

  private begin(check: { run(done: () => void): void }): void {
    if (this.isRunning) return;
    this.isRunning = true;
    check.run(() => {
      this.isRunning = false;
    });
  }

  private isNamed(member: string): boolean {
    return isNamedCorrupt(this.parts.machine, member);
  }

  /** Raises the alarm for a member, unless it is active already. Undefined: the damaged member is not known. */
  private raise(blamed: MemberId | undefined): void {
    const member = blamed ?? NO_MEMBER;
    if (this.isNamed(member)) return;
    this.parts.submit({
      module: 'alarms',
      kind: 'raise',
      alarm: { member, kind: 'corrupt', isAutomatic: true },
    });
  }
}

/**
 * Transfers leadership away from a member with damaged data, because a leader answers questions about leases and reads
 * for all. The member's journal is not affected, so consensus is safe until then. Call it at every tick while this
 * member leads, because a transfer may fail.
 */
export function handOver(
  replica: Pick<ReplicaApi, 'status' | 'transferLeadership'>,
  reports: Pick<VoterReports, 'successor'>,
  isUnfit: (member: MemberId) => boolean,
): void {
  const status = replica.status();
  if (status.transferring) return;
  const successor = reports.successor(status, (id) => !isUnfit(id));
  if (successor !== undefined) replica.transferLeadership(successor);
}
