/** Which of the ports for clients ask for a certificate. */
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';

/** By the name of a port. The others ask for none. */
export type CertificatePorts = Readonly<Record<string, 'required' | 'optional'>>;

export interface ClientTls extends TlsConfig {
  /** Undefined: `requiresCertificate` holds for all ports. */
  readonly certificatePorts?: CertificatePorts;
}

/** @param port its name in `--client-cert-ports` */
export function tlsOfPort({ certificatePorts, ...tls }: ClientTls, port: string): TlsConfig {
  const demand = certificatePorts === undefined ? 'required' : certificatePorts[port];
  return {
    ...tls,
    requiresCertificate: tls.requiresCertificate && demand !== undefined,
    admitsWithoutCertificate: demand === 'optional',
    missingCertificateRemedy: `Give the client one, or set --client-cert-ports to a list without ${port}, or with ${port}:optional`,
  };
}
