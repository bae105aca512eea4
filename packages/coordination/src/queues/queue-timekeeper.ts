/**
 * The leader's work for queues: writes the passing of time into the log. Each tick names the tick before it, and claims
 * no more time than this member has measured since. So queue time never runs faster than real time, even if two members
 * believe that they lead.
 */
import type { LeaderHost, LeaderWork } from '../state/state-module.ts';
import type { QueueCommand } from './queue-commands.ts';
import type { Queues } from './queues.ts';

/** A failed leader loses the time since its last tick. It ticks this often while messages are hidden, and while they only age. */
const HIDDEN_PACE_MS = 1_000;
const AGEING_PACE_MS = 60_000;

export class QueueTimekeeper implements LeaderWork {
  private readonly queues: Queues;
  private readonly leader: LeaderHost;
  /** The number of the last tick, and a time on this member's clock that is not before it was made. */
  private last: { readonly ticks: number; readonly atMs: number };
  /** When this member last applied a command, on its own clock. */
  private appliedMs: number;
  /** How long after the last tick the next one is needed. Undefined: the state has changed since that was computed. */
  private pauseMs: number | undefined;
  private expiryMs: number | undefined;
  private isWriting = false;

  constructor(queues: Queues, leader: LeaderHost) {
    this.queues = queues;
    this.leader = leader;
    this.appliedMs = leader.nowMs();
    this.last = { ticks: queues.store.clock.ticks, atMs: this.appliedMs };
    queues.listeners.add(this.noteCommand);
  }

  /** A command that extends a message is ahead of the tick in the log. So time need only stand still while `expiryMs` does. */
  tick(expiryMs?: number): void {
    const standsStill = expiryMs !== undefined && expiryMs === this.expiryMs;
    this.expiryMs = expiryMs;
    if (this.isWriting || standsStill) return;
    const { ticks, stamp } = this.queues.store.clock;
    if (ticks !== this.last.ticks) this.last = { ticks, atMs: this.appliedMs };
    const nowMs = this.leader.nowMs();
    const elapsedMs = Math.max(0, Math.floor(nowMs - this.last.atMs));
    this.pauseMs ??= this.neededPauseMs();
    if (elapsedMs < this.pauseMs) return;
    // The tick stands for this moment. The fraction of a millisecond stays for the next one, or long delays would drift.
    const atMs = Math.max(this.last.atMs + elapsedMs, this.appliedMs);
    const seenAgoMs = Math.floor(atMs - this.appliedMs);
    const command: QueueCommand = {
      module: 'queues',
      kind: 'tick',
      follows: ticks,
      elapsedMs,
      seen: stamp,
      seenAgoMs,
    };
    this.isWriting = true;
    this.leader.submit(command, (result) => {
      this.isWriting = false;
      if (result?.kind === 'queueDone') this.last = { ticks: ticks + 1, atMs };
    });
  }

  stop(): void {
    this.queues.listeners.delete(this.noteCommand);
  }

  private readonly noteCommand = (): void => {
    this.appliedMs = this.leader.nowMs();
    this.pauseMs = undefined;
  };

  private neededPauseMs(): number {
    const { deadlines, windows, stories, events, clock, hasGarbage } = this.queues.store;
    if (hasGarbage) return 0;
    let dueMs = deadlines.nextMs;
    for (const ids of [...windows, stories.timers, events]) {
      if (ids.awaitsTick) return 0;
      dueMs = Math.min(dueMs, ids.nextExpiryMs);
    }
    if (!Number.isFinite(dueMs)) return Number.POSITIVE_INFINITY;
    return Math.min(deadlines.isAnyHiding ? HIDDEN_PACE_MS : AGEING_PACE_MS, dueMs - clock.nowMs);
  }
}
