/** How much WAL an archive keeps, and when it needs a new base copy. These rules give the bound in docs/use/postgres.md. */
import {
  BACKUP_REBASE_AFTER,
  KEPT_WAL_BYTES,
  REBASE_TIMELINES,
  WAL_ALLOWANCE_MIN,
} from '@synod/coordination/postgres/limits.ts';
import {
  type BaseCopy,
  databaseOf,
  lastTimeline,
  neededBySlots,
  type WalLogState,
} from '@synod/coordination/postgres/log/log-state.ts';
import { SEGMENT_BYTES, segmentStart } from '@synod/coordination/postgres/log/positions.ts';
import type { ArchiveContent } from './archive-image.ts';

export type CopyPurpose = 'archive' | 'backup';

/** The WAL gets the room that compression has saved. So the archive is no larger than the database, unless that room is small. */
function walAllowance({ bytes, unpackedBytes = bytes }: BaseCopy): number {
  const roomBytes = Math.max(unpackedBytes - bytes, WAL_ALLOWANCE_MIN.bytes, WAL_ALLOWANCE_MIN.share * bytes);
  return Math.max(KEPT_WAL_BYTES, Math.min(bytes, roomBytes));
}

/** @param since where the log stood when the base copy was new */
export function isRebaseDue(
  purpose: CopyPurpose,
  state: WalLogState,
  base: BaseCopy,
  since: { readonly lsn: number; readonly timeline: number },
): boolean {
  const allowedBytes = walAllowance(base);
  const timelines = lastTimeline(databaseOf(state)).id - since.timeline;
  if (timelines > Math.max(REBASE_TIMELINES, allowedBytes / SEGMENT_BYTES)) return true;
  const newBytes = state.endLsn - since.lsn;
  if (purpose === 'backup')
    return newBytes > Math.max(BACKUP_REBASE_AFTER.walBytes, BACKUP_REBASE_AFTER.share * base.bytes);
  // A copy that was taken under heavy writes has used up its allowance at once. Copies must not follow each other without a pause.
  return state.endLsn - base.startLsn > allowedBytes && newBytes > Math.max(KEPT_WAL_BYTES, allowedBytes / 2);
}

/**
 * Drops the WAL that nothing needs. A member's own base copy begins at a checkpoint that its server has passed. So the
 * WAL stays that its standby has not fetched, and that a rewound primary replays.
 * @param spareBytes kept for members that are away. It overlaps the WAL since the base copy, so it does not raise the peak.
 */
export function trimmed(
  content: ArchiveContent,
  { heldLsn, spareBytes }: { readonly heldLsn: number; readonly spareBytes?: number | undefined },
): ArchiveContent {
  const { state, base, firstLsn } = content;
  if (base === undefined) return content;
  const sparedLsn = state.endLsn - (spareBytes ?? walAllowance(base));
  const neededLsn = Math.min(base.startLsn, sparedLsn, heldLsn, neededBySlots(state, 'lsn'));
  return { ...content, firstLsn: segmentStart(Math.max(firstLsn, neededLsn)) };
}
