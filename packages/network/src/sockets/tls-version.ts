/** The version of TLS that a connection uses. */
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';

/** As in 1.3. 0: none. */
export function tlsVersionOfSocket(socket: Duplex): number {
  // The client library loads this file, and must not load node:tls.
  return Number((socket as Partial<TLSSocket>).getProtocol?.()?.slice('TLSv'.length)) || 0;
}
