/** Slows down whoever sends wrong passwords. Only tries for the same name from the same address wait, so nobody else is locked out. */
import { sourceOf } from '@synod/network/sockets/connection-budget.ts';
import { FREE_TRIES, REMEMBERED_MAX, TRY_INTERVAL_MS, TRY_WAIT_MS_MAX } from './limits.ts';

export class SignInPace {
  /** For metrics. Only rises. */
  slowedCount = 0;
  /** By sender: when its tries so far are paid for. */
  private readonly paidAtMs = new Map<string, number>();
  private readonly nowMs: () => number;

  constructor(nowMs = (): number => performance.now()) {
    this.nowMs = nowMs;
  }

  /** Counts a try. @returns how long it must wait. Undefined: too long, and it does not count */
  take(sender: string, intervalMs = TRY_INTERVAL_MS): number | undefined {
    const nowMs = this.nowMs();
    const paidAtMs = Math.max(this.paidAtMs.get(sender) ?? 0, nowMs) + intervalMs;
    const waitMs = Math.max(0, paidAtMs - nowMs - FREE_TRIES * TRY_INTERVAL_MS);
    if (waitMs > 0) this.slowedCount++;
    if (waitMs > TRY_WAIT_MS_MAX) return undefined;
    remember(this.paidAtMs, sender, paidAtMs);
    return waitMs;
  }

  /** The try was right. */
  refund(sender: string): void {
    const paidAtMs = (this.paidAtMs.get(sender) ?? 0) - TRY_INTERVAL_MS;
    if (paidAtMs > this.nowMs()) this.paidAtMs.set(sender, paidAtMs);
    else this.paidAtMs.delete(sender);
  }

  /**
   * For a protocol that checks passwords itself. A right one waits too, or a quick answer would give it away.
   * @returns how long the answer must wait
   */
  after(sender: string, isRight: boolean): number {
    const waitMs = this.take(sender);
    if (isRight && waitMs !== undefined) this.refund(sender);
    return waitMs ?? TRY_WAIT_MS_MAX;
  }
}

/** A long name is cut off, because it is remembered. */
export function senderOf(address: string | undefined, name: string): string {
  return `${sourceOf(address ?? '')} ${JSON.stringify(name.slice(0, 128))}`;
}

/** Sets the newest entry, and forgets the oldest if there are too many. */
export function remember<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > REMEMBERED_MAX) map.delete(map.keys().next().value!);
}
