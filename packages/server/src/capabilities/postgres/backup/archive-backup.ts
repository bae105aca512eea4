/**
 * PostgreSQL in a backup of the cluster: this member's archive, so its server is not needed. The base copy is uncompressed,
 * because a later one then shares its unchanged pages.
 */
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import type { BackupShare, BackupUnderWay, CapturedPart } from '../../../contract/backup.ts';
import { PATIENCE_MS } from '../../../host/service-calls.ts';
import type { ArchiveFiles } from '../log/archive-files.ts';
import { continuedImage } from '../log/archive-image.ts';
import { type BaseCopy, foundedDatabase } from '../log/log-state.ts';
import { segmentStart } from '../log/positions.ts';
import { catchUp } from '../replication/reign.ts';
import { hasRestored } from '../roles/founding.ts';
import type { RoleParts } from '../roles/role-parts.ts';
import { PIECE_BYTES, WATCH_MS } from '../settings/limits.ts';
import { GROUP_NAME } from '../settings/settings.ts';

export interface ArchiveFacts {
  readonly appliedIndex: number;
  readonly base: BaseCopy;
}

const PAGE_BYTES = 8192;
/** About how much smaller a base copy is than its files. */
const USUAL_COMPRESSION = 3;

export class ArchiveBackup implements BackupShare {
  /** Undefined until the group is open. */
  private readonly running: () => RoleParts | undefined;
  private readonly underWay: BackupUnderWay;
  private hasQuorum = true;

  constructor(running: () => RoleParts | undefined, underWay: BackupUnderWay) {
    this.running = running;
    this.underWay = underWay;
  }

  groups(): string[] {
    return this.running() === undefined ? [] : [GROUP_NAME];
  }

  async prepare(): Promise<string[]> {
    const parts = this.running();
    this.hasQuorum = parts === undefined || (await catchUpPatiently(parts));
    return this.hasQuorum ? [] : [GROUP_NAME];
  }

  obstacle(): string | undefined {
    const parts = this.running();
    const isComing = parts !== undefined && !foundedDatabase(parts.archive.state) && hasRestored(parts);
    return isComing ? 'the restored PostgreSQL database is still being copied' : undefined;
  }

  capture(): CapturedPart[] {
    const archive = this.running()?.archive;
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
    const fromLsn = segmentStart(base.startLsn);
    return [
      {
        name: 'postgres base copy',
        facts: { appliedIndex, base } satisfies ArchiveFacts,
        estimatedBytes: USUAL_COMPRESSION * base.bytes,
        chunkBytes: PAGE_BYTES,
        runs: () => [{ stamp: baseName, read: () => unpacked(files, baseName) }],
      },
      {
        name: 'postgres WAL',
        estimatedBytes: state.endLsn - fromLsn,
        chunkBytes: PIECE_BYTES,
        runs: () => [{ read: () => continuedImage(files, state, fromLsn, false) }],
      },
    ];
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
