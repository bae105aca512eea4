/**
 * Keeps a connection's answers from being made faster than its peer reads them. Once `unreadDataBytesMax` is queued, each
 * further answer puts the peer behind until as many bytes have left. So a small answer does not wait for a large one.
 */
import type { ConnectionOutput } from './connection-output.ts';
import type { SendScheduler } from './send-scheduler.ts';

type Sender = Pick<SendScheduler, 'queuedBytes' | 'limits' | 'waitsForConnection'>;

export class AnswerPace {
  private readonly output: Pick<ConnectionOutput, 'bytesSent'>;
  private readonly sender: Sender;
  /** The value that `output.bytesSent` must reach for the peer to have caught up. Only rises. */
  private owedUntilBytes = 0;
  /** The functions that make the postponed answers, by stream id, oldest first. */
  private postponed: Map<number, () => void> | undefined = undefined;

  constructor(output: Pick<ConnectionOutput, 'bytesSent'>, sender: Sender) {
    this.output = output;
    this.sender = sender;
  }

  /** False while all queued DATA waits for its own stream's window: a paused stream must not hold up the others. */
  get isPeerBehind(): boolean {
    const { output, sender } = this;
    return (
      output.bytesSent < this.owedUntilBytes &&
      sender.queuedBytes > sender.limits.unreadDataBytesMax &&
      sender.waitsForConnection
    );
  }

  /** So many bytes of a complete answer wait in its stream. */
  answerQueued(bytes: number): void {
    const { output, sender } = this;
    if (sender.queuedBytes - bytes > sender.limits.unreadDataBytesMax)
      this.owedUntilBytes = Math.max(this.owedUntilBytes, output.bytesSent) + bytes;
  }

  /** If the peer is behind, returns true and calls `answer` when it has caught up, unless the stream closes first. */
  postpone(streamId: number, answer: () => void): boolean {
    if (!this.isPeerBehind) return false;
    this.postponed ??= new Map();
    this.postponed.set(streamId, answer);
    return true;
  }

  /** Makes postponed answers until the peer is behind again. */
  resume(): void {
    const { postponed } = this;
    if (postponed === undefined) return;
    for (const [streamId, answer] of postponed) {
      if (this.isPeerBehind) return;
      postponed.delete(streamId);
      answer();
    }
  }

  forget(streamId: number): void {
    this.postponed?.delete(streamId);
  }

  forgetAll(): void {
    this.postponed?.clear();
  }
}
