/**
 * A token of Consul's is a user without a password. The user's name has a hash of the secret, which is the token's AccessorID. So the
 * secret is stored nowhere. It is a random UUID, so a fast hash is enough.
 */
import { isUuid, uuidFrom } from '../calls/uuid.ts';

const PREFIX = 'consul-token-';

/** The AccessorID of the token that requests without one get. */
export const ANONYMOUS = '00000000-0000-0000-0000-000000000002';

export function accessorOf(secret: string): string {
  return uuidFrom(`token ${secret.toLowerCase()}`);
}

export function userOfToken(accessor: string): string {
  return PREFIX + accessor;
}

/** Undefined: the user is no token. */
export function tokenOfUser(name: string): string | undefined {
  const accessor = name.slice(PREFIX.length);
  return name.startsWith(PREFIX) && isUuid(accessor) ? accessor : undefined;
}

export function isSecretToken(user: string): boolean {
  return (tokenOfUser(user) ?? ANONYMOUS) !== ANONYMOUS;
}
