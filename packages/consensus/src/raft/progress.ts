/**
 * What a leader knows about one member. As in etcd's Raft there are three states: `probe` searches for the last
 * matching entry, one append at a time; `replicate` sends ahead within a window; `snapshot` waits for a snapshot to
 * arrive.
 */

import type { FollowerProgress } from '../core/core.ts';
import type { Timeouts } from '../core/timeouts.ts';
import { assert } from '../vocabulary/assert.ts';
import { type LogIndex, logIndex, type MemberId, NO_INDEX } from '../vocabulary/numbers.ts';

export interface Window {
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
}

class Inflights {
  private readonly window: Window;
  /** Ring buffers of inflightMessagesMax slots, filled from `start`. Last indexes rise. */
  private readonly lastIndexes: LogIndex[] = [];
  private readonly sizes: number[] = [];
  private start = 0;
  count = 0;
  bytes = 0;

  constructor(window: Window) {
    this.window = window;
  }

  get full(): boolean {
    return this.count >= this.window.inflightMessagesMax || this.bytes >= this.window.inflightBytesMax;
  }

  /** Bytes that may still be sent. A single message may exceed this. */
  get roomBytes(): number {
    return this.window.inflightBytesMax - this.bytes;
  }

  add(lastIndex: LogIndex, bytes: number): void {
    assert(!this.full, 'nothing is sent through a full window');
    const at = (this.start + this.count) % this.window.inflightMessagesMax;
    this.lastIndexes[at] = lastIndex;
    this.sizes[at] = bytes;
    this.count++;
    this.bytes += bytes;
  }

  /** The member acknowledged everything up to `index`. */
  freeUpTo(index: LogIndex): void {
    while (this.count > 0 && (this.lastIndexes[this.start] ?? logIndex(0)) <= index) {
      this.bytes -= this.sizes[this.start]!;
      this.start = (this.start + 1) % this.window.inflightMessagesMax;
      this.count--;
    }
    assert(this.bytes >= 0 && (this.count > 0 || this.bytes === 0), 'an empty window holds no bytes');
  }

  /** Forgets messages in flight: they are lost or will be sent again. */
  clear(): void {
    this.start = 0;
    this.count = 0;
    this.bytes = 0;
  }
}

export class Progress {
  readonly id: MemberId;
  /**
   * The member's durable log equals the leader's up to here. Monotonic during this leadership; raised by
   * acknowledgements.
   */
  matchIndex: LogIndex = NO_INDEX;
  /** The next entry to send. Always above matchIndex. */
  nextIndex: LogIndex;
  state: 'probe' | 'replicate' | 'snapshot' = 'probe';
  /** In `probe`: an append is under way. Until an answer comes, only empty ones follow it. */
  probeSent = false;
  readonly inflights: Inflights;
  /** In `snapshot`: the lowest index that the requested snapshot may have. */
  snapshotIndex: LogIndex = NO_INDEX;
  /** Ticks since the last message from the member, or since it was added. */
  quietTicks = 0;
  private readonly timeouts: Timeouts;
  /**
   * Set by the regular heartbeat, cleared by any answer to an append. If it is still set when the heartbeat is
   * answered, the leader probes again. Heartbeats of read rounds do not set it, since there are far more of them.
   */
  silent = false;
  /** The highest commit index sent that the member could use. Monotonic. */
  commitSent: LogIndex = NO_INDEX;
  /** The newest read round that the member confirmed. Monotonic during this leadership. */
  confirmedRound = 0;

  constructor(options: { id: MemberId; nextIndex: LogIndex; window: Window; timeouts: Timeouts }) {
    this.id = options.id;
    this.nextIndex = options.nextIndex;
    this.inflights = new Inflights(options.window);
    this.timeouts = options.timeouts;
  }

  /** Whether the member was heard from within an election timeout. */
  get recentlyActive(): boolean {
    return this.quietTicks < this.timeouts.electionTicks;
  }

  get paused(): boolean {
    if (this.state === 'replicate') return this.inflights.full;
    return this.state === 'snapshot' || this.probeSent;
  }

  becomeProbe(): void {
    this.state = 'probe';
    this.probeSent = false;
    this.snapshotIndex = NO_INDEX;
    this.inflights.clear();
    this.nextIndex = logIndex(this.matchIndex + 1);
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.probeSent = false;
    this.snapshotIndex = NO_INDEX;
    this.inflights.clear();
    this.nextIndex = logIndex(this.matchIndex + 1);
  }

  /**
   * A snapshot transfer ended, with the snapshot's index or with 0 if it failed. The next append waits for a sign of
   * life, so that a failure is not repeated at once.
   */
  snapshotEnded(index: LogIndex): void {
    this.becomeProbe();
    this.nextIndex = logIndex(Math.max(this.nextIndex, index + 1));
    this.probeSent = true;
  }

  becomeSnapshot(index: LogIndex): void {
    this.state = 'snapshot';
    this.probeSent = false;
    this.snapshotIndex = index;
    this.inflights.clear();
  }

  /** Handles an acknowledgement. Returns whether it raised matchIndex. */
  acknowledged(index: LogIndex): boolean {
    if (index <= this.matchIndex) return false;
    this.matchIndex = index;
    if (this.nextIndex <= index) this.nextIndex = logIndex(index + 1);
    return true;
  }

  /**
   * Handles a rejection. `tryAt` is the last position that may match. Returns whether the rejection concerns the last
   * append sent; older ones are ignored.
   */
  rejected(rejectedIndex: LogIndex, tryAt: LogIndex): boolean {
    if (rejectedIndex <= this.matchIndex) return false;
    if (this.state === 'replicate') {
      this.becomeProbe();
      return true;
    }
    if (this.state === 'snapshot' || rejectedIndex !== this.nextIndex - 1) return false;
    this.nextIndex = logIndex(Math.max(Math.min(rejectedIndex, tryAt + 1), this.matchIndex + 1));
    this.probeSent = false;
    return true;
  }

  view(): FollowerProgress {
    assert(this.nextIndex > this.matchIndex, 'the next entry to send is above what matches');
    return {
      id: this.id,
      matchIndex: this.matchIndex,
      nextIndex: this.nextIndex,
      inflightMessages: this.inflights.count,
      inflightBytes: this.inflights.bytes,
      state: this.state,
      recentlyActive: this.recentlyActive,
    };
  }
}
