/**
 * The file in which the keyspace saves its index. It names the rows from which it was made by their part of the store's checksum
 * (store-sum.ts). So it counts only for exactly those rows, whatever a crash, a restore, another release or an operator has done to
 * the directory. Nothing relies on the file, so an error of the disk only gives it up.
 *
 *     { length u32 · CRC-32 u32 of all pieces so far · piece } … · END u32 · the last CRC-32 again
 *
 * The first piece is the name: the rows' checksum u32 · that of their last row u32 · their number f64 · the key below which they lie.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { MalformedBytes } from '@synod/consensus';
import { type BackendReader, type Row, TABLE } from '@synod/coordination';
import type { CacheContent, RowCache } from '@synod/coordination/backend/backend.ts';
import { eachRow, type LoadSteps } from '@synod/coordination/state/load-steps.ts';
import { crc32 } from '@synod/runtime/checksums/fast-crc.ts';
import { SPARE_TIME } from '@synod/runtime/time/spare-time.ts';
import { MIB } from '@synod/runtime/volume/limits.ts';
import { floorOf, spaceNow } from '@synod/runtime/volume/volume-space.ts';
import { type LmdbEnvironment, prefixed } from './lmdb-environment.ts';
import { bytesAt } from './store-pages.ts';
import { rowSum, SUM_TABLE } from './store-sum.ts';

export const CACHE_FILE = 'state.index';
const PAUSE = new Uint8Array(0);
const FRAME_BYTES = 8;
const END = 0xffff_ffff;
const NAME = { sum: 0, lastRow: 4, rowCount: 8, end: 16 } as const;
/** One sync of a large file would delay the journal's syncs. */
const BYTES_A_SYNC = 2 * MIB;
/** To check the name, all other rows are read. If they are more than this share of the named ones, the file saves too little. */
const OTHER_ROWS_SHARE = 1 / 2;

export interface CacheFileOptions {
  readonly directory: string;
  /** `--min-free-bytes`. */
  readonly floorBytes?: number | undefined;
}

export class CacheFile implements RowCache {
  private readonly options: CacheFileOptions;
  private readonly path: string;
  private readonly partPath: string;
  private readonly environment: () => LmdbEnvironment;
  /** Saves and removals take turns. */
  private work: Promise<unknown>;
  private closed = false;

  constructor(options: CacheFileOptions, environment: () => LmdbEnvironment) {
    this.options = options;
    this.path = join(options.directory, CACHE_FILE);
    this.partPath = `${this.path}.part`;
    this.environment = environment;
    this.work = remove(this.partPath);
  }

  *read(): Generator<Uint8Array> {
    let isNamed = false;
    for (const piece of piecesOf(this.path)) {
      if (isNamed) yield piece;
      else if (!(yield* this.hasName(piece))) return;
      isNamed = true;
    }
  }

  save(content: CacheContent, done: (isSaved: boolean) => void): void {
    const saving = this.work.then(() => this.write(content));
    this.work = saving.then((isSaved) => process.nextTick(done, isSaved));
  }

  discard(): void {
    this.work = this.work.then(() => remove(this.path));
  }

  async close(): Promise<void> {
    this.closed = true;
    await this.work;
  }

  private *hasName(name: Buffer): Generator<Uint8Array, boolean> {
    if (name.length < NAME.end) return false;
    const named = { end: name.subarray(NAME.end), rowCount: name.readDoubleLE(NAME.rowCount) };
    const steps = nameOf(this.environment(), named);
    try {
      for (let step = steps.next(); ; step = steps.next()) {
        if (step.done === true) return step.value?.equals(name) === true;
        yield PAUSE;
      }
    } finally {
      steps.return(undefined);
    }
  }

