/** Watches the free space, and takes new base copies so that the archive can drop old WAL. */

import { rm, statfs } from 'node:fs/promises';
import { newBaseName } from '../log/archive-image.ts';
import { databaseOf, lastTimeline } from '../log/log-state.ts';
import { takeBaseCopy } from '../server/base-copy.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { REBASE_RETRY_MS, REBASE_TIMELINES, REBASE_WAL_BYTES } from '../settings/limits.ts';
import type { RoleParts } from './role-parts.ts';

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

  /** Undefined: there is enough space. */
  get shortage(): string | undefined {
    const { home, settings } = this.parts;
    if (this.freeBytes >= settings.freeBytesMin) return undefined;
    return `the disk of ${home} has less than ${settings.freeBytesMin} bytes free (--postgres-min-free-bytes)`;
  }

  async measure(): Promise<void> {
    const { home, log } = this.parts;
    const before = this.shortage;
    const { bavail, bsize } = await statfs(home);
    this.freeBytes = bavail * bsize;
    if (this.shortage === before) return;
    if (this.shortage === undefined) log.info("PostgreSQL's disk has space again");
    else
      log.error(`${this.shortage}. Free some space: until then, transactions at this member are read-only`);
  }

  /** @param isInLog asked after the copy: whether the log has all that the server has */
  copyIfDue(server: ServerProcess, isInLog: () => Promise<boolean>): void {
    const { state, base } = this.parts.archive.content;
    if (this.copying !== undefined || base === undefined || performance.now() < this.retryAtMs) return;
    const walBytes = state.endLsn - Math.max(base.endLsn, this.copied.lsn);
    const timelines = lastTimeline(databaseOf(state)).id - Math.max(base.timeline, this.copied.timeline);
    const isDue = walBytes > Math.max(REBASE_WAL_BYTES, base.bytes) || timelines > REBASE_TIMELINES;
    // A copy that fills the disk would stop the member.
    if (!isDue || this.freeBytes < base.bytes + walBytes) return;
    this.copying = this.copy(server, isInLog).finally(() => {
      this.copying = undefined;
    });
  }

  private async copy(server: ServerProcess, isInLog: () => Promise<boolean>): Promise<void> {
    const { archive, log } = this.parts;
    const name = newBaseName();
    const unpin = archive.pin();
    try {
      const base = await takeBaseCopy(server, archive.files.pathOf(name));
      if (!(await isInLog())) throw new Error('the primary has changed');
      const { state } = archive;
      this.copied = { lsn: state.endLsn, timeline: lastTimeline(databaseOf(state)).id };
      unpin();
      await archive.adoptBase(name, base);
      log.info('took a new base copy of PostgreSQL', { bytes: base.bytes });
    } catch (error) {
      this.retryAtMs = performance.now() + REBASE_RETRY_MS;
      log.warn(
        `could not take a base copy of PostgreSQL, and tries again later: ${(error as Error).message}`,
      );
      // The archive removes what is left.
      await rm(archive.files.pathOf(name)).catch(() => {});
      unpin();
    }
  }
}
