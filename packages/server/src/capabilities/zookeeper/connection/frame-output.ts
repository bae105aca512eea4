/** Collects the frames for one client, and sends them in one write at the end of the event loop's turn. */
import type { Socket } from 'node:net';
import type { Flushable, TurnFlusher } from '@synod/network/http2/connection-output.ts';
import { writeDirectly } from '@synod/network/sockets/direct-io.ts';
import { ERROR } from '../records/error-codes.ts';
import { framed, JuteWriter } from '../records/jute.ts';
import { REPLY_HEADER } from '../records/records.ts';
import { SPARE_WRITER_BYTES_MAX, SPARE_WRITERS_MAX, UNREAD_BYTES_MAX } from './limits.ts';

/** Writers without bytes. A connection has one only while it has something to send, so idle ones take no memory. */
const spares: JuteWriter[] = [];

export class FrameOutput implements Flushable {
  private readonly socket: Socket;
  private readonly flusher: TurnFlusher;
  private writer: JuteWriter | undefined;
  private readonly onRoom: () => void;

  /** @param onRoom is called when the output may no longer be full */
  constructor(socket: Socket, flusher: TurnFlusher, onRoom: () => void) {
    this.onRoom = onRoom;
    this.socket = socket;
    this.flusher = flusher;
  }

  /** Bytes that the client has not read yet. */
  get unreadBytes(): number {
    return this.socket.writableLength + this.turnBytes;
  }

  /** Bytes that wait for the end of this turn. */
  get turnBytes(): number {
    return this.writer?.length ?? 0;
  }

  get isFull(): boolean {
    return this.unreadBytes > UNREAD_BYTES_MAX;
  }

  /** @param write writes the record behind the header, and returns the error of the header */
  reply(xid: number, zxid: number, write: (writer: JuteWriter) => number): void {
    const writer = this.open();
    const start = writer.length;
    writer.int(0);
    REPLY_HEADER.write(writer, { xid, zxid, err: ERROR.ok });
    const errorAt = writer.length - 4;
    writer.patchInt(errorAt, write(writer));
    writer.patchInt(start, writer.length - start - 4);
  }

  frame(write: (writer: JuteWriter) => void): void {
    this.encoded(framed(write));
  }

  /** Frames that were encoded before, with their lengths. */
  encoded(frame: Uint8Array): void {
    this.open().raw(frame);
  }

  flush(): void {
    const { writer } = this;
    if (writer === undefined) return;
    const { isFull, socket } = this;
    this.writer = undefined;
    if (socket.writable && isFull) socket.write(writer.copy(), this.onRoom);
    else if (socket.writable) writeDirectly(socket, writer.copy());
    if (spares.length >= SPARE_WRITERS_MAX || writer.capacityBytes > SPARE_WRITER_BYTES_MAX) return;
    writer.truncate(0);
    spares.push(writer);
  }

  private open(): JuteWriter {
    if (this.writer === undefined) {
      this.writer = spares.pop() ?? new JuteWriter();
      this.flusher.add(this);
    }
    return this.writer;
  }
}
