/**
 * What a server knows about the client of a socket. Another server may have taken the connection, and pass its bytes on. The socket
 * then has that server's address and certificate, which must never count as the client's.
 */
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';

/** Plain data. */
export interface ClientFacts {
  readonly address: string | undefined;
  readonly port: number | undefined;
  readonly isSecure: boolean;
  /** PEM. Only one that was verified. */
  readonly certificate: string | undefined;
}

const relayed = new WeakMap<Duplex, { isSecure: boolean; certificate: X509Certificate | undefined }>();

export function clientFactsOf(socket: Socket): ClientFacts {
  const { remoteAddress: address, remotePort: port } = socket;
  return { address, port, isSecure: usesTls(socket), certificate: verifiedCertificate(socket)?.toString() };
}

/** From now on the socket stands for this client's connection. */
export function standFor(socket: Socket, { address, port, isSecure, certificate }: ClientFacts): void {
  Object.defineProperties(socket, { remoteAddress: { value: address }, remotePort: { value: port } });
  relayed.set(socket, {
    isSecure,
    certificate: certificate === undefined ? undefined : new X509Certificate(certificate),
  });
}

export function usesTls(socket: Duplex): boolean {
  return relayed.get(socket)?.isSecure ?? socket instanceof TLSSocket;
}

export function verifiedCertificate(socket: Duplex): X509Certificate | undefined {
  const known = relayed.get(socket);
  if (known !== undefined) return known.certificate;
  return socket instanceof TLSSocket && socket.authorized ? socket.getPeerX509Certificate() : undefined;
}
