/** A member's answers to `synod join`. `show` changes nothing, so the new machine can check itself before it enters. */

import { hash } from 'node:crypto';
import type { ProtocolName } from '@synod/consensus';
import { MEMBER_CALLER, type MemberFacts } from '@synod/coordination';
import { admit } from '@synod/coordination/control/managed/admission.ts';
import type { MemberControl } from '@synod/coordination/control/member-control.ts';
import { ENDED_LIFE } from '@synod/coordination/observers/observers-module.ts';
import { type ClusterSetup, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { urlsOf } from '../../base/flags/flag-values.ts';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { answered, type OwnCall, OwnCallError, textIn } from '../../host/own-calls.ts';
import { read } from '../../host/service-calls.ts';
import { currentPassphrases, isSameSecret } from '../../services/access-keys/secret-seal.ts';
import { forgetIfAbsent, isAbsent } from '../../services/health/observer-list.ts';
import { admitByToken, KEY_TOKEN_ID, secretOfKey } from '../../services/joining/token-check.ts';
import { canOpen } from './authority.ts';

export interface JoinOffer {
  readonly consensus: ProtocolName;
  readonly clusterVersion: number;
  readonly setup: ClusterSetup;
  /** Undefined: the member runs an earlier release. */
  readonly peers?: readonly Pick<MemberFacts, 'name' | 'peerUrls'>[];
  /** The member that answers has `--cert-file`. */
  readonly hasOwnerCertificate?: boolean;
}

export interface JoinWelcome extends JoinOffer {
  readonly passphrases: readonly string[];
  /** For `--initial-cluster`. */
  readonly members: string;
}

export interface ObserverWelcome extends JoinOffer {
  readonly passphrases: readonly string[];
  readonly peerUrls: readonly string[];
}

export function joinActions(host: Host, control: MemberControl, admitsByKey: boolean) {
  const admitVoter = (call: OwnCall): Promise<unknown> =>
    admitsByKey && textIn(call, 'tokenId') === KEY_TOKEN_ID
      ? admitByKey(host, call)
      : admitByToken(host, call, 'voter');
  return {
    show: (_: object, call: OwnCall) => admitVoter(call).then(() => offerOf(host)),
    enter: (_: Record<'name' | 'peerUrls', string>, call: OwnCall): Promise<JoinWelcome> =>
      withKey(host, () => admitVoter(call).then(() => welcomeMember(host, control, call))),
    observe: (_: { readonly name: string }, call: OwnCall): Promise<ObserverWelcome> =>
      withKey(host, () => welcomeObserver(host, call)),
    /** For a member that was down during a rotation of secrets. */
    renew: (_: object, call: OwnCall) => withKey(host, () => admitVoter(call).then(() => offerOf(host))),
  };
}

/** MC10. The key is read before the token is checked, so a token never gets the key of a rotation that revokes it. */
export async function withKey<Offer extends JoinOffer>(
  { config }: Pick<Host, 'config'>,
  checkAndOffer: () => Promise<Offer>,
): Promise<Offer & { readonly passphrases: readonly string[] }> {
  const passphrases = currentPassphrases(config.accessKeyPassphrases);
  const offer = await checkAndOffer();
  if (!canOpen(offer.setup.members, passphrases))
    throw new OwnCallError(STATUS.unavailable, 'a rotation of secrets has just begun: try again');
  return { ...offer, passphrases };
}

/** MS2. A member that lags behind a rotation of secrets would take the old key, so it takes none. */
async function admitByKey({ service, config }: Host, call: OwnCall): Promise<void> {
  const setup = answered(await read(service, setupModule, true, (state) => state.setup!));
  const passphrases = currentPassphrases(config.accessKeyPassphrases);
  if (
    !canOpen(setup.members, passphrases) ||
    !isSameSecret(textIn(call, 'tokenSecret'), secretOfKey(passphrases[0]!))
  )
    throw new OwnCallError(
      STATUS.permissionDenied,
      'this machine’s cluster.key is not the newest. Give it the one from a member’s data directory.',
    );
}

async function welcomeMember(host: Host, control: MemberControl, call: OwnCall) {
  const name = textIn(call, 'name');
  const peerUrls = urlsOf({ text: textIn(call, 'peerUrls'), origin: 'peerUrls' });
  const idAt = (count: number): string =>
    hash('sha256', `${host.service.clusterId} ${count} ${name}`).slice(0, 16);
  await takeNameFromObserver(host, name);
  const id = await admit(control, { name, peerUrls, idAt });
  const members = (await membersOf(host.service))
    .flatMap((member) => member.peerUrls.map((url) => `${member.id === id ? name : member.id}=${url}`))
    .join();
  return { ...(await offerOf(host)), members };
}

/** The observer enrols itself later. Without a name, the call only renews what it knows of the cluster. */
async function welcomeObserver(host: Host, call: OwnCall) {
  await admitByToken(host, call, 'observer');
  const name = textIn(call, 'name');
  const members = await membersOf(host.service);
  if (name !== '' && members.some((member) => member.name === name))
    throw refusal(`a member has the name ${name}. Give this machine another --name, or remove that member.`);
  // A dead observer keeps its name for some seconds, so the caller tries again.
  const holder = host.observers.roster.named(name);
  if (holder !== undefined && holder.life !== ENDED_LIFE && !(await isAbsent(host, holder)))
    throw new OwnCallError(
      STATUS.unavailable,
      `the observer ${name} still runs. Stop it, or give this machine another --name.`,
    );
  return { ...(await offerOf(host)), peerUrls: members.flatMap(({ peerUrls }) => peerUrls) };
}

async function takeNameFromObserver(host: Host, name: string): Promise<void> {
  const holder = host.observers.roster.named(name);
  if (holder !== undefined && !(await forgetIfAbsent(host, holder, MEMBER_CALLER)))
    throw refusal(
      `the observer ${name} may still run. Give this machine another --name, or stop that observer, and wait until \`synod observer list\` calls it absent.`,
    );
}

async function offerOf(host: Host): Promise<JoinOffer> {
  const setup = answered(await read(host.service, setupModule, false, (state) => state.setup!));
  const peers = (await membersOf(host.service)).map(({ name, peerUrls }) => ({ name, peerUrls }));
  const { protocol: consensus, clientTls } = host.config;
  const hasOwnerCertificate = clientTls?.ofOwner !== undefined;
  return { consensus, clusterVersion: host.clusterVersion(), setup, peers, hasOwnerCertificate };
}

function refusal(text: string): OwnCallError {
  return new OwnCallError(STATUS.failedPrecondition, text);
}
