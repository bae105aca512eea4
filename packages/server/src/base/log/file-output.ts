/** Writes lines to a regular file in the thread pool, so that a slow or broken disk does not block the process. */
import { fstatSync, write, writeSync } from 'node:fs';
import { FILE_BATCH_BYTES_MAX, LAST_LINES_IDLE_MS } from './limits.ts';
import type { WaitingLines } from './waiting-lines.ts';
import { pause } from './waiting-lines.ts';

export class FileOutput {
  private readonly descriptor: number;
  private readonly waiting: WaitingLines;
  /** The lines being written. */
  private batch: Buffer | undefined;
  /** The size of the file without `batch`, as far as this process has written it. */
  private size: number;

  constructor(descriptor: number, waiting: WaitingLines) {
    this.descriptor = descriptor;
    this.waiting = waiting;
    this.size = fstatSync(descriptor).size;
  }

  write(line: string): void {
    this.waiting.add(line);
    if (this.batch === undefined) this.writeNext();
  }

  finish(): void {
    const { batch } = this;
    if (batch !== undefined) this.awaitSize(this.size + batch.length);
    try {
      while (!this.waiting.isEmpty) writeSync(this.descriptor, this.waiting.take(FILE_BATCH_BYTES_MAX));
    } catch {
      // The disk is full or broken, and there is no place left to report it.
    }
  }

  private writeNext(): void {
    if (this.waiting.isEmpty) return;
    this.writeBatch(this.waiting.take(FILE_BATCH_BYTES_MAX));
  }

  private writeBatch(batch: Buffer): void {
    this.batch = batch;
    write(this.descriptor, batch, 0, batch.length, null, (error, written) => {
      this.batch = undefined;
      this.size += written;
      if (error !== null) this.waiting.lostTaken();
      else if (written < batch.length) this.writeBatch(batch.subarray(written));
      else this.writeNext();
    });
  }

  /**
   * The thread pool finishes a write that it has begun, but its callback no longer runs. So we wait for the file's
   * size. That fails if the file was truncated meanwhile, as logrotate does; then only the order of the last lines
   * may be wrong.
   */
  private awaitSize(size: number): void {
    const begunMs = performance.now();
    while (fstatSync(this.descriptor).size < size && performance.now() - begunMs < LAST_LINES_IDLE_MS)
      pause();
  }
}
