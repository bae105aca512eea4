/** What follows from a view of the disks: how safe the blobs are, how much room is left, and who may go. */
import { present } from '../../state/present.ts';
import { COPIES } from '../model/limits.ts';
import type { DiskView, StoreView } from './disk-watch.ts';
import { inSecondZone } from './zones.ts';

export interface CopyCount {
  readonly copies: number;
  readonly blobs: number;
  readonly bytes: number;
}

/** The blobs with no copy on these disks, with one, with two, and with three or more. */
export function countCopies({ placements }: StoreView, disks: readonly DiskView[]): CopyCount[] {
  const counts = Array.from({ length: COPIES + 1 }, (_, copies) => ({ copies, blobs: 0, bytes: 0 }));
  for (const { have, blobs, bytes } of placements) {
    const count = present(
      counts[Math.min(COPIES, disks.filter(({ number }) => have.includes(number)).length)],
      'every number of copies has a count',
    );
    count.blobs += blobs;
    count.bytes += bytes;
  }
  return counts;
}

export function blobsBelow(counts: readonly CopyCount[], copies: number): number {
  return counts.slice(0, copies).reduce((sum, { blobs }) => sum + blobs, 0);
}

/** The blobs whose copies all lie in one zone, although a disk of another one answers. */
export function blobsInOneZone({ placements, disks }: StoreView): number {
  const serving = disks.filter(({ status }) => status === 'in');
  const up = serving.filter(({ isReachable }) => isReachable);
  const isInOne = (have: readonly number[]): boolean => {
    const holders = serving.filter(({ number }) => have.includes(number));
    return holders[0]?.zone !== undefined && inSecondZone(holders, up) !== undefined;
  };
  return placements.reduce((sum, { have, blobs }) => sum + (isInOne(have) ? blobs : 0), 0);
}

/** How much data fits if each byte goes to `copies` different disks that answer. */
export function roomFor({ disks }: StoreView, copies: number): number {
  const free = disks
    .filter(({ status, isReachable }) => status === 'in' && isReachable)
    .map(({ freeBytes }) => freeBytes)
    .sort((a, b) => b - a);
  // However large the first disks are, each takes only one copy, and the rest must take the others.
  const bounds = Array.from(
    { length: copies },
    (_, large) => free.slice(large).reduce((sum, bytes) => sum + bytes, 0) / (copies - large),
  );
  return Math.floor(Math.min(...bounds));
}

/** Whether these members have a blob that no other reachable disk has. */
export function haveLastCopy(view: StoreView, isOneOfThem: (member: string) => boolean): boolean {
  const theirs = view.disks.filter(({ member }) => isOneOfThem(member));
  const others = view.disks.filter((disk) => disk.isReachable && !theirs.includes(disk));
  const placements = view.placements.filter(({ have }) => theirs.some(({ number }) => have.includes(number)));
  return blobsBelow(countCopies({ ...view, placements }, others), 1) > 0;
}

/** Whether a removed member must go on running. One that does not answer is waited for only while data depends on it. */
export function isMemberNeeded(view: StoreView, member: string): boolean {
  const disk = view.disks.find((one) => one.member === member);
  if (disk === undefined || disk.isAway) return false;
  if (disk.isReachable || disk.status === 'in') return true;
  const placements = view.placements.filter(({ have }) => have.includes(disk.number));
  const others = view.disks.filter(({ status }) => status === 'in');
  return blobsBelow(countCopies({ ...view, placements }, others), view.receiptsNeeded) > 0;
}
