/**
 * Limits the writes that are under way. A log has one order for all clients, so each write delays the later writes by the time that
 * the members need to send, store and apply it.
 *
 * A window grows with its use, and shrinks only while most of its writes are late. So a slow sync now and then costs nobody
 * anything, but a thin link or a busy follower does not collect a long queue.
 */

import { assert } from '@synod/consensus';
import type { RequestLane } from './lanes.ts';
import { WINDOW_WEIGHT_MAX, WINDOW_WEIGHT_MIN, WINDOW_WEIGHT_USUAL, WRITE_DELAY_MS } from './limits.ts';
import type { TurnClock } from './turns.ts';

export class WriteWindows {
  private readonly clock: TurnClock;
  /** One for each protocol of each namespace, so that a group without a leader stops no other group's writes. */
  private readonly byName = new Map<string, WriteWindow>();

  constructor(clock: TurnClock) {
    this.clock = clock;
  }

  of({ windowName }: RequestLane): WriteWindow {
    let window = this.byName.get(windowName);
    if (window === undefined) {
      window = new WriteWindow(this.clock);
      this.byName.set(windowName, window);
    }
    return window;
  }

  total(count: 'weight' | 'waitingCount'): number {
    return [...this.byName.values()].reduce((sum, window) => sum + window[count], 0);
  }
}

/** Only its window changes it. */
export interface WindowedWrite {
  readonly window: WriteWindow;
  readonly writer: Writer;
  readonly weight: number;
  readonly go: () => void;
  state: 'waiting' | 'underWay' | 'over';
  sinceMs: number;
  /** The window was nearly empty after the write had entered it. */
  hadNoQueue: boolean;
  /** The next waiting write of its writer. */
  next: WindowedWrite | undefined;
}

interface Writer {
  readonly owner: string;
  /** Of its writes under way. */
  weight: number;
  /** The ends of its list of waiting writes. Those behind the first may be over. */
  first: WindowedWrite | undefined;
  last: WindowedWrite | undefined;
}

class WriteWindow {
  /** Of all writes under way. */
  weight = 0;
  waitingCount = 0;
  private size = WINDOW_WEIGHT_USUAL;
  /** What a small write takes without a queue before it. */
  private baseMs = 0;
  /** The owners that have a write. */
  private readonly writers = new Map<string, Writer>();
  /** The writers whose writes wait. The first goes next. */
  private readonly line = new Set<Writer>();
  private isPlanned = false;
  private readonly clock: TurnClock;

  constructor(clock: TurnClock) {
    this.clock = clock;
  }

  /** The result is under way, or waits for its `go`. In both cases it must `leave` in the end. */
  enter(owner: string, weight: number, go: () => void): WindowedWrite {
    let writer = this.writers.get(owner);
    if (writer === undefined) {
      writer = { owner, weight: 0, first: undefined, last: undefined };
      this.writers.set(owner, writer);
    }
    const write: WindowedWrite = {
      window: this,
      writer,
      weight,
      go,
      state: 'waiting',
      sinceMs: 0,
      hadNoQueue: false,
      next: undefined,
    };
    const isModest = writer.weight + weight <= WINDOW_WEIGHT_MIN;
    if (writer.first === undefined && (isModest || this.hasRoomFor(writer))) this.begin(write);
    else {
      if (writer.last === undefined) writer.first = write;
      else writer.last.next = write;
      writer.last = write;
      this.waitingCount++;
      this.line.add(writer);
    }
    return write;
  }

  leave(write: WindowedWrite): void {
    const { writer, weight, state } = write;
    assert(state !== 'over', 'a write leaves its window once');
    write.state = 'over';
    if (state === 'waiting') this.waitingCount--;
    else {
      this.resize(write);
      writer.weight -= weight;
      this.weight -= weight;
    }
    this.tidy(writer);
    if (this.line.size === 0 || this.isPlanned) return;
    this.isPlanned = true;
    this.clock.defer(this.letIn);
  }

  /** An owner may have as much under way as is still free. So a newcomer finds room. */
  private hasRoomFor(writer: Writer): boolean {
    return writer.weight < this.size - this.weight;
  }

  private begin(write: WindowedWrite): void {
    write.state = 'underWay';
    write.sinceMs = this.clock.nowMs();
    write.writer.weight += write.weight;
    this.weight += write.weight;
    write.hadNoQueue = this.weight <= WINDOW_WEIGHT_MIN;
  }

  /** The writers take turns, one write at a time. */
  private readonly letIn = (): void => {
    this.isPlanned = false;
    for (const writer of this.line) {
      if (!this.hasRoomFor(writer)) continue;
      const write = writer.first!;
      this.waitingCount--;
      this.begin(write);
      if (this.line.delete(writer)) this.line.add(writer);
      this.tidy(writer);
      write.go();
    }
  };

  private tidy(writer: Writer): void {
    while (writer.first !== undefined && writer.first.state !== 'waiting') {
      const passed = writer.first;
      writer.first = passed.next;
      // A write that stays under way must not keep all later ones in memory.
      passed.next = undefined;
    }
    if (writer.first !== undefined) return;
    writer.last = undefined;
    this.line.delete(writer);
    if (writer.weight > 0) return;
    this.writers.delete(writer.owner);
    assert(
      this.writers.size > 0 || this.weight + this.waitingCount === 0,
      'a window without writers is empty',
    );
  }

  /** The writes of one full window scale its size to the allowed delay, but at most double it. */
  private resize({ weight, sinceMs, hadNoQueue }: WindowedWrite): void {
    const tookMs = this.clock.nowMs() - sinceMs;
    const wasAlone = hadNoQueue && this.weight <= WINDOW_WEIGHT_MIN;
    this.baseMs ||= tookMs;
    if (wasAlone) this.baseMs = (this.baseMs + tookMs) / 2;
    // No smaller window could make this write faster, so its time is allowed.
    else if (this.size === WINDOW_WEIGHT_MIN) this.baseMs = tookMs / 2;
    // A write may have to wait for the sync before its own.
    const allowedMs = 2 * this.baseMs + WRITE_DELAY_MS;
    // A window that is hardly used says nothing about how much more the members could take.
    if (tookMs <= allowedMs && this.size >= Math.max(WINDOW_WEIGHT_USUAL, 4 * this.weight)) return;
    const resized = this.size + weight * Math.min(1, allowedMs / tookMs - 1);
    this.size = Math.min(Math.max(resized, WINDOW_WEIGHT_MIN), WINDOW_WEIGHT_MAX);
  }
}
