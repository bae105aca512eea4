/** Which of the ports for clients ask for a certificate, and which certificates they show. */
import type { SharedNames, TlsConfig } from '@synod/network/tls/tls-config.ts';

/** By the name of a port. The others ask for none. */
export type CertificatePorts = Readonly<Record<string, 'required' | 'optional'>>;

export interface ClientTls extends TlsConfig {
  /** Undefined: `requiresCertificate` holds for all ports. */
  readonly certificatePorts?: CertificatePorts;
  /** Only in a managed cluster: the copies of the owner's certificates. */
  readonly ownerFiles?: readonly string[];
}

/**
 * Tokens, agents and credentials files trust only the cluster's CA for the names in its certificate. So only the ports that browsers
 * use give such a name to the owner's certificate. A wildcard may cover the members' addresses by accident.
 */
const SHARED_NAMES: Readonly<Record<string, SharedNames>> = {
  dashboard: 'further',
  s3: 'furtherUnlessWildcard',
  webdav: 'furtherUnlessWildcard',
};

/** @param port its name in `--client-cert-ports` */
export function tlsOfPort({ certificatePorts, ownerFiles = [], ...tls }: ClientTls, port: string): TlsConfig {
  const demand = certificatePorts === undefined ? 'required' : certificatePorts[port];
  return {
    ...tls,
    ...(ownerFiles.length > 0 && {
      further: { files: ownerFiles, sharedNames: SHARED_NAMES[port] ?? 'own' },
    }),
    requiresCertificate: tls.requiresCertificate && demand !== undefined,
    admitsWithoutCertificate: demand === 'optional',
    missingCertificateRemedy: `Give the client one, or set --client-cert-ports to a list without ${port}, or with ${port}:optional`,
  };
}
