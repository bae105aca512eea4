/**
 * Deadlines of calls, in a timer wheel: each slot is a ring of calls, so setting and clearing a deadline changes four
 * links and no timer. The timer runs only while there are deadlines. Knows only the links of calls.
 */
import type { Timer, TimerClock } from '../timers/timer-clock.ts';
import { DEADLINE_SLOTS, DEADLINE_TICK_MS } from './limits.ts';

/** Implemented by everything that has a deadline; written only by the wheel. */
export interface DeadlineLinks {
  readonly deadlineAtMs: number;
  /** Neighbours in the slot; undefined: it is not in the wheel. */
  previousDeadline: DeadlineLinks | undefined;
  nextDeadline: DeadlineLinks | undefined;
  /** The deadline has passed. The entry has left the wheel. */
  deadlinePassed(): void;
}

/** The fixed element of a slot's ring. */
class SlotHead implements DeadlineLinks {
  readonly deadlineAtMs = 0;
  previousDeadline: DeadlineLinks | undefined = this;
  nextDeadline: DeadlineLinks | undefined = this;
  deadlinePassed(): void {
    throw new Error('a slot has no deadline');
  }
}

export class DeadlineWheel {
  private readonly clock: TimerClock;
  private readonly slots: readonly SlotHead[] = Array.from({ length: DEADLINE_SLOTS }, () => new SlotHead());
  private readonly stallMs: number;
  private count = 0;
  /** Slots up to this tick have been checked. */
  private tickDone: number;
  /** While a stall's grace lasts: when it ends. */
  private graceEndsMs: number | undefined = undefined;
  private timer: Timer | undefined = undefined;

  /** @param stallMs if the timer is this late, the process was blocked. Deadlines then pass this much later. */
  constructor(clock: TimerClock, stallMs = Number.POSITIVE_INFINITY) {
    this.stallMs = stallMs;
    this.clock = clock;
    this.tickDone = Math.floor(clock.nowMs() / DEADLINE_TICK_MS);
  }

  get size(): number {
    return this.count;
  }

  add(entry: DeadlineLinks): void {
    if (this.count++ === 0) this.start();
    const tick = Math.max(Math.ceil(entry.deadlineAtMs / DEADLINE_TICK_MS), this.tickDone + 1);
    const head = this.slots[tick % DEADLINE_SLOTS]!;
    const last = head.previousDeadline!;
    entry.previousDeadline = last;
    entry.nextDeadline = head;
    last.nextDeadline = entry;
    head.previousDeadline = entry;
  }

  /** Does nothing if the entry is not in the wheel. */
  remove(entry: DeadlineLinks): void {
    const { previousDeadline: previous, nextDeadline: next } = entry;
    if (previous === undefined || next === undefined) return;
    previous.nextDeadline = next;
    next.previousDeadline = previous;
    entry.previousDeadline = undefined;
    entry.nextDeadline = undefined;
    this.count--;
  }

  /** Expires the slots whose time has come. */
  advance(): void {
    const nowMs = this.clock.nowMs();
    const tick = Math.floor(nowMs / DEADLINE_TICK_MS);
    if ((tick - this.tickDone) * DEADLINE_TICK_MS > this.stallMs) this.graceEndsMs ??= nowMs + this.stallMs;
    if (this.count > 0 && nowMs < (this.graceEndsMs ?? 0)) return;
    this.graceEndsMs = undefined;
    const first = Math.max(this.tickDone + 1, tick - DEADLINE_SLOTS + 1);
    this.tickDone = tick;
    for (let due = first; due <= tick; due++) this.expire(this.slots[due % DEADLINE_SLOTS]!, nowMs);
    if (this.count === 0) this.stop();
  }

  /** `deadlinePassed` may change the ring, so the due entries are removed first. */
  private expire(head: SlotHead, nowMs: number): void {
    const due: DeadlineLinks[] = [];
    for (let at = head.nextDeadline!; at !== head; at = at.nextDeadline!)
      if (at.deadlineAtMs <= nowMs) due.push(at);
    for (const entry of due) this.remove(entry);
    for (const entry of due) entry.deadlinePassed();
  }

  private start(): void {
    this.tickDone = Math.floor(this.clock.nowMs() / DEADLINE_TICK_MS);
    if (this.timer !== undefined) return;
    this.timer = this.clock.setInterval(() => this.advance(), DEADLINE_TICK_MS);
    this.timer.unref();
  }

  /** Stops the timer; the next deadline starts it again. */
  stop(): void {
    this.clock.clear(this.timer);
    this.timer = undefined;
  }
}
