/** The groups of a whole member, in its own process and in its workers. */

import { existsSync, lstatSync, readdirSync, rmSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { groupNumber, groupPrefix, type MemberId } from '@synod/consensus';
import { type GroupRecord, groupsModule } from '@synod/coordination';
import type { CopyFacts, MemberCopies } from '@synod/coordination/control/copy-facts.ts';
import { DroppedGroups } from '@synod/coordination/control/dropped-groups.ts';
import { syncNames } from '@synod/network/files/durable-files.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import { isForeign } from '../storage/other-disks.ts';
import type { GroupParts } from './group-parts.ts';

/** One process of a member. */
export interface CopyKeeper extends MemberCopies {
  /** Whether `copies` has the group. */
  keeps(name: string): boolean;
  /** See `StateCheck.sumAt`. */
  sumAt(name: string, index: number): Promise<number | undefined>;
}

const SWEEP_MS = 1_000;
const WHOLLY = { recursive: true, force: true, maxRetries: 10 };

export class MemberGroups implements MemberCopies {
  private readonly around: GroupParts;
  private readonly keepers: () => readonly CopyKeeper[];
  /** The dropped groups of which this member has no files. */
  private readonly deleted = new Set<string>();
  private readonly dropped: DroppedGroups;
  private sweepAtMs = 0;

  constructor(around: GroupParts, keepers: () => readonly CopyKeeper[]) {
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
      deleteGroup(this.around, record).then(
        (hadFiles) => {
          if (!hadFiles) return;
          log.info('deleted the files of a dropped group', { group });
          // A program that is just ending may have written more.
          this.deleted.delete(group);
        },
        ({ message }: Error) =>
          log.warn('the files of a dropped group stay until the next start', { group, error: message }),
      );
    }
  }

  private keeperOf(name: string): CopyKeeper | undefined {
    return this.keepers().find((keeper) => keeper.keeps(name));
  }
}

/**
 * Deletes the files of a dropped group. Each step may be interrupted, and is then taken again. The directory goes last, because it
 * shows the work to be done. @returns whether there was any
 */
async function deleteGroup(
  { dataDirectory, journalDirectory }: Pick<GroupParts, 'dataDirectory' | 'journalDirectory'>,
  { name, number }: GroupRecord,
): Promise<boolean> {
  const directory = groupDirectory(dataDirectory, name);
  if (!existsSync(directory)) return false;
  const prefix = groupPrefix(groupNumber(number));
  const journal = readdirSync(journalDirectory).filter((file) => file.startsWith(prefix));
  for (const file of journal) rmSync(join(journalDirectory, file));
  syncNames(journalDirectory);
  const files = readdirSync(directory).filter((file) => !isForeign(file));
  for (const file of files) await rm(join(directory, file), WHOLLY);
  // The operator's link or mount stays.
  if (lstatSync(directory).isDirectory() && statSync(directory).dev === statSync(dirname(directory)).dev)
    await rm(directory, WHOLLY);
  return journal.length + files.length > 0;
}
