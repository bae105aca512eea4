/** Where the past of the database is kept: in the members' archives, and in backups. */

import { createWriteStream } from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { databaseOf, type WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import { segmentStart } from '@synod/coordination/postgres/log/positions.ts';
import { present } from '@synod/coordination/state/present.ts';
import {
  keptLogPath,
  keptLogs,
  spansOf,
  unreadableLog,
} from '../../../services/backup/repository/kept-logs.ts';
import type { BackupManifest } from '../../../services/backup/repository/manifest.ts';
import { needsLaterRelease } from '../../../services/backup/repository/manifest.ts';
import {
  type BackupRepository,
  DamagedFile,
  LaterBackup,
} from '../../../services/backup/repository/repository.ts';
import type { ArchiveFacts, WalPartFacts } from '../backup/archive-backup.ts';
import { type OfferedArchive, piecesOf, type ReadPiece } from '../backup/archive-service.ts';
import { logOf } from '../backup/wal-hold.ts';
import type { ArchiveFiles } from '../log/archive-files.ts';
import { ArchiveImageReader, newBaseName } from '../log/archive-image.ts';
import { baseCompressor } from '../server/base-copy.ts';
import type { RecoverableContent } from '../server/restore-backup.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import type { WalStretch } from './way-back.ts';

export interface PastSource extends WalStretch {
  readonly clusterId: string;
  readonly text: string;
  /** Undefined: its WAL ends with the state. */
  readonly state?: WalLogState;
  /** Records of an image. They may begin earlier. */
  readWal(fromLsn: number): AsyncIterable<Uint8Array>;
  /** Compressed, as in an archive. */
  readBase(): AsyncIterable<Uint8Array>;
}

/** @param cluster as it was before the members were asked */
export function sourceAtMember(
  offer: OfferedArchive,
  read: ReadPiece,
  { clusterId, nowMs }: { readonly clusterId: string; readonly nowMs: number },
): PastSource {
  const { state, base, baseName, firstLsn } = offer;
  return {
    clusterId,
    text: `the archive of ${offer.name}`,
    log: logOf(databaseOf(state)),
    timelines: databaseOf(state).timelines,
    fromLsn: firstLsn,
    endLsn: state.endLsn,
    untilMs: nowMs,
    base,
    state,
    readWal: (fromLsn) => piecesOf(read, offer, { from: Math.max(fromLsn, firstLsn), to: state.endLsn }),
    readBase: () => piecesOf(read, offer, { baseName, from: 0, to: base.bytes }),
  };
}

/** Of all clusters. */
export async function sourcesIn(
  repository: BackupRepository,
  warn: (text: string) => void,
): Promise<PastSource[]> {
  const sources: PastSource[] = [];
  for (const id of await repository.ids()) {
    const manifest = await repository.tryManifest(id);
    if (manifest instanceof DamagedFile) warn(manifest.message);
    else sources.push(...sourceInBackup(repository, manifest));
  }
  const sizes = await repository.packSizes();
  for await (const { id, log } of keptLogs(repository)) {
    if (log !== undefined && needsLaterRelease(log)) {
      warn(new LaterBackup(repository.target, keptLogPath(log.id), log).message);
      continue;
    }
    const [broken] = log === undefined ? [] : repository.brokenPacks(log, sizes);
    if (log !== undefined && broken === undefined) sources.push(...sourceInBackup(repository, log));
    else warn((broken ?? unreadableLog(repository, id)).finding);
  }
  return sources;
}

function sourceInBackup(
  repository: BackupRepository,
  { id, clusterId, takenAtMs, withoutQuorum, parts: all }: BackupManifest,
): PastSource[] {
  const parts = all.filter(({ capability }) => capability === 'postgres');
  const copy = parts[0]?.span === undefined ? parts.shift() : undefined;
  // Without a quorum, nobody knows up to which time the WAL is complete.
  if (parts.length === 0 || withoutQuorum.some((group) => group.startsWith(GROUP_NAME))) return [];
  // A backup of an earlier release does not describe its WAL, and so stands alone.
  const [{ log, from, to } = { log: id, from: 0, to: Infinity }] = spansOf(parts);
  const source: PastSource = {
    clusterId,
    text: `the backup ${id}`,
    log,
    timelines: (parts[0]?.facts as WalPartFacts | undefined)?.timelines ?? [],
    fromLsn: from,
    endLsn: to,
    untilMs: takenAtMs,
    base: (copy?.facts as ArchiveFacts | undefined)?.base,
    async *readWal(fromLsn) {
      for (const part of parts.toReversed())
        if ((part.span?.to ?? Infinity) > fromLsn) yield* repository.read(part);
    },
    readBase: () =>
      Readable.from(repository.read(present(copy, 'only a base copy is read'))).compose(baseCompressor()),
  };
  return [source];
}

/** Joins the sources of a way back into one archive. `check` ends the work by throwing. */
export async function fetchWay(
  way: readonly PastSource[],
  files: ArchiveFiles,
  check: () => void,
): Promise<RecoverableContent> {
  const first = present(way[0], 'a way has a source');
  const base = present(first.base, 'a way begins with a base copy');
  const firstLsn = segmentStart(base.startLsn);
  async function* checked(pieces: AsyncIterable<Uint8Array>) {
    for await (const piece of pieces) {
      check();
      yield piece;
    }
  }
  const reader = new ArchiveImageReader(files);
  for (const source of way)
    for await (const piece of checked(source.readWal(firstLsn))) {
      reader.write(piece);
      await files.written();
    }
  const baseName = newBaseName();
  await pipeline(checked(first.readBase()), createWriteStream(files.pathOf(baseName)));
  const state = present(way.at(-1)?.state ?? reader.content?.state, 'the WAL of a backup ends with a state');
  return { state, base, baseName, firstLsn };
}
