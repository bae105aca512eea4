/** How a new member learns its identity: it asks the members of the cluster that it was added to. */
import type { ProtocolName } from '@synod/consensus';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { Log } from '../log/log.ts';
import { pollUntil } from '../time/waiting.ts';
import { askCluster } from '../transport/ask-cluster.ts';
import type { ClusterFacts, ListedMember } from '../transport/cluster-question.ts';
import type { PeerAddress } from '../transport/dial-peer.ts';
import type { MemberIdentity } from './identity-file.ts';
import { JOIN_PACES, type JoinPaces } from './limits.ts';
import { ConfigurationFault, StartFailure } from './start-failure.ts';

export interface JoinConfig extends Pick<PeerAddress, 'tenant'> {
  readonly name: string;
  /** The members that the flags or options name, this one included. */
  readonly founders: readonly ListedMember[];
  readonly advertisePeerUrls: readonly string[];
  readonly peerTls?: TlsConfig;
  readonly protocol: ProtocolName;
  readonly dataDirectory: string;
}

/** The answers of one round. */
interface Round {
  readonly told: readonly ClusterFacts[];
  /** The URLs without an answer, and why. */
  readonly failures: readonly string[];
}

/** @throws StartFailure (as a rejection) */
export async function joinCluster(
  config: JoinConfig,
  log: Log,
  paces: JoinPaces = JOIN_PACES,
): Promise<MemberIdentity> {
  const urls = config.founders.filter(({ name }) => name !== config.name).flatMap(({ peerUrls }) => peerUrls);
  if (urls.length === 0)
    throw new ConfigurationFault(
      '--initial-cluster names no other member, so there is none to ask about the existing cluster. Add the existing members to it.',
    );
  log.info('joining a cluster', { asking: urls });
  const attempt = async (waitedMs: () => number) => {
    const round = await askAll(urls, config.peerTls, paces.answerMs, config.tenant);
    const clusters = new Set(round.told.map(({ clusterId }) => clusterId));
    if (clusters.size > 1)
      throw new ConfigurationFault(
        `--initial-cluster names members of different clusters (${[...clusters].join(', ')}). Name those of one.`,
      );
    const self = ownPlace(round.told, config.advertisePeerUrls);
    if (self !== undefined) return identityAt(self.facts, self.member, config);
    if (round.told.length > 0 && waitedMs() > paces.unknownMaxMs) throw notAdded(round.told[0]!, config);
    if (waitedMs() > paces.silenceMaxMs)
      throw new StartFailure(
        `cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs (${round.failures.join('; ')}). One of the members that --initial-cluster names must run and be reachable.`,
      );
    return undefined;
  };
  return await pollUntil(attempt, { everyMs: paces.pauseMs });
}

export async function askAll(
  urls: readonly string[],
  tls: JoinConfig['peerTls'],
  timeoutMs: number,
  tenant?: string,
): Promise<Round> {
  const dialer = tls && new SecureDialer(tls);
  const told: ClusterFacts[] = [];
  const failures: string[] = [];
  await Promise.all(
    urls.map(async (url) => {
      try {
        told.push(await askCluster({ ...addressOf(url), tenant }, { dialer, timeoutMs }));
      } catch (error) {
        failures.push(`${url}: ${(error as Error).message}`);
      }
    }),
  );
  return { told, failures };
}

/** Finds this member in the lists by its addresses. Prefers a list that has its name, which proves that it ran before. */
function ownPlace(
  told: readonly ClusterFacts[],
  ownUrls: readonly string[],
): { readonly facts: ClusterFacts; readonly member: ListedMember } | undefined {
  const wanted = [...ownUrls].sort().join();
  const places = told.flatMap((facts) =>
    facts.members
      .filter(({ peerUrls }) => [...peerUrls].sort().join() === wanted)
      .map((member) => ({ facts, member })),
  );
  return places.find(({ member }) => member.name !== '') ?? places[0];
}

function identityAt(facts: ClusterFacts, member: ListedMember, config: JoinConfig): MemberIdentity {
  if (facts.protocol !== config.protocol)
    throw new ConfigurationFault(
      `the cluster runs --consensus ${facts.protocol}, not ${config.protocol}. Start with --consensus ${facts.protocol}.`,
    );
  if (member.name !== '')
    throw new StartFailure(
      `member ${member.id} has already been bootstrapped: it has run with another data directory than ${config.dataDirectory}. Give it that one back, or remove the member from the cluster and add it anew.`,
    );
  return {
    memberId: member.id,
    clusterId: facts.clusterId,
    founders: facts.founders,
    acquaintances: facts.members,
  };
}

function notAdded({ clusterId, members }: ClusterFacts, config: JoinConfig): StartFailure {
  const urls = config.advertisePeerUrls.join();
  const known = members.map(({ id, name, peerUrls }) => `${name || id} at ${peerUrls.join()}`);
  return new StartFailure(
    `cluster ${clusterId} has no member at ${urls} (it has ${known.join(', ')}). Add it first: synod member add ${config.name} --peer-urls=${urls}`,
  );
}
