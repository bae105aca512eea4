/** Keeps a message hidden while a worker has it, and tells the worker when that is no longer certain. */
import type { Timer, TimerClock } from '@synod/network/timers/timer-clock.ts';
import { LeaseLostError } from './errors.ts';
import { isRemoval, type QueueMessage } from './queue-message.ts';

/** Of the timeout: the pause between heartbeats, and how much of it the worker relies on. */
const PAUSE_SHARE = 1 / 3;
const TRUSTED_SHARE = 0.9;

export class MessageHeartbeat {
  readonly lost = new AbortController();
  private readonly message: QueueMessage<unknown>;
  private readonly seconds: number;
  private readonly clock: TimerClock;
  private readonly onRemoved: (error: LeaseLostError) => void;
  private readonly beats: Timer;
  private deadline: Timer | undefined;
  private pausesSinceLoss = 0;
  private beating: Promise<void> | undefined;

  constructor(
    message: QueueMessage<unknown>,
    seconds: number,
    clock: TimerClock,
    onRemoved: MessageHeartbeat['onRemoved'],
  ) {
    this.onRemoved = onRemoved;
    this.message = message;
    this.seconds = seconds;
    this.clock = clock;
    this.trustFrom(clock.nowMs());
    this.beats = clock.setInterval(
      () => {
        if (message.isSettled) return;
        if (!this.lost.signal.aborted) this.beating ??= this.beat();
        else if (++this.pausesSinceLoss > 1 / PAUSE_SHARE) this.beating ??= this.askIfRemoved();
      },
      seconds * 1000 * PAUSE_SHARE,
    );
  }

  /** Waits for a heartbeat under way, which could otherwise overwrite the delay of a retry. */
  async stop(): Promise<void> {
    this.clock.clear(this.beats);
    await this.beating;
    this.clock.clear(this.deadline);
  }

  private async beat(): Promise<void> {
    const startedMs = this.clock.nowMs();
    try {
      await this.message.extend(this.seconds);
      this.trustFrom(startedMs);
    } catch (error) {
      // After any other error, the next heartbeat may still come in time.
      if (error instanceof LeaseLostError) this.lose(error);
    }
    this.beating = undefined;
  }

  /** For a handler that ignores its signal. A whole timeout has passed since the loss, so the message may go back. */
  private async askIfRemoved(): Promise<void> {
    await this.message
      .extend(0)
      .catch((error: unknown) => error instanceof LeaseLostError && this.lose(error));
    this.beating = undefined;
  }

  private trustFrom(startedMs: number): void {
    const leftMs = startedMs + this.seconds * 1000 * TRUSTED_SHARE - this.clock.nowMs();
    this.clock.clear(this.deadline);
    this.deadline = this.clock.setTimeout(
      () =>
        this.lose(new LeaseLostError(`No heartbeat of the message ${this.message.id} was answered in time`)),
      Math.max(0, leftMs),
    );
  }

  private lose(error: LeaseLostError): void {
    if (this.message.isSettled) return;
    this.lost.abort(error);
    if (isRemoval(error)) this.onRemoved(error);
  }
}
