/** Follows the messages in bytes that pass through the proxy. It never holds the bytes up, whatever a message's size. */
import { INSPECTED_BYTES_MAX } from '@synod/coordination/postgres/limits.ts';
import { HEADER_BYTES } from './messages.ts';

/** `body` is empty unless the type is inspected. `isWhole` is false if the body was cut. */
type Scanned = (type: string, body: Buffer, isWhole: boolean) => void;

const NO_BYTES = Buffer.alloc(0);
/** More pieces are joined, because each takes memory of its own, however short it is. */
const PIECES_MAX = 256;

export class MessageScanner {
  private readonly inspected: readonly string[];
  private readonly scanned: Scanned;
  private readonly header = Buffer.alloc(HEADER_BYTES);
  /** How much of the current message's header and body has passed. */
  private headerBytes = 0;
  private bodyBytes = 0;
  private kept: Buffer[] = [];

  constructor(inspected: readonly string[], scanned: Scanned) {
    this.inspected = inspected;
    this.scanned = scanned;
  }

  get isBetweenMessages(): boolean {
    return this.headerBytes === 0;
  }

  scan(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length) {
      while (this.headerBytes < HEADER_BYTES && at < chunk.length)
        this.header[this.headerBytes++] = chunk[at++] ?? 0;
      if (this.headerBytes < HEADER_BYTES) return;
      const type = String.fromCharCode(this.header[0] ?? 0);
      // PostgreSQL ends a connection with an invalid length.
      const length = Math.max(0, this.header.readUInt32BE(1) - 4);
      const count = Math.min(length - this.bodyBytes, chunk.length - at);
      if (this.bodyBytes < INSPECTED_BYTES_MAX && this.inspected.includes(type))
        this.kept.push(chunk.subarray(at, at + count));
      if (this.kept.length > PIECES_MAX) this.kept = [Buffer.concat(this.kept)];
      at += count;
      this.bodyBytes += count;
      if (this.bodyBytes === length) this.finish(type, length);
    }
  }

  private finish(type: string, length: number): void {
    const body = this.kept.length > 1 ? Buffer.concat(this.kept) : (this.kept[0] ?? NO_BYTES);
    if (this.kept.length > 0) this.kept = [];
    this.headerBytes = 0;
    this.bodyBytes = 0;
    this.scanned(type, body, body.length === length);
  }
}
