/** The groups of a whole member, in its own process and in its workers. */

import type { MemberId } from '@synod/consensus';
import { type GroupRecord, groupsModule } from '@synod/coordination';
import type { CopyFacts, MemberCopies } from '@synod/coordination/control/copy-facts.ts';
import { DroppedGroups } from '@synod/coordination/control/dropped-groups.ts';
import { deleteGroup } from './group-files.ts';
import type { GroupSurroundings } from './group-surroundings.ts';

/** One process of a member. */
export interface CopyKeeper extends MemberCopies {
  /** Whether `copies` has the group. */
  keeps(name: string): boolean;
  /** See `StateCheck.sumAt`. */
  sumAt(name: string, index: number): Promise<number | undefined>;
}

const SWEEP_MS = 1_000;

export class MemberGroups implements MemberCopies {
  private readonly around: GroupSurroundings;
  private readonly keepers: () => readonly CopyKeeper[];
  /** The dropped groups of which this member has no files. */
  private readonly deleted = new Set<string>();
  private readonly dropped: DroppedGroups;
  private sweepAtMs = 0;

  constructor(around: GroupSurroundings, keepers: () => readonly CopyKeeper[]) {
    this.around = around;
    this.keepers = keepers;
    this.dropped = new DroppedGroups(around.cluster.machine);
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

  tryWrite(name: string): void {
    this.keeperOf(name)?.tryWrite(name);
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

  /** Deletes the files of dropped groups, once no process keeps them. */
  sweep(): void {
    if (performance.now() < this.sweepAtMs) return;
    this.sweepAtMs = performance.now() + SWEEP_MS;
    const { log } = this.around;
    for (const record of this.dropped.deletable()) {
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
