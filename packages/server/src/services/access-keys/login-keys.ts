/**
 * A login key is an access key whose secret also counts as a password of its user. So one secret opens every port, a user can
 * have several, and each can be deleted alone. Its id follows from its secret.
 */
import { hash } from 'node:crypto';
import { type AccessKeys, LOGIN_KEY_PREFIX } from '@synod/coordination/access-keys/access-keys-module.ts';
import { isSameSecret, openSecret } from './secret-seal.ts';

export function loginKeyId(secret: string): string {
  return LOGIN_KEY_PREFIX + hash('sha256', secret).slice(0, 16).toUpperCase();
}

export function isLoginSecret(
  keys: AccessKeys,
  passphrases: readonly string[],
  user: string,
  text: string,
): boolean {
  const key = keys.byId.get(loginKeyId(text));
  const secret = key?.user === user ? openSecret(passphrases, key) : undefined;
  return secret !== undefined && isSameSecret(secret, text);
}
