/** Connects to one address of a peer, with TLS if the address asks for it. */
import type { Socket } from 'node:net';
import { assert } from '@synod/consensus';
import { openSocket } from '@synod/network/sockets/open-socket.ts';
import type { SocketAddress } from '@synod/network/sockets/socket-address.ts';
import type { SecureDialer } from '@synod/network/tls/secure-dialer.ts';

export type PeerAddress = SocketAddress & {
  /** The name of one of several clusters that share the port. */
  readonly tenant?: string | undefined;
};

/** A connection to a tenant begins with this, the tenant's name and a line feed. The digit is the version. */
export const TENANT_PREFACE = 'SYNODFOR1 ';

export async function dialPeer(
  address: PeerAddress,
  dialer: SecureDialer | undefined,
  signal: AbortSignal,
  protocol?: string,
): Promise<Socket> {
  const isSecure = address.isSecure === true;
  assert(
    !isSecure || dialer !== undefined,
    'the configuration has a certificate if a peer has a secure address',
  );
  const socket = await (isSecure ? dialer!.dial(address, signal, protocol) : openSocket(address, signal));
  if (address.tenant !== undefined) socket.write(`${TENANT_PREFACE}${address.tenant}\n`);
  return socket;
}
