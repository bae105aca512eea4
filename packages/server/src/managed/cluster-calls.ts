/** Root's calls in a managed cluster: settings, authorities, tokens and credentials. */

import { setTimeout as delay } from 'node:timers/promises';
import { AUTOPILOT_VERSION } from '@synod/coordination/autopilot/autopilot-module.ts';
import { trySettings } from '@synod/coordination/control/managed/rolling-settings.ts';
import { standingsOf } from '@synod/coordination/control/managed/standings.ts';
import type { ControlPorts } from '@synod/coordination/control/ports.ts';
import {
  type ClusterSettings,
  type ClusterSetup,
  type StoredAuthority,
  setupModule,
  TOKEN_ROLES,
} from '@synod/coordination/setup/setup-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { addAccessKey } from '../access-keys/access-key-calls.ts';
import { refuse } from '../flags/config-problem.ts';
import { choiceOf } from '../flags/flag-values.ts';
import { observersText } from '../health/observer-findings.ts';
import { listObservers } from '../health/observer-list.ts';
import { membersOf } from '../host/health.ts';
import type { Host } from '../host/host.ts';
import { answered, fieldIn, type OwnCall, OwnCallError, StaleCaller, textIn } from '../host/own-calls.ts';
import { read } from '../host/service-calls.ts';
import { pinOf } from '../joining/join-token.ts';
import { expiryOf, issue, newAuthority } from './authority.ts';
import { AUTOPILOT_SETTINGS, checkSetting, switched } from './cluster-settings.ts';
import { clientUrlsOf, credentialsText } from './credentials.ts';
import { AUTHORITY_LIFETIME_MS, BRIDGES_MAX, OBSERVER_REPORT_MS } from './limits.ts';
import type { MemberHome } from './member-home.ts';
import { changeSetup, createToken, listTokens, revokeToken } from './token-calls.ts';

interface ClusterCall extends OwnCall {
  readonly host: Host;
  readonly ports: ControlPorts;
  readonly home: MemberHome;
  readonly setup: ClusterSetup;
}

/** Each rejects with OwnCallError or ConfigFailure. */
export const CLUSTER_ACTIONS = {
  show: async ({ ports, setup }) => ({
    version: setup.version,
    settings: setup.settings,
    authorities: setup.clients.trusted.map((one) => ({
      pin: pinOf(one),
      expires: expiryOf(one).toISOString(),
    })),
    // The command of an earlier release knows only `failure`.
    members: (await standingsOf(ports)).map(({ standing, ...member }) => ({
      ...member,
      standing: standing && { ...standing, failure: standing.failure ?? standing.takesBack?.failure },
    })),
  }),
  /** A name without a value gets its default. */
  set(call) {
    const values = listIn(call, 'values');
    const pairs = listIn(call, 'names').map((name, at) => [name, values[at] ?? ''] as const);
    for (const [name, text] of pairs) checkSetting(name, text);
    if (pairs.some(([name]) => name in AUTOPILOT_SETTINGS) && call.host.clusterVersion() < AUTOPILOT_VERSION)
      refuse('autopilot needs this release at every member. Finish the upgrade, and try again');
    const all = Object.entries({ ...call.setup.settings, ...Object.fromEntries(pairs) });
    return changeSettings(call, Object.fromEntries(all.filter(([, text]) => text !== '')));
  },
  enable: (call) => changeSettings(call, switched(call.setup.settings, listIn(call, 'names'), true)),
  disable: (call) => changeSettings(call, switched(call.setup.settings, listIn(call, 'names'), false)),
  rotateAuthority,
  retireAuthority,
  createToken(call) {
    const role = choiceOf({ text: textIn(call, 'role'), origin: '--role' }, TOKEN_ROLES);
    return createToken(
      call.host,
      { role, grants: listIn(call, 'grants'), ttlMs: Number(fieldIn(call, 'ttlMs')) },
      call.caller,
    );
  },
  listTokens: async ({ host }) => ({ tokens: await listTokens(host) }),
  revokeToken: (call) =>
    revokeToken(call.host, textIn(call, 'id'), fieldIn(call, 'keepsAgents') === true, call.caller),
  createCredentials,
} satisfies Record<string, (call: ClusterCall) => Promise<object>>;

