/**
 * Limits the writes that a client has under way while other clients are active. The log has one order for all. So every write that
 * is let in delays the others' writes, at every member, by the time that it takes to store and apply.
 */

import { WINDOW_WEIGHT } from './limits.ts';
import type { Turns } from './turns.ts';

export interface WindowedWrite {
  readonly client: string;
  readonly weight: number;
  readonly go: () => void;
}

interface WriteWindow {
  readonly underWay: Set<WindowedWrite>;
  weight: number;
  /** Oldest first. */
  readonly waiting: Set<WindowedWrite>;
}

export class WriteWindows {
  waitingCount = 0;
  /** Only clients with a write. */
  private readonly windows = new Map<string, WriteWindow>();
  private readonly turns: Pick<Turns, 'isShared'>;

  constructor(turns: Pick<Turns, 'isShared'>) {
    this.turns = turns;
  }

  /** @returns false if the write must wait for its `go`. In any case it must `leave` in the end */
  enter(write: WindowedWrite): boolean {
    let window = this.windows.get(write.client);
    if (window === undefined) {
      window = { underWay: new Set(), weight: 0, waiting: new Set() };
      this.windows.set(write.client, window);
    }
    if (window.waiting.size === 0 && this.takes(window, write)) return true;
    window.waiting.add(write);
    this.waitingCount++;
    return false;
  }

  leave(write: WindowedWrite): void {
    const window = this.windows.get(write.client)!;
    if (window.underWay.delete(write)) window.weight -= write.weight;
    else if (window.waiting.delete(write)) this.waitingCount--;
    for (const next of window.waiting) {
      if (!this.takes(window, next)) break;
      window.waiting.delete(next);
      this.waitingCount--;
      next.go();
    }
    if (window.underWay.size === 0) this.windows.delete(write.client);
  }

  private takes(window: WriteWindow, write: WindowedWrite): boolean {
    const isFull = window.underWay.size > 0 && window.weight + write.weight > WINDOW_WEIGHT;
    if (isFull && this.turns.isShared) return false;
    window.underWay.add(write);
    window.weight += write.weight;
    return true;
  }
}
