/** Connects to one address of a peer, with TLS if the address asks for it. */
import type { Socket } from 'node:net';
import { assert } from '@synod/consensus';
import { openSocket } from '@synod/network/sockets/open-socket.ts';
import type { SocketAddress } from '@synod/network/sockets/socket-address.ts';
import type { SecureDialer } from '@synod/network/tls/secure-dialer.ts';

export function dialPeer(
  address: SocketAddress,
  dialer: SecureDialer | undefined,
  signal: AbortSignal,
  protocol?: string,
): Promise<Socket> {
  if (address.isSecure !== true) return openSocket(address, signal);
  assert(dialer !== undefined, 'the configuration has a certificate if a peer has a secure address');
  return dialer.dial(address, signal, protocol);
}
