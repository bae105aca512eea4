/**
 * A compressed tar file that carries a backup, as Consul's `GET /v1/snapshot` sends it. The backup's bytes are those of the entries
 * whose owner is BACKUP_OWNER. The format is plain ustar.
 */
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';

export const BACKUP_OWNER = 'synod';
export const GZIP_START = Buffer.of(0x1f, 0x8b);

const BLOCK_BYTES = 512;
const FIELD = { name: 0, mode: 100, size: 124, checksum: 148, type: 156, magic: 257, owner: 265 } as const;
export const ARCHIVE_END: Uint8Array = Buffer.alloc(2 * BLOCK_BYTES);

export interface ArchivePiece {
  readonly name: string;
  readonly owner: string;
  readonly bytes: Uint8Array;
}

export function archiveEntry({ name, owner, bytes }: ArchivePiece): Buffer {
  const head = Buffer.alloc(BLOCK_BYTES);
  head.write(name, FIELD.name);
  head.write('0000600', FIELD.mode);
  head.write(bytes.length.toString(8).padStart(11, '0'), FIELD.size);
  head.write(' '.repeat(8), FIELD.checksum);
  head.write('0', FIELD.type);
  head.write('ustar\x0000', FIELD.magic);
  head.write(owner, FIELD.owner);
  const sum = head.reduce((total, byte) => total + byte, 0);
  head.write(`${sum.toString(8).padStart(6, '0')}\0`, FIELD.checksum);
  return Buffer.concat([head, bytes, Buffer.alloc(-bytes.length & (BLOCK_BYTES - 1))]);
}

/** The contents of all entries, in pieces as they arrive. Rejects if the bytes are no compressed tar file. */
export async function* archivePieces(compressed: AsyncIterable<Uint8Array>): AsyncGenerator<ArchivePiece> {
  let rest: Buffer = Buffer.alloc(0);
  let entry = { name: '', owner: '' };
  let [left, padding] = [0, 0];
  // The loop gets the errors.
  for await (const chunk of pipeline(compressed, createGunzip({ chunkSize: 256 * 1024 }), () => {})) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= (left > 0 ? 1 : padding + BLOCK_BYTES))
      if (left > 0) {
        const bytes = rest.subarray(0, left);
        [rest, left] = [rest.subarray(bytes.length), left - bytes.length];
        yield { ...entry, bytes };
      } else {
        const text = (at: number, length: number) =>
          rest.toString('latin1', padding + at, padding + at + length).split('\0')[0]!;
        entry = { name: text(FIELD.name, 100), owner: text(FIELD.owner, 32) };
        left = Number(`0o0${text(FIELD.size, 12).trim()}`);
        if (Number.isNaN(left)) throw new Error('it is no tar file');
        [rest, padding] = [rest.subarray(padding + BLOCK_BYTES), -left & (BLOCK_BYTES - 1)];
      }
  }
}

/** Unpacks the backup into a temporary file without a name. Rejects if the archive has none. */
export async function unpackBackup(archive: FileHandle): Promise<FileHandle> {
  const path = join(tmpdir(), `synod-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600);
  try {
    await rm(path);
    for await (const { owner, bytes } of archivePieces(
      archive.createReadStream({ start: 0, autoClose: false }),
    ))
      if (owner === BACKUP_OWNER) await file.appendFile(bytes);
    if ((await file.stat()).size === 0)
      throw new Error(
        'the archive has no backup of Synod. Restore it into a running cluster, with the program that saved it',
      );
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}
