/**
 * The segment files of a journal: the one being written, older ones that are still needed, and the next one, which is
 * prepared in the background so that a rotation need not wait for zeros to be written.
 */
import { lengthOfAll } from '../bytes/writer.ts';
import type { Disk, DiskCallback, DiskError } from '../core/ports.ts';
import type { GroupNumber } from '../vocabulary/numbers.ts';
import { FIRST_SEGMENT_BYTES_MAX, SEGMENT_GROWTH_MAX, SPARSE_FRAME_BYTES_MIN } from './limits.ts';
import type { RecoveredSegment } from './recovery.ts';
import { preparedSegmentPath, segmentPath } from './segment-name.ts';

const AVERAGED_FRAMES = 64;

interface Segment {
  readonly path: string;
  readonly sizeBytes: number;
  /** The highest entry index in the segment, or 0. Rises while the segment is written. */
  highestIndex: number;
}

/** State of the file for the next segment. */
type Prepared =
  | { readonly kind: 'none' }
  | { readonly kind: 'making' }
  | { readonly kind: 'ready'; readonly sizeBytes: number };

export class SegmentFiles {
  private readonly disk: Disk;
  private readonly group: GroupNumber;
  private readonly preparedPath: string;
  private readonly segmentBytes: () => number;
  private readonly failed: (error: DiskError) => void;
  /** Oldest first. The last one is being written. */
  private readonly segments: Segment[];
  /** Offset of the next frame in the last segment. */
  private endOffset: number;
  private usualFrameBytes = 0;
  private prepared: Prepared = { kind: 'none' };
  /** Called when `prepared` is ready. */
  private whenPrepared: (() => void) | undefined;
  /** Segments without entries above this index may be removed. Monotonic. */
  private trimmedIndex = 0;
  /** Called when only the last segment is left. */
  private whenAlone: (() => void) | undefined;
  private removing = false;
  private closed = false;
  private whenIdle: (() => void) | undefined;

  constructor(options: {
    readonly disk: Disk;
    readonly group: GroupNumber;
    readonly segmentBytes: () => number;
    readonly segments: readonly RecoveredSegment[];
    readonly endOffset: number;
    readonly failed: (error: DiskError) => void;
  }) {
    this.disk = options.disk;
    this.group = options.group;
    this.preparedPath = preparedSegmentPath(options.group);
    this.segmentBytes = options.segmentBytes;
    this.failed = options.failed;
    this.segments = options.segments.map((segment) => ({ ...segment }));
    this.endOffset = options.endOffset;
  }

  get count(): number {
    return this.segments.length;
  }

  /** Bytes of all segments on disk, including the unused part of the last. */
  get sizeBytes(): number {
    return this.segments.reduce((sum, segment) => sum + segment.sizeBytes, 0);
  }

  /** The most free disk that the last segment and the next one may need. The last one may be sparse. */
  get growthBytes(): number {
    const lastBytes = this.segments.at(-1)?.sizeBytes ?? 0;
    return lastBytes + Math.min(this.segmentBytes(), SEGMENT_GROWTH_MAX * lastBytes);
  }

  hasRoom(bytes: number): boolean {
    const last = this.segments.at(-1);
    return last !== undefined && this.endOffset + bytes <= last.sizeBytes;
  }

  /** Appends durably to the last segment. The caller has checked that there is room. */
  write(pieces: readonly Uint8Array[], highestIndex: number, done: () => void): void {
    const last = this.segments.at(-1)!;
    this.disk.writeDurably(last.path, this.endOffset, pieces, (error) => {
      if (error !== undefined) return this.failed(error);
      const bytes = lengthOfAll(pieces);
      this.endOffset += bytes;
      this.usualFrameBytes += (bytes - this.usualFrameBytes) / AVERAGED_FRAMES;
      last.highestIndex = Math.max(last.highestIndex, highestIndex);
      if (this.endOffset > last.sizeBytes / 2) this.prepare();
      done();
    });
  }

