/** Root's calls in a managed cluster: settings, authorities, tokens and credentials. */

import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { AUTOPILOT_VERSION } from '@synod/coordination/autopilot/autopilot-module.ts';
import { trySettings } from '@synod/coordination/control/managed/rolling-settings.ts';
import { standingsOf } from '@synod/coordination/control/managed/standings.ts';
import type { ControlPorts } from '@synod/coordination/control/ports.ts';
import {
  type ClusterSettings,
  type ClusterSetup,
  ROTATION_VERSION,
  type StoredAuthority,
  setupModule,
  TOKEN_ROLES,
} from '@synod/coordination/setup/setup-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { choiceOf } from '../../base/flags/flag-values.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { answered, type OwnCall, OwnCallError } from '../../host/own-calls.ts';
import { read } from '../../host/service-calls.ts';
import { addAccessKey } from '../../services/access-keys/access-key-calls.ts';
import { removalOf } from '../../services/control/group-calls.ts';
import { observersText } from '../../services/health/observer-findings.ts';
import { listObservers } from '../../services/health/observer-list.ts';
import { pinOf } from '../../services/joining/join-token.ts';
import { canOpen, expiryOf, issue, newAuthority } from './authority.ts';
import { AUTOPILOT_SETTINGS, checkSetting, switched } from './cluster-settings.ts';
import { clientUrlsOf, credentialsText } from './credentials.ts';
import { endAccounts } from './deleted-user.ts';
import { AUTHORITY_LIFETIME_MS, BRIDGES_MAX, OBSERVER_REPORT_MS } from './limits.ts';
import type { MemberHome } from './member-home.ts';
import { rotationAt } from './member-secrets.ts';
import { ownerChainFor } from './owner-certificates.ts';
import { changeSetup, createToken, listTokens, revokeToken } from './token-calls.ts';

export interface ClusterParts {
  readonly capabilities: readonly Capability[];
  readonly host: Host;
  readonly ports: ControlPorts;
  readonly home: MemberHome;
}

interface ClusterCall extends ClusterParts, Pick<OwnCall, 'caller'> {
  readonly setup: ClusterSetup;
}

export interface SettingNames {
  readonly names: readonly string[];
}

export interface TokenWanted {
  readonly role: string;
  readonly grants: readonly string[];
  readonly ttlMs: number;
}

export interface CredentialsWanted {
  readonly user: string;
  /** Where the application finds the CA file. */
  readonly path: string;
  readonly certificateMs: number;
  readonly format?: string;
  readonly via?: string;
  readonly generation?: number;
}

export interface CredentialsMade {
  readonly keyId: string;
  readonly text: string;
  readonly authorities?: string;
  readonly certificate: string | undefined;
  /** If the file names a host for which the member serves its owner's certificate. */
  readonly ownerChain?: readonly string[] | undefined;
}

/** Each rejects with OwnCallError or ConfigFailure. */
export function clusterActions(parts: ClusterParts) {
  const { host } = parts;
  const withSetup =
    <Input extends object, Output>(act: (call: ClusterCall, input: Input) => Promise<Output>) =>
    async (input: Input, { caller }: OwnCall) => {
      const setup = answered(await read(host.service, setupModule, false, (state) => state.setup!));
      return await act({ ...parts, caller, setup }, input);
    };
  return {
    show: withSetup(show),
    set: withSetup(set),
    enable: withSetup((call, { names }: SettingNames) =>
      changeSettings(call, switched(call.capabilities, call.setup.settings, names, true)),
    ),
    disable: withSetup(disable),
    rotateAuthority: withSetup(rotateAuthority),
    retireAuthority: withSetup(retireAuthority),
    createToken({ role: text, grants, ttlMs }: TokenWanted, { caller }: OwnCall) {
      const role = choiceOf({ text, origin: '--role' }, TOKEN_ROLES);
      return createToken(host, { role, grants, ttlMs: Number(ttlMs) }, caller);
    },
    listTokens: async (_: object) => ({ tokens: await listTokens(host) }),
    revokeToken: (
      { id, keepsAgents }: { readonly id: string; readonly keepsAgents?: boolean },
      { caller }: OwnCall,
    ) => revokeToken(host, id, keepsAgents === true, caller),
    createCredentials: withSetup(createCredentials),
    endLogins: ({ user }: { readonly user: string }) => endAccounts(parts, user),
  };
}

async function show({ ports, setup }: ClusterCall) {
  return {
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
  };
}

/** A name without a value gets its default. */
function set(
  call: ClusterCall,
  { names, values }: SettingNames & { readonly values: readonly string[] },
): Promise<{ version: number }> {
  const pairs = names.map(
    (name, at) => [name, checkSetting(call.capabilities, name, values[at] ?? '')] as const,
  );
  if (pairs.some(([name]) => name in AUTOPILOT_SETTINGS) && call.host.clusterVersion() < AUTOPILOT_VERSION)
    refuse('autopilot needs this release at every member. Finish the upgrade, and try again');
  const all = Object.entries({ ...call.setup.settings, ...Object.fromEntries(pairs) });
  return changeSettings(call, Object.fromEntries(all.filter(([, text]) => text !== '')));
}

