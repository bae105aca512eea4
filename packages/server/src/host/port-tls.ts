/** Which of the ports for clients ask for a certificate, and which certificates they show. */
import type { SharedNames, TlsConfig } from '@synod/network/tls/tls-config.ts';

/** By the name of a port. The others ask for none. */
export type CertificatePorts = Readonly<Record<string, 'required' | 'optional'>>;

export interface ClientTls extends TlsConfig {
  /** Undefined: `requiresCertificate` holds for all ports. */
  readonly certificatePorts?: CertificatePorts;
  /** Only in a managed cluster whose owner has given certificates. */
  readonly ofOwner?: {
    readonly files: readonly string[];
    /** By the name of a port. On the others, the cluster's certificate keeps all its names. */
    readonly sharedNames: Readonly<Record<string, SharedNames>>;
  };
}

/** @param port its name in `--client-cert-ports` */
export function tlsOfPort({ certificatePorts, ofOwner, ...tls }: ClientTls, port: string): TlsConfig {
  const demand = certificatePorts === undefined ? 'required' : certificatePorts[port];
  return {
    ...tls,
    ...(ofOwner && { further: { files: ofOwner.files, sharedNames: ofOwner.sharedNames[port] ?? 'own' } }),
    requiresCertificate: tls.requiresCertificate && demand !== undefined,
    admitsWithoutCertificate: demand === 'optional',
    missingCertificateRemedy: `Give the client one, or set --client-cert-ports to a list without ${port}, or with ${port}:optional`,
  };
}