  /**
   * Begins a segment with room for its preamble and `roomBytes` more. The file gets its name after the preamble is
   * durable. So a named segment without a valid preamble is damaged, never unfinished.
   */
  begin(firstSequence: number, preamble: Uint8Array, roomBytes: number, done: () => void): void {
    // The size for a new segment may have changed since one was prepared.
    const usualBytes = this.prepared.kind === 'none' ? this.nextSegmentBytes() : 0;
    const sizeBytes = Math.max(usualBytes, preamble.length + roomBytes);
    this.withPrepared(sizeBytes, (preparedBytes) => {
      this.disk.writeDurably(this.preparedPath, 0, [preamble], (writeError) => {
        if (writeError !== undefined) return this.failed(writeError);
        const path = segmentPath(firstSequence, this.group);
        this.disk.rename(this.preparedPath, path, (renameError) => {
          if (renameError !== undefined) return this.failed(renameError);
          this.prepared = { kind: 'none' };
          this.segments.push({ path, sizeBytes: preparedBytes, highestIndex: 0 });
          this.endOffset = preamble.length;
          this.removeTrimmed();
          done();
        });
      });
    });
  }

  /** Removes all segments except the last that have no entries above `index`. */
  trim(index: number): void {
    this.trimmedIndex = Math.max(this.trimmedIndex, index);
    this.removeTrimmed();
  }

  removeAllButLast(done: () => void): void {
    this.whenAlone = done;
    this.trim(Number.POSITIVE_INFINITY);
  }

  /** Starts no more background work. Calls back when the current work is finished. */
  close(done: () => void): void {
    this.closed = true;
    this.whenIdle = done;
    this.noticeIdle();
  }

  /** Segments start small, because each is first filled with zeros. They grow only while the log needs more than one. */
  private nextSegmentBytes(): number {
    const lastBytes = this.segments.at(-1)?.sizeBytes ?? 0;
    const growth = this.segments.length > 1 ? SEGMENT_GROWTH_MAX : 1;
    return Math.min(this.segmentBytes(), Math.max(FIRST_SEGMENT_BYTES_MAX, growth * lastBytes));
  }

  private withPrepared(sizeBytes: number, ready: (preparedBytes: number) => void): void {
    const prepared = this.prepared;
    switch (prepared.kind) {
      case 'ready':
        if (prepared.sizeBytes >= sizeBytes) {
          ready(prepared.sizeBytes);
          return;
        }
        // The prepared segment is too small for this frame, so prepare a larger one.
        this.disk.remove(this.preparedPath, (error) => {
          if (error !== undefined) return this.failed(error);
          this.prepared = { kind: 'none' };
          this.withPrepared(sizeBytes, ready);
        });
        return;
      case 'making':
        this.whenPrepared = () => this.withPrepared(sizeBytes, ready);
        return;
      case 'none':
        this.whenPrepared = () => this.withPrepared(sizeBytes, ready);
        this.make(sizeBytes);
        return;
    }
  }

  private prepare(): void {
    if (this.prepared.kind === 'none' && !this.closed) this.make(this.nextSegmentBytes());
  }

  private make(sizeBytes: number): void {
    this.prepared = { kind: 'making' };
    const made: DiskCallback = (error) => {
      if (error !== undefined) return this.failed(error);
      this.prepared = { kind: 'ready', sizeBytes };
      const waiting = this.whenPrepared;
      this.whenPrepared = undefined;
      waiting?.();
      this.noticeIdle();
    };
    // A burst of writes may use up the last segment before the zeros of this one are written.
    const isAwaited = this.whenPrepared === undefined ? () => this.whenPrepared !== undefined : undefined;
    this.disk.create(
      this.preparedPath,
      sizeBytes,
      made,
      this.usualFrameBytes >= SPARSE_FRAME_BYTES_MIN,
      isAwaited,
    );
  }

  /** Removes segments one at a time, oldest first, so that a crash leaves no gap. */
  private removeTrimmed(): void {
    const oldest = this.segments[0];
    if (this.segments.length === 1) this.whenAlone?.();
    if (this.removing || this.closed || this.segments.length < 2) return;
    if (oldest === undefined || oldest.highestIndex > this.trimmedIndex) return;
    this.removing = true;
    this.disk.remove(oldest.path, (error) => {
      this.removing = false;
      if (error !== undefined) return this.failed(error);
      this.segments.shift();
      this.removeTrimmed();
      this.noticeIdle();
    });
  }

  private noticeIdle(): void {
    if (!this.closed || this.removing || this.prepared.kind === 'making') return;
    const done = this.whenIdle;
    this.whenIdle = undefined;
    done?.();
  }
}
