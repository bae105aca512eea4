/**
 * Short cuts past Node's streams, for sockets that carry many small messages. Each applies only while the stream has nothing queued,
 * so order, back-pressure and errors remain those of the stream.
 */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/** As `stream.write`. Does not count in `bytesWritten`, or as activity for `setTimeout`. */
export function writeDirectly(stream: Duplex, bytes: Uint8Array): boolean {
  const written = tryWrite(stream, bytes);
  return written === bytes.length || stream.write(written === 0 ? bytes : bytes.subarray(written));
}

/** As `stream.push`, for a source that goes on by itself. Saves the tick in which the stream would ask it for more. */
export function pushDirectly(stream: Duplex, chunk: Buffer | null): boolean {
  const isTaken =
    chunk !== null &&
    chunk.length > 0 &&
    stream.readableFlowing &&
    stream.readableLength === 0 &&
    stream.emit('data', chunk);
  return isTaken || Socket.prototype.push.call(stream, chunk);
}

/** For a socket without an encoding. */
export function readDirectly(stream: Duplex): void {
  if (stream instanceof Socket) stream.push = pushOfSocket;
}

function pushOfSocket(this: Socket, chunk: Buffer | null): boolean {
  return pushDirectly(this, chunk);
}

function tryWrite(stream: Duplex, bytes: Uint8Array): number {
  // The bytes of a TLS socket, or of any other subclass, are not those of its descriptor.
  if (Object.getPrototypeOf(stream) !== Socket.prototype || stream.writableLength > 0 || !stream.writable)
    return 0;
  // Node does not document the descriptor, and Windows has none.
  const descriptor = (stream as { _handle?: { fd?: number } })._handle?.fd ?? -1;
  if (descriptor < 0 || (stream as Socket).connecting) return 0;
  try {
    return writeSync(descriptor, bytes);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') stream.destroy(error as Error);
    return 0;
  }
}
