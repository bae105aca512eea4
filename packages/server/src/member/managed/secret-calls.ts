/** The calls behind `synod secrets`. All reject with OwnCallError or ConfigFailure. */

import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { standingsOf } from '@synod/coordination/control/managed/standings.ts';
import type { RotationSteps, RotationWanted } from '@synod/coordination/control/rotation/rotation-steps.ts';
import { ROTATION_VERSION, type SecretRotation } from '@synod/coordination/setup/setup-module.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { OldSecret } from '../../host/old-secrets.ts';
import type { OwnCall } from '../../host/own-calls.ts';
import { oldAccounts } from '../../services/access-keys/old-accounts.ts';
import { loginKeyId } from '../../services/access-keys/secret-seal.ts';
import { observersText } from '../../services/health/observer-findings.ts';
import { listObservers } from '../../services/health/observer-list.ts';
import { pinOf } from '../../services/joining/join-token.ts';
import { shellWord } from '../../terminal/process/help-layout.ts';
import { CLIENT_PORT } from '../config/certificate-ports.ts';
import { type ClusterParts, commitSetup } from './cluster-calls.ts';
import { askParts } from './revocations.ts';
import { adminText } from './root-account.ts';

export function secretActions(parts: ClusterParts, steps: RotationSteps) {
  const { host } = parts;
  return {
    async rotate({ rootSecret, hasGrace }: RotationWanted, { caller }: OwnCall) {
      requireRotatable(parts, rootSecret);
      await commitSetup(host, await steps.beginning({ rootSecret, hasGrace: hasGrace === true }), caller);
      return {};
    },
    async finish(_: object, { caller }: OwnCall) {
      const command = steps.endOfGrace();
      if (command !== undefined) await commitSetup(host, command, caller);
      return {};
    },
    stage: async (_: object) => steps.standing(),
    list: (_: object) => list(parts, steps),
    rootCredentials: async ({ path, secret }: Readonly<Record<'path' | 'secret', string>>) => ({
      text: await adminText(parts, steps.current().setup, { id: loginKeyId(secret), secret }, path),
    }),
  };
}

function requireRotatable({ host }: ClusterParts, rootSecret: string): void {
  if (host.clusterVersion() < ROTATION_VERSION)
    refuse(
      'a rotation needs this release at every member. Upgrade them, remove a lost one with `synod member remove`, and try again',
    );
  if (!host.service.authEnabled) refuse('anybody could read the new secrets. Run `synod auth enable` first');
  if (!/^[0-9a-f]{40}$/.test(rootSecret)) refuse('the secret of root must have 40 hexadecimal digits');
  if (host.config.clientTls?.certificatePorts?.[CLIENT_PORT] === 'required')
    refuse(
      `a rotation revokes root’s certificates, and this member requires one. Start it with ${CLIENT_PORT}:optional in --client-cert-ports`,
    );
}

/** `keyHolders` are the names of the machines that have the new key. */
async function list(
  parts: ClusterParts,
  steps: RotationSteps,
): Promise<{ secrets: OldSecret[]; troubles: string[]; keyHolders: string[] }> {
  const { host, ports } = parts;
  const { setup, rotation } = steps.current();
  if (rotation === undefined) return { secrets: [], troubles: [], keyHolders: [] };
  const pins = setup.clients.trusted.map(pinOf);
  const members = Object.groupBy(await standingsOf(ports), ({ standing }) =>
    pins.includes(standing?.pin ?? '') ? 'present' : 'absent',
  );
  const observers = Object.groupBy(await listObservers(host), ({ state }) =>
    state === 'absent' || state === 'unknown' ? state : 'present',
  );
  const { secrets, troubles } = await askParts(parts, members.present ?? [], { keyId: rotation.keyId });
  if (observers.unknown !== undefined)
    troubles.push(
      `the leader has not heard from the ${observersText(observers.unknown)} yet. Run \`synod secrets status\` again`,
    );
  const shutOut = (kind: string, name: string, id: string): OldSecret => ({
    owner: `absent ${kind} ${name || id}`,
    state: 'revoked',
    remedy: `synod ${kind} remove ${id}, or ${kind === 'member' ? 'copy the new cluster.key into its data directory' : 'start it with synod join and a new token'}`,
  });
  return {
    secrets: [
      ...(members.absent ?? []).map(({ id, name }) => shutOut('member', name, id)),
      ...(observers.absent ?? []).map(({ name }) => shutOut('observer', name, name)),
      ...(await secretsOfUsers(parts, rotation)),
      ...secrets,
    ],
    troubles,
    keyHolders: [...(members.present ?? []), ...(observers.present ?? [])].map(({ name }) => name).sort(),
  };
}

async function secretsOfUsers(
  { host, home }: ClusterParts,
  { keyId, users }: SecretRotation,
): Promise<OldSecret[]> {
  const { auth, oldKeys, newKeys } = await oldAccounts(host.service, home.passphrases, {
    keyId,
    isLinearizable: false,
  });
  const [oldOf, newOf] = [Map.groupBy(oldKeys, ({ user }) => user), Map.groupBy(newKeys, ({ user }) => user)];
  const hadKeys = new Set(users);
  const secrets: OldSecret[] = [];
  for (const user of auth.userNames()) {
    const owner = `user ${user}`;
    const remedy = newOf.has(user)
      ? 'deploy its new credentials'
      : `synod user credentials ${shellWord(user)} --file ${shellWord(`${user}-new.env`)}`;
    for (const { id } of oldOf.get(user) ?? [])
      secrets.push({ owner: `${owner}, key ${id}`, state: 'inGrace', remedy });
    if (hadKeys.has(user) && !oldOf.has(user) && !newOf.has(user))
      secrets.push({ owner, state: 'revoked', remedy });
    if (auth.user(user)!.passwordHash === undefined) continue;
    const condition = user === ROOT ? ', if you ever gave root a password' : '';
    secrets.push({ owner, state: 'chosen', remedy: `synod user passwd ${shellWord(user)}${condition}` });
  }
  return secrets;
}
