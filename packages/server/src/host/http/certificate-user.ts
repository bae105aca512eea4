/** The user that a client's certificate names: its common name, as with etcd's clients. */
import type { Duplex } from 'node:stream';
import { verifiedCertificate } from '@synod/network/sockets/client-facts.ts';

export function certificateUser({ socket }: { readonly socket: Duplex }): string | undefined {
  const name = verifiedCertificate(socket)?.toLegacyObject().subject?.CN;
  return typeof name === 'string' && name !== '' ? name : undefined;
}
