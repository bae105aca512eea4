/** Reads the first record of a TLS connection, which has the client's hello, before any TLS server sees it. */
import type { Socket } from 'node:net';
import { isTlsStart } from './handshake-failure.ts';
import { HANDSHAKE_TIMEOUT_MS } from './limits.ts';

/** type u8 · version u16 · length u16 */
const HEAD_BYTES = 5;

/** Gives all that it has read, also if that is not TLS, and leaves the socket paused. Closes a connection that is too slow. */
export function readFirstRecord(socket: Socket, take: (bytes: Buffer) => void): void {
  const close = (): void => void socket.destroy();
  const late = setTimeout(close, HANDSHAKE_TIMEOUT_MS).unref();
  let bytes = Buffer.alloc(0);
  const read = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    const isWhole = bytes.length >= HEAD_BYTES && bytes.length >= HEAD_BYTES + bytes.readUInt16BE(3);
    if (!isWhole && isTlsStart(bytes)) return;
    clearTimeout(late);
    socket.pause().off('data', read).off('end', close);
    take(bytes);
  };
  socket.on('error', close).on('end', close).on('data', read).resume();
}
