/** A member's check of the token that `callWithToken` presents. */
import { createHmac, hash } from 'node:crypto';
import {
  type ClusterSetup,
  roleOfToken,
  type StoredToken,
  setupModule,
  type TokenRole,
} from '@synod/coordination/setup/setup-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { Host } from '../../host/host.ts';
import { answered, type OwnCall, OwnCallError, textIn } from '../../host/own-calls.ts';
import { read } from '../../host/service-calls.ts';
import { newTokenAdvice, pinOf, TOKEN_SECRET_BYTES, wrongRoleText } from './join-token.ts';

/** The machines of a set derive a token from `cluster.key`. The id of a stored token is hexadecimal. */
export const KEY_TOKEN_ID = 'key';

export function secretOfKey(passphrase: string): string {
  return createHmac('sha256', passphrase)
    .update('synod join token')
    .digest()
    .toString('hex', 0, TOKEN_SECRET_BYTES);
}

/** The secret is random, so a fast hash is enough, and the time of a comparison reveals nothing of it. */
export function hashOfSecret(secret: string): string {
  return hash('sha256', secret);
}

export function isRetired({ pin }: Pick<StoredToken, 'pin'>, { clients }: ClusterSetup): boolean {
  return !clients.trusted.map(pinOf).includes(pin);
}

/** Sees every revocation that was acknowledged before (MC2). Resolves to the roles of an agent. Rejects with OwnCallError. */
export async function admitByToken(
  { service, time }: Pick<Host, 'service' | 'time'>,
  call: OwnCall,
  role: TokenRole,
): Promise<{ readonly roles: readonly string[] }> {
  const [id, secret] = [textIn(call, 'tokenId'), textIn(call, 'tokenSecret')];
  const { token, setup } = answered(
    await read(service, setupModule, true, (state) => ({ token: state.token(id), setup: state.setup })),
  );
  const refusal = (text: string): Error => new OwnCallError(STATUS.permissionDenied, text);
  if (token?.secretHash !== hashOfSecret(secret))
    throw refusal(`the token was revoked, or the cluster no longer knows it. ${newTokenAdvice(role)}`);
  if (token.role !== role) throw refusal(wrongRoleText(token.role, role));
  if (token.expiresMs <= time.nowMs())
    throw refusal(`the token expired at ${new Date(token.expiresMs).toISOString()}. ${newTokenAdvice(role)}`);
  if (isRetired(token, setup!))
    throw refusal(`the authority of the token is retired. ${newTokenAdvice(role)}`);
  return { roles: [roleOfToken(id), ...token.grants] };
}