/** The setting changes first, so that no member founds the next group. A repetition finishes an interrupted call. */
async function disable(
  call: ClusterCall,
  { names, deletesData }: SettingNames & { readonly deletesData?: boolean },
): Promise<{ version: number }> {
  const settings = switched(call.capabilities, call.setup.settings, names, false);
  const removals = call.capabilities.flatMap(({ name, lostByRemoval }) => {
    if (lostByRemoval === undefined || !names.includes(name)) return [];
    if (deletesData !== true) refuse(`this would delete ${lostByRemoval}. Confirm it with --delete-data`);
    return removalOf(call.host, name, call.caller);
  });
  const changed = await changeSettings(call, settings);
  for (const remove of removals) await remove();
  return changed;
}

async function changeSettings(call: ClusterCall, settings: ClusterSettings): Promise<{ version: number }> {
  await trySettings(call.ports, settings);
  return await replaceSetup(call, { settings });
}

function rotateAuthority(call: ClusterCall): Promise<{ version: number }> {
  const { clients, members } = call.setup;
  const { passphrases } = call.home;
  refuseDuringRotation(call.home, call.setup);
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
  refuseDuringRotation(call.home, call.setup);
  const late = (await standingsOf(call.ports)).find(
    ({ standing }) => standing?.pin !== pinOf(clients.trusted[0]!),
  );
  if (late !== undefined)
    refuse(
      `${late.name || late.id} may still use an old authority. Start it and try again, or run \`synod member remove ${late.id}\``,
    );
  // An observer that has kept up since the rotation has signed new certificates. A report from before it shows nothing.
  const rotatedMs = expiryOf(clients.trusted[0]!).getTime() - AUTHORITY_LIFETIME_MS;
  const waitMs = OBSERVER_REPORT_MS * call.host.service.distanceFactor - Math.max(0, Date.now() - rotatedMs);
  if (call.host.observers.roster.size > 0 && waitMs > 0) await sleep(waitMs);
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
  await commitSetup(
    host,
    { module: 'setup', kind: 'replaceSetup', setup: { ...setup, ...change, version } },
    caller,
  );
  return { version };
}

export async function commitSetup(...change: Parameters<typeof changeSetup>): Promise<void> {
  if (await changeSetup(...change)) return;
  throw new OwnCallError(STATUS.aborted, 'somebody else changed the cluster at the same time: try again');
}

export function refuseDuringRotation(home: MemberHome, setup: ClusterSetup): void {
  if ((rotationAt(home, setup)?.stage ?? 'done') !== 'done')
    refuse('a rotation of secrets is unfinished: see `synod secrets status`');
}

/** A generation that is given becomes the user's, so that later files do not get a leaked password. 0: none is given. */
async function generationOf(
  { host, ports, caller }: ClusterCall,
  user: string,
  generation: number,
): Promise<number> {
  const { machine } = ports.cluster;
  const stored = machine.state(setupModule).passwordGeneration(user);
  if (generation === 0) return stored;
  if (!Number.isSafeInteger(generation) || generation < stored)
    refuse(
      `this user's password has the generation ${stored}. Leave --password-generation out, or give a higher whole number`,
    );
  if (host.clusterVersion() >= ROTATION_VERSION && machine.state(authModule).user(user) !== undefined)
    await commitSetup(host, { module: 'setup', kind: 'raisePasswordGeneration', user, generation }, caller);
  return generation;
}

async function createCredentials(
  call: ClusterCall,
  { user, path: authorityFile, certificateMs, format, via, generation: given }: CredentialsWanted,
): Promise<CredentialsMade> {
  const {
    host: { service },
    home,
    setup,
  } = call;
  const lifetimeMs = Math.min(Number(certificateMs), AUTHORITY_LIFETIME_MS);
  if (!canOpen(setup.clients, home.passphrases))
    refuse('this member does not have the new cluster.key yet: try again');
  const generation = await generationOf(call, user, Number(given ?? 0));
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
      capabilities: call.capabilities,
      format: format === 'plain' ? 'plain' : 'shell',
      generation,
      via: typeof via === 'string' ? via : undefined,
      user,
      keyId,
      secret,
      authorityFile,
      setup,
      clientUrls,
      passphrases: home.passphrases,
    }),
    authorities: setup.clients.trusted.join(''),
    ownerChain: ownerChainFor(home, via),
    certificate:
      lifetimeMs > 0
        ? issue(setup.clients, home.passphrases, { commonName: user, lifetimeMs, hosts: [], use: 'client' })
        : undefined,
  };
}
