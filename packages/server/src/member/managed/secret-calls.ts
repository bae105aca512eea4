/** The calls behind `synod secrets`. All reject with OwnCallError or ConfigFailure. */

import { accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { standingsOf } from '@synod/coordination/control/managed/standings.ts';
import {
  ROTATION_VERSION,
  type SecretRotation,
  setupModule,
} from '@synod/coordination/setup/setup-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { OldSecret } from '../../host/old-secrets.ts';
import { type OwnCall, OwnCallError } from '../../host/own-calls.ts';
import { oldAccounts } from '../../services/access-keys/old-accounts.ts';
import {
  loginKeyId,
  newPassphrase,
  passphraseId,
  sealSecret,
} from '../../services/access-keys/secret-seal.ts';
import { observersText } from '../../services/health/observer-findings.ts';
import { listObservers } from '../../services/health/observer-list.ts';
import { pinOf } from '../../services/joining/join-token.ts';
import { shellWord } from '../../terminal/process/help-layout.ts';
import { CLIENT_PORT } from '../config/certificate-ports.ts';
import { canOpen, newAuthority } from './authority.ts';
import { type ClusterParts, commitSetup, refuseDuringRotation } from './cluster-calls.ts';
import { OFFER_KEY, rotationAt } from './member-secrets.ts';
import { adminText } from './root-account.ts';
import { askParts, isMajority, rotationCommand } from './rotation-steps.ts';

export interface RotationWanted {
  /** The command draws it and saves it first, so that a lost answer locks nobody out. */
  readonly rootSecret: string;
  readonly hasGrace: boolean;
}

export function secretActions(parts: ClusterParts) {
  const { host, home, capabilities } = parts;
  return {
    rotate: (wanted: RotationWanted, call: OwnCall) => rotate(parts, wanted, call),
    async finish(_: object, { caller }: OwnCall) {
      const { setup, rotation } = current(parts);
      if (rotation?.hasGrace)
        await commitSetup(host, rotationCommand(setup, { ...rotation, hasGrace: false }), caller);
      return {};
    },
    async stage(_: object): Promise<Partial<Pick<SecretRotation, 'stage' | 'hasGrace'>>> {
      const { rotation } = current(parts);
      return rotation === undefined ? {} : { stage: rotation.stage, hasGrace: rotation.hasGrace };
    },
    list: (_: object) => list(parts),
    rootCredentials: async ({ path, secret }: Readonly<Record<'path' | 'secret', string>>) => ({
      text: await adminText(
        { host, home, capabilities },
        current(parts).setup,
        { id: loginKeyId(secret), secret },
        path,
      ),
    }),
  };
}

function current({ ports, home }: ClusterParts) {
  const setup = ports.cluster.machine.state(setupModule).setup!;
  if (!canOpen(setup.members, home.passphrases))
    throw new OwnCallError(
      STATUS.unavailable,
      'this member does not have the new cluster.key yet: try again',
    );
  return { setup, rotation: rotationAt(home, setup) };
}

async function rotate(
  parts: ClusterParts,
  { rootSecret, hasGrace: wantsGrace }: RotationWanted,
  { caller }: OwnCall,
) {
  const { host, home, ports } = parts;
  const { setup } = current(parts);
  const hasGrace = wantsGrace === true;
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
  refuseDuringRotation(home, setup);
  const key = newPassphrase();
  const all = await standingsOf(ports);
  const running = all.filter(({ standing }) => standing !== undefined);
  if (!isMajority(running, all))
    refuse('nothing was changed, because most voters do not answer. See `synod health`');
  const joining = all.find(({ name, standing }) => name === '' && standing === undefined);
  if (joining !== undefined)
    refuse(
      `nothing was changed, because a member is still joining. Wait until it is ready, or run \`synod member remove ${joining.id}\``,
    );
  for (const { id, name } of running)
    await host.members
      .ask(id, OFFER_KEY, { key, hasGrace })
      .catch(({ message }: Error) =>
        refuse(`nothing was changed, because ${name || id} refuses: ${message}`),
      );
  const passphrases = [key, ...home.passphrases];
  const clients = newAuthority(passphrases, setup.clients);
  const authorities = {
    clients: { ...clients, trusted: clients.trusted.slice(0, 1) },
    members: newAuthority(passphrases, setup.members),
  };
  const { byId } = ports.cluster.machine.state(accessKeysModule);
  const rotation: SecretRotation = {
    keyId: passphraseId(key),
    stage: 'members',
    hasGrace,
    holders: running.map(({ id }) => id),
    users: [...new Set([...byId.values()].map(({ user }) => user))],
    formerAuthorities: setup.clients.trusted,
  };
  const owner = { id: loginKeyId(rootSecret), user: ROOT };
  const rootKey = { ...owner, sealedSecret: sealSecret(key, owner, rootSecret), createdMs: Date.now() };
  await commitSetup(host, rotationCommand({ ...setup, ...authorities }, rotation, rootKey), caller);
  return {};
}

/** `keyHolders` are the names of the machines that have the new key. */
async function list(
  parts: ClusterParts,
): Promise<{ secrets: OldSecret[]; troubles: string[]; keyHolders: string[] }> {
  const { host, ports } = parts;
  const { setup, rotation } = current(parts);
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
    remedy: `synod ${kind} remove ${id}, or start it with synod join and a new token`,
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