export async function answerClusterCall(
  host: Host,
  ports: ControlPorts,
  home: MemberHome,
  call: OwnCall,
): Promise<object> {
  // First, so that the rights are checked against a current state.
  const setup = answered(await read(host.service, setupModule, true, (state) => state.setup!));
  const refusal = host.service.accessRefusal(call.caller, 'root');
  if (refusal?.code === 'authRevisionOld') throw new StaleCaller();
  if (refusal !== undefined)
    throw new OwnCallError(
      STATUS.permissionDenied,
      'permission denied: this needs the root role. Source the admin.env of a member',
    );
  if (!Object.hasOwn(CLUSTER_ACTIONS, call.action))
    throw new OwnCallError(
      STATUS.unimplemented,
      `the actions of a cluster are ${Object.keys(CLUSTER_ACTIONS).join(', ')}`,
    );
  return await CLUSTER_ACTIONS[call.action as keyof typeof CLUSTER_ACTIONS]({
    ...call,
    host,
    ports,
    home,
    setup,
  });
}

async function changeSettings(call: ClusterCall, settings: ClusterSettings): Promise<{ version: number }> {
  await trySettings(call.ports, settings);
  return await replaceSetup(call, { settings });
}

function rotateAuthority(call: ClusterCall): Promise<{ version: number }> {
  const { clients, members } = call.setup;
  const { passphrases } = call.home;
  if (members.trusted.length > BRIDGES_MAX)
    refuse('too many old authorities are trusted: run `synod authority retire` first');
  return replaceSetup(call, {
    clients: newAuthority(passphrases, clients),
    members: newAuthority(passphrases, members),
  });
}

/** A member with a certificate of a retired authority could never connect again (MC4). */
async function retireAuthority(call: ClusterCall): Promise<{ version: number }> {
  const { clients, members } = call.setup;
  const late = (await standingsOf(call.ports)).find(
    ({ standing }) => standing?.pin !== pinOf(clients.trusted[0]!),
  );
  if (late !== undefined)
    refuse(
      `${late.name || late.id} may still use an old authority. Start it and try again, or run \`synod member remove ${late.id}\``,
    );
  // An observer that has kept up since the rotation has signed new certificates. A report from before it shows nothing.
  const rotatedMs = expiryOf(clients.trusted[0]!).getTime() - AUTHORITY_LIFETIME_MS;
  const waitMs = OBSERVER_REPORT_MS - Math.max(0, Date.now() - rotatedMs);
  if (call.host.observers.roster.size > 0 && waitMs > 0) await delay(waitMs);
  const behind = (await listObservers(call.host)).filter(
    ({ state }) => state !== 'current' && state !== 'troubled',
  );
  if (behind.length > 0)
    refuse(
      `the ${observersText(behind)} may still use an old authority. Try again when \`synod observer list\` calls each current. Or run \`synod observer remove NAME\`: that observer then needs a new token`,
    );
  const newest = (authority: StoredAuthority) => ({ ...authority, trusted: authority.trusted.slice(0, 1) });
  return await replaceSetup(call, { clients: newest(clients), members: { ...newest(members), bridges: [] } });
}

async function replaceSetup(
  { host, setup, caller }: ClusterCall,
  change: Partial<ClusterSetup>,
): Promise<{ version: number }> {
  const version = setup.version + 1;
  if (
    await changeSetup(
      host,
      { module: 'setup', kind: 'replaceSetup', setup: { ...setup, ...change, version } },
      caller,
    )
  )
    return { version };
  throw new OwnCallError(STATUS.aborted, 'somebody else changed the cluster at the same time: try again');
}

async function createCredentials(
  call: ClusterCall,
): Promise<{ keyId: string; text: string; certificate: string | undefined }> {
  const {
    host: { service },
    home,
    setup,
  } = call;
  const [user, authorityFile] = [textIn(call, 'user'), textIn(call, 'path')];
  const lifetimeMs = Math.min(Number(fieldIn(call, 'certificateMs')), AUTHORITY_LIFETIME_MS);
  const { id: keyId, secret } = await addAccessKey(
    service,
    home.passphrases,
    { user, isLogin: true },
    call.caller,
  );
  const clientUrls = clientUrlsOf(await membersOf(service), service.memberId);
  return {
    keyId,
    text: credentialsText({
      user,
      keyId,
      secret,
      authorityFile,
      setup,
      clientUrls,
      passphrases: home.passphrases,
    }),
    certificate:
      lifetimeMs > 0
        ? issue(setup.clients, home.passphrases, { commonName: user, lifetimeMs, hosts: [], use: 'client' })
        : undefined,
  };
}

function listIn(call: OwnCall, name: string): string[] {
  const list = fieldIn(call, name);
  if (Array.isArray(list) && list.every((item) => typeof item === 'string')) return list;
  throw new OwnCallError(STATUS.invalidArgument, `the call needs a list of texts as \`${name}\``);
}
