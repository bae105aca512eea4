/**
 * Snapshot files: their names, how one is made from an image, and how every file, made here or received, is completed:
 * synced, read back, verified and renamed. A restart trusts only files that got their final name in this way.
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import { lengthOfAll } from '../bytes/writer.ts';
import type { SnapshotMeta } from '../core/effects.ts';
import type { Clock, Disk, DiskCallback, DiskError, PartialImages, StateImage } from '../core/ports.ts';
import { DiskFailure } from '../journal/journal-error.ts';
import { groupPrefix } from '../journal/segment-name.ts';
import { SnapshotFileEncoder, SnapshotFileReader } from '../journal/snapshot-file.ts';
import { AssertionFailure } from '../vocabulary/assert.ts';
import { type GroupNumber, type LogIndex, logIndex } from '../vocabulary/numbers.ts';
import type { DiskRoom } from './disk-room.ts';
import {
  BUSY_SNAPSHOT_BYTES_PER_SYNC,
  SNAPSHOT_BYTES_PER_SYNC,
  SNAPSHOT_BYTES_PER_TURN,
  SNAPSHOT_WRITING_BYTES_MAX,
} from './limits.ts';

export type SealResult =
  | {
      readonly kind: 'sealed';
      readonly meta: SnapshotMeta;
      readonly path: string;
      /** Duration of the sync. */
      readonly syncMs: number;
    }
  /** The file is not a complete snapshot file. */
  | { readonly kind: 'malformed'; readonly detail: string }
  | { readonly kind: 'disk'; readonly error: DiskError };

export type SealFailure = Exclude<SealResult, { kind: 'sealed' }>;

/** Why a snapshot for another member was given up. */
export type SnapshotFailure = SealFailure | { readonly kind: 'image'; readonly detail: string };

export type ProductionResult = SealResult | SnapshotFailure;

interface SealPorts {
  readonly disk: Disk;
  readonly group: GroupNumber;
  readonly clock: Pick<Clock, 'defer'>;
}

/** Completes a file: syncs it, verifies it, and gives it its final name. */
export function sealSnapshotFile(
  ports: SealPorts & {
    readonly clock: Pick<Clock, 'nowMs'>;
    readonly fits?: PartialImages['fits'];
    readonly renaming?: () => void;
  },
  partPath: string,
  done: (result: SealResult) => void,
): void {
  const { disk, clock, group } = ports;
  const startedMs = clock.nowMs();
  disk.sync(partPath, (syncError) => {
    const syncMs = clock.nowMs() - startedMs;
    if (syncError !== undefined) return done({ kind: 'disk', error: syncError });
    let pieces = 0;
    readWholeFile(ports, partPath, {
      piece: (bytes) => {
        if (pieces++ === 0 && ports.fits?.(bytes) === false)
          throw new MalformedBytes('the image leaves out what this member lacks');
      },
      end: (meta) => {
        const path = snapshotPath(meta.index, group);
        ports.renaming?.();
        disk.rename(partPath, path, (error) => {
          done(error === undefined ? { kind: 'sealed', meta, path, syncMs } : { kind: 'disk', error });
        });
      },
      failed: done,
    });
  });
}

export function deferBulk(clock: Clock, step: () => void): void {
  if (clock.deferBulk === undefined) clock.defer(step);
  else clock.deferBulk(step);
}

export function beginSync(disk: Disk, path: string, done: DiskCallback): void {
  if (disk.beginSync === undefined) disk.sync(path, done);
  else disk.beginSync(path, done);
}

export interface FileVisitor {
  piece(bytes: Uint8Array): void;
  end(meta: SnapshotMeta): void;
  failed(result: SealFailure): void;
}

/** Reads a snapshot file to its end, a limited amount per turn. `piece` may throw MalformedBytes too. */
export function readWholeFile(ports: SealPorts, path: string, visitor: FileVisitor): void {
  let reader: SnapshotFileReader | undefined;
  const turn = (): void => {
    let end: SnapshotMeta | undefined;
    try {
      reader ??= new SnapshotFileReader(ports.disk, path, ports.group);
      end = readSome(reader, visitor);
    } catch (error) {
      visitor.failed(toFailure(error));
      return;
    }
    if (end === undefined) ports.clock.defer(turn);
    else visitor.end(end);
  };
  turn();
}

