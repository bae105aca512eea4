/** One member's disk: the memory disk, with operations that take time and with damage to the journal. */

import { type DiskCallback, type DiskOperation, MemoryDisk } from '@synod/consensus';
import { MemoryFile } from '@synod/consensus/journal/memory-file.ts';
import { PREPARED_SEGMENT_PATH } from '@synod/consensus/journal/segment-name.ts';
import type { SeededRandom } from '../random/seeded-random.ts';

export interface SimulatedDiskPorts {
  readonly nowMs: () => number;
  /** Runs the job after a delay, unless the member's present life has ended by then. */
  readonly later: (delayMs: number, job: () => void) => void;
  readonly random: SeededRandom;
}

/** How long one operation takes, in milliseconds. */
const WRITE_MIN_MS = 0.02;
const WRITE_MAX_MS = 0.1;
const SYNC_MIN_MS = 0.1;
const SYNC_MAX_MS = 2;

/** The speed at which a healthy disk syncs what was written. */
export const DISK_BYTES_PER_SECOND = 500_000_000;

/** Where one durable write of the journal lies. */
interface WrittenFrame {
  readonly path: string;
  readonly offset: number;
  readonly length: number;
}

const FRAMES_REMEMBERED = 64;

export class SimulatedDisk extends MemoryDisk {
  private readonly ports: SimulatedDiskPorts;
  /** When the last operation asked for so far ends. */
  busyUntilMs = 0;
  /** Multiplies how long everything but a plain write takes. */
  slowness = 1;
  bytesPerSecond = DISK_BYTES_PER_SECOND;
  /** All bytes written so far. */
  writtenBytes = 0;
  /** The next sync takes the time for these. */
  private unsyncedBytes = 0;
  /** Oldest first. */
  private frames: WrittenFrame[] = [];

  constructor(ports: SimulatedDiskPorts) {
    super();
    this.ports = ports;
  }

  /** The power is cut; each unsynced sector survives with this probability. */
  cutPower(survival: number): void {
    this.crash(() => this.ports.random.chance(survival));
    this.startAgain();
  }

  /** The process ends, the power stays on. */
  endProcess(): void {
    this.kill();
    this.startAgain();
  }

  private startAgain(): void {
    this.busyUntilMs = 0;
    this.unsyncedBytes = 0;
    this.failOn('sync', undefined);
  }

  /** No new operation ends for so long. */
  hang(forMs: number): void {
    this.busyUntilMs = Math.max(this.busyUntilMs, this.ports.nowMs() + forMs);
  }

  /** @returns a function that puts the present files back */
  copy(): () => void {
    const copies = [...this.files].map(([path, file]) => [path, file.read(0, file.length)] as const);
    return () => {
      this.wipe();
      for (const [path, bytes] of copies) {
        const file = new MemoryFile(0);
        file.write(0, bytes);
        file.sync();
        this.files.set(path, file);
      }
    };
  }

  wipe(): void {
    this.files.clear();
    this.frames = [];
    this.capacityBytes = Number.POSITIVE_INFINITY;
  }

  /** Flips a bit in a frame of the journal that is not the newest. @returns false if there is no such frame */
  rotFrame(random: SeededRandom): boolean {
    const frame = this.olderFrame(random);
    if (frame === undefined) return false;
    const offset = frame.offset + random.below(frame.length);
    this.corrupt(frame.path, offset, 1 << random.below(8));
    return true;
  }

  /** Writes foreign bytes into a frame of the journal that is not the newest. @returns false if there is no such frame */
  misdirectInto(random: SeededRandom): boolean {
    const frame = this.olderFrame(random);
    if (frame === undefined) return false;
    const bytes = Uint8Array.from({ length: Math.min(frame.length, 64) }, () => random.below(256));
    this.files.get(frame.path)!.damage(frame.offset, bytes);
    return true;
  }

  private olderFrame(random: SeededRandom): WrittenFrame | undefined {
    // The preamble of a prepared segment, which has no name yet, does not prove that earlier frames were durable.
    const named = this.frames.filter(({ path }) => path !== PREPARED_SEGMENT_PATH);
    const older = named.slice(0, -1).filter(({ path }) => this.files.has(path));
    return older.length === 0 ? undefined : random.pick(older);
  }

  override write(path: string, offset: number, chunks: readonly Uint8Array[], done: DiskCallback): void {
    for (const { length } of chunks) {
      this.writtenBytes += length;
      this.unsyncedBytes += length;
    }
    super.write(path, offset, chunks, done);
  }

  override writeDurably(
    path: string,
    offset: number,
    chunks: readonly Uint8Array[],
    done: DiskCallback,
  ): void {
    super.writeDurably(path, offset, chunks, (error) => {
      if (error === undefined && path.startsWith('journal/')) this.remember(path, offset, chunks);
      done(error);
    });
  }

  private remember(path: string, offset: number, chunks: readonly Uint8Array[]): void {
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    this.frames.push({ path, offset, length });
    if (this.frames.length > FRAMES_REMEMBERED) this.frames.shift();
  }

  protected override move(from: string, to: string): void {
    super.move(from, to);
    this.frames = this.frames.map((frame) => (frame.path === from ? { ...frame, path: to } : frame));
  }

  protected override scheduleCompletion(operation: DiskOperation, job: () => void): void {
    const { random, nowMs, later } = this.ports;
    let takesMs =
      operation === 'write'
        ? random.between(WRITE_MIN_MS, WRITE_MAX_MS)
        : random.between(SYNC_MIN_MS, SYNC_MAX_MS) * this.slowness;
    if (operation === 'sync') {
      takesMs += (1000 * this.unsyncedBytes) / this.bytesPerSecond;
      this.unsyncedBytes = 0;
    }
    this.busyUntilMs = Math.max(this.busyUntilMs, nowMs()) + takesMs;
    later(this.busyUntilMs - nowMs(), job);
  }
}
