/** The user that a client's certificate names: its common name, as with etcd's clients. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { verifiedCertificate } from '@synod/network/sockets/client-facts.ts';

export function certificateUser({ socket }: { readonly socket: Duplex }): string | undefined {
  const name = verifiedCertificate(socket)?.toLegacyObject().subject?.CN;
  return typeof name === 'string' && name !== '' ? name : undefined;
}

/** A browser shows its certificate for any page that sends it here. It then also sends `Origin` or `Sec-Fetch-Site`. */
export function certificateUserUnlessPage(request: IncomingMessage): string | undefined {
  const { origin, 'sec-fetch-site': site = 'none' } = request.headers;
  return origin === undefined && site === 'none' ? certificateUser(request) : undefined;
}
