/**
 * Encrypts the secrets of access keys with AES-256-GCM, so that journals, stores and backups do not reveal them. The
 * passphrases come from a file that every member has. The first one encrypts, and all of them decrypt. Also checks login keys.
 */
import { createCipheriv, createDecipheriv, hash, hkdfSync, randomBytes, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';
import {
  type AccessKey,
  type AccessKeys,
  LOGIN_KEY_PREFIX,
} from '@synod/coordination/access-keys/access-keys-module.ts';
import { passphrasesIn } from '../../base/flags/passphrase-file.ts';
import type { Passphrases } from '../../host/member-config.ts';

/** A sealed secret is the format, the nonce, the ciphertext and the tag, joined by dots. */
const FORMAT = 'v1';
const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

type Owner = Pick<AccessKey, 'id' | 'user'>;

export function newPassphrase(): string {
  return randomBytes(KEY_BYTES).toString('hex');
}

/** The newest first. */
export function currentPassphrases(passphrases: Passphrases): readonly string[] {
  if (!('file' in passphrases)) return passphrases;
  try {
    const sources = { readFile: (path: string) => readFileSync(path), workingDirectory: '' };
    passphrases.known = passphrasesIn({ text: passphrases.file, origin: 'cluster.key' }, sources);
  } catch {
    // The known ones still open what they have sealed.
  }
  return passphrases.known;
}

/** Names a passphrase in public. */
export function passphraseId(passphrase: string): string {
  return hash('sha256', `synod id of ${passphrase}`).slice(0, 16);
}

export function sealSecret(passphrase: string, owner: Owner, secret: string): string {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, keyOf(passphrase), nonce).setAAD(bytesOf(owner));
  const sealed = Buffer.concat([cipher.update(secret), cipher.final()]);
  return [FORMAT, ...[nonce, sealed, cipher.getAuthTag()].map((part) => part.toString('base64url'))].join(
    '.',
  );
}

/** Undefined: none of the passphrases sealed it. */
export function openSecret(passphrases: Passphrases, key: Omit<AccessKey, 'createdMs'>): string | undefined {
  if ('file' in passphrases)
    return openSecret(passphrases.known, key) ?? openSecret(currentPassphrases(passphrases), key);
  const [format, ...parts] = key.sealedSecret.split('.');
  const [nonce, sealed, tag] = parts.map((part) => Buffer.from(part, 'base64url'));
  if (format !== FORMAT || nonce === undefined || sealed === undefined || tag === undefined) return undefined;
  for (const passphrase of passphrases) {
    const decipher = createDecipheriv(CIPHER, keyOf(passphrase), nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(bytesOf(key)).setAuthTag(tag);
    try {
      return Buffer.concat([decipher.update(sealed), decipher.final()]).toString();
    } catch {
      // The tag does not match, so it is another passphrase.
    }
  }
  return undefined;
}

/** Takes the same time wherever they differ. */
export function isSameSecret(one: string, other: string): boolean {
  return timingSafeEqual(hash('sha256', one, 'buffer'), hash('sha256', other, 'buffer'));
}

function keyOf(passphrase: string): Buffer {
  return Buffer.from(hkdfSync('sha256', passphrase, '', 'synod access keys', KEY_BYTES));
}

function bytesOf({ id, user }: Owner): Buffer {
  return Buffer.from(`${id}/${user}`);
}

/**
 * A login key is an access key whose secret also counts as a password of its user. So one secret opens every port, a user can
 * have several, and each can be deleted alone. Its id follows from its secret.
 */
export function loginKeyId(secret: string): string {
  return LOGIN_KEY_PREFIX + hash('sha256', secret).slice(0, 16).toUpperCase();
}

export function isLoginSecret(
  keys: AccessKeys,
  passphrases: Passphrases,
  user: string,
  text: string,
): boolean {
  const key = keys.byId.get(loginKeyId(text));
  const secret = key?.user === user ? openSecret(passphrases, key) : undefined;
  return secret !== undefined && isSameSecret(secret, text);
}
