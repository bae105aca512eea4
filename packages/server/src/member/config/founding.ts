/**
 * Finds the founding members from the flags `initial-…` and `discovery-…`. Only a member without data needs them. As in etcd,
 * errors in these flags do not matter to a member with data.
 */

import { ConfigFailure, refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import type { DiscoveryConfig, MemberConfig } from '../../host/member-config.ts';
import { foundedCluster } from './initial-cluster.ts';
import type { Values } from './values.ts';

export type Founding = Pick<MemberConfig, 'memberId' | 'clusterId' | 'founders' | 'advertisePeerUrls'>;

export interface FoundingSources {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
  readonly discovery: DiscoveryConfig | undefined;
  readonly discoveredCluster: GivenValue | undefined;
  /** DNS has shown that --initial-cluster lists this member's addresses, under other host names. */
  readonly isListedByAddress: boolean;
  readonly hasData: boolean;
  readonly warn: (message: string) => void;
}

/** @throws ConfigFailure, but only for a member without data */
export function foundingOf(values: Values, sources: FoundingSources): Founding {
  const none = { memberId: '', clusterId: '', founders: [], advertisePeerUrls: sources.advertisePeerUrls };
  if (values.hasText('observe')) return none;
  try {
    return foundingByFlags(values, sources);
  } catch (error) {
    if (!(error instanceof ConfigFailure && sources.hasData)) throw error;
    sources.warn(`ignored, because this member has data: ${error.message}`);
    return none;
  }
}

function foundingByFlags(values: Values, sources: FoundingSources): Founding {
  const { name, advertisePeerUrls, discovery, discoveredCluster, isListedByAddress } = sources;
  refuseSeveralSources(values);
  const { self, clusterId, founders } = foundedCluster({
    name,
    token: discovery?.token ?? values.of('initial-cluster-token').text,
    initialCluster: discoveredCluster ?? initialCluster(values, name, advertisePeerUrls),
    // With DNS, the addresses were compared already.
    advertisePeerUrls: discoveredCluster === undefined && !isListedByAddress ? advertisePeerUrls : undefined,
  });
  return { memberId: self.id, clusterId, founders, advertisePeerUrls: self.peerUrls };
}

/** At most one flag may name the founders. */
export function refuseSeveralSources(values: Values): void {
  const given = (['initial-cluster', 'discovery-srv', 'discovery-endpoints'] as const).filter(
    (name) => values.isGiven(name) && values.of(name).text !== '',
  );
  if (given.length > 1)
    refuse(
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
    );
}

/** Without --initial-cluster, a member founds a cluster alone. */
export function initialCluster(
  values: Values,
  name: string,
  advertisePeerUrls: readonly string[],
): GivenValue {
  if (values.of('discovery-srv').text !== '') refuse('the founders are in DNS, which was not queried');
  const given = values.of('initial-cluster');
  if (values.isGiven('initial-cluster')) return given;
  return { text: advertisePeerUrls.map((url) => `${name}=${url}`).join(','), origin: given.origin };
}
