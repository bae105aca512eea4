/** Outgoing frames of one socket. Frames of one turn leave in one write, and the queue is limited. */
import type { Socket } from 'node:net';
import { type GroupNumber, type Lane, lengthOfAll } from '@synod/consensus';
import { flushAtTurnEnd } from '@synod/network/timers/turn-end.ts';
import { type FrameLane, frameHead, isFrameSize } from './frames.ts';
import { LANE_QUEUE_BYTES_MAX } from './limits.ts';

/** Pieces that are smaller on average are copied into one buffer. Larger ones are cheaper to pass on as they are. */
const JOINED_PIECE_BYTES_MAX = 2048;

export class FrameQueue {
  private readonly socket: Socket;
  /** Frames of the current turn. */
  private pending: Uint8Array[] = [];
  private pendingBytes = 0;
  private flushScheduled = false;
  bytesSent = 0;

  constructor(socket: Socket) {
    this.socket = socket;
  }

  get queuedBytes(): number {
    return this.pendingBytes + this.socket.writableLength;
  }

  /** Returns false if the frame is dropped, because its lane is full or it is too long for any peer. */
  send(lane: Lane, pieces: readonly Uint8Array[], group: GroupNumber): boolean {
    const bytes = lengthOfAll(pieces);
    if (this.queuedBytes + bytes > LANE_QUEUE_BYTES_MAX[lane] || !isFrameSize(bytes)) return false;
    this.add(frameHead(lane, pieces, group));
    for (const piece of pieces) this.add(piece);
    return true;
  }

  /** Sends one of the link's own frames. These are few and small, so no limit applies. */
  put(lane: FrameLane, bytes: Uint8Array): void {
    this.add(frameHead(lane, [bytes]));
    this.add(bytes);
  }

  private add(piece: Uint8Array): void {
    this.pending.push(piece);
    this.pendingBytes += piece.length;
    if (this.flushScheduled) return;
    this.flushScheduled = true;
    flushAtTurnEnd(() => this.flush());
  }

  flush(): void {
    this.flushScheduled = false;
    if (this.pending.length === 0 || this.socket.destroyed) return;
    const { socket, pending, pendingBytes } = this;
    this.pending = [];
    this.pendingBytes = 0;
    this.bytesSent += pendingBytes;
    if (pendingBytes < pending.length * JOINED_PIECE_BYTES_MAX) {
      socket.write(Buffer.concat(pending, pendingBytes));
      return;
    }
    socket.cork();
    for (const piece of pending) socket.write(piece);
    socket.uncork();
  }

  /** Ends the connection at once. */
  destroy(): void {
    this.socket.destroy();
  }

  /** Sends queued frames if that takes less than `timeoutMs`. Resolves when the connection is closed. */
  close(timeoutMs: number): Promise<void> {
    const { socket } = this;
    if (socket.closed) return Promise.resolve();
    this.flush();
    return new Promise((resolve) => {
      const timer = setTimeout(() => socket.destroy(), timeoutMs);
      socket.on('close', () => {
        clearTimeout(timer);
        resolve();
      });
      socket.destroySoon();
    });
  }
}
