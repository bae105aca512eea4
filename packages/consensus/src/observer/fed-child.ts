/** What a parent knows of one child: how much it has sent, and whether the child has room for more. */
import type { LogIndex, MemberId } from '../vocabulary/numbers.ts';
import { FRESH_TIMEOUTS, WINDOW_BYTES } from './limits.ts';
import type { FeedMessageOf } from './messages.ts';

export class FedChild {
  readonly id: MemberId;
  /** Its last acknowledgement. */
  said: FeedMessageOf<'follow'>;
  sentIndex: LogIndex;
  /** For so many more ticks its entries are not batched, because its clients wait for them. */
  eagerTicks = 0;
  /** Messages that it has not applied, oldest first. */
  private inflight: { readonly lastIndex: LogIndex; readonly bytes: number }[] = [];
  private inflightBytes = 0;
  private silentMs = 0;
  /** For how long it has lacked entries that were sent, and has received none. */
  private waitingMs = 0;

  constructor(id: MemberId, said: FeedMessageOf<'follow'>) {
    this.id = id;
    this.said = said;
    this.sentIndex = said.lastIndex;
  }

  get hasRoom(): boolean {
    return this.inflightBytes < WINDOW_BYTES;
  }

  get isGone(): boolean {
    return this.silentMs > FRESH_TIMEOUTS * this.said.timeoutMs;
  }

  sent(lastIndex: LogIndex, bytes: number): void {
    this.sentIndex = lastIndex;
    this.inflight.push({ lastIndex, bytes });
    this.inflightBytes += bytes;
  }

  acknowledged(said: FeedMessageOf<'follow'>): void {
    this.silentMs = 0;
    if (said.lastIndex < this.said.lastIndex) return;
    if (said.lastIndex > this.said.lastIndex) this.waitingMs = 0;
    this.said = said;
    if (said.hasGap || said.lastIndex > this.sentIndex || this.waitingMs > said.timeoutMs / 2) {
      this.sentIndex = said.lastIndex;
      this.waitingMs = 0;
    }
    this.inflight = this.inflight.filter(
      ({ lastIndex }) => lastIndex > said.appliedIndex && lastIndex <= this.sentIndex,
    );
    this.inflightBytes = this.inflight.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Entries on a backlogged link are late, not lost (W2). */
  tick(tickMs: number, isBacklogged: boolean): void {
    this.silentMs += tickMs;
    this.waitingMs = this.said.lastIndex < this.sentIndex && !isBacklogged ? this.waitingMs + tickMs : 0;
    if (this.eagerTicks > 0) this.eagerTicks--;
  }
}
