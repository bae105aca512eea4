/**
 * The corruption check of a group with a store (docs/internals/spec/corruption.md). Such a store has no history, so all members hash it
 * right after the same entry. The mark for that is an entry that raises the version to what it is, which every release can apply.
 */
import { allMembers, type MemberId } from '@synod/consensus';
import { type CoordinationMember, type MachineObserver, MEMBER_CALLER, verdictOf } from '@synod/coordination';
import type { Log } from '@synod/runtime/log/log.ts';

/** Members that are slower than the leader by more marks are left out. */
const SUMS_KEPT = 8;

export interface StateCheckPlan {
  /** Undefined: the stores are compared only when a member opens the group. */
  readonly periodMs: number | undefined;
  /** Whether a member compares its store before it serves. */
  readonly atStart: boolean;
  /** `sumAt` of another member. Undefined also if that does not answer. */
  readonly ask: (member: string, group: string, index: number) => Promise<number | undefined>;
  /** A majority agrees on another hash than this member's. */
  readonly differs: (group: string, reason: string) => void;
}

interface CheckedGroup {
  readonly log: Log;
  readonly failed: (reason: string) => void;
}

export class StateCheck implements MachineObserver {
  /** The last comparison found different hashes, and no majority for one. */
  isUndecided = false;
  /** Resolves when the last comparison has ended. */
  latest: Promise<void> = Promise.resolve();
  private readonly name: string;
  private readonly plan: StateCheckPlan;
  private readonly group: CheckedGroup;
  /** By the index of the mark, oldest first. */
  private readonly sums = new Map<number, Promise<number | undefined>>();
  private member: CoordinationMember | undefined;
  private dueMs = 0;
  private runningCount = 0;

  constructor(name: string, plan: StateCheckPlan, group: CheckedGroup) {
    this.name = name;
    this.plan = plan;
    this.group = group;
  }

  /** Marks that were applied before are not compared. */
  begin(member: CoordinationMember): void {
    this.member = member;
    this.dueMs = performance.now() + (this.plan.periodMs ?? Number.POSITIVE_INFINITY);
  }

  tick(): void {
    const { member } = this;
    if (member === undefined || performance.now() < this.dueMs) return;
    this.begin(member);
    if (member.knownLeader !== member.service.memberId || this.runningCount > 0) return;
    const version = member.machine.clusterVersion;
    member.service.submit({ module: 'versions', kind: 'raise', version }, { complete() {} }, MEMBER_CALLER);
  }

  /** This member's hash after the mark with this index. Undefined: it has none. */
  async sumAt(index: number): Promise<number | undefined> {
    const { member } = this;
    if (member !== undefined && member.machine.appliedIndex < index)
      await new Promise((done) => member.replica.read(done));
    return await this.sums.get(index);
  }

  entryApplied(commands: readonly { readonly module: string }[]): void {
    const { member } = this;
    if (member === undefined || !commands.some(({ module }) => module === 'versions')) return;
    // The entry is still under way, so the hash begins right after it.
    const index = member.machine.appliedIndex + 1;
    const sum = new Promise<number | undefined>((resolve) =>
      member.service.hashState({
        complete: (result) => resolve(result.kind === 'stateHashed' ? result.sum : undefined),
      }),
    );
    this.sums.set(index, sum);
    if (this.sums.size > SUMS_KEPT) this.sums.delete(this.sums.keys().next().value!);
    this.runningCount++;
    this.latest = this.compare(member, index).finally(() => this.runningCount--);
  }

  entryBegins(): void {}

  leaseChanged(): void {}

  private async compare({ replica, service }: CoordinationMember, index: number): Promise<void> {
    if ((await this.sums.get(index)) === undefined) return;
    const members = allMembers(replica.status().membership);
    const sums = new Map<MemberId, number>();
    await Promise.all(
      members.map(async (member) => {
        const sum = await this.plan.ask(member, this.name, index);
        if (sum !== undefined) sums.set(member, sum);
      }),
    );
    if (replica.status().stopped) return;
    const verdict = verdictOf(sums, members.length);
    const facts = { index, hashes: [...sums].map(([member, sum]) => `${member}: ${sum}`) };
    if (verdict.kind !== 'same' || sums.size === members.length)
      this.isUndecided = verdict.kind === 'undecided';
    if (verdict.kind === 'same')
      this.group.log.info(`${sums.size} of ${members.length} stores have the same hash`, facts);
    else this.group.log.error('the stores of a group differ', facts);
    if (verdict.kind !== 'differing' || !verdict.members.some((member) => member === service.memberId))
      return;
    const reason = `its store differs from that of a majority. Stop this member, run "synod rebuild --group ${this.name}" on its data directory, and start it`;
    this.group.failed(reason);
    this.plan.differs(this.name, reason);
  }
}
