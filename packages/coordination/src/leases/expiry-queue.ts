/**
 * The order in which a leader ends leases, sessions or checks. Very many may be due at once, and then all cannot end on time. The one that
 * would first be late by its own lifetime goes first. So a short one does not wait behind long ones, and none waits for ever.
 */
import { DeadlineHeap, type HeapItem } from './deadline-heap.ts';

export interface Expiring<Self> {
  /** The time that a renewal gives it. */
  readonly lifetimeMs: number;
  /** It ends no earlier than this. A renewal raises it, and need not tell the queue. */
  readonly deadlineMs: number;
  /** Its expiry was created, so it may end at any moment and cannot be renewed any more. Set by `takeDue`. */
  isExpiring: boolean;
  /** Its position in the queue. */
  readonly expiry: HeapItem<Self>;
}

export class ExpiryQueue<Value extends Expiring<Value>> {
  /** Each is at or before its deadline. */
  private readonly running = new DeadlineHeap<Value>();
  /** Each is one lifetime behind its deadline. */
  private readonly due = new DeadlineHeap<Value>();

  /** Adds a value, or moves it. The queue looks at it again at `atMs`. */
  place(value: Value, atMs: number): void {
    this.remove(value);
    this.running.place(value.expiry, atMs);
  }

  remove({ expiry }: Value): void {
    (this.due.has(expiry) ? this.due : this.running).remove(expiry);
  }

  clear(): void {
    this.running.clear();
    this.due.clear();
  }

  /** Removes and returns at most `countMax` values whose deadline has passed. */
  takeDue(nowMs: number, countMax: number): Value[] {
    const { running, due } = this;
    const isRenewed = (value: Value): boolean => !value.isExpiring && value.deadlineMs > nowMs;
    for (let item = running.first(); item !== undefined && item.atMs <= nowMs; item = running.first()) {
      const { value } = item;
      if (isRenewed(value)) running.place(item, value.deadlineMs);
      else {
        running.remove(item);
        due.place(item, value.deadlineMs + value.lifetimeMs);
      }
    }
    const taken: Value[] = [];
    while (taken.length < countMax && due.size > 0) {
      const { value } = due.first()!;
      if (isRenewed(value)) this.place(value, value.deadlineMs);
      else {
        this.remove(value);
        value.isExpiring = true;
        taken.push(value);
      }
    }
    return taken;
  }
}
