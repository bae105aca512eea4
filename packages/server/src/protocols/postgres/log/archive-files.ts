/**
 * The files in which a member keeps base copies and accepted WAL. PostgreSQL never touches them. A byte in them never
 * changes, so an entry can be applied twice, and a reader needs no lock.
 */
import { closeSync, constants, mkdirSync, openSync, readSync, writeSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { PIECE_BYTES } from '../settings/limits.ts';
import type { DatabaseFacts } from './log-state.ts';
import { SEGMENT_BYTES, segmentName, segmentStart, startOfSegmentNamed, timelineAfter } from './positions.ts';

export interface WalPlace {
  readonly founding: number;
  readonly timeline: number;
  readonly lsn: number;
}

export class ArchiveFiles {
  readonly directory: string;
  /** Names of the files that were written since the last sync began. */
  private readonly unsynced = new Set<string>();
  /** The file of the last write. */
  private current: { readonly name: string; readonly descriptor: number } | undefined;

  constructor(directory: string) {
    this.directory = directory;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }

  write(name: string, offset: number, bytes: Uint8Array): void {
    if (this.current?.name !== name) {
      this.close();
      this.current = {
        name,
        descriptor: openSync(this.pathOf(name), constants.O_WRONLY | constants.O_CREAT, 0o600),
      };
    }
    this.unsynced.add(name);
    for (let at = 0; at < bytes.length; )
      at += writeSync(this.current.descriptor, bytes, at, bytes.length - at, offset + at);
  }

  /** Bytes beyond the end of the file are zeros, like the padding of a segment. */
  read(name: string, offset: number, length: number): Buffer {
    const descriptor = openSync(this.pathOf(name), 'r');
    try {
      const bytes = Buffer.alloc(length);
      readSync(descriptor, bytes, 0, length, offset);
      return bytes;
    } finally {
      closeSync(descriptor);
    }
  }

  writeWal(place: WalPlace, bytes: Uint8Array): void {
    const offset = place.lsn % SEGMENT_BYTES;
    const room = SEGMENT_BYTES - offset;
    this.write(walFileName(place), offset, bytes.subarray(0, room));
    if (bytes.length > room) this.writeWal({ ...place, lsn: place.lsn + room }, bytes.subarray(room));
  }

  /** The next piece of WAL from `lsn`. It ends at `endLsn` at the latest, and lies in one segment and one timeline. */
  readWal(
    { founding, timelines }: DatabaseFacts,
    lsn: number,
    endLsn: number,
  ): { place: WalPlace; bytes: Buffer } {
    const timeline = timelines.findLast(({ startLsn }) => startLsn <= lsn)!.id;
    const timelineEnd = timelineAfter(timelines, timeline)?.startLsn ?? endLsn;
    const pieceEnd = lsn - (lsn % PIECE_BYTES) + PIECE_BYTES;
    const place = { founding, timeline, lsn };
    const length = Math.min(endLsn, timelineEnd, pieceEnd) - lsn;
    return { place, bytes: this.read(walFileName(place), lsn - segmentStart(lsn), length) };
  }

  /** Makes everything durable that was written before the call. */
  async sync(): Promise<void> {
    const names = [...this.unsynced];
    this.unsynced.clear();
    for (const name of names) await syncPath(this.pathOf(name));
    await syncPath(this.directory);
  }

  /** The file is about to be removed. */
  forget(name: string): void {
    this.unsynced.delete(name);
    if (this.current?.name === name) this.close();
  }

  close(): void {
    if (this.current !== undefined) closeSync(this.current.descriptor);
    this.current = undefined;
  }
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

/** Syncs a file, or the names in a directory. */
export async function syncPath(path: string): Promise<void> {
  const file = await open(path, 'r');
  await file.sync().finally(() => file.close());
}

/** The file appears whole and durable, or stays as it was. */
export async function replaceFile(path: string, text: string): Promise<void> {
  const file = await open(`${path}.new`, 'w', 0o600);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(`${path}.new`, path);
  await syncPath(dirname(path));
}
