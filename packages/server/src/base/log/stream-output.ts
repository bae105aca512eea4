/** Writes lines to a pipe, a socket or a terminal, as far as it has room, without blocking. */
import { writeSync } from 'node:fs';
import { BATCH_BYTES_MAX, LAST_LINES_IDLE_MS, LAST_LINES_TOTAL_MS, RETRY_MS } from './limits.ts';
import type { WaitingLines } from './waiting-lines.ts';
import { pause } from './waiting-lines.ts';

const NOTHING = Buffer.alloc(0);

export class StreamOutput {
  private readonly descriptor: number;
  private readonly waiting: WaitingLines;
  private readonly onGone: (() => void) | undefined;
  /** Taken from `waiting` and not written yet. */
  private rest: Buffer = NOTHING;
  private isGone = false;
  /** Whether the last `writeAll` wrote something. */
  private wroteSome = false;
  /**
   * Set while there is no room. Node reports new room only to a stream that buffers the bytes itself, and that buffer
   * is lost when the process ends.
   */
  private retry: NodeJS.Timeout | undefined;

  constructor(descriptor: number, waiting: WaitingLines, onGone: (() => void) | undefined) {
    this.descriptor = descriptor;
    this.waiting = waiting;
    this.onGone = onGone;
  }

  write(line: string): void {
    this.waiting.add(line);
    if (this.isGone) this.waiting.dropAll();
    else if (this.retry === undefined) this.writeOrRetry();
  }

  /** Writes what is left, as long as the reader reads. */
  finish(): void {
    clearTimeout(this.retry);
    const begunMs = performance.now();
    let progressMs = begunMs;
    while (!this.writeAll()) {
      const nowMs = performance.now();
      if (this.wroteSome) progressMs = nowMs;
      if (nowMs - progressMs > LAST_LINES_IDLE_MS || nowMs - begunMs > LAST_LINES_TOTAL_MS) return;
      pause();
    }
  }

  private writeOrRetry(): void {
    this.retry = undefined;
    if (this.writeAll()) return;
    this.retry = setTimeout(() => this.writeOrRetry(), RETRY_MS);
    this.retry.unref();
  }

  /** `false`: there was not enough room. */
  private writeAll(): boolean {
    this.wroteSome = false;
    while (!this.isGone && (this.rest.length > 0 || !this.waiting.isEmpty)) {
      if (this.rest.length === 0) this.rest = this.waiting.take(BATCH_BYTES_MAX);
      try {
        this.rest = this.rest.subarray(writeSync(this.descriptor, this.rest));
        this.wroteSome = true;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return false;
        this.isGone = true;
        this.waiting.lostTaken();
        this.waiting.dropAll();
        this.onGone?.();
      }
    }
    return true;
  }
}
