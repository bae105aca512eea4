/**
 * Limits the writes that a client has under way while other clients are active. The log has one order for all. So every write that
 * is let in delays the others' writes, at every member, by the time that it takes to store and apply.
 *
 * How much the members take in a millisecond depends on their disks, processors and links. So the size of a window follows the
 * measured delay, as in FAST TCP.
 */

import type { RequestLane } from './lanes.ts';
import { WINDOW_WEIGHT_MAX, WINDOW_WEIGHT_MIN, WRITE_DELAY_MS, WRITE_DELAY_SHARE } from './limits.ts';
import type { TurnClock, Turns } from './turns.ts';

/** Writes in a window up to this weight cause each other next to no delay. */
const LIGHT_WEIGHT = 2 * WINDOW_WEIGHT_MIN;
/** How much one write counts in the average of light writes. */
const LIGHT_WRITE_SHARE = 1 / 16;

export interface WindowedWrite {
  readonly lane: RequestLane;
  readonly weight: number;
  readonly go: () => void;
}

interface WriteWindow {
  /** With the time when each was let in, and the weight of the window then. */
  readonly underWay: Map<WindowedWrite, { readonly sinceMs: number; readonly weight: number }>;
  weight: number;
  /** Oldest first. */
  readonly waiting: WindowedWrite[];
}

export class WriteWindows {
  waitingCount = 0;
  /** The size of each window. */
  weightMax = WINDOW_WEIGHT_MIN;
  /** What a write takes while all windows are light. */
  private lightMs = 0;
  /** By owner. Only those with a write. */
  private readonly windows = new Map<string, WriteWindow>();
  private readonly turns: Pick<Turns, 'isShared'>;
  private readonly clock: TurnClock;

  constructor(turns: Pick<Turns, 'isShared'>, clock: TurnClock) {
    this.turns = turns;
    this.clock = clock;
  }

  get areInForce(): boolean {
    return this.turns.isShared || this.waitingCount > 0;
  }

  /** @returns false if the write must wait for its `go`. In any case it must `leave` in the end */
  enter(write: WindowedWrite): boolean {
    const { owner } = write.lane.client;
    let window = this.windows.get(owner);
    if (window === undefined) {
      window = { underWay: new Map(), weight: 0, waiting: [] };
      this.windows.set(owner, window);
    }
    if (window.waiting.length === 0 && this.takes(window, write, this.clock.nowMs())) return true;
    window.waiting.push(write);
    this.waitingCount++;
    return false;
  }

  leave(write: WindowedWrite): void {
    const { owner } = write.lane.client;
    const window = this.windows.get(owner)!;
    const { underWay, waiting } = window;
    const entered = underWay.get(write);
    const nowMs = this.clock.nowMs();
    if (entered === undefined) this.endWait(waiting, waiting.indexOf(write));
    else {
      this.resize(write.weight, entered.weight, nowMs - entered.sinceMs);
      underWay.delete(write);
      window.weight -= write.weight;
    }
    while (waiting.length > 0) {
      const at = waiting[0]!.lane.isNewestFirst(nowMs) ? waiting.length - 1 : 0;
      if (!this.takes(window, waiting[at]!, nowMs)) break;
      this.endWait(waiting, at).go();
    }
    if (underWay.size === 0) this.windows.delete(owner);
  }

  private endWait(waiting: WindowedWrite[], at: number): WindowedWrite {
    this.waitingCount--;
    return at === 0 ? waiting.shift()! : waiting.splice(at, 1)[0]!;
  }

  private takes(window: WriteWindow, write: WindowedWrite, nowMs: number): boolean {
    const isFull = window.underWay.size > 0 && window.weight + write.weight > this.weightMax;
    if (isFull && this.turns.isShared) return false;
    window.weight += write.weight;
    window.underWay.set(write, { sinceMs: nowMs, weight: window.weight });
    return true;
  }

  /** The writes of one full window move the size most of the way to the weight that would have caused the allowed delay. */
  private resize(ownWeight: number, windowWeight: number, tookMs: number): void {
    if (windowWeight <= LIGHT_WEIGHT && (this.windows.size === 1 || this.weightMax <= LIGHT_WEIGHT))
      this.lightMs += (this.lightMs === 0 ? 1 : LIGHT_WRITE_SHARE) * (tookMs - this.lightMs);
    // A window that is not used says nothing about its size.
    if (2 * windowWeight < this.weightMax) return;
    const allowedMs = this.lightMs + Math.max(WRITE_DELAY_MS, WRITE_DELAY_SHARE * this.lightMs);
    const fitting = windowWeight * Math.min(2, allowedMs / tookMs);
    const resized = this.weightMax + ((fitting - this.weightMax) * ownWeight) / windowWeight;
    this.weightMax = Math.min(Math.max(resized, WINDOW_WEIGHT_MIN), WINDOW_WEIGHT_MAX);
  }
}
