/** Says why a port could not be opened. */
import { portOf, socketPathOf } from '@synod/network/sockets/socket-url.ts';
import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import { StartFailure } from './start-failure.ts';

export function cannotListen(whom: string, urls: readonly string[], error: unknown): never {
  if (error instanceof CertificateFailure) throw error;
  const { code, message, port } = error as NodeJS.ErrnoException & { port?: number };
  const failed = urls.filter((url) => socketPathOf(url) === undefined && portOf(url) === port);
  const where = (failed.length > 0 ? failed : urls).join(', ');
  if (code === 'EADDRINUSE')
    throw new StartFailure(
      `the address for ${whom} is taken (${where}). Stop what listens there, or choose another.`,
    );
  if (code === 'EADDRNOTAVAIL')
    throw new StartFailure(
      `cannot listen for ${whom} on ${where}: this machine has no such address. Give one that it has.`,
    );
  throw new StartFailure(`cannot listen for ${whom} on ${where}: ${message}`);
}
