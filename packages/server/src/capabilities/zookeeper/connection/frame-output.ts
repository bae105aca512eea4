/** Collects the frames for one client, and sends them in one write at the end of the event loop's turn. */

import type { Socket } from 'node:net';
import { lengthOfAll } from '@synod/consensus';
import type { Flushable, TurnFlusher } from '@synod/network/http2/connection-output.ts';
import type { Admission } from '../../../base/admission/admission.ts';
import { SMALL_BYTES } from '../../../base/admission/limits.ts';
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
  private readonly memory: Admission['memory'];
  private readonly onRoom: () => void;
  /** The last write has left its address above its share of the memory, and is not sent yet. */
  private isOverShare = false;
  /** Undefined while events are sent at once. */
  private heldEvents: JuteWriter | undefined;

  /** @param onRoom is called when the output may no longer be full */
  constructor(socket: Socket, flusher: TurnFlusher, memory: Admission['memory'], onRoom: () => void) {
    this.memory = memory;
    this.onRoom = onRoom;
    this.socket = socket;
    this.flusher = flusher;
  }

  /** Bytes that the client has not read yet. */
  get unreadBytes(): number {
    return this.socket.writableLength + this.turnBytes + (this.heldEvents?.length ?? 0);
  }

  /** Bytes that wait for the end of this turn. */
  get turnBytes(): number {
    return this.writer?.length ?? 0;
  }

  get isFull(): boolean {
    if (this.isOverShare || this.unreadBytes > UNREAD_BYTES_MAX) return true;
    return this.turnBytes > SMALL_BYTES && this.lacksMemory;
  }

  get lacksMemory(): boolean {
    return !this.memory.take(this.socket.remoteAddress, 0);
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

  holdEvents(): void {
    this.heldEvents = new JuteWriter();
  }

  replyInParts(xid: number, zxid: number, parts: readonly Uint8Array[], sent: () => void): void {
    const { socket, heldEvents } = this;
    const writer = this.open();
    const start = writer.length;
    writer.int(0);
    REPLY_HEADER.write(writer, { xid, zxid, err: ERROR.ok });
    writer.patchInt(start, writer.length - start - 4 + lengthOfAll(parts));
    this.flush();
    if (!socket.writable) return;
    for (const part of parts) socket.write(part);
    this.heldEvents = undefined;
    socket.write(heldEvents?.copy() ?? '', (error) => error || sent());
  }

  event(frame: Uint8Array): void {
    (this.heldEvents ?? this.open()).raw(frame);
  }

  frame(write: (writer: JuteWriter) => void): void {
    this.open().raw(framed(write));
  }

  flush(): void {
    const { writer } = this;
    if (writer === undefined) return;
    const { socket } = this;
    const isCounted = this.isFull || this.unreadBytes > SMALL_BYTES;
    this.writer = undefined;
    if (socket.writable && isCounted) this.writeCounted(writer.copy());
    else if (socket.writable) socket.write(writer.copy());
    if (spares.length >= SPARE_WRITERS_MAX || writer.capacityBytes > SPARE_WRITER_BYTES_MAX) return;
    writer.truncate(0);
    spares.push(writer);
  }

  private writeCounted(bytes: Buffer): void {
    const { socket, memory } = this;
    const address = socket.remoteAddress;
    this.isOverShare = !memory.take(address, bytes.length);
    socket.write(bytes, () => {
      memory.give(address, bytes.length);
      this.isOverShare = false;
      this.onRoom();
    });
  }

  private open(): JuteWriter {
    if (this.writer === undefined) {
      this.writer = spares.pop() ?? new JuteWriter();
      this.flusher.add(this);
    }
    return this.writer;
  }
}
