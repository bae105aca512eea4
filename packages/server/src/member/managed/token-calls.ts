/** The calls behind `synod token`. All reject with OwnCallError or ConfigFailure. */

import { randomBytes } from 'node:crypto';
import type { Caller } from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { OBSERVERS_VERSION } from '@synod/coordination/observers/observers-module.ts';
import { type SetupCommand, type StoredToken, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { answered } from '../../host/own-calls.ts';
import { read, submit } from '../../host/service-calls.ts';
import { joinTokenText, pinOf, TOKEN_SECRET_BYTES } from '../../services/joining/join-token.ts';
import { hashOfSecret, isRetired } from '../../services/joining/token-check.ts';
import { clientUrlsOf } from './credentials.ts';
import { AUTHORITY_LIFETIME_MS, EXPIRED_TOKEN_KEPT_MS } from './limits.ts';

export interface ListedToken extends Omit<StoredToken, 'secretHash'> {
  readonly agentCount: number;
  readonly isRetired: boolean;
}

const ID_BYTES = 4;

export async function createToken(
  host: Host,
  { role, grants, ttlMs }: Pick<StoredToken, 'role' | 'grants'> & { readonly ttlMs: number },
  caller: Caller | undefined,
): Promise<{ readonly id: string; readonly token: string; readonly expiresMs: number }> {
  const { service } = host;
  if (!(ttlMs > 0 && ttlMs <= AUTHORITY_LIFETIME_MS)) refuse('--ttl must be above 0, and at most 87600h');
  if (role !== 'agent' && grants.length > 0)
    refuse('--grant is for --role agent: a voter has all rights, and so has an observer');
  if (role === 'observer' && host.clusterVersion() < OBSERVERS_VERSION)
    refuse('observers need this release at every member. Finish the upgrade, and try again');
  const missing = answered(
    await read(service, authModule, false, (auth) => grants.find((name) => auth.role(name) === undefined)),
  );
  if (missing !== undefined)
    refuse(`the role ${JSON.stringify(missing)} does not exist: add it with \`synod role add\``);
  for (const { id, expiresMs, agentCount } of await listTokens(host))
    if (agentCount === 0 && expiresMs + EXPIRED_TOKEN_KEPT_MS < host.time.passedMs())
      await changeSetup(host, { module: 'setup', kind: 'revokeToken', id }, caller);
  const id = randomBytes(ID_BYTES).toString('hex');
  const secret = randomBytes(TOKEN_SECRET_BYTES).toString('hex');
  const expiresMs = Math.ceil(host.time.nowMs() + ttlMs);
  const pin = answered(
    await read(service, setupModule, false, ({ setup }) => pinOf(setup!.clients.trusted[0]!)),
  );
  const token = { id, secretHash: hashOfSecret(secret), pin, role, grants, expiresMs };
  if (!(await changeSetup(host, { module: 'setup', kind: 'addToken', token }, caller)))
    refuse('the new id is in use: try again');
  const endpoints = clientUrlsOf(await membersOf(service), service.memberId);
  return {
    id,
    expiresMs,
    token: joinTokenText({ role, id, secret, pin, clusterId: service.clusterId, endpoints }),
  };
}

export async function listTokens({ service }: Host): Promise<ListedToken[]> {
  const tokens = await read(service, setupModule, false, (state) =>
    state.tokens().map(({ secretHash: _, ...token }) => ({
      ...token,
      agentCount: state.usersOfToken(token.id).length,
      isRetired: isRetired(token, state.setup!),
    })),
  );
  return answered(tokens).sort((one, other) => one.expiresMs - other.expiresMs);
}

export async function revokeToken(
  host: Host,
  id: string,
  keepsAgents: boolean,
  caller: Caller | undefined,
): Promise<ListedToken> {
  const token =
    (await listTokens(host)).find((one) => one.id === id) ??
    refuse('there is no such token: see `synod token list`');
  const command: SetupCommand =
    keepsAgents && token.role === 'agent'
      ? { module: 'setup', kind: 'expireToken', id, expiresMs: host.time.nowMs() }
      : { module: 'setup', kind: 'revokeToken', id };
  await changeSetup(host, command, caller);
  return token;
}

/** Resolves to whether it took effect. */
export async function changeSetup(
  { service }: Host,
  command: SetupCommand,
  caller: Caller | undefined,
): Promise<boolean> {
  return answered(await submit(service, setupModule, command, caller)).isDone;
}
