/** Cuts the bytes of a connection into frames: a length of four bytes, then so many bytes. */

const LENGTH_BYTES = 4;
const NOTHING = Buffer.alloc(0);

export interface FrameReceiver {
  /** A whole frame without its length, as a view of the received bytes. */
  onFrame(frame: Buffer): void;
  /** A frame cannot have this length. Nothing after it is read. */
  onBadLength(length: number): void;
  /** Asked after each frame. If true, `push` stops there. */
  isBusy?(): boolean;
}

export class FrameSplitter {
  private readonly frameBytesMax: number;
  private readonly receiver: FrameReceiver;
  /** The first `heldBytes` of it are the beginning of a frame that has not arrived as a whole. */
  private held = NOTHING;
  heldBytes = 0;
  /** With so many bytes the held frame goes on. */
  private awaitedBytes = LENGTH_BYTES;
  private isOver = false;

  constructor(frameBytesMax: number, receiver: FrameReceiver) {
    this.frameBytesMax = frameBytesMax;
    this.receiver = receiver;
  }

  /** @returns the bytes that a busy receiver has left. They must be pushed again before any others */
  push(received: Buffer): Buffer {
    if (this.isOver) return NOTHING;
    let bytes = received;
    if (this.heldBytes > 0) {
      this.hold(received);
      if (this.heldBytes < this.awaitedBytes) return NOTHING;
      bytes = this.held.subarray(0, this.heldBytes);
      // Frames are views, so the memory cannot be used again.
      this.held = NOTHING;
      this.heldBytes = 0;
    }
    return this.split(bytes);
  }

  /** No frame is reported any more. */
  stop(): void {
    this.isOver = true;
    this.held = NOTHING;
    this.heldBytes = 0;
  }

  private split(bytes: Buffer): Buffer {
    let at = 0;
    this.awaitedBytes = LENGTH_BYTES;
    while (bytes.length - at >= LENGTH_BYTES) {
      const length = bytes.readInt32BE(at);
      if (length < 0 || length > this.frameBytesMax) {
        this.stop();
        this.receiver.onBadLength(length);
        return NOTHING;
      }
      const end = at + LENGTH_BYTES + length;
      if (end > bytes.length) {
        this.awaitedBytes = end - at;
        break;
      }
      this.receiver.onFrame(bytes.subarray(at + LENGTH_BYTES, end));
      if (this.isOver) return NOTHING;
      if (this.receiver.isBusy?.()) return bytes.subarray(end);
      at = end;
    }
    if (at < bytes.length) this.hold(bytes.subarray(at));
    return NOTHING;
  }

  private hold(bytes: Buffer): void {
    const needed = this.heldBytes + bytes.length;
    if (needed > this.held.length) {
      const doubled = Math.min(2 * this.held.length, this.awaitedBytes);
      const grown = Buffer.allocUnsafeSlow(Math.max(needed, doubled));
      this.held.copy(grown, 0, 0, this.heldBytes);
      this.held = grown;
    }
    bytes.copy(this.held, this.heldBytes);
    this.heldBytes = needed;
  }
}
