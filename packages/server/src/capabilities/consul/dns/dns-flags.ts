/** The flags of the member's DNS server. */

import { isIP } from 'node:net';
import { refuse } from '../../../base/flags/config-problem.ts';
import { type FlagReader, flag, type GivenValue } from '../../../base/flags/flag-table.ts';
import { booleanOf, countOf, durationMsOf, listOf } from '../../../base/flags/flag-values.ts';
import { parseDuration } from '../../../base/values/durations.ts';
import type { DnsConfig } from './consul-dns.ts';

export const DNS_FLAGS = {
  'listen-dns-urls': flag({
    kind: 'list',
    scope: 'remembered',
    help: 'addresses such as dns://127.0.0.1:8600 to answer DNS on, with the names of healthy services; empty: none',
  }),
  'dns-domain': flag({
    kind: 'string',
    default: 'consul',
    scope: 'cluster',
    help: 'the domain of all names that DNS answers',
  }),
  'dns-alt-domain': flag({ kind: 'string', scope: 'cluster', help: 'a second domain with the same names' }),
  'dns-negative-ttl': flag({
    kind: 'duration',
    default: '0s',
    scope: 'cluster',
    help: 'how long clients may remember that a name or record is absent',
  }),
  'dns-only-passing': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'leave out instances with a warning, too',
  }),
  'dns-enable-truncate': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'mark answers over UDP that lack instances, so that clients ask again over TCP',
  }),
  'dns-udp-answer-limit': flag({
    kind: 'count',
    default: '3',
    scope: 'cluster',
    help: 'instances in an answer to a client without EDNS (0: as many as fit)',
  }),
  'dns-a-record-limit': flag({
    kind: 'count',
    default: '0',
    scope: 'cluster',
    help: 'addresses of a service in any answer (0: no limit)',
  }),
  'dns-recursors': flag({
    kind: 'list',
    scope: 'cluster',
    help: 'addresses of DNS servers for all other names; empty: refuse these',
  }),
  'dns-node-ttl': flag({
    kind: 'duration',
    default: '0s',
    scope: 'cluster',
    help: 'how long clients may keep the addresses of nodes',
  }),
  'dns-service-ttls': flag({
    kind: 'list',
    durationsAt: /(?<==)[^,]+/g,
    scope: 'cluster',
    help: 'how long clients may keep the answers for services, such as web=10s or api-*=5s; others: not at all',
  }),
};

type Values = FlagReader<typeof DNS_FLAGS>;

const DNS_PORT = 53;
/** Leaves room for the names below it. */
const DOMAIN_LENGTH_MAX = 128;

/** Undefined: no address is given, so the member does not answer DNS. */
export function dnsSettings(values: Values, datacenter: string): DnsConfig | undefined {
  const listen = values.of('listen-dns-urls');
  const listenAddresses = given(listen).map((url) => {
    const [, place] = /^dns:\/\/([^/]+)\/?$/.exec(url) ?? [];
    return place === undefined
      ? refuse(`${listen.origin} must have addresses such as dns://127.0.0.1:8600 (it has ${url})`)
      : placeOf(place, listen);
  });
  if (listenAddresses.length === 0) return undefined;
  return { ...answerSettings(values), listenAddresses, datacenter: datacenter.toLowerCase() };
}

/** The flags that begin with `dns-`, which agents have too. */
export function answerSettings(values: Values): Omit<DnsConfig, 'listenAddresses' | 'datacenter'> {
  const altDomain = values.of('dns-alt-domain');
  const recursors = values.of('dns-recursors');
  return {
    domain: domainIn(values.of('dns-domain')),
    altDomain: altDomain.text === '' ? undefined : domainIn(altDomain),
    recursors: given(recursors).map((text) => {
      const place = placeOf(text, recursors);
      if (isIP(place.host) === 0) refuse(`${recursors.origin} must have IP addresses (it has ${text})`);
      if (place.port === 0) refuse(`${recursors.origin} must have ports above 0 (it has ${text})`);
      return place;
    }),
    nodeTtlSeconds: Math.round(durationMsOf(values.of('dns-node-ttl')) / 1000),
    serviceTtls: serviceTtls(values.of('dns-service-ttls')),
    negativeTtlSeconds: Math.round(durationMsOf(values.of('dns-negative-ttl')) / 1000),
    onlyPassing: booleanOf(values.of('dns-only-passing')),
    marksTruncated: booleanOf(values.of('dns-enable-truncate')),
    udpAnswersMax: countOf(values.of('dns-udp-answer-limit'), 0),
    addressesMax: countOf(values.of('dns-a-record-limit'), 0),
  };
}

function domainIn({ text, origin }: GivenValue): string {
  const name = text.replace(/\.$/, '').toLowerCase();
  if (name.length > DOMAIN_LENGTH_MAX || !/^[\w-]{1,63}(\.[\w-]{1,63})*$/.test(name))
    refuse(`${origin} must be a domain of at most ${DOMAIN_LENGTH_MAX} characters (it is ${text})`);
  return name;
}

function given(value: GivenValue): readonly string[] {
  return listOf(value).filter((text) => text !== '');
}

function placeOf(text: string, { origin }: GivenValue): { readonly host: string; readonly port: number } {
  if (isIP(text) !== 0) return { host: text, port: DNS_PORT };
  const [, inBrackets, plain, port = String(DNS_PORT)] =
    /^(?:\[([^\]]+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const host = inBrackets ?? plain;
  if (host === undefined || Number(port) > 65_535) refuse(`${origin} must have HOST:PORT (it has ${text})`);
  return { host: host!, port: Number(port) };
}

function serviceTtls(value: GivenValue): DnsConfig['serviceTtls'] {
  return given(value).map((text) => {
    const [, name, duration = ''] = /^([^=*]+\*?|\*)=(.+)$/.exec(text) ?? [];
    const milliseconds = parseDuration(duration);
    if (name === undefined || milliseconds === undefined || milliseconds < 0)
      refuse(`${value.origin} must have pairs such as web=10s or api-*=5s (it has ${text})`);
    return { name: name!.toLowerCase(), ttlSeconds: Math.round(milliseconds! / 1000) };
  });
}
