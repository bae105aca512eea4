/**
 * The memory of all requests and answers under way. An owner may hold at most as much as is still free, so a newcomer always finds
 * room. One holding at a time may go beyond its owner's share. So waiting holdings cannot block each other, and an answer may be
 * larger than the budget.
 */
import { assert } from '@synod/consensus';
import type { Timer, TimerClock } from '@synod/network/timers/timer-clock.ts';
import {
  EXHAUSTING_SHARE,
  REVIEW_MS,
  SCARCE_SHARE,
  SMALL_BYTES,
  STALL_MS_MAX,
  WAIT_MS_MAX,
  WHOLE_WAIT_MS_MAX,
} from './limits.ts';

/** The bytes of one request or answer. Only the budget writes them. */
export interface ByteHolding {
  readonly owner: string;
  bytes: number;
}

/** A wait that ends by itself if it lasts too long. */
export interface LimitedWait {
  readonly owner: string;
  readonly sinceMs: number;
  readonly giveUp: () => void;
}

export class ByteBudget {
  readonly bytesMax: number;
  /** Set while stored data leaves little of the member's memory. */
  isScarce = false;
  /** Holdings that wait for their client to read or send. The holder adds and deletes its own. */
  readonly stalls = new Set<LimitedWait>();
  private readonly clock: TimerClock;
  private sharedBytes = 0;
  private ownerlessBytes = 0;
  private readonly byOwner = new Map<string, number>();
  /** Its bytes count neither for its owner nor in `sharedBytes`. */
  private overdrawn: ByteHolding | undefined;
  /** Oldest first. */
  private readonly waiting = new Map<ByteHolding, LimitedWait & { readonly go: () => void }>();
  /** When a waiting holding last got its room. */
  private grantedMs = Number.NEGATIVE_INFINITY;
  private isGranting = false;
  private timer: Timer | undefined;

  constructor(bytesMax: number, clock: TimerClock) {
    this.bytesMax = bytesMax;
    this.clock = clock;
  }

  get heldBytes(): number {
    return this.sharedBytes + this.ownerlessBytes + (this.overdrawn?.bytes ?? 0);
  }

  get waitingCount(): number {
    return this.waiting.size;
  }

  /** Counts bytes that cannot wait, until `give`. @returns false if the owner now has more than its share */
  take(owner: string, bytes: number): boolean {
    const held = (this.byOwner.get(owner) ?? 0) + bytes;
    assert(held >= 0, 'an owner gives back only the memory that it has taken');
    if (held === 0) this.byOwner.delete(owner);
    else this.byOwner.set(owner, held);
    this.sharedBytes += bytes;
    return this.isWithinShare(held);
  }

  /** As `take`, but it counts nothing if it returns false. */
  takeWithinShare(owner: string, bytes: number): boolean {
    if (this.take(owner, bytes)) return true;
    this.take(owner, -bytes);
    return false;
  }

  give(owner: string, bytes: number): void {
    this.take(owner, -bytes);
    this.grantSoon();
  }

  /** These bytes shrink only the shares of owners that hold much. */
  countOwnerless(more: number): void {
    this.ownerlessBytes += more;
    if (more < 0) this.grantSoon();
  }

  /** Counts more bytes of a holding. Ask `hasRoom` before the next ones. */
  grow(holding: ByteHolding, bytes: number): void {
    holding.bytes += bytes;
    if (holding !== this.overdrawn) this.take(holding.owner, bytes);
  }

  hasRoom(holding: ByteHolding): boolean {
    if (holding === this.overdrawn || this.isWithinShare(this.byOwner.get(holding.owner) ?? 0)) return true;
    if (this.overdrawn !== undefined) return false;
    this.give(holding.owner, holding.bytes);
    this.overdrawn = holding;
    return true;
  }

  /** Whether bytes that could not wait have used up the budget, and this owner has many of them. */
  isExhaustedBy(owner: string): boolean {
    return this.sharedBytes > this.bytesMax && this.heldBy(owner) > EXHAUSTING_SHARE * this.bytesMax;
  }

  /** For a holding that has no room. Calls one of the two functions, unless the holding is released first. */
  wait(holding: ByteHolding, go: () => void, giveUp: () => void): void {
    this.waiting.set(holding, { owner: holding.owner, sinceMs: this.clock.nowMs(), go, giveUp });
    this.timer ??= this.clock.setInterval(() => this.review(), REVIEW_MS);
    this.timer.unref();
  }

  release(holding: ByteHolding): void {
    this.waiting.delete(holding);
    if (holding === this.overdrawn) this.overdrawn = undefined;
    else this.take(holding.owner, -holding.bytes);
    holding.bytes = 0;
    this.grantSoon();
  }

  private heldBy(owner: string): number {
    return (this.byOwner.get(owner) ?? 0) + (this.overdrawn?.owner === owner ? this.overdrawn.bytes : 0);
  }

  private isWithinShare(heldBytes: number): boolean {
    if (heldBytes <= SMALL_BYTES) return true;
    const ownerlessBytes = heldBytes > EXHAUSTING_SHARE * this.bytesMax ? this.ownerlessBytes : 0;
    const bytesMax = this.isScarce ? SCARCE_SHARE * this.bytesMax : this.bytesMax;
    return heldBytes <= bytesMax - this.sharedBytes - ownerlessBytes;
  }

  private grantSoon(): void {
    if (this.isGranting || this.waiting.size === 0) return;
    this.isGranting = true;
    this.clock.defer(() => {
      this.isGranting = false;
      for (const [holding, { go }] of [...this.waiting]) {
        if (!this.waiting.has(holding) || !this.hasRoom(holding)) continue;
        this.waiting.delete(holding);
        this.grantedMs = this.clock.nowMs();
        go();
      }
    });
  }

  private review(): void {
    const nowMs = this.clock.nowMs();
    if (this.waiting.size === 0) {
      this.clock.clear(this.timer);
      this.timer = undefined;
      return;
    }
    // A client that has taken much must not cost a slow one with less its request.
    let least = Number.POSITIVE_INFINITY;
    for (const { owner } of this.waiting.values()) least = Math.min(least, this.heldBy(owner));
    for (const stall of this.stalls)
      if (
        nowMs - stall.sinceMs >= STALL_MS_MAX &&
        this.heldBy(stall.owner) >= least &&
        this.stalls.delete(stall)
      )
        stall.giveUp();
    const patienceMs = nowMs - this.grantedMs < WAIT_MS_MAX ? WHOLE_WAIT_MS_MAX : WAIT_MS_MAX;
    for (const [holding, { sinceMs, giveUp }] of this.waiting)
      if (nowMs - sinceMs >= patienceMs && this.waiting.delete(holding)) giveUp();
  }
}
