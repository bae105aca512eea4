/** A certificate authority of the cluster: founds it, rotates it, and issues certificates. Knows no file and no member. */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  type KeyObject,
  X509Certificate,
} from 'node:crypto';
import type { StoredAuthority } from '@synod/coordination/setup/setup-module.ts';
import { type CertificateFields, makeCertificate } from '@synod/network/tls/certificate.ts';
import { openSecret, sealSecret } from '../../services/access-keys/secret-seal.ts';
import { AUTHORITY_LIFETIME_MS, BACKDATING_MS_MAX, BRIDGES_MAX } from './limits.ts';

export interface CertificateOrder extends Pick<CertificateFields, 'hosts' | 'use'> {
  readonly commonName: string;
  readonly lifetimeMs: number;
}

const NAME = 'Synod authority';
const KEY_OWNER = { id: 'authority', user: '' };

/** With `former`, it is that one's successor. */
export function newAuthority(passphrases: readonly string[], former?: StoredAuthority): StoredAuthority {
  const key = newKey();
  const signedBy = (signingKey: KeyObject): string =>
    makeCertificate({
      ...signature(signingKey, AUTHORITY_LIFETIME_MS),
      subject: nameOfAuthority(key),
      publicKey: createPublicKey(key),
      hosts: [],
      isAuthority: true,
    });
  return {
    trusted: [signedBy(key), ...(former?.trusted ?? [])],
    sealedKey: sealSecret(passphrases[0]!, KEY_OWNER, pemOfKey(key)),
    bridges:
      former === undefined
        ? []
        : [signedBy(keyOf(former, passphrases)), ...former.bridges].slice(0, BRIDGES_MAX),
  };
}

export function canOpen({ sealedKey }: StoredAuthority, passphrases: readonly string[]): boolean {
  return openSecret(passphrases, { ...KEY_OWNER, sealedSecret: sealedKey }) !== undefined;
}

/** Returns the chain and a new private key as one PEM text, so that one rename replaces both. */
export function issue(
  authority: StoredAuthority,
  passphrases: readonly string[],
  { commonName, lifetimeMs, ...fields }: CertificateOrder,
): string {
  const key = newKey();
  const certificate = makeCertificate({
    ...fields,
    ...signature(keyOf(authority, passphrases), lifetimeMs),
    subject: { commonName },
    publicKey: createPublicKey(key),
    isAuthority: false,
  });
  const bridges = authority.bridges.filter((bridge) => expiryOf(bridge).getTime() > Date.now() + lifetimeMs);
  return [certificate, ...bridges, pemOfKey(key)].join('');
}

/** Of any cluster. */
export function isClusterAuthority({ subject }: X509Certificate): boolean {
  return subject.startsWith(`CN=${NAME} `);
}

export function expiryOf(certificate: string): Date {
  return new X509Certificate(certificate).validToDate;
}

function signature(signingKey: KeyObject, lifetimeMs: number) {
  return {
    signingKey,
    issuer: nameOfAuthority(signingKey),
    notBefore: new Date(Date.now() - Math.min(BACKDATING_MS_MAX, lifetimeMs / 2)),
    notAfter: new Date(Date.now() + lifetimeMs),
  };
}

/** Each key has a name of its own, because some clients find an issuer by its name alone. */
function nameOfAuthority(key: KeyObject): CertificateFields['subject'] {
  const digest = hash('sha256', createPublicKey(key).export({ type: 'spki', format: 'der' }));
  return { commonName: `${NAME} ${digest.slice(0, 12)}` };
}

function keyOf({ sealedKey }: StoredAuthority, passphrases: readonly string[]): KeyObject {
  const pem = openSecret(passphrases, { ...KEY_OWNER, sealedSecret: sealedKey });
  if (pem === undefined)
    throw new Error('the file cluster.key does not fit this cluster. Copy it from another member');
  return createPrivateKey(pem);
}

function newKey(): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
}

function pemOfKey(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}
