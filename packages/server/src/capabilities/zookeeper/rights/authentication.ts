/** Finds out who a client is, by the schemes of ZooKeeper: its address, names with passwords, and its certificate. */
import { createHash } from 'node:crypto';
import type { Socket } from 'node:net';
import type { ZkIdentity } from '@synod/coordination/tree/znode.ts';
import { verifiedCertificate } from '@synod/network/sockets/client-facts.ts';
import type { AuthPacket } from '../records/records.ts';
import { subjectOf } from './certificate-subject.ts';
import { utf8Bytes } from './digest-md5.ts';

export interface AuthenticationOptions {
  /** Of `crypto.createHash`. */
  readonly digestAlgorithm: string;
  /** The digest id that may do everything, `super:HASH`; undefined: none. */
  readonly superDigest: string | undefined;
  /** The subject of the certificate that may do everything; undefined: none. */
  readonly x509SuperUser: string | undefined;
  /** Whether access lists are passed over. */
  readonly skipsAcl: boolean;
}

/** Writes carry all identities of their connection, so their number has a limit. */
const IDENTITIES_MAX = 64;
export const SUPER: ZkIdentity = { scheme: 'super', id: '' };

/** What is known of a client without its doing. */
export function firstIdentities(
  socket: Socket,
  { x509SuperUser, skipsAcl }: AuthenticationOptions,
): ZkIdentity[] {
  const address = (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '').replace(/%.*$/, '');
  const identities: ZkIdentity[] = [{ scheme: 'ip', id: address }, ...(skipsAcl ? [SUPER] : [])];
  const certificate = verifiedCertificate(socket);
  if (certificate === undefined) return identities;
  const subject = subjectOf(certificate);
  if (subject === x509SuperUser) identities.push(SUPER);
  identities.push({ scheme: 'x509', id: utf8Bytes(subject) });
  return identities;
}

/** The identities of a client after it has named itself; undefined: refused. */
export function identitiesAfter(
  { scheme, auth }: AuthPacket,
  identities: readonly ZkIdentity[],
  { digestAlgorithm, superDigest }: AuthenticationOptions,
): readonly ZkIdentity[] | undefined {
  if (scheme !== 'digest')
    return identities.some((one) => one.scheme === scheme && scheme !== 'super') ? identities : undefined;
  const secret = Buffer.from(auth ?? []);
  const user = secret.toString('latin1').split(':', 1)[0]!;
  const id = `${user}:${createHash(digestAlgorithm).update(secret).digest('base64')}`;
  return withIdentities(identities, [...(id === superDigest ? [SUPER] : []), { scheme, id }]);
}

export function saslIdentities(user: string, isSuper: boolean): ZkIdentity[] {
  return [{ scheme: 'sasl', id: utf8Bytes(user) }, ...(isSuper ? [SUPER] : [])];
}

/** Undefined: they would be too many. */
export function withIdentities(
  identities: readonly ZkIdentity[],
  proven: readonly ZkIdentity[],
): readonly ZkIdentity[] | undefined {
  const added = proven.filter(
    (one) => !identities.some((known) => known.scheme === one.scheme && known.id === one.id),
  );
  if (identities.length + added.length > IDENTITIES_MAX) return undefined;
  return [...identities, ...added];
}