/** For a reader that sets its own pace. @throws MalformedBytes or DiskFailure */
export function* piecesOfFile({ disk, group }: SealPorts, path: string): Generator<Uint8Array> {
  const reader = new SnapshotFileReader(disk, path, group);
  for (let piece = reader.next(); piece !== undefined; piece = reader.next()) yield piece;
}

/** Reads one turn's amount. Returns the meta at the end of the file, otherwise undefined. */
function readSome(reader: SnapshotFileReader, visitor: FileVisitor): SnapshotMeta | undefined {
  for (let bytes = 0; bytes < SNAPSHOT_BYTES_PER_TURN; ) {
    const piece = reader.next();
    if (piece === undefined) return reader.meta;
    bytes += piece.length;
    visitor.piece(piece);
  }
  return undefined;
}

export function toFailure(error: unknown): SealFailure {
  if (error instanceof MalformedBytes) return { kind: 'malformed', detail: error.message };
  if (error instanceof DiskFailure) return { kind: 'disk', error: error.diskError };
  throw error;
}

/** For what an image has thrown. */
export function imageFailure(error: unknown): SnapshotFailure {
  if (error instanceof AssertionFailure) throw error;
  return { kind: 'image', detail: error instanceof Error ? error.message : String(error) };
}

export const SNAPSHOT_DIRECTORY = 'snapshot';

/** Prefix of the group, index, and for an unfinished file its writer. */
const FILE_NAME = /^((?:[0-9a-f]{4}-)?)([0-9a-f]{16})\.snap(\.\w+\.part)?$/;

export function snapshotPath(index: LogIndex, group: GroupNumber): string {
  return `${SNAPSHOT_DIRECTORY}/${groupPrefix(group)}${index.toString(16).padStart(16, '0')}.snap`;
}

/** The path of a file until it is verified. `writer` distinguishes files made here from received ones. */
export function snapshotPartPath(index: LogIndex, group: GroupNumber, writer: 'own' | 'received'): string {
  return `${snapshotPath(index, group)}.${writer}.part`;
}

/** The index of a verified file of this group. Undefined for any other name. */
export function snapshotNameIndex(name: string, group: GroupNumber): LogIndex | undefined {
  const [, prefix, index, part] = FILE_NAME.exec(name) ?? [];
  if (index === undefined || prefix !== groupPrefix(group) || part !== undefined) return undefined;
  return logIndex(Number.parseInt(index, 16));
}

/** Whether this is an unfinished file of this group. */
export function isPartName(name: string, group: GroupNumber): boolean {
  const [, prefix, , part] = FILE_NAME.exec(name) ?? [];
  return part !== undefined && prefix === groupPrefix(group);
}

export interface SnapshotWritten {
  readonly bytes: number;
  /** Time spent on reading and encoding the image. */
  readonly encodingMs: number;
}

/** Writes an image of the state to a file, in spare time, while the state goes on changing. After a failure it removes the file. */
export class SnapshotProduction {
  /** Of the unfinished file. */
  readonly path: string;
  /** What may be read there. 0 from its rename on. */
  readableBytes = 0;
  ended = false;
  onGrowth: ((isWhole: boolean) => void) | undefined;
  private readonly ports: SealPorts & { readonly clock: Clock };
  private readonly disk: Disk;
  private readonly clock: Clock;
  private readonly room: DiskRoom;
  private readonly image: StateImage;
  private readonly done: (result: ProductionResult, written: SnapshotWritten) => void;
  private readonly encoder: SnapshotFileEncoder;
  /** Bytes passed to the disk and not written yet. */
  private writingBytes = 0;
  /** Syncs passed to the disk that later writes still wait for. */
  private waitingSyncs = 0;
  /** Bytes passed to the disk since the last sync. */
  private unsyncedBytes = 0;
  /** Whether the whole image and the footer were passed to the disk. */
  private encoded = false;
  private scheduled = false;
  private encodingMs = 0;

