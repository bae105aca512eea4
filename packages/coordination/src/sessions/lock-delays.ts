/**
 * The keys that no client may lock yet, because a session that had locked them has ended. Its client may not know that, and still be at work.
 * Every member notes them by its own clock when it applies the end, and the member that is asked for a lock decides. If it lags behind the log, the
 * state machine refuses the lock, because the command names the last delay that the member knew of.
 */
import { TextMap } from '../state/text-map.ts';
import type { Key } from '../state/values.ts';
import type { Sessions } from './sessions.ts';

export class LockDelays {
  private readonly sessions: Pick<Sessions, 'delayCount' | 'listenForLockDelays'>;
  private readonly nowMs: () => number;
  private readonly stopListening: () => void;
  /** By key, when it may be locked again. */
  private readonly endsMs = new TextMap<Key, number>();
  /** When any key may be locked again, after a snapshot has hidden which ones had a delay. */
  private anyEndsMs = Number.NEGATIVE_INFINITY;

  /** @param nowMs a monotonic clock */
  constructor(sessions: Pick<Sessions, 'delayCount' | 'listenForLockDelays'>, nowMs: () => number) {
    this.sessions = sessions;
    this.nowMs = nowMs;
    this.stopListening = sessions.listenForLockDelays((keys, delayNs) => this.note(keys, delayNs / 1e6));
  }

  /** The last delay that this member knows of, for the command that takes the lock. */
  get known(): number {
    return this.sessions.delayCount;
  }

  isDelayed(key: Key): boolean {
    if (this.anyEndsMs > this.nowMs()) return true;
    const endMs = this.endsMs.get(key);
    if (endMs === undefined) return false;
    if (endMs > this.nowMs()) return true;
    this.endsMs.delete(key);
    return false;
  }

  stop(): void {
    this.stopListening();
  }

  private note(keys: readonly Key[] | 'any', delayMs: number): void {
    const nowMs = this.nowMs();
    if (keys === 'any') {
      this.anyEndsMs = Math.max(nowMs + delayMs, this.anyEndsMs);
      return;
    }
    for (const [key, endMs] of this.endsMs) if (endMs <= nowMs) this.endsMs.delete(key);
    for (const key of keys) this.endsMs.set(key, Math.max(nowMs + delayMs, this.endsMs.get(key) ?? 0));
  }
}
