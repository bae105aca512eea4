/**
 * Limits the writes that a client has under way while other clients are active. The log has one order for all. So every write that
 * is let in delays the others' writes, at every member, by the time that it takes to store and apply.
 *
 * How much the members take in a millisecond depends on their disks, processors and links. So the size of a window follows the
 * measured delay, as in FAST TCP.
 *
 * Even a small window can keep processors and disks busy all the time, and then a few writes of the others are very late. While that
 * happens, each place in a full window rests after its write.
 */

import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import type { RequestLane } from './lanes.ts';
import {
  ACTIVE_MS,
  LONG_WAIT_MS,
  SLOW_WRITE_FACTOR,
  SLOW_WRITE_MS,
  SLOW_WRITES_SHARE,
  WINDOW_REST_MAX,
  WINDOW_WEIGHT_MAX,
  WINDOW_WEIGHT_MIN,
  WRITE_DELAY_MS,
  WRITE_DELAY_SHARE,
} from './limits.ts';
import type { Turns } from './turns.ts';

/** Writes in a window up to this weight cause each other next to no delay. */
const LIGHT_WEIGHT = 2 * WINDOW_WEIGHT_MIN;
/** How much one write counts in the average of light writes. */
const LIGHT_WRITE_SHARE = 1 / 16;
/** How much longer the rests become after one slow write. */
const REST_STEP = 1;
/** With each write, the fastest time becomes so much longer. So it follows a network that has become slower. */
const FASTEST_GROWTH = 1.005;

export interface WindowedWrite {
  readonly lane: RequestLane;
  readonly weight: number;
  readonly go: () => void;
  /** When it was let in, and the weight of the window then. Only the windows write it. */
  entered: { readonly sinceMs: number; readonly weight: number } | undefined;
}

interface WriteWindow {
  /** Of the writes under way, and of the places that rest. */
  weight: number;
  placeCount: number;
  /** Oldest first. */
  readonly waiting: WindowedWrite[];
}

export class WriteWindows {
  waitingCount = 0;
  /** The size of each window. */
  weightMax = WINDOW_WEIGHT_MIN;
  /** What a write takes while all windows are light. */
  private lightMs = 0;
  /** Of the modest clients, whose writes do not fill their windows. */
  private readonly modest = { fastestMs: Number.POSITIVE_INFINITY, lastMs: 0 };
  /** A place rests so many times as long as its write took. */
  private rest = 0;
  /** By owner. Only those with a write. */
  private readonly windows = new Map<string, WriteWindow>();
  private readonly turns: Turns;
  private readonly clock: TimerClock;

  constructor(turns: Turns, clock: TimerClock) {
    this.turns = turns;
    this.clock = clock;
  }

  applyTo(lane: RequestLane): boolean {
    return this.waitingCount > 0 || this.limits(lane);
  }

  /** @returns false if the write must wait for its `go`. In any case it must `leave` in the end */
  enter(write: WindowedWrite): boolean {
    const { owner } = write.lane.client;
    let window = this.windows.get(owner);
    if (window === undefined) {
      window = { weight: 0, placeCount: 0, waiting: [] };
      this.windows.set(owner, window);
    }
    if (window.waiting.length === 0 && this.takes(window, write, this.clock.nowMs())) return true;
    write.lane.client.windowFullMs = this.clock.nowMs();
    window.waiting.push(write);
    this.waitingCount++;
    return false;
  }

  leave(write: WindowedWrite): void {
    const { owner } = write.lane.client;
    const window = this.windows.get(owner)!;
    const { entered } = write;
    if (entered === undefined) {
      this.endWait(window.waiting, window.waiting.indexOf(write));
      this.letIn(owner, window);
      return;
    }
    const nowMs = this.clock.nowMs();
    const tookMs = nowMs - entered.sinceMs;
    const isFull = window.waiting.length > 0;
    if (!isFull && entered.weight <= LIGHT_WEIGHT && nowMs - write.lane.client.windowFullMs > ACTIVE_MS)
      this.noteModest(tookMs, nowMs);
    else if (nowMs - this.modest.lastMs > ACTIVE_MS) this.rest = 0;
    this.resize(write.weight, entered.weight, tookMs);
    const free = (): void => {
      window.placeCount--;
      window.weight -= write.weight;
      this.letIn(owner, window);
    };
    if (!isFull || this.rest === 0) free();
    else this.clock.setTimeout(free, Math.min(this.rest * tookMs, ACTIVE_MS)).unref();
  }

  private letIn(owner: string, window: WriteWindow): void {
    const { waiting } = window;
    while (waiting.length > 0) {
      const nowMs = this.clock.nowMs();
      const at = waiting[0]!.lane.isNewestFirst(nowMs) ? waiting.length - 1 : 0;
      if (!this.takes(window, waiting[at]!, nowMs)) break;
      this.endWait(waiting, at).go();
    }
    if (window.placeCount === 0) this.windows.delete(owner);
  }

  private noteModest(tookMs: number, nowMs: number): void {
    const { modest } = this;
    modest.lastMs = nowMs;
    modest.fastestMs = Math.min(tookMs, FASTEST_GROWTH * modest.fastestMs);
    const isSlow =
      this.waitingCount > 0 && tookMs > Math.max(SLOW_WRITE_MS, SLOW_WRITE_FACTOR * modest.fastestMs);
    const rest = this.rest + REST_STEP * (Number(isSlow) - SLOW_WRITES_SHARE);
    this.rest = Math.min(Math.max(rest, 0), WINDOW_REST_MAX);
  }

  private endWait(waiting: WindowedWrite[], at: number): WindowedWrite {
    this.waitingCount--;
    return at === 0 ? waiting.shift()! : waiting.splice(at, 1)[0]!;
  }

  /** A client that is alone needs a window only if its own writes come too late. */
  private limits(lane: RequestLane): boolean {
    return this.turns.isShared || lane.isOverrun(this.turns.turnEndedMs);
  }

  private takes(window: WriteWindow, write: WindowedWrite, nowMs: number): boolean {
    const isFull = window.placeCount > 0 && window.weight + write.weight > this.weightMax;
    if (isFull && this.limits(write.lane)) return false;
    window.weight += write.weight;
    window.placeCount++;
    write.entered = { sinceMs: nowMs, weight: window.weight };
    return true;
  }

  /** The writes of one full window move the size most of the way to the weight that would have caused the allowed delay. */
  private resize(ownWeight: number, windowWeight: number, tookMs: number): void {
    if (windowWeight <= LIGHT_WEIGHT && (this.windows.size === 1 || this.weightMax <= LIGHT_WEIGHT))
      this.lightMs += (this.lightMs === 0 ? 1 : LIGHT_WRITE_SHARE) * (tookMs - this.lightMs);
    // A window that is not used says nothing about its size.
    if (2 * windowWeight < this.weightMax) return;
    const allowedMs =
      this.lightMs +
      Math.max(this.turns.isUnequal ? WRITE_DELAY_MS : LONG_WAIT_MS, WRITE_DELAY_SHARE * this.lightMs);
    const fitting = windowWeight * Math.min(this.rest > 0 ? 1 : 2, allowedMs / tookMs);
    const resized = this.weightMax + ((fitting - this.weightMax) * ownWeight) / windowWeight;
    this.weightMax = Math.min(Math.max(resized, WINDOW_WEIGHT_MIN), WINDOW_WEIGHT_MAX);
  }
}