  /** Takes ownership of `image` and closes it. */
  constructor(
    ports: SealPorts & { readonly clock: Clock; readonly room: DiskRoom },
    image: StateImage,
    meta: SnapshotMeta,
    done: (result: ProductionResult, written: SnapshotWritten) => void,
  ) {
    const { disk, group, clock } = ports;
    this.ports = {
      disk,
      group,
      clock: { nowMs: () => clock.nowMs(), defer: (step) => deferBulk(clock, () => this.ended || step()) },
    };
    this.disk = disk;
    this.encoder = new SnapshotFileEncoder(group);
    this.clock = clock;
    this.room = ports.room;
    this.image = image;
    this.done = done;
    this.path = snapshotPartPath(meta.index, ports.group, 'own');
    this.disk.remove(this.path, (removeError) => {
      if (this.ended) return;
      if (removeError !== undefined) return this.end({ kind: 'disk', error: removeError });
      this.disk.create(this.path, 0, (createError) => {
        if (createError !== undefined) return this.end({ kind: 'disk', error: createError });
        this.write([this.encoder.header(meta)]);
        this.turn();
      });
    });
  }

  /** Gives up if the file, with `moreBytes`, takes room that the member needs. */
  keepRoom(moreBytes = 0): void {
    const error = this.room.refusal(this.path, this.encoder.offset, this.writingBytes + moreBytes);
    if (error !== undefined) this.end({ kind: 'disk', error });
  }

  private turn(): void {
    this.scheduled = false;
    if (this.ended || this.encoded) return;
    const startedMs = this.clock.nowMs();
    this.encodeSome();
    this.encodingMs += this.clock.nowMs() - startedMs;
    this.continueLater();
  }

  private encodeSome(): void {
    const stopAt = this.encoder.offset + SNAPSHOT_BYTES_PER_TURN;
    const parts: Uint8Array[] = [];
    while (this.encoder.offset < stopAt && !this.encoded && !this.awaitsPiece()) {
      let piece: Uint8Array | undefined;
      try {
        piece = this.image.next();
      } catch (error) {
        this.end(imageFailure(error));
        return;
      }
      if (piece === undefined) {
        this.encoded = true;
        this.image.close();
        parts.push(this.encoder.footer());
      } else if (piece.length > 0) parts.push(this.encoder.piece(piece));
    }
    if (parts.length > 0) this.write(parts);
  }

  private awaitsPiece(): boolean {
    return this.image.waits?.(() => this.continueLater()) === true;
  }

  private continueLater(): void {
    if (this.ended || this.scheduled || this.encoded || this.writingBytes >= SNAPSHOT_WRITING_BYTES_MAX)
      return;
    if (this.awaitsPiece()) return;
    this.scheduled = true;
    deferBulk(this.clock, () => this.turn());
  }

  private write(parts: readonly Uint8Array[]): void {
    const bytes = lengthOfAll(parts);
    this.keepRoom(bytes);
    if (this.ended) return;
    this.writingBytes += bytes;
    this.unsyncedBytes += bytes;
    this.disk.write(this.path, this.encoder.offset - bytes, parts, (error) => {
      this.writingBytes -= bytes;
      if (this.ended) return;
      if (error !== undefined) return this.end({ kind: 'disk', error });
      this.readableBytes += bytes;
      this.onGrowth?.(this.encoded && this.writingBytes === 0);
      if (!this.encoded) this.continueLater();
      else if (this.writingBytes === 0) this.seal();
    });
    // Small syncs that queue up would tie the file's pace to the disk's latency.
    const isSmall = this.clock.isQuiet?.() === false && this.waitingSyncs === 0;
    if (this.unsyncedBytes < (isSmall ? BUSY_SNAPSHOT_BYTES_PER_SYNC : SNAPSHOT_BYTES_PER_SYNC)) return;
    this.unsyncedBytes = 0;
    this.waitingSyncs++;
    beginSync(this.disk, this.path, (error) => {
      this.waitingSyncs--;
      if (error !== undefined) this.end({ kind: 'disk', error });
    });
  }

  private seal(): void {
    const renaming = (): void => {
      this.readableBytes = 0;
    };
    sealSnapshotFile({ ...this.ports, renaming }, this.path, (result) => this.end(result));
  }

  /** Reports nothing. The next start removes the unfinished file. */
  stop(): void {
    if (!this.ended && !this.encoded) this.image.close();
    this.ended = true;
    this.readableBytes = 0;
  }

  end(result: ProductionResult): void {
    if (this.ended) return;
    this.stop();
    const report = () => this.done(result, { bytes: this.encoder.offset, encodingMs: this.encodingMs });
    if (result.kind === 'sealed') report();
    // If the removal fails too, the next start removes the file.
    else this.disk.remove(this.path, report);
  }
}