  private async write(content: CacheContent): Promise<boolean> {
    const goesOn = async (): Promise<boolean> => {
      await new Promise<void>((resolve) => SPARE_TIME.last(resolve));
      return !this.closed && content.isWanted();
    };
    const name = await this.name(content, goesOn);
    if (name === undefined) return false;
    let file: FileHandle | undefined;
    try {
      file = await open(this.partPath, 'w', 0o600);
      let sum = 0;
      let unsyncedBytes = BYTES_A_SYNC;
      for (let piece: Uint8Array | undefined = name; piece !== undefined; piece = content.next()) {
        sum = piece.length === 0 ? sum : crc32(piece, sum);
        await file.writev([frame(piece.length, sum), piece]);
        unsyncedBytes += piece.length;
        if (unsyncedBytes >= BYTES_A_SYNC) {
          if (!this.hasRoom()) return false;
          await file.datasync();
          unsyncedBytes = 0;
        }
        if (!(await goesOn())) return false;
      }
      await file.writev([frame(END, sum)]);
      await rename(this.partPath, this.path);
      return true;
    } catch (error) {
      if (isSystemError(error)) return false;
      throw error;
    } finally {
      // The file is open here only if the save is given up.
      await file?.close().catch(() => {});
      await remove(this.partPath);
    }
  }

  private async name(content: CacheContent, goesOn: () => Promise<boolean>): Promise<Buffer | undefined> {
    if (!(await goesOn())) return undefined;
    const rows = this.environment().beginRead();
    const steps = nameOf(rows, content);
    try {
      do {
        const step = steps.next();
        if (step.done === true) return step.value;
      } while (await goesOn());
      return undefined;
    } finally {
      steps.return(undefined);
      rows.close();
    }
  }

  /** The file must not bring a disk to its floor, where writes stop. */
  private hasRoom(): boolean {
    const space = spaceNow(this.options.directory);
    return space.freeBytes > floorOf(space, this.options.floorBytes) + floorOf(space, undefined);
  }
}

/** Undefined: the store has no checksum, or too many other rows. */
function* nameOf(
  rows: BackendReader,
  { end, rowCount }: Pick<CacheContent, 'end' | 'rowCount'>,
): LoadSteps<Buffer | undefined> {
  const [total] = rows.scan(SUM_TABLE, { to: Uint8Array.of(0xff) });
  const [last] = rows.scan(TABLE.revisions, { to: end, reverse: true, limit: 1 });
  if (total === undefined || last === undefined) return undefined;
  const sumOf = (table: number, { key, value }: Row): number => rowSum(prefixed(table, key), value);
  let sum = Buffer.from(total.value).readUInt32LE();
  let count = 0;
  for (let table = 0; table < SUM_TABLE; table++) {
    const subtract = (row: Row): void => {
      sum = (sum - sumOf(table, row)) >>> 0;
      count++;
    };
    for (const _ of eachRow(rows, table, subtract, table === TABLE.revisions ? { from: end } : {})) {
      if (count > OTHER_ROWS_SHARE * rowCount) return undefined;
      yield;
    }
  }
  const name = Buffer.concat([Buffer.alloc(NAME.end), end]);
  name.writeUInt32LE(sum, NAME.sum);
  name.writeUInt32LE(sumOf(TABLE.revisions, last), NAME.lastRow);
  name.writeDoubleLE(rowCount, NAME.rowCount);
  return name;
}

function frame(length: number, sum: number): Buffer {
  const bytes = Buffer.alloc(FRAME_BYTES);
  bytes.writeUInt32LE(length);
  bytes.writeUInt32LE(sum, 4);
  return bytes;
}

/** @throws MalformedBytes if the file is missing, damaged or cannot be read */
function* piecesOf(path: string): Generator<Buffer> {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, 'r');
    const { size } = fstatSync(descriptor);
    for (let offset = 0, sum = 0; offset + FRAME_BYTES <= size; ) {
      const head = bytesAt(descriptor, offset, FRAME_BYTES);
      const length = head.readUInt32LE();
      if (length === END && head.readUInt32LE(4) === sum && offset + FRAME_BYTES === size) return;
      if (length > size - offset) break;
      const piece = bytesAt(descriptor, offset + FRAME_BYTES, length);
      sum = length === 0 ? sum : crc32(piece, sum);
      if (sum !== head.readUInt32LE(4)) break;
      yield piece;
      offset += FRAME_BYTES + length;
    }
  } catch (error) {
    if (!isSystemError(error)) throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
  throw new MalformedBytes(`${path} is not whole`);
}

function isSystemError(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error;
}

/** The file is only a cache, so it may stay. */
function remove(path: string): Promise<void> {
  return rm(path, { force: true }).catch(() => {});
}
