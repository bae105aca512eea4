/** The addresses that a member listens on and advertises. */

import { hostOf, portOf } from '@synod/network/sockets/socket-url.ts';
import { refuse } from './config-problem.ts';
import { consulSettings } from './consul-flags.ts';
import { dashboardSettings } from './dashboard-flags.ts';
import { dnsSettings } from './dns-flags.ts';
import { fileUrls } from './file-store-flags.ts';
import { listenUrlsOf, urlsOf, type Values } from './flag-values.ts';
import { FLAGS, type WorkingFlagName } from './flags.ts';
import type { MemberConfig } from './member-config.ts';
import { sqsSettings } from './sqs-flags.ts';

type MemberUrls = Pick<
  MemberConfig,
  | 'listenPeerUrls'
  | 'advertisePeerUrls'
  | 'listenClientUrls'
  | 'listenClientHttpUrls'
  | 'listenMetricsUrls'
  | 'advertiseClientUrls'
  | 'postgres'
  | 'consul'
  | 'dashboard'
  | 'dns'
  | 'sqs'
  | 'listenExtraUrls'
>;

interface UrlSources {
  /** With a configuration file, as in etcd, `advertise-client-urls` may be missing beside `listen-client-urls`. */
  readonly isFromFile: boolean;
  readonly defaultHost: () => string | undefined;
  readonly postgres: MemberConfig['postgres'];
  readonly zookeeper: MemberConfig['zookeeper'];
}

/** `advertisePeerUrls` are as the flag says; the founding of the cluster may replace them. */
export function memberUrls(
  values: Values,
  { isFromFile, defaultHost, postgres, zookeeper }: UrlSources,
): MemberUrls {
  const listedUrls = (name: WorkingFlagName): string[] =>
    values.of(name).text === '' ? [] : listenUrlsOf(values.of(name));
  const listenPeerUrls = listenUrlsOf(values.of('listen-peer-urls'));
  const listenClientUrls = listenUrlsOf(values.of('listen-client-urls'));
  if (!isFromFile && values.isGiven('listen-client-urls') && !values.isGiven('advertise-client-urls'))
    refuse(
      '--advertise-client-urls is required when --listen-client-urls is set: clients must know where to find this member',
    );
  const httpUrls = listedUrls('listen-client-http-urls');
  const both = httpUrls.find((url) =>
    listenClientUrls.some((other) => withoutScheme(other) === withoutScheme(url)),
  );
  if (both !== undefined)
    refuse(`cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ${both}`);
  const dashboardUrls = listedUrls('listen-dashboard-urls');
  const consulUrls = listedUrls('listen-consul-urls');
  const sqs = sqsSettings(values, listedUrls('listen-sqs-urls'));
  const dns = dnsSettings(values);
  return {
    ...(dns === undefined ? {} : { dns }),
    ...(consulUrls.length === 0 ? {} : { consul: consulSettings(values, consulUrls) }),
    sqs,
    ...(postgres === undefined ? {} : { postgres }),
    listenExtraUrls: [
      ...(postgres?.listenUrls ?? []),
      ...(postgres?.listenReadUrls ?? []),
      ...dashboardUrls,
      ...sqs.listenUrls,
      ...fileUrls(values).urls,
      ...consulUrls,
      ...(zookeeper?.listenUrls ?? []),
    ],
    ...(dashboardUrls.length === 0 ? {} : { dashboard: dashboardSettings(values, dashboardUrls) }),
    listenPeerUrls,
    listenClientUrls,
    listenClientHttpUrls: httpUrls,
    listenMetricsUrls: listedUrls('listen-metrics-urls'),
    advertiseClientUrls: advertisedUrls('advertise-client-urls', values, listenClientUrls, defaultHost),
    advertisePeerUrls: advertisedUrls('initial-advertise-peer-urls', values, listenPeerUrls, defaultHost),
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
