/** The user that a client's certificate names: its common name, as with etcd's clients. */
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';

export function certificateUser({ socket }: IncomingMessage): string | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  const name = socket.getPeerCertificate()?.subject?.CN;
  return typeof name === 'string' && name !== '' ? name : undefined;
}
