/** The supervisor of a member's real PostgreSQL. `SupervisorCore` decides, and this file gives it the steps. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { REBASE_REPLAY_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import type { ServerSteps } from '@synod/coordination/postgres/roles/server-steps.ts';
import { SupervisorCore } from '@synod/coordination/postgres/roles/supervisor-core.ts';
import { DatabaseChecks } from '../checks/database-checks.ts';
import type { CopyPurpose } from '../log/archive-trimming.ts';
import { isUnfinishedRecord } from '../log/wal-tail.ts';
import { unpackBaseCopy } from '../server/base-copy.ts';
import { UPGRADE_DIRECTORY } from '../settings/settings.ts';
import { ArchiveFetcher } from './archive-fetcher.ts';
import { DiskKeeper } from './disk-keeper.ts';
import { waitForPrograms } from './equipment.ts';
import { finishFounding, found, hasRestored } from './founding.ts';
import type { PostgresReport } from './peers.ts';
import { Primary } from './primary.ts';
import type { RoleParts } from './role-parts.ts';
import { Standby } from './standby.ts';

/** WAL in the archive still has to reach a standby's own WAL, and its tables. */
const REPLAY_AMPLIFICATION = 2;

type Keepers = Pick<Supervisor, 'disk' | 'fetcher' | 'checks'>;

export class Supervisor extends SupervisorCore<RoleParts, Standby, Primary> {
  readonly disk: DiskKeeper;
  readonly fetcher: ArchiveFetcher;
  readonly checks: DatabaseChecks;
  /** Resolves after `parts.stopped`, when the server has ended. */
  readonly ended: Promise<unknown>;

  constructor(parts: RoleParts) {
    const [disk, fetcher, checks] = [
      new DiskKeeper(parts),
      new ArchiveFetcher(parts),
      new DatabaseChecks(parts),
    ];
    super(parts, stepsOf(parts, { disk, fetcher, checks }));
    this.disk = disk;
    this.fetcher = fetcher;
    this.checks = checks;
    const release = parts.disk.expect(() => this.unreplayedBytes * REPLAY_AMPLIFICATION);
    this.ended = this.run()
      .then(() => Promise.all([disk.copying, fetcher.ended()]))
      .finally(release);
  }

  get unreplayedBytes(): number {
    if (this.role !== 'standby' || this.standby === undefined) return 0;
    return Math.max(0, this.parts.archive.state.endLsn - this.standby.replayedLsn);
  }

  override report(): PostgresReport {
    const { archive, directory } = this.parts;
    const { version, features, extras } = directory.programs;
    const report = super.report();
    return {
      ...report,
      ...this.checks.report(),
      problem: report.problem ?? this.standby?.unsettledProblem,
      version,
      build: version === '' ? undefined : { features, extras },
      base: archive.content.base,
      freeBytes: this.disk.freeBytes,
      haltedSubscriptions: this.primary?.haltedSubscriptions,
    };
  }

  /** Otherwise a later backup would send the changes in the WAL a second time, as the pages of the next base copy. */
  async renewBaseCopy(): Promise<void> {
    // The backup must capture the old version before the decision.
    if (this.parts.archive.state.phase === 'upgrading') return;
    await this.parts.changes.until(() => this.unreplayedBytes < SEGMENT_BYTES, REBASE_REPLAY_MS);
    await this.disk.copying;
    const { role, standby, primary, disk } = this;
    if (standby !== undefined && (role === 'standby' || primary !== undefined))
      copyIfDue(disk, 'backup', standby, primary);
    await disk.copying;
  }
}

function copyIfDue(disk: DiskKeeper, purpose: CopyPurpose, standby: Standby, primary?: Primary): void {
  const isInLog = async (): Promise<boolean> =>
    primary === undefined ? !standby.isPromoted : (await primary.syncFiles()) && primary.isInLog();
  disk.copyIfDue(purpose, standby.server, isInLog);
}

function stepsOf(parts: RoleParts, { disk, fetcher, checks }: Keepers): ServerSteps<Standby, Primary> {
  const { archive, directory, settings, stopped } = parts;
  return {
    waitForPrograms: (tell) => waitForPrograms(parts, tell),
    hasRestored: () => hasRestored(parts),
    found: (reign) => found(parts, reign),
    async prepare(database) {
      await directory.fit(database, settings);
      await finishFounding(parts, database);
      await directory.endOrphans();
      if (existsSync(join(directory.path, UPGRADE_DIRECTORY)))
        await (await import('../server/workbench-files.ts')).removeWorkbenches(directory);
    },
    hasWholeSegments: () => directory.hasWholeSegments(),
    rebuild: () => unpackBaseCopy(directory, archive.files, archive.content, () => stopped.throwIfAborted()),
    whyNoRewind() {
      const { directory: programs } = directory.programs;
      return existsSync(join(programs, 'pg_rewind')) ? undefined : `${programs} has no pg_rewind`;
    },
    recover: async (mark, judge, reign) => (await import('./rewind.ts')).recover(parts, mark, judge, reign),
    rewind: async (forkLsn, source) => (await import('./rewind.ts')).rewind(parts, forkLsn, source),
    isUnfinishedRecord(fromLsn, endLsn) {
      const read = (lsn: number): Buffer =>
        archive.files.readWal(databaseOf(archive.state), lsn, lsn + 4).bytes;
      return isUnfinishedRecord(read, { fromLsn, endLsn });
    },
    startStandby: () => Standby.start(parts),
    openPrimary: ({ server }, reign, timeline) => new Primary(parts, server, reign, timeline, disk),
    measureDisk: () => disk.measure(),
    tend(standby, primary) {
      checks.watch(standby.server, primary === undefined ? 'standby' : 'primary');
      copyIfDue(disk, 'archive', standby, primary);
    },
    troubles: () => ({
      transfer: fetcher.progress,
      shortage: disk.ownShortage,
      isBetterElsewhere: disk.isBetterElsewhere || checks.misfit !== undefined,
    }),
  };
}
