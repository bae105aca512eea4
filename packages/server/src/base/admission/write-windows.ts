/**
 * Limits the writes that are under way. A log has one order for all clients, so each write delays the later writes by the time that
 * the members need to send, store and apply it.
 *
 * A window grows with its use, and shrinks only while most of its writes are late. So a slow sync now and then costs nobody
 * anything, but a thin link or a busy follower does not collect a long queue.
 */

import { assert } from '@synod/consensus';
import type { TurnClock } from '@synod/runtime/time/spare-time.ts';
import { FairShare } from './fair-share.ts';
import type { RequestLane } from './lanes.ts';
import {
  WAIT_MS_MAX,
  WINDOW_IDLE_MS,
  WINDOW_WEIGHT_MAX,
  WINDOW_WEIGHT_MIN,
  WINDOW_WEIGHT_USUAL,
  WRITE_DELAY_MS,
} from './limits.ts';

export class WriteWindows {
  private readonly clock: TurnClock;
  /** One for each protocol, namespace and group, so that a log without a leader stops no writes to other logs. */
  private readonly byName = new Map<string, WriteWindow>();

  constructor(clock: TurnClock) {
    this.clock = clock;
  }

  of(lane: RequestLane, groups?: readonly number[]): WriteWindow {
    const name = groups === undefined ? lane.windowName : `${lane.windowName} ${groups}`;
    let window = this.byName.get(name);
    if (window === undefined) {
      window = new WriteWindow(this.clock);
      this.byName.set(name, window);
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
  readonly lane: RequestLane;
  readonly weight: number;
  /** Ends its wait. False: it has waited too long, and must not enter the log. */
  readonly go: (hasRoom: boolean) => void;
  state: 'waiting' | 'underWay' | 'over';
  /** When it entered its state. */
  sinceMs: number;
  /** The window was nearly empty after the write had entered it. */
  hadNoQueue: boolean;
}

/** An owner's queue of waiting writes. Those behind the oldest may be over. */
class Writer extends FairShare<WindowedWrite> {
  readonly owner: string;
  /** Of its writes under way. */
  weight = 0;

  constructor(owner: string) {
    super();
    this.owner = owner;
  }

  protected override passesOver(oldest: WindowedWrite, nowMs: number): boolean {
    return oldest.state === 'waiting' && oldest.lane.isNewestFirst(nowMs);
  }
}

class WriteWindow {
  /** Of all writes under way. */
  weight = 0;
  waitingCount = 0;
  private size = WINDOW_WEIGHT_USUAL;
  /** What a small write takes without a queue before it. */
  private baseMs = 0;
  /** When a write last ended among so many that the usual size would have held one back. */
  private busyMs = 0;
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
  enter(lane: RequestLane, weight: number, go: WindowedWrite['go']): WindowedWrite {
    const { owner } = lane.client;
    let writer = this.writers.get(owner);
    if (writer === undefined) {
      writer = new Writer(owner);
      this.writers.set(owner, writer);
    }
    const sinceMs = this.clock.nowMs();
    // The next burst may be of another kind, so the size that the last one earned says nothing.
    if (this.weight <= WINDOW_WEIGHT_MIN && sinceMs - this.busyMs >= WINDOW_IDLE_MS)
      this.size = Math.min(this.size, WINDOW_WEIGHT_USUAL);
    const write: WindowedWrite = {
      window: this,
      writer,
      lane,
      weight,
      go,
      state: 'waiting',
      sinceMs,
      hadNoQueue: false,
    };
    const isModest = writer.weight + weight <= WINDOW_WEIGHT_MIN;
    if (!writer.hasJobs && (isModest || this.hasRoomFor(writer))) this.begin(write);
    else {
      writer.add(write);
      this.waitingCount++;
      this.line.add(writer);
    }
    return write;
  }

  /** Does nothing if the write has left already. */
  leave(write: WindowedWrite): void {
    const { writer, weight, state } = write;
    if (state === 'over') return;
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
    write.writer.weight += write.weight;
    this.weight += write.weight;
    write.hadNoQueue = this.weight <= WINDOW_WEIGHT_MIN;
  }

  /** The writers take turns, one write at a time. */
  private readonly letIn = (): void => {
    this.isPlanned = false;
    const nowMs = this.clock.nowMs();
    for (const writer of this.line) {
      const oldest = writer.oldest!;
      if (nowMs - oldest.sinceMs >= WAIT_MS_MAX) {
        this.leave(oldest);
        oldest.go(false);
      } else if (this.hasRoomFor(writer)) this.letOneIn(writer, nowMs);
      else continue;
      if (this.line.delete(writer)) this.line.add(writer);
    }
  };

  private letOneIn(writer: Writer, nowMs: number): void {
    const write = writer.take(nowMs)!;
    if (write.state === 'over') return;
    this.waitingCount--;
    write.sinceMs = nowMs;
    this.begin(write);
    this.tidy(writer);
    write.go(true);
  }

  private tidy(writer: Writer): void {
    while (writer.oldest?.state === 'over') writer.take(0);
    if (writer.hasJobs) return;
    this.line.delete(writer);
    if (writer.weight > 0) return;
    this.writers.delete(writer.owner);
    assert(
      this.writers.size > 0 || this.weight + this.waitingCount === 0,
      'a window without writers is empty',
    );
  }

  /** The writes of one full window scale its size to the allowed delay, but at most double it. */
  private resize({ writer, weight, sinceMs, hadNoQueue }: WindowedWrite): void {
    const tookMs = this.clock.nowMs() - sinceMs;
    if (2 * this.weight >= WINDOW_WEIGHT_USUAL) this.busyMs = sinceMs + tookMs;
    const wasAlone = hadNoQueue && this.weight <= WINDOW_WEIGHT_MIN;
    this.baseMs ||= tookMs;
    if (wasAlone) this.baseMs = (this.baseMs + tookMs) / 2;
    // The window holds this writer back, and no smaller window could make its write faster. So that time is allowed.
    else if (this.size === WINDOW_WEIGHT_MIN && writer.hasJobs) this.baseMs = tookMs / 2;
    // A write may have to wait for the sync before its own.
    const allowedMs = 2 * this.baseMs + WRITE_DELAY_MS;
    // A window that is hardly used says nothing about how much more the members could take.
    if (tookMs <= allowedMs && this.size >= Math.max(WINDOW_WEIGHT_USUAL, 4 * this.weight)) return;
    const resized = this.size + weight * Math.min(1, allowedMs / tookMs - 1);
    this.size = Math.min(Math.max(resized, WINDOW_WEIGHT_MIN), WINDOW_WEIGHT_MAX);
  }
}
