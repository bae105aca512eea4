/** Puts the archive of a backup into a new member, which builds PostgreSQL's files from it as after a snapshot. */
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { logIndex, MalformedBytes } from '@synod/consensus';
import { databaseOf, EMPTY_STATE } from '@synod/coordination/postgres/log/log-state.ts';
import { segmentStart } from '@synod/coordination/postgres/log/positions.ts';
import type { RestoredPart, RestoreSite } from '../../../host/contract/backup.ts';
import { WalArchive } from '../log/archive.ts';
import { ArchiveImageReader } from '../log/archive-image.ts';
import { baseCompressor } from '../server/base-copy.ts';
import { HALTED_NOTE } from '../server/restore-backup.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import type { ArchiveFacts } from './archive-backup.ts';

const DETACHED_NOTE =
  'PostgreSQL’s subscriptions, if it has any, are off and no longer know their publishers.';

export async function restoreArchive([copy, wal]: readonly RestoredPart[], site: RestoreSite): Promise<void> {
  if (copy === undefined) return;
  if (wal === undefined) throw new MalformedBytes('a base copy without WAL');
  const { appliedIndex, base } = copy.facts as ArchiveFacts;
  // A failed write rejects the steps below.
  const archive = new WalArchive(join(site.directoryOf(GROUP_NAME), 'archive'), {
    changed() {},
    failed() {},
  });
  const reader = new ArchiveImageReader(archive.files);
  try {
    for await (const piece of wal.read()) {
      reader.write(piece);
      await archive.files.written();
    }
  } finally {
    await archive.files.written();
  }
  if (!reader.isComplete || reader.content === undefined) throw new MalformedBytes('the WAL ends too soon');
  const { baseName, state } = reader.content;
  const file = createWriteStream(archive.files.pathOf(baseName), { mode: 0o600, flush: true });
  await pipeline(copy.read(), baseCompressor(), file);
  // No member of the new cluster is the primary yet.
  const { reign, endLsn } = state;
  const { clusterId, isCopy } = site;
  const database = {
    ...databaseOf(state),
    lineage: clusterId,
    restoration: { id: clusterId, isCopy },
    ...(isCopy && { initialPassword: undefined }),
  };
  archive.content = {
    state: { ...EMPTY_STATE, reign, endLsn, database },
    baseName,
    base: { ...base, bytes: file.bytesWritten },
    firstLsn: segmentStart(base.startLsn),
  };
  archive.appliedIndex = logIndex(appliedIndex);
  await promisify(archive.persist).call(archive);
  await site.foundGroup(GROUP_NAME, appliedIndex);
  site.tell(isCopy ? DETACHED_NOTE : HALTED_NOTE);
}
