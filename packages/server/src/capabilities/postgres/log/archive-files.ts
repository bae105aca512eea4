/**
 * The files in which a member keeps base copies and accepted WAL. PostgreSQL never touches them. A byte in them never
 * changes, so an entry can be applied twice, and a reader needs no lock. Writes run in the background: the journal has
 * the bytes until `sync`, and a busy disk must not stop the event loop.
 */
import { closeSync, constants, existsSync, openSync, readSync, writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import {
  ARCHIVE_QUEUED_BYTES_MAX,
  ARCHIVE_SYNC_BYTES,
  ARCHIVE_WRITE_BYTES,
  FEED_BYTES,
  PIECE_BYTES,
} from '@synod/coordination/postgres/limits.ts';
import type { DatabaseFacts } from '@synod/coordination/postgres/log/log-state.ts';
import {
  SEGMENT_BYTES,
  segmentName,
  startOfSegmentNamed,
  timelineAfter,
} from '@synod/coordination/postgres/log/positions.ts';
import { present } from '@synod/coordination/state/present.ts';
import { makeDirectory, syncPath } from '@synod/network/files/durable-files.ts';

export interface WalPlace {
  readonly founding: number;
  readonly timeline: number;
  readonly lsn: number;
}

/** Adjacent bytes of one file, from `offset` to `end`. */
interface QueuedWrite {
  readonly name: string;
  readonly offset: number;
  end: number;
  readonly chunks: Uint8Array[];
}

const FOR_WRITING = constants.O_WRONLY | constants.O_CREAT;

export class ArchiveFiles {
  readonly directory: string;
  private readonly failed: (error: Error) => void;
  /** Names of the files that were written since the last sync began. */
  private readonly unsynced = new Set<string>();
  /** Writes that have not finished. */
  private readonly queued = new Set<QueuedWrite>();
  private queuedBytes = 0;
  /** The last queued write, while it takes more bytes. */
  private filling: QueuedWrite | undefined;
  /** The other queued writes. They run in turn, and none runs after one has failed. */
  private writing: Promise<void> = Promise.resolve();

  /** @param failed is called at the first failed write. `written` and `sync` reject from then on. */
  constructor(directory: string, failed: (error: Error) => void = () => {}) {
    this.directory = directory;
    this.failed = failed;
    makeDirectory(directory);
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }

  /** The caller must not change the bytes afterwards. */
  write(name: string, offset: number, bytes: Uint8Array): void {
    this.unsynced.add(name);
    if (this.queuedBytes > ARCHIVE_QUEUED_BYTES_MAX) {
      withFile(this.pathOf(name), FOR_WRITING, (descriptor) => {
        for (let at = 0; at < bytes.length; )
          at += writeSync(descriptor, bytes, at, bytes.length - at, offset + at);
      });
      return;
    }
    if (this.filling?.name !== name || this.filling.end !== offset) {
      this.startWrite();
      this.filling = { name, offset, end: offset, chunks: [] };
      this.queued.add(this.filling);
    }
    this.filling.chunks.push(bytes);
    this.filling.end += bytes.length;
    this.queuedBytes += bytes.length;
    // While the disk is behind, fewer and larger writes let it catch up.
    const enoughBytes = this.queued.size > 1 ? ARCHIVE_SYNC_BYTES : ARCHIVE_WRITE_BYTES;
    if (this.filling.end - this.filling.offset >= enoughBytes) this.startWrite();
  }

  /** Includes queued writes. Bytes beyond the end of the file are zeros, like the padding of a segment. */
  read(name: string, offset: number, length: number): Buffer {
    const bytes = Buffer.alloc(length);
    const path = this.pathOf(name);
    const writes = [...this.queued].filter((write) => write.name === name);
    if (writes.length === 0 || existsSync(path))
      withFile(path, constants.O_RDONLY, (descriptor) => readSync(descriptor, bytes, 0, length, offset));
    for (const write of writes) {
      let at = write.offset - offset;
      for (const chunk of write.chunks) {
        if (at < length) bytes.set(chunk.subarray(Math.max(0, -at), length - at), Math.max(0, at));
        at += chunk.length;
      }
    }
    return bytes;
  }

  writeWal(place: WalPlace, bytes: Uint8Array): void {
    const offset = place.lsn % SEGMENT_BYTES;
    const room = SEGMENT_BYTES - offset;
    this.write(walFileName(place), offset, bytes.subarray(0, room));
    if (bytes.length > room) this.writeWal({ ...place, lsn: place.lsn + room }, bytes.subarray(room));
  }

  /** The next piece of WAL from `lsn`. It ends at `endLsn` at the latest, and lies in one segment and one timeline. */
  readWal(database: DatabaseFacts, lsn: number, endLsn: number): { place: WalPlace; bytes: Buffer } {
    const { place, length } = pieceOfWal(database, { lsn, endLsn }, PIECE_BYTES);
    return { place, bytes: this.read(walFileName(place), lsn % SEGMENT_BYTES, length) };
  }

  /** A whole segment as PostgreSQL keeps it, with zeros from `endLsn` on. */
  readSegment(database: DatabaseFacts, startLsn: number, endLsn: number): Buffer {
    const segment = Buffer.alloc(SEGMENT_BYTES);
    for (let lsn = startLsn; lsn < Math.min(endLsn, startLsn + SEGMENT_BYTES); )
      lsn += this.readWal(database, lsn, endLsn).bytes.copy(segment, lsn - startLsn);
    return segment;
  }

  /** As `readWal`, in larger pieces and without blocking. */
  async fetchWal(database: DatabaseFacts, lsn: number, endLsn: number): Promise<Uint8Array> {
    const { place, length } = pieceOfWal(database, { lsn, endLsn }, FEED_BYTES);
    const name = walFileName(place);
    const offset = lsn % SEGMENT_BYTES;
    const writes = [...this.queued].filter((write) => write.name === name && write.offset < offset + length);
    // A standby that keeps up needs no file.
    const whole = writes.find((write) => write.offset <= offset && offset + length <= write.end);
    if (whole !== undefined) {
      if (whole.chunks.length > 1) whole.chunks.push(Buffer.concat(whole.chunks.splice(0)));
      const chunk = present(whole.chunks[0], 'a queued write has bytes');
      return chunk.subarray(offset - whole.offset, offset - whole.offset + length);
    }
    if (writes.length > 0) await this.written();
    const bytes = Buffer.alloc(length);
    const file = await open(this.pathOf(name), 'r');
    await file.read(bytes, 0, length, offset).finally(() => file.close());
    return bytes;
  }

  /** Resolves when the files have everything that was written before the call. */
  written(): Promise<void> {
    this.startWrite();
    return this.writing;
  }

  /** Makes everything durable that was written before the call. */
  async sync(): Promise<void> {
    const names = [...this.unsynced];
    this.unsynced.clear();
    await this.written();
    for (const name of names) await syncPath(this.pathOf(name));
    await syncPath(this.directory);
  }

  /** The file is about to be removed. */
  forget(name: string): void {
    this.unsynced.delete(name);
  }

  private startWrite(): void {
    const write = this.filling;
    if (write === undefined) return;
    this.filling = undefined;
    this.writing = this.writing.then(async () => {
      try {
        await writeOut(this.pathOf(write.name), write);
      } catch (error) {
        this.failed(error as Error);
        throw error;
      }
      this.queued.delete(write);
      this.queuedBytes -= write.end - write.offset;
    });
    // `failed` has reported it.
    this.writing.catch(() => {});
  }
}

async function writeOut(path: string, { offset, end, chunks }: QueuedWrite): Promise<void> {
  const bytes = Buffer.concat(chunks);
  const file = await open(path, FOR_WRITING, 0o600);
  try {
    for (let at = 0; at < bytes.length; )
      at += (await file.write(bytes, at, bytes.length - at, offset + at)).bytesWritten;
    if (end - (end % ARCHIVE_SYNC_BYTES) > offset) await file.datasync();
  } finally {
    await file.close();
  }
}

function withFile(path: string, flags: number, use: (descriptor: number) => void): void {
  const descriptor = openSync(path, flags, 0o600);
  try {
    use(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

export function timelineAt({ timelines }: Pick<DatabaseFacts, 'timelines'>, lsn: number): number {
  return present(
    timelines.findLast(({ startLsn }) => startLsn <= lsn),
    'a position in the archive has a timeline',
  ).id;
}

function pieceOfWal(
  { founding, timelines }: DatabaseFacts,
  { lsn, endLsn }: { lsn: number; endLsn: number },
  pieceBytes: number,
): { place: WalPlace; length: number } {
  const timeline = timelineAt({ timelines }, lsn);
  const timelineEnd = timelineAfter(timelines, timeline)?.startLsn ?? endLsn;
  const pieceEnd = lsn - (lsn % pieceBytes) + pieceBytes;
  return { place: { founding, timeline, lsn }, length: Math.min(endLsn, timelineEnd, pieceEnd) - lsn };
}

function walFileName({ founding, timeline, lsn }: WalPlace): string {
  return `${founding}-${segmentName(timeline, lsn)}.wal`;
}

/** Undefined for other files. */
export function placeOfWalFile(name: string): Omit<WalPlace, 'timeline'> | undefined {
  const [, founding, segment] = /^(\d+)-(\w{24})\.wal$/.exec(name) ?? [];
  return segment === undefined
    ? undefined
    : { founding: Number(founding), lsn: startOfSegmentNamed(segment) };
}
