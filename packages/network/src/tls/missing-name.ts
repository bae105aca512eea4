/** Notices a client that rejects a port's certificate because the certificate lacks the name that the client has asked for (T19). */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { SecureContextOptions, TLSSocket } from 'node:tls';
import type { HandshakeFailure } from './handshake-failure.ts';
import { hostNameOf } from './server-name.ts';

/** Ports run in several threads. */
const CHANNEL = 'synod-missing-name';
/** Clients differ in the alert that they send for a wrong name, and many check the CA first. */
const REJECTION = /_ALERT_(BAD_CERTIFICATE|CERTIFICATE_UNKNOWN|UNKNOWN_CA)$/;

export const MISSING_NAME_REMEDY =
  'Start the member with a --cert-file and --key-file for that name. Or, in a managed cluster, add the name to the setting certificate-hosts';

/** Tells the watchers in this process. Undefined: the handshake has failed for another reason. */
export function reportMissingName(
  { code = '' }: NodeJS.ErrnoException,
  { servername }: TLSSocket,
  { cert }: SecureContextOptions,
): HandshakeFailure | undefined {
  const name = REJECTION.test(code) && servername ? hostNameOf(servername) : undefined;
  if (name === undefined || isIP(name) !== 0) return undefined;
  if (new X509Certificate(cert as Buffer).checkHost(name) !== undefined) return undefined;
  const channel = new BroadcastChannel(CHANNEL);
  channel.postMessage(name);
  channel.close();
  return {
    kind: 'missingName',
    reason: `it asked for ${name}, and rejected the certificate, which lacks that name. ${MISSING_NAME_REMEDY}`,
  };
}

export function watchMissingNames(onName: (name: string) => void, stopped: AbortSignal): void {
  const channel = new BroadcastChannel(CHANNEL);
  channel.onmessage = ({ data }) => onName(data);
  channel.unref();
  stopped.addEventListener('abort', () => channel.close());
}
