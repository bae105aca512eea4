/** Connects to other members over TLS with this member's certificate. Accepts only members with a valid one. */

import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { openSocket, socketReady } from '../sockets/open-socket.ts';
import { certificateHostOf, type SocketAddress } from '../sockets/socket-address.ts';
import { CertificateFiles } from './certificate-files.ts';
import { isAllowed } from './certificate-names.ts';
import { DISTRUSTED, REVOKED } from './handshake-failure.ts';
import type { TlsConfig } from './tls-config.ts';

export class SecureDialer {
  private readonly config: TlsConfig;
  private readonly files: CertificateFiles;

  /** @throws CertificateFailure if its files are unusable at the start */
  constructor(config: TlsConfig) {
    this.config = config;
    this.files = new CertificateFiles(config.outgoing ?? config.own, config);
    this.files.options();
  }

  /**
   * Resolves to a connection whose peer was verified. Rejects with a CertificateFailure if our own files are
   * unusable, otherwise with the error of the socket or the handshake.
   * @param protocol offered by ALPN
   */
  async dial(address: SocketAddress, signal: AbortSignal, protocol?: string): Promise<TLSSocket> {
    const host = 'path' in address ? certificateHostOf(address.path) : address.host;
    const options = this.files.options();
    const { notice } = this.files;
    const plain = await openSocket(address, signal);
    const socket = connect({
      ...options,
      socket: plain,
      host,
      ...(protocol !== undefined && { ALPNProtocols: [protocol] }),
      rejectUnauthorized: this.config.selfSigning === undefined,
      ...(isIP(host) === 0 ? { servername: host } : {}),
    });
    await socketReady(socket, 'secureConnect', signal);
    // On the client's side, only the first call returns this certificate.
    const certificate = socket.getPeerX509Certificate();
    const refusal = this.files.admits(socket, certificate, notice)
      ? this.refusalOf(certificate)
      : DISTRUSTED.reason;
    if (refusal === undefined) return socket;
    socket.destroy();
    throw new Error(refusal);
  }

  private refusalOf(certificate: X509Certificate | undefined): string | undefined {
    const { allowedNames } = this.config;
    if (certificate !== undefined && this.files.isRevoked(certificate)) return REVOKED.reason;
    if (allowedNames === undefined || (certificate !== undefined && isAllowed(certificate, allowedNames)))
      return undefined;
    return `its certificate has none of the names that are let in (${allowedNames.names.join()})`;
  }
}
