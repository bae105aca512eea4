/** Explains a handshake in which the client has rejected a certificate that lacks the name which it asked for (T19). */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { SecureContextOptions, TLSSocket } from 'node:tls';
import type { HandshakeFailure } from './handshake-failure.ts';
import { hostNameOf } from './server-name.ts';

/** Clients differ in the alert that they send for a wrong name, and many check the CA first. */
const REJECTION = /_ALERT_(BAD_CERTIFICATE|CERTIFICATE_UNKNOWN|UNKNOWN_CA)$/;

/** Undefined: the handshake has failed for another reason. */
export function missingName(
  { code = '' }: NodeJS.ErrnoException,
  { servername }: TLSSocket,
  { cert }: SecureContextOptions,
): HandshakeFailure | undefined {
  const name = REJECTION.test(code) && servername ? hostNameOf(servername) : undefined;
  if (name === undefined || isIP(name) !== 0) return undefined;
  if (new X509Certificate(cert as Buffer).checkHost(name) !== undefined) return undefined;
  return {
    kind: 'missingName',
    reason: `it asked for ${name}, and rejected the certificate, which lacks that name. Start the member with a --cert-file for that name. If the client trusts a managed cluster's CA, you can add the name to the setting certificate-hosts instead`,
  };
}
