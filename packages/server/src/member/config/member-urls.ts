/** The addresses that a member listens on and advertises. */

import { hostOf, portOf } from '@synod/network/sockets/socket-url.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { booleanOf, countOf, listenUrlsOf, optionalUrlsOf, urlsOf } from '../../base/flags/flag-values.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { dashboardSettings } from './dashboard-flags.ts';
import { FLAGS } from './flags.ts';
import type { Values } from './values.ts';

const PORT_OFFSET_MAX = 65_534;

type MemberUrls = Pick<
  MemberConfig,
  | 'listenPeerUrls'
  | 'advertisePeerUrls'
  | 'listenClientUrls'
  | 'listenClientHttpUrls'
  | 'listenMetricsUrls'
  | 'advertiseClientUrls'
  | 'dashboard'
  | 'listenExtraUrls'
  | 'namespacePortOffset'
>;

interface UrlSources {
  /** With a configuration file, as in etcd, `advertise-client-urls` may be missing beside `listen-client-urls`. */
  readonly isFromFile: boolean;
  readonly defaultHost: () => string | undefined;
  readonly capabilityUrls: readonly string[];
}

/** `advertisePeerUrls` are as the flag says; the founding of the cluster may replace them. */
export function memberUrls(
  values: Values,
  { isFromFile, defaultHost, capabilityUrls }: UrlSources,
): MemberUrls {
  // An observer needs a peer address only to feed others.
  const isLeaf = values.hasText('observe') && !values.hasText('listen-peer-urls');
  const listenPeerUrls = isLeaf ? [] : listenUrlsOf(values.of('listen-peer-urls'));
  const advertisesAsItListens = values.hasText('observe') && !values.isGiven('initial-advertise-peer-urls');
  const isWitness = booleanOf(values.of('witness'));
  const listenClientUrls = isWitness ? [] : listenUrlsOf(values.of('listen-client-urls'));
  if (
    !isFromFile &&
    !isWitness &&
    values.isGiven('listen-client-urls') &&
    !values.isGiven('advertise-client-urls')
  )
    refuse(
      '--advertise-client-urls is required when --listen-client-urls is set: clients must know where to find this member',
    );
  const httpUrls = optionalUrlsOf(values.of('listen-client-http-urls'));
  const both = httpUrls.find((url) =>
    listenClientUrls.some((other) => withoutScheme(other) === withoutScheme(url)),
  );
  if (both !== undefined)
    refuse(`cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ${both}`);
  const dashboardUrls = optionalUrlsOf(values.of('listen-dashboard-urls'));
  const namespacePortOffset = countOf(values.of('namespace-port-offset'), 0, PORT_OFFSET_MAX);
  return {
    ...(namespacePortOffset > 0 && { namespacePortOffset }),
    listenExtraUrls: [...capabilityUrls, ...dashboardUrls],
    ...(dashboardUrls.length === 0 ? {} : { dashboard: dashboardSettings(values, dashboardUrls) }),
    listenPeerUrls,
    listenClientUrls,
    listenClientHttpUrls: httpUrls,
    listenMetricsUrls: optionalUrlsOf(values.of('listen-metrics-urls')),
    advertiseClientUrls: isWitness
      ? []
      : advertisedUrls('advertise-client-urls', values, listenClientUrls, defaultHost),
    advertisePeerUrls: advertisesAsItListens
      ? listenPeerUrls.map((url) => url.replace('//0.0.0.0:', `//${defaultHost() ?? 'localhost'}:`))
      : advertisedUrls('initial-advertise-peer-urls', values, listenPeerUrls, defaultHost),
  };
}

/**
 * The default is `localhost`, which other machines cannot reach. So, as in etcd, a member that listens on all addresses
 * advertises this machine's own address instead of the default.
 */
function advertisedUrls(
  flag: 'initial-advertise-peer-urls' | 'advertise-client-urls',
  values: Values,
  listenUrls: readonly string[],
  defaultHost: () => string | undefined,
): string[] {
  const urls = urlsOf(values.of(flag));
  const [listened] = listenUrls;
  if (urls.join() !== FLAGS[flag].default || listened === undefined || hostOf(listened) !== '0.0.0.0')
    return urls;
  const host = defaultHost();
  return host === undefined ? urls : [`http://${host}:${portOf(listened)}`];
}

function withoutScheme(url: string): string {
  return url.slice(url.indexOf(':'));
}
