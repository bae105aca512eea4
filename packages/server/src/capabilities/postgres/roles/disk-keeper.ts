/** Watches PostgreSQL's own limit of free space, and takes new base copies so that the archive can drop old WAL. */

import { rm, statfs } from 'node:fs/promises';
import {
  REBASE_RETRY_MS,
  RECLAIM_BYTES_MIN,
  RECLAIM_CHECK_MS,
  WATCH_MS,
} from '@synod/coordination/postgres/limits.ts';
import { databaseOf, lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import { parseLsn, SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import { spaceIn } from '@synod/runtime/volume/volume-space.ts';
import { NEAR_FACTOR } from '../../../base/disk/limits.ts';
import { archiveBytes, newBaseName } from '../log/archive-image.ts';
import { type CopyPurpose, isRebaseDue } from '../log/archive-trimming.ts';
import { takeBaseCopy } from '../server/base-copy.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import type { RoleParts } from './role-parts.ts';

const SIZE = 'select sum(pg_database_size(oid)) from pg_database';
/** Where a standby's copy would begin. It can only repeat the last checkpoint of the primary. */
const STANDBY_START = 'checkpoint; select redo_lsn from pg_control_checkpoint()';

export class DiskKeeper {
  private readonly parts: RoleParts;
  freeBytes = Number.MAX_SAFE_INTEGER;
  /** The base copy that is being taken. */
  copying: Promise<void> | undefined;
  /** Where the log stood after the last copy. A standby's copy may begin long before that. */
  private copied = { lsn: 0, timeline: 0 };
  private retryAtMs = 0;

  constructor(parts: RoleParts) {
    this.parts = parts;
  }

  /** This member's disk is below `--postgres-min-free-bytes`. The floor of all capabilities is `parts.disk`. */
  get ownShortage(): string | undefined {
    const { home, settings } = this.parts;
    if (this.freeBytes >= settings.freeBytesMin) return undefined;
    return `the disk of ${home} has less than ${settings.freeBytesMin} bytes free (--postgres-min-free-bytes).`;
  }

  /** Below the floor no primary could write, because every member stores the WAL. */
  get isBetterElsewhere(): boolean {
    return this.ownShortage !== undefined && this.parts.disk.shortage(GROUP_NAME) === undefined;
  }

  async measure(): Promise<void> {
    const { home, log } = this.parts;
    tidyArchive(this.parts);
    const before = this.ownShortage;
    this.freeBytes = spaceIn(await statfs(home)).freeBytes;
    if (this.ownShortage === before) return;
    if (this.ownShortage === undefined) log.info("PostgreSQL's disk has space again");
    else log.error(`${this.ownShortage} Until it has more, transactions at this member are read-only`);
  }

  /** @param isInLog asked after the copy: whether the log has all that the server has */
  copyIfDue(purpose: CopyPurpose, server: ServerProcess, isInLog: () => Promise<boolean>): void {
    const { state, base } = this.parts.archive.content;
    if (this.copying !== undefined || base === undefined) return;
    if (this.isInTheWay || this.parts.archive.hasTwoBaseCopies) return;
    if (purpose === 'archive' && performance.now() < this.retryAtMs) return;
    // A copy that was taken under load, or by a standby that lagged, lacks changes from long before its end.
    const sinceLsn = purpose === 'backup' ? base.startLsn : Math.max(base.endLsn, this.copied.lsn);
    const timeline = Math.max(base.timeline, this.copied.timeline);
    const isDue = isRebaseDue(purpose, state, base, { lsn: sinceLsn, timeline });
    if (!isDue && !(this.isNearFloor && state.endLsn > sinceLsn)) return;
    const mayWait = purpose === 'archive' && state.primary !== this.parts.self && !this.isNearFloor;
    const isWanted = async (): Promise<boolean> =>
      (await this.isWorthIt(server, isDue)) && (!mayWait || (await this.wouldDropWal(server, base.startLsn)));
    this.copying = this.copy(server, isInLog, isWanted).finally(() => {
      this.copying = undefined;
    });
  }

  /** A server that stops waits for its base copy, and one that is promoted needs its disk. */
  private get isInTheWay(): boolean {
    const { archive, self, stopped } = this.parts;
    const { phase, primary, successor } = archive.state;
    return stopped.aborted || (phase !== 'serving' && (primary === self || successor === self));
  }

  private async cancelWhenInTheWay(copy: AbortController): Promise<void> {
    while (!copy.signal.aborted && !this.isInTheWay) await this.parts.changes.next(WATCH_MS);
    copy.abort();
  }

  private get isNearFloor(): boolean {
    const { freeBytes, floorBytes } = this.parts.disk.figures(GROUP_NAME);
    return freeBytes < NEAR_FACTOR * floorBytes;
  }

  /** A standby waits for the primary's next checkpoint, unless a copy would drop a quarter of the WAL now. */
  private async wouldDropWal(standby: ServerProcess, oldStartLsn: number): Promise<boolean> {
    const start = await standby.withConnection(
      (connection) => connection.value(STANDBY_START),
      BEYOND_MAX_CONNECTIONS,
    );
    return parseLsn(start) - oldStartLsn > (this.parts.archive.state.endLsn - oldStartLsn) / 4;
  }

  /** A copy stays above the floor. Only one that gives room back, as after a DROP, may use the room below it. */
  private async isWorthIt(server: ServerProcess, isDue: boolean): Promise<boolean> {
    const { archive, disk } = this.parts;
    const [size] = await server.withConnection((connection) => connection.row(SIZE), BEYOND_MAX_CONNECTIONS);
    // The copy is compressed, so this is an upper bound.
    const copyBytes = Number(size);
    const { freeBytes, floorBytes } = disk.figures(GROUP_NAME);
    const fitsAbove = freeBytes - copyBytes > floorBytes;
    if (isDue && fitsAbove) return true;
    const gainBytes = archiveBytes(archive.content) - copyBytes - SEGMENT_BYTES;
    const isShort = disk.shortage(GROUP_NAME) !== undefined;
    return gainBytes > RECLAIM_BYTES_MIN && (fitsAbove || (isShort && freeBytes > 1.5 * copyBytes));
  }

  private async copy(
    server: ServerProcess,
    isInLog: () => Promise<boolean>,
    isWanted: () => Promise<boolean>,
  ): Promise<void> {
    const { archive, log } = this.parts;
    const name = newBaseName();
    const unpin = archive.pin();
    const copy = new AbortController();
    void this.cancelWhenInTheWay(copy);
    try {
      this.retryAtMs = performance.now() + RECLAIM_CHECK_MS;
      if (!(await isWanted())) return unpin();
      const base = await takeBaseCopy(server, archive.files.pathOf(name), copy.signal);
      if (!(await isInLog())) throw new Error('the primary has changed');
      const { state } = archive;
      this.copied = { lsn: state.endLsn, timeline: lastTimeline(databaseOf(state)).id };
      unpin();
      await archive.adoptBase(name, base, this.isNearFloor ? 0 : undefined);
      log.info('took a new base copy of PostgreSQL', { bytes: base.bytes });
    } catch (error) {
      this.retryAtMs = performance.now() + REBASE_RETRY_MS;
      if (copy.signal.aborted) log.info('put off a base copy of PostgreSQL, because its role changes');
      else
        log.warn(
          `could not take a base copy of PostgreSQL, and tries again later: ${(error as Error).message}`,
        );
      // The archive removes what is left.
      await rm(archive.files.pathOf(name)).catch(() => {});
      unpin();
    } finally {
      copy.abort();
    }
  }
}

export function tidyArchive({ archive, disk }: Pick<RoleParts, 'archive' | 'disk'>): void {
  const { freeBytes, floorBytes } = disk.figures(GROUP_NAME);
  archive.tidy(performance.now(), freeBytes < NEAR_FACTOR * floorBytes);
}
