/**
 * PostgreSQL in a backup of the cluster: this member's archive, so its server is not needed. The base copy is uncompressed,
 * because a later one then shares its unchanged pages.
 */

import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { PIECE_BYTES, WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import {
  type BaseCopy,
  type DatabaseFacts,
  databaseOf,
  foundedDatabase,
  lastTimeline,
} from '@synod/coordination/postgres/log/log-state.ts';
import { segmentStart } from '@synod/coordination/postgres/log/positions.ts';
import { catchUp } from '@synod/coordination/postgres/reign/reign.ts';
import type { Groups } from '../../../engine/groups/groups-api.ts';
import type { BackupShare, BackupSpan, BackupUnderWay, CapturedPart } from '../../../host/contract/backup.ts';
import { PATIENCE_MS } from '../../../host/service-calls.ts';
import { WalArchive } from '../log/archive.ts';
import type { ArchiveFiles } from '../log/archive-files.ts';
import { continuedImage, imageOfEntries, walRecords } from '../log/archive-image.ts';
import { hasRestored } from '../roles/founding.ts';
import type { RoleParts } from '../roles/role-parts.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import { type ArchiveService, type OfferedArchive, piecesOf } from './archive-service.ts';
import { logOf, type WalHold } from './wal-hold.ts';

export interface ArchiveFacts {
  readonly appliedIndex: number;
  readonly base: BaseCopy;
}

/** Of the WAL since the base copy. Backups of earlier releases have none. */
export type WalPartFacts = Pick<DatabaseFacts, 'timelines'>;

export interface ArchiveBackupParts {
  readonly hold: WalHold;
  readonly archives: ArchiveService;
  readonly groups: Groups;
  /** Undefined while the group is not open. */
  running(): RoleParts | undefined;
  readArchive(): WalArchive | undefined;
}

/** In the group's directory. A start removes it. */
export const REPLAYS_DIRECTORY = 'replays';

const PAGE_BYTES = 8192;
/** About how much smaller a base copy is than its files. Earlier releases did not record their size. */
const USUAL_COMPRESSION = 3;

export class ArchiveBackup implements BackupShare {
  private readonly parts: ArchiveBackupParts;
  private readonly underWay: BackupUnderWay;
  private readonly group: string;
  private hasQuorum = true;
  private stored: WalArchive | undefined;
  /** A member that has the WAL since the last backup, if this one lacks it, as a new member does. */
  private lender: OfferedArchive | undefined;

  constructor(parts: ArchiveBackupParts, underWay: BackupUnderWay) {
    this.parts = parts;
    this.underWay = underWay;
    this.group = parts.groups.currentName(GROUP_NAME);
  }

  groups(): string[] {
    return this.archive === undefined ? [] : [this.group];
  }

  async prepare(): Promise<string[]> {
    const { groups } = this.parts;
    const running = this.parts.running();
    const isUp =
      groups.list().some(({ name }) => name === this.group) && groups.faultOf(this.group) === undefined;
    if (running === undefined && isUp && this.underWay.takesStored) this.stored = this.parts.readArchive();
    this.hasQuorum = running === undefined ? this.stored === undefined : await catchUpPatiently(running);
    if (this.hasQuorum && running !== undefined) await this.findLender(running.archive);
    if (this.hasQuorum) return [];
    if (this.archive !== undefined && !foundedDatabase(this.archive.state)) await this.replayJournal();
    return [this.group];
  }

  obstacle(): string | undefined {
    const running = this.parts.running();
    const isComing = running !== undefined && !foundedDatabase(running.archive.state) && hasRestored(running);
    return isComing ? 'the restored PostgreSQL database is still being copied' : undefined;
  }

  capture(): CapturedPart[] {
    const { archive } = this;
    if (archive === undefined) return [];
    const { content, files, appliedIndex } = archive;
    const { base, baseName } = content;
    const database = foundedDatabase(content.state);
    if (database === undefined || base === undefined) {
      // With a quorum this means that no client has reached a database yet.
      if (!this.hasQuorum)
        this.underWay.lacks('PostgreSQL, of which this member has no copy', 'Ask another member.');
      return [];
    }
    this.underWay.ended.addEventListener('abort', archive.pin());
    const state = { ...content.state, database: { ...database, initialPassword: undefined } };
    // After a start without a quorum, much WAL may be only in the journal.
    const later = (this.hasQuorum ? [] : this.parts.groups.entriesAfter(this.group, appliedIndex)) ?? [];
    const fromLsn = segmentStart(base.startLsn);
    const span = { log: logOf(database), from: fromLsn, to: state.endLsn, branch: lastTimeline(database).id };
    return [
      {
        name: 'postgres base copy',
        facts: { appliedIndex, base } satisfies ArchiveFacts,
        estimatedBytes: base.unpackedBytes ?? USUAL_COMPRESSION * base.bytes,
        chunkBytes: PAGE_BYTES,
        runs: () => [{ stamp: baseName, read: () => unpacked(files, baseName) }],
      },
      {
        name: 'postgres WAL',
        facts: { timelines: database.timelines } satisfies WalPartFacts,
        // Entries that no quorum has confirmed are no part of the database's history.
        span: this.hasQuorum ? span : undefined,
        estimatedBytes: state.endLsn - fromLsn,
        chunkBytes: PIECE_BYTES,
        runs: () => [
          { read: () => continuedImage(files, state, fromLsn, false) },
          { read: () => imageOfEntries(state, later) },
        ],
      },
      ...(this.hasQuorum ? this.earlierWal(archive, span) : []),
    ];
  }

  /** The WAL between the last scheduled backup and the base copy. A restore does not read it. */
  private earlierWal({ content, files }: WalArchive, later: BackupSpan): CapturedPart[] {
    const { hold, archives } = this.parts;
    const to = later.from;
    const fits = ({ state }: OfferedArchive) => logOf(databaseOf(state)) === later.log && state.endLsn >= to;
    const lender = this.lender !== undefined && fits(this.lender) ? this.lender : undefined;
    const from = Math.max(hold.wantedLsn(content), (lender ?? content).firstLsn);
    if (from >= to) return [];
    const read = () =>
      lender
        ? piecesOf(archives.read, lender, { from, to })
        : walRecords(files, { ...content.state, endLsn: to }, from);
    const span = { ...later, from, to };
    return [
      {
        name: 'earlier postgres WAL',
        span,
        estimatedBytes: to - from,
        chunkBytes: PIECE_BYTES,
        runs: () => [{ read }],
      },
    ];
  }

  private async findLender(archive: WalArchive): Promise<void> {
    const { hold, archives } = this.parts;
    await hold.refresh();
    const wantedLsn = hold.wantedLsn(archive.content);
    if (wantedLsn < archive.content.firstLsn)
      this.lender = (await archives.offers({})).archives.find(({ firstLsn }) => firstLsn <= wantedLsn);
  }

  private get archive(): WalArchive | undefined {
    return this.stored ?? this.parts.running()?.archive;
  }

  /** Until its log is first trimmed, a member that was killed has the whole database only in its journal. */
  private async replayJournal(): Promise<void> {
    const { groups } = this.parts;
    const { ended } = this.underWay;
    ended.throwIfAborted();
    const directory = join(groups.directoryOf(this.group), REPLAYS_DIRECTORY, randomUUID());
    let failure: Error | undefined;
    const archive = new WalArchive(directory, { changed() {}, failed: (error) => (failure = error) });
    // What stays is only a copy of the journal.
    ended.addEventListener('abort', () => rm(directory, { recursive: true, force: true }).catch(() => {}));
    archive.apply(groups.entriesAfter(this.group, 0) ?? []);
    await archive.files.written();
    if (failure !== undefined) throw failure;
    this.stored = archive;
  }
}

/** Outlasts an election. */
async function catchUpPatiently({ replica, changes }: RoleParts): Promise<boolean> {
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs; await changes.next(WATCH_MS))
    if (await catchUp(replica)) return true;
  return false;
}

async function* unpacked(files: ArchiveFiles, baseName: string): AsyncGenerator<Uint8Array> {
  await files.written();
  yield* pipeline(
    createReadStream(files.pathOf(baseName)),
    createGunzip({ chunkSize: 4 * PIECE_BYTES }),
    () => {},
  );
}
