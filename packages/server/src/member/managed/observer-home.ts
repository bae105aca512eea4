/** Gets what an observer of a managed cluster needs, for `synod join` and for applications. Writes nothing. */

import { SHIPPED_MODULES } from '@synod/coordination';
import { releaseOf } from '@synod/coordination/state/later-release.ts';
import { hostOf, portOf } from '@synod/network/sockets/socket-url.ts';
import { JoinRefusal, type JoinToken, pinOf } from '../../services/joining/join-token.ts';
import { callWithToken } from '../../services/joining/token-call.ts';
import { JOIN_CALLS } from './declared-calls.ts';
import { PEER_OFFSET } from './managed-config.ts';
import { MemberHome, type MemberPlace } from './member-home.ts';

/** @param claimedName is refused if it is in use. Empty: none is checked. @throws JoinRefusal (as a rejection) */
export async function observerHome(
  token: JoinToken,
  directory: string,
  place: MemberPlace,
  claimedName = '',
  tellWaiting?: (text: string) => void,
): Promise<MemberHome> {
  const { output } = await callWithToken(token, JOIN_CALLS, 'observe', { name: claimedName }, tellWaiting);
  const { consensus, setup, clusterVersion, passphrases, peerUrls: observes } = output;
  refuseNewerCluster(clusterVersion);
  const { clusterId } = token;
  return new MemberHome(directory, passphrases, {
    ...place,
    consensus,
    setup,
    clusterId,
    observes,
    firstStart: {},
  });
}

/** A new token lets an observer back in that was away while its authority was retired, or all members moved. An old token does no harm. */
export async function renewObserverHome(
  home: MemberHome,
  token: JoinToken,
  warn: (message: string) => void,
): Promise<void> {
  const { setup, observes = [] } = home.record;
  const isKnown = (url: string): boolean =>
    observes.some((peer) => hostOf(peer) === hostOf(url) && portOf(peer) === portOf(url) + PEER_OFFSET);
  if (setup.clients.trusted.map(pinOf).includes(token.pin) && token.endpoints.some(isKnown)) return;
  try {
    const { record, passphrases } = await observerHome(token, home.directory, home.record);
    home.keepPassphrases(passphrases);
    home.record = record;
  } catch (error) {
    if (!(error instanceof JoinRefusal)) throw error;
    warn(`starts without the token: ${error.message}`);
  }
}

export function refuseNewerCluster(clusterVersion: number): void {
  if (clusterVersion > SHIPPED_MODULES.version)
    throw new JoinRefusal(
      `the cluster runs a newer release of Synod. Install ${releaseOf(clusterVersion)} or later on this machine.`,
    );
}
