/** Writes a backup, and founds a cluster from one. The file is an image of the state, which has its own version and checksums. */
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import {
  beginLogAt,
  describeJournalError,
  epoch,
  JOURNAL_DIRECTORY,
  type JournalError,
  MalformedBytes,
} from '@synod/consensus';
import { SNAPSHOT_BYTES_PER_SYNC } from '@synod/consensus/replica/limits.ts';
import { syncNames, syncPath, writeWhole } from '@synod/network/files/durable-files.ts';
import { hasIdentityFile, writeIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { hasRecords, removeJournal } from '@synod/runtime/start/taken-part.ts';
import { CLOCK } from '@synod/runtime/time/runtime.ts';
import { InvalidError, SynodError } from '@synod/sdk/errors.ts';
import { openImage, type Pieces } from './machine/images.ts';
import { PIECE_BYTES } from './machine/limits.ts';
import type { MachineImage } from './machine/paced-image.ts';
import type { MachineHome } from './machine-home.ts';
import { foundedBy } from './replication-options.ts';
import { SURVIVOR_RULES } from './survivor.ts';

/** What `backup()` has written. */
export interface WrittenBackup {
  /** The file has every command up to this position in the log. */
  readonly index: number;
  /** The size of the file. */
  readonly bytes: number;
}

/** While this file exists, the rest of the directory is an unfinished restore. */
const RESTORING_MARK = 'restore.unfinished';

/** An earlier file of this name stays until the new one is durable. Ends the image. */
export async function writeBackup(
  path: string,
  image: MachineImage,
  signal: AbortSignal | undefined,
): Promise<WrittenBackup> {
  // Two backups to one path may overlap.
  const part = `${path}.${randomBytes(4).toString('hex')}.part`;
  try {
    if (image.index === 0)
      throw new InvalidError(
        'This member has applied nothing yet',
        'Back up another member, or wait until this one has caught up.',
      );
    const file = await open(part, 'wx', 0o600);
    const bytes = await writePieces(file, image.pieces, signal).finally(() => file.close());
    await rename(part, path);
    await syncPath(dirname(path));
    return { index: image.index, bytes };
  } catch (cause) {
    // The first error is the one to report.
    await rm(part).catch(() => undefined);
    if (cause instanceof SynodError || signal?.aborted) throw cause;
    throw new InvalidError(
      `The backup ${path} could not be written (${(cause as Error).message})`,
      'Give a file in a directory that exists, is writable and has room.',
      { cause },
    );
  } finally {
    await image.end();
  }
}

async function writePieces(
  file: FileHandle,
  pieces: Pieces,
  signal: AbortSignal | undefined,
): Promise<number> {
  let bytes = 0;
  let syncedBytes = 0;
  for await (const piece of pieces) {
    signal?.throwIfAborted();
    await file.appendFile(piece);
    bytes += piece.length;
    if (bytes - syncedBytes < SNAPSHOT_BYTES_PER_SYNC) continue;
    await file.datasync();
    syncedBytes = bytes;
  }
  await file.sync();
  return bytes;
}

/** Fills a directory without data from `restoreFrom`. @throws StartFailure or InvalidError (as a rejection) */
export async function restoreIfAsked(home: MachineHome): Promise<void> {
  const { restoreFrom, dataDirectory, log } = home.config;
  const isUnfinished = existsSync(home.pathOf(RESTORING_MARK));
  if (restoreFrom === undefined) {
    if (!isUnfinished) return;
    throw new StartFailure(
      `a restore into ${dataDirectory} was not finished. Give \`restoreFrom\` again, or ${home.howToEmpty}.`,
    );
  }
  if (!isUnfinished && hasData(home))
    return log.info('`restoreFrom` is ignored, because this member has data');
  const refuse = (cause: Error): never => {
    if (cause instanceof SynodError) throw cause;
    throw new InvalidError(
      `The backup ${restoreFrom} cannot be used: ${cause.message}`,
      'Give `restoreFrom` a complete file of `backup()`.',
      { cause },
    );
  };
  // Both passes read one open file, because a newer backup may take its name meanwhile.
  const file = await open(restoreFrom).catch(refuse);
  try {
    await restore(home, file, await verifiedDigest(file).catch(refuse));
  } finally {
    await file.close();
  }
}

/** A member that never took part has none. One that has lost its journal may still have a newer state than the backup. */
function hasData({ disk, config }: MachineHome): boolean {
  return disk.list(JOURNAL_DIRECTORY).length > 0 ? hasRecords(disk) : hasIdentityFile(config.dataDirectory);
}

/** Reads the whole file before the machine sees any of it. */
async function verifiedDigest(file: FileHandle): Promise<string> {
  const hash = createHash('sha256');
  const image = await openImage(
    piecesIn(file, (piece) => hash.update(piece)),
    CLOCK,
  );
  await image.finish();
  if (image.head.index === 0) throw new MalformedBytes('it is a state from before the first command');
  return hash.digest('hex');
}

async function* piecesIn(file: FileHandle, each?: (piece: Uint8Array) => void): AsyncGenerator<Uint8Array> {
  for (let position = 0; ; ) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(PIECE_BYTES), { position });
    if (bytesRead === 0) return;
    position += bytesRead;
    const piece = buffer.subarray(0, bytesRead);
    each?.(piece);
    yield piece;
  }
}

async function restore(home: MachineHome, file: FileHandle, digest: string): Promise<void> {
  const { dataDirectory, protocol, restoreFrom, log } = home.config;
  const { self, clusterId, founders } = foundedBy(home.config, digest);
  const identity = { memberId: self.id, clusterId, founders, acquaintances: founders };
  writeWhole(home.pathOf(RESTORING_MARK), `${restoreFrom}\n`);
  await removeJournal(home);
  const { state, journalOptions } = home.member(identity);
  const index = await state.adopt(piecesIn(file)).finally(() => state.close());
  // Epoch 0 stands for none, and every leader of the new cluster has a higher one than 1.
  const start = { index, epoch: epoch(1), membership: journalOptions.identity.foundingMembership };
  const error = await new Promise<JournalError | undefined>((done) =>
    beginLogAt(journalOptions, start, SURVIVOR_RULES[protocol], done),
  );
  if (error !== undefined) throw new StartFailure(describeJournalError(error));
  writeIdentityFile(dataDirectory, identity);
  rmSync(home.pathOf(RESTORING_MARK));
  syncNames(dataDirectory);
  log.info('restored a backup', { file: restoreFrom, index, clusterId });
}
