/** The groups of a whole member, in its own process and in its workers: how they are, and which members they need. */
import { allMembers, isVoter, type MemberId, majoritySize, memberId } from '@synod/consensus';
import { type GroupRecord, groupsModule, type Placement, placementsModule } from '@synod/coordination';
import type { CopyFacts, CopyKeeper } from './copy-facts.ts';
import { deleteGroup } from './group-files.ts';
import type { GroupSurroundings } from './group-surroundings.ts';

/** How long a removed member is kept for a group without a placement whose membership this member cannot see. */
const UNSEEN_LEAVING_MS = 30_000;
const SWEEP_MS = 1_000;

export class MemberGroups implements Omit<CopyKeeper, 'keeps'> {
  private readonly around: GroupSurroundings;
  private readonly keepers: () => readonly CopyKeeper[];
  /** By member: when group 0 was first ready to let it go. */
  private readonly leavingSinceMs = new Map<string, number>();
  /** The dropped groups of which this member has no files. */
  private readonly deleted = new Set<string>();
  private sweepAtMs = 0;

  constructor(around: GroupSurroundings, keepers: () => readonly CopyKeeper[]) {
    this.around = around;
    this.keepers = keepers;
  }

  copies(): CopyFacts[] {
    return this.keepers().flatMap((keeper) => keeper.copies());
  }

  placeable(): string[] {
    return [...new Set(this.keepers().flatMap((keeper) => keeper.placeable()))];
  }

  copyOf(name: string): CopyFacts | undefined {
    return this.copies().find((copy) => copy.name === name);
  }

  async refresh(): Promise<void> {
    await Promise.all(this.keepers().map((keeper) => keeper.refresh()));
  }

  async catchUp(name: string): Promise<boolean> {
    return (await this.keeperOf(name)?.catchUp(name)) ?? false;
  }

  async sumAt(name: string, index: number): Promise<number | undefined> {
    return await this.keeperOf(name)?.sumAt(name, index);
  }

  handOver(name: string, to: MemberId): void {
    this.keeperOf(name)?.handOver(name, to);
  }

  records(): GroupRecord[] {
    return this.around.cluster.machine.state(groupsModule).list();
  }

  placementOf(name: string): Placement | undefined {
    return this.around.cluster.machine.state(placementsModule).of(name);
  }

  /** Whether a group may still need a removed member for its quorum (GR3, H4). */
  needs(member: string): boolean {
    const sinceMs = this.leavingSinceMs.get(member) ?? performance.now();
    this.leavingSinceMs.set(member, sinceMs);
    const copies = this.copies();
    return this.records().some((record) => {
      const placement = this.placementOf(record.name);
      if (placement !== undefined) return placement.holders.includes(member);
      if (!hasOpened(record, member)) return false;
      const { status, needed } = copies.find(({ name }) => name === record.name) ?? {};
      if (needed?.includes(member)) return true;
      if (status === undefined) return performance.now() - sinceMs < UNSEEN_LEAVING_MS;
      return status.changingMembership || allMembers(status.membership).includes(memberId(member));
    });
  }

  /** Whether a group would lose its quorum or data if this removed member were destroyed now. */
  dependOn(member: string): boolean {
    const { cluster, reaches } = this.around;
    const stays = (id: string): boolean =>
      cluster.machine.directory.member(id) !== undefined && reaches(memberId(id));
    const copies = this.copies();
    const dependsOnVote = ({ name }: GroupRecord): boolean => {
      const placement = this.placementOf(name);
      if (placement === undefined) {
        const status = copies.find((copy) => copy.name === name)?.status;
        return (
          status !== undefined && (status.changingMembership || isVoter(status.membership, memberId(member)))
        );
      }
      // A majority of the hosts replaces the copy. In the last stages of a move, the hosts may not be the voters yet.
      const { stage, hosts, holders } = placement;
      const areVoters = stage === 'settled' || stage === 'copying';
      return (
        holders.includes(member) && !(areVoters && hosts.filter(stays).length >= majoritySize(hosts.length))
      );
    };
    return this.hasLastCopy(member) || this.records().some(dependsOnVote);
  }

  /** The name of a group that a member has hosted, and in which no quorum confirms a read now. */
  async withoutQuorum(member: string): Promise<string | undefined> {
    const { settings, reaches, worksAt } = this.around;
    for (const record of this.records()) {
      const placement = this.placementOf(record.name);
      if (!(placement?.holders.includes(member) ?? hasOpened(record, member))) continue;
      const asked = (placement?.hosts ?? [settings.id]).filter((id) => reaches(memberId(id)));
      if (!(await Promise.all(asked.map((id) => worksAt(id, record.name)))).includes(true))
        return record.name;
    }
    return undefined;
  }

  hasLastCopy(id: string): boolean {
    return this.copies().some(({ lastCopiesAt }) => lastCopiesAt.includes(id));
  }

  /** Deletes the files of dropped groups, once no process keeps them. */
  sweep(): void {
    if (performance.now() < this.sweepAtMs) return;
    this.sweepAtMs = performance.now() + SWEEP_MS;
    const { cluster, log } = this.around;
    for (const record of cluster.machine.state(groupsModule).dropped()) {
      const group = record.name;
      if (this.deleted.has(group) || this.keeperOf(group) !== undefined) continue;
      this.deleted.add(group);
      try {
        if (deleteGroup(this.around, record)) log.info('deleted the files of a dropped group', { group });
      } catch (error) {
        log.warn('the files of a dropped group stay until the next start', {
          group,
          error: (error as Error).message,
        });
      }
    }
  }

  private keeperOf(name: string): CopyKeeper | undefined {
    return this.keepers().find((keeper) => keeper.keeps(name));
  }
}

export function hasOpened({ hosts }: GroupRecord, id: string): boolean {
  return hosts.some(({ member }) => member === id);
}
