/** The version of TLS that a connection uses. */
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';

/** As in 1.3. 0: none. */
export function tlsVersionOfSocket(socket: Duplex): number {
  return socket instanceof TLSSocket ? Number(socket.getProtocol()?.slice('TLSv'.length)) || 0 : 0;
}
