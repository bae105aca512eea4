/** Takes a copy of a running server's files, as a compressed tar file, and makes a data directory from one. */

import { createReadStream } from 'node:fs';
import { chmod, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { constants, createGunzip, createGzip, type Gzip } from 'node:zlib';
import { assert } from '@synod/consensus';
import { ARCHIVE_SYNC_BYTES, PIECE_BYTES } from '@synod/coordination/postgres/limits.ts';
import { type BaseCopy, databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import {
  historyFile,
  parseHistory,
  parseLsn,
  type WalTimeline,
} from '@synod/coordination/postgres/log/positions.ts';
import type { ArchiveFiles } from '../log/archive-files.ts';
import type { ArchiveContent } from '../log/archive-image.ts';
import { MessageStream } from '../wire/message-stream.ts';
import { ANSWER, COPY, message, REQUEST, readRow } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import type { ServerDirectory } from './server-directory.ts';
import type { ServerProcess } from './server-process.ts';

export const REPLICATION = { replication: 'true' };
const BLOCK_BYTES = 512;
const UNPACKED_BYTES = 8 * PIECE_BYTES;
/** Even an empty database has over a thousand small files. This many are written at once. */
const SMALL_FILES_MAX = 16;

type SmallFile = readonly [path: string, bytes: Buffer];

/** Which database a server has, and how it came to its timeline. */
export function identify(server: ServerProcess): Promise<{ systemId: string; timelines: WalTimeline[] }> {
  return server.withConnection(async (connection) => {
    const [systemId = '', timeline] = await connection.row('IDENTIFY_SYSTEM');
    const [, history = ''] = timeline === '1' ? [] : await connection.row(`TIMELINE_HISTORY ${timeline}`);
    return { systemId, timelines: parseHistory(history, Number(timeline)) };
  }, REPLICATION);
}

/** The file is durable when this resolves. PostgreSQL verifies the checksum of each page that it copies. */
export function takeBaseCopy(
  server: ServerProcess,
  path: string,
  signal?: AbortSignal,
  compressed?: (bytes: number) => void,
): Promise<BaseCopy> {
  return server.withConnection(async (connection) => {
    const rows: string[][] = [];
    const compressor = baseCompressor();
    signal?.throwIfAborted();
    signal?.addEventListener('abort', () => connection.close());
    if (compressed) compressor.on('drain', () => compressed(compressor.bytesWritten));
    const bytes = await pipeline(tarPieces(connection, rows), compressor, (pieces) =>
      writeBaseCopy(path, pieces),
    );
    const [start, timeline] = rows[0] ?? [];
    const [end] = rows.at(-1) ?? [];
    if (start === undefined || end === undefined)
      throw new Error('PostgreSQL has sent a base copy without its positions');
    return {
      bytes,
      unpackedBytes: compressor.bytesWritten,
      timeline: Number(timeline),
      startLsn: parseLsn(start),
      endLsn: parseLsn(end),
      takenAtMs: Date.now(),
    };
  }, REPLICATION);
}

/** Syncs in steps, because one large sync would hold up the journal. Resolves to the size when the file is durable. */
export async function writeBaseCopy(path: string, pieces: AsyncIterable<Uint8Array>): Promise<number> {
  const file = await open(path, 'w', 0o600);
  try {
    let bytes = 0;
    for await (const piece of pieces) {
      await file.writeFile(piece);
      bytes += piece.length;
      if (bytes % ARCHIVE_SYNC_BYTES < piece.length) await file.datasync();
    }
    await file.sync();
    return bytes;
  } finally {
    await file.close();
  }
}

/** The checksum of gzip shows whether the file was sound at the member that has sent it. */
export function verifyBaseCopy(path: string, signal: AbortSignal): Promise<void> {
  const file = createReadStream(path, { highWaterMark: UNPACKED_BYTES });
  return pipeline(file, createGunzip({ chunkSize: UNPACKED_BYTES }).resume(), { signal });
}

export function baseCompressor(): Gzip {
  return createGzip({ level: constants.Z_BEST_SPEED, chunkSize: PIECE_BYTES });
}

/** `rows` gets the position of the start, a row for each tablespace, and the position of the end. */
async function* tarPieces(connection: SqlConnection, rows: string[][]): AsyncGenerator<Buffer> {
  await connection.send(message(REQUEST.query, "BASE_BACKUP (CHECKPOINT 'fast', WAIT false)"));
  for (;;) {
    const { type, body } = await connection.next();
    if (type === ANSWER.ready) return;
    if (type === ANSWER.row) rows.push(readRow(body));
    if (type !== COPY.data) continue;
    if (rows.length > 2) throw new Error('the database has a tablespace, which Synod does not support');
    if (body.toString('latin1', 0, 1) === 'd') yield body.subarray(1);
  }
}

/** Replaces the server's files. PostgreSQL syncs them when it starts. `check` ends the work by throwing. */
export async function unpackBaseCopy(
  directory: ServerDirectory,
  files: ArchiveFiles,
  { base, baseName, state }: ArchiveContent,
  check: () => void,
): Promise<void> {
  assert(base !== undefined, 'an archive with a database has a base copy');
  await directory.emptyData();
  await files.written();
  const tar = new MessageStream(createGunzip({ chunkSize: UNPACKED_BYTES }));
  const source = createReadStream(files.pathOf(baseName)).on('error', (error) => tar.stream.destroy(error));
  source.pipe(tar.stream);
  try {
    const small: SmallFile[] = [];
    while (await unpackEntry(tar, directory, small, check)) {
      check();
      if (small.length === SMALL_FILES_MAX) await writeSmallFiles(directory, small.splice(0));
    }
    await writeSmallFiles(directory, small);
    // The checksum of the whole file is verified at its end.
    await tar.release().toArray();
  } finally {
    source.destroy();
    tar.stream.destroy();
  }
  const { timelines } = databaseOf(state);
  for (const { id } of timelines.filter(({ id }) => id > 1 && id >= base.timeline)) {
    const { filename, content } = historyFile(timelines, id);
    directory.writeFile(`data/pg_wal/${filename}`, content);
  }
  // CREATE TABLESPACE now fails. Otherwise it would stop every standby that lacks the tablespace's directory.
  await chmod(join(directory.data, 'pg_tblspc'), 0o500);
}

async function writeSmallFiles(directory: ServerDirectory, files: readonly SmallFile[]): Promise<void> {
  const results = await Promise.allSettled(
    files.map(([path, bytes]) => writeFile(path, bytes, { mode: 0o600 })),
  );
  for (const result of results) if (result.status === 'rejected') throw result.reason;
  for (const [path] of files) directory.giveToServer(path);
}

/** PostgreSQL writes plain ustar. A small file is only added to `small`. Resolves to false at the end. */
async function unpackEntry(
  tar: MessageStream,
  directory: ServerDirectory,
  small: SmallFile[],
  check: () => void,
): Promise<boolean> {
  const header = await tar.take(BLOCK_BYTES);
  const [name = ''] = header.toString('utf8', 0, 100).split('\0');
  if (name === '') return false;
  const size = Number.parseInt(header.toString('latin1', 124, 136), 8);
  const kind = { '0': 'file', '5': 'directory' }[header.toString('latin1', 156, 157)];
  if (kind === undefined || !(size >= 0) || name.split('/').includes('..'))
    throw new Error(`the base copy has the invalid entry ${JSON.stringify(name)}`);
  const path = join(directory.data, name);
  if (kind === 'directory') {
    directory.makeDirectory(path);
    return true;
  }
  const padding = (BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES;
  if (size <= UNPACKED_BYTES) {
    small.push([path, (await tar.take(size + padding)).subarray(0, size)]);
    return true;
  }
  const file = await open(path, 'w', 0o600);
  try {
    directory.giveToServer(path);
    for (let left = size; left > 0; left -= UNPACKED_BYTES) {
      check();
      await file.writeFile(await tar.take(Math.min(left, UNPACKED_BYTES)));
    }
  } finally {
    await file.close();
  }
  await tar.take(padding);
  return true;
}
