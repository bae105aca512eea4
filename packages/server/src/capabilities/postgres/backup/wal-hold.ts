/** Keeps the WAL that no scheduled backup has yet, as far as the disk allows (PG16). */

import type { DatabaseFacts } from '@synod/coordination/postgres/log/log-state.ts';
import { segmentStart, timelineAfter } from '@synod/coordination/postgres/log/positions.ts';
import type { DiskFigures } from '../../../base/disk/disk-api.ts';
import { NEAR_FACTOR } from '../../../base/disk/limits.ts';
import type { BackupSpan } from '../../../host/contract/backup.ts';
import type { BasicHost } from '../../../host/host.ts';
import { HISTORY, PRESENT_LOGS, savedSpans } from '../../../services/backup/taking/backup-history.ts';
import type { WalArchive } from '../log/archive.ts';
import type { ArchiveContent } from '../log/archive-image.ts';
import { GROUP_NAME } from '../settings/settings.ts';

/** Of the room that the disk would have without the archive's WAL. */
const HELD_SHARE = 1 / 4;
const REFRESH_MS = 5_000;

export class WalHold {
  private readonly host: BasicHost;
  /** Knowing too little only holds more. */
  private saved: readonly BackupSpan[] = [];

  constructor(host: BasicHost) {
    this.host = host;
  }

  /** Tells the schedule of a new database. An idle archive would not notice that a backup has its WAL, or that the disk has filled. */
  follow(current: () => WalArchive | undefined): void {
    if (this.host.config.backups.schedule === undefined) return;
    this.host.members.serve(PRESENT_LOGS, () => {
      const { database, phase, reign } = current()?.state ?? {};
      if (database === undefined) return [];
      // A new name makes a backup due, which saves the last WAL of the old version.
      if (phase === 'upgrading') return [`${logOf(database)} as frozen in ${reign}`];
      return phase === 'serving' ? [logOf(database)] : [];
    });
    let lastLsn = 0;
    this.host.tasks.every('release the WAL that backups have saved', REFRESH_MS, async () => {
      await this.refresh();
      const archive = current();
      const lsn = archive?.state.database ? segmentStart(this.heldFromLsn(archive.content)) : 0;
      // It trims whenever it saves. After a failure the group's own next save fails too, and reports that.
      if (lsn > lastLsn) archive?.persist(() => {});
      lastLsn = lsn;
    });
  }

  async refresh(): Promise<void> {
    const { members, service, config } = this.host;
    const { schedule } = config.backups;
    // Without an answer, the last known spans stay.
    const known = schedule && (await members.ask(service.memberId, HISTORY, []).catch(() => undefined));
    if (schedule && known) this.saved = savedSpans(known.events, schedule.target);
  }

  /** Where the next backup's WAL should begin. Infinite without a schedule. */
  wantedLsn({ state: { database }, firstLsn }: ArchiveContent): number {
    if (database === undefined || this.host.config.backups.schedule === undefined) return Infinity;
    return unsavedLsn(database, this.saved) ?? firstLsn;
  }

  heldFromLsn(content: ArchiveContent): number {
    const { disk, groups } = this.host;
    const figures = disk.figures(groups.currentName(GROUP_NAME));
    return Math.max(this.wantedLsn(content), affordableLsn({ ...content, ...content.state }, figures));
  }
}

/** An upgraded database, and one that follows a removal, have another WAL. */
export function logOf({ systemId, founding }: Pick<DatabaseFacts, 'systemId' | 'founding'>): string {
  return `${systemId}/${founding}`;
}

/** Undefined: no backup has this database. */
export function unsavedLsn(
  database: Pick<DatabaseFacts, 'systemId' | 'founding' | 'timelines'>,
  saved: readonly BackupSpan[],
): number | undefined {
  const span = saved.find(({ log }) => log === logOf(database));
  return (
    span &&
    segmentStart(Math.min(span.to, timelineAfter(database.timelines, span.branch)?.startLsn ?? span.to))
  );
}

/** The earliest WAL that the disk has room to hold. */
export function affordableLsn(
  { firstLsn, endLsn }: { readonly firstLsn: number; readonly endLsn: number },
  { freeBytes, floorBytes }: Pick<DiskFigures, 'freeBytes' | 'floorBytes'>,
): number {
  const roomBytes = freeBytes - NEAR_FACTOR * floorBytes;
  return roomBytes <= 0 ? endLsn : endLsn - Math.floor(HELD_SHARE * (roomBytes + endLsn - firstLsn));
}
