/** Decides which copies are made and dropped next. Safety does not depend on it: `apply` checks each step. */
import type { BlobPlacement } from '../model/blob-upkeep.ts';
import { BATCH_MAX } from '../model/limits.ts';
import type { DiskView, StoreView } from './disk-watch.ts';
import { inSecondZone, zoneCount } from './zones.ts';

/** A disk gets no further plans while it has this many that it can work on. */
const PLANS_OF_DISK_MAX = 4 * BATCH_MAX;
/** Blobs move between two disks whose used shares differ by more than this. */
const IMBALANCE_MAX = 0.1;

/** For up to `limit` blobs of a placement. */
export interface CopyStep {
  readonly kind: 'planCopies' | 'dropCopies';
  readonly placement: BlobPlacement;
  readonly disk: number;
  readonly limit: number;
}

/** A disk with less than `roomBytes` counts as full. */
export function nextCopySteps(view: StoreView, roomBytes: number): CopyStep[] {
  const serving = keepingDisks(view).sort((a, b) => usedShare(a) - usedShare(b));
  const takers = serving.filter(
    (disk) => disk.isReachable && disk.freeBytes >= roomBytes && plansOf(view, disk) < PLANS_OF_DISK_MAX,
  );
  const steps = view.placements.flatMap((placement): CopyStep[] => {
    const { have, join } = placement;
    const holders = serving.filter(({ number }) => have.includes(number));
    const coming = serving.filter(({ number, freeBytes }) => join.includes(number) && freeBytes >= roomBytes);
    const step = (kind: CopyStep['kind'], disk: number | undefined) =>
      disk === undefined ? [] : [{ kind, placement, disk, limit: BATCH_MAX }];
    const free = takers.filter(({ number }) => !have.includes(number) && !join.includes(number));
    const lacking = lackingDisk([...holders, ...coming], free);
    if (lacking !== undefined || holders.length + coming.length < view.copiesWanted)
      return step('planCopies', (lacking ?? free[0])?.number);
    const kept = withSecondZone(voterFirst(holders.filter(({ isReachable }) => isReachable))).slice(
      0,
      view.copiesWanted,
    );
    // The only copy in the second zone, or at a voter, stays while its member restarts.
    if (kept.length < view.copiesWanted || lackingDisk(kept, holders) !== undefined) return [];
    const staying = [...kept, ...coming].map(({ number }) => number);
    return step(
      'dropCopies',
      [...have, ...join].find((disk) => !staying.includes(disk)),
    );
  });
  return steps.length > 0 ? steps : balance(view, serving, takers[0]);
}

/** The disks that should have blobs. Drained ones are among them while the others are too few, or lack the second zone. */
export function keepingDisks({ disks, copiesWanted }: StoreView): DiskView[] {
  const serving = disks.filter(({ status, isAway }) => status === 'in' && !isAway);
  const others = serving.filter(({ isDrained }) => !isDrained);
  return others.length >= copiesWanted && inSecondZone(others, serving) === undefined ? others : serving;
}

/** The first candidate that adds what these disks lack: a second zone, or a member that is no spare. */
function lackingDisk(disks: readonly DiskView[], candidates: readonly DiskView[]): DiskView | undefined {
  const hasVoter = disks.some(({ isSpare }) => !isSpare);
  return (
    inSecondZone(disks, candidates) ??
    (hasVoter || disks.length === 0 ? undefined : candidates.find(({ isSpare }) => !isSpare))
  );
}

/** Moves the first reachable disk that is not a spare's to the first place. */
export function voterFirst(disks: readonly DiskView[]): DiskView[] {
  const voter = disks[0]?.isSpare
    ? disks.find(({ isSpare, isReachable }) => !isSpare && isReachable)
    : undefined;
  return voter === undefined ? [...disks] : [voter, ...disks.filter((disk) => disk !== voter)];
}

/** Moves the first disk of another zone to the second place. */
function withSecondZone(disks: readonly DiskView[]): DiskView[] {
  const first = disks.slice(0, 1);
  const second = inSecondZone(first, disks);
  return [...new Set([...first, ...(second === undefined ? [] : [second]), ...disks])];
}

/** Plans extra copies on the emptiest disk. Once they are there, those of the fullest holder are dropped. */
function balance(view: StoreView, serving: readonly DiskView[], to: DiskView | undefined): CopyStep[] {
  const from = serving.at(-1);
  if (
    from === undefined ||
    to === undefined ||
    plansOf(view, to) > 0 ||
    serving.some(({ isReachable }) => !isReachable)
  )
    return [];
  const gap = usedShare(from) - usedShare(to);
  const zonesOf = (numbers: readonly number[]): number =>
    Math.min(2, zoneCount(view.disks.filter(({ number }) => numbers.includes(number))));
  const hasVoter = (numbers: readonly number[]): boolean =>
    serving.some(({ number, isSpare }) => !isSpare && numbers.includes(number));
  const staysAsSafe = (have: readonly number[]): boolean => {
    const after = [...have.filter((disk) => disk !== from.number), to.number];
    return zonesOf(after) >= zonesOf(have) && (hasVoter(after) || !hasVoter(have));
  };
  const placement = view.placements.find(
    ({ have, join }) =>
      join.length === 0 && have.includes(from.number) && !have.includes(to.number) && staysAsSafe(have),
  );
  if (placement === undefined || gap <= IMBALANCE_MAX) return [];
  // A quarter of the gap, so that the two do not change places.
  const bytes = (gap / 4) * Math.min(capacity(from), capacity(to));
  const limit = Math.min(BATCH_MAX, Math.floor(bytes / (placement.bytes / placement.blobs)));
  return limit === 0 ? [] : [{ kind: 'planCopies', placement, disk: to.number, limit }];
}

function capacity({ heldBytes, freeBytes }: DiskView): number {
  return Math.max(1, heldBytes + freeBytes);
}

function usedShare(disk: DiskView): number {
  return disk.heldBytes / capacity(disk);
}

function plansOf({ placements, disks }: StoreView, disk: DiskView): number {
  const hasSource = (have: readonly number[]) =>
    disks.some(({ number, isReachable }) => isReachable && have.includes(number));
  return placements
    .filter(({ have, join }) => join.includes(disk.number) && hasSource(have))
    .reduce((sum, { blobs }) => sum + blobs, 0);
}
