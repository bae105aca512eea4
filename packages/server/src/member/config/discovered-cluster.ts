/**
 * Asks DNS what a configuration needs from it, before the rest is read: the founding members for `--discovery-srv`, in the form of
 * `--initial-cluster`, and whether a host name in one flag is the address in another.
 */

import { type Dns, type FoundService, findServices, urlOf } from '@synod/network/dns/dns.ts';
import { hostOf, isSecureUrl, portOf, socketPathOf } from '@synod/network/sockets/socket-url.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { ConfigFailure, refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { urlsOf } from '../../base/flags/flag-values.ts';
import { type ConfigSources, givenConfig } from './config-sources.ts';
import { initialCluster, refuseSeveralSources } from './founding.ts';
import { peerUrlsByName } from './initial-cluster.ts';
import { type ConfigResult, dataDirectoryOf, readConfig } from './read-config.ts';
import { Values } from './values.ts';

export interface LookupPaces {
  /** How long to retry a name without an address. A container can start before its name is in DNS. */
  readonly patienceMs: number;
  readonly pauseMs: number;
}

/** etcd's values. */
const LOOKUP_PACES: LookupPaces = { patienceMs: 30_000, pauseMs: 1_000 };

/** Like `readConfig`, but asks DNS if the configuration needs it. A member with data does not. */
export async function readDiscoveredConfig(
  given: ConfigSources,
  dns: Dns,
  paces: LookupPaces = LOOKUP_PACES,
): Promise<ConfigResult> {
  const sources = readingOnce(given);
  try {
    const { flags } = givenConfig(sources, () => {});
    const values = new Values(flags);
    const hasSlip = [...flags.values()].some(({ slip }) => slip !== undefined);
    if (hasSlip || sources.hasData?.(dataDirectoryOf(values, sources.workingDirectory)) === true)
      return readConfig(sources);
    refuseSeveralSources(values);
    if (values.of('discovery-srv').text !== '')
      return readConfig({ ...sources, discoveredCluster: await discoveredCluster(values, dns) });
    return readConfig({ ...sources, isListedByAddress: await isListedByAddress(values, dns, paces) });
  } catch (error) {
    if (error instanceof ConfigFailure) return { ok: false, problem: error };
    throw error;
  }
}

/** Reads each file only once, since it may be a pipe such as a shell's `<(…)`. */
function readingOnce(sources: ConfigSources): ConfigSources {
  const contents = new Map<string, string | Uint8Array>();
  return {
    ...sources,
    readFile(path) {
      const content = contents.get(path) ?? sources.readFile(path);
      contents.set(path, content);
      return content;
    },
  };
}

/** True if --initial-cluster lists this member's advertised addresses, but written differently. */
async function isListedByAddress(values: Values, dns: Dns, paces: LookupPaces): Promise<boolean> {
  if (!values.isGiven('initial-cluster')) return false;
  const name = values.of('name').text;
  const advertised = urlsOf(values.of('initial-advertise-peer-urls'));
  const listed = peerUrlsByName(initialCluster(values, name, advertised)).get(name) ?? [];
  if (listed.length !== advertised.length || listed.join() === advertised.join()) return false;
  const begunMs = performance.now();
  for (;;) {
    const places = await Promise.all(
      [listed, advertised].map((urls) => Promise.all(urls.map((url) => placeAt(url, dns)))),
    );
    const [ours, theirs] = places as [Place[], Place[]];
    const isSame = ours.every((place) => theirs.some((other) => isSamePlace(place, other)));
    const isKnown = [...ours, ...theirs].every(({ isResolved }) => isResolved);
    if (isSame || isKnown || performance.now() - begunMs >= paces.patienceMs) return isSame;
    await sleep(paces.pauseMs);
  }
}

/**
 * All members must find the same founders, or they would found different clusters. Only the names may differ, until the members
 * tell theirs. So, unlike etcd, we do not skip records whose host has no address yet, and refuse a record with a scheme that this
 * member does not use.
 */
async function discoveredCluster(values: Values, dns: Dns): Promise<GivenValue> {
  const domain = values.of('discovery-srv');
  const name = values.of('name').text;
  const advertisePeerUrls = values.of('initial-advertise-peer-urls');
  const { found, failures } = await findServices(dns, 'etcd-server', {
    domain: domain.text,
    name: values.of('discovery-srv-name').text,
  });
  if (found.length === 0)
    refuse(
      `error querying DNS SRV records for ${domain.origin} ${domain.text}: ${failures.join('; ') || 'there are none'}`,
    );
  const advertised = await Promise.all(
    urlsOf(advertisePeerUrls)
      .filter((url) => socketPathOf(url) === undefined)
      .map(async (url) => ({ url, ...(await placeAt(url, dns)) })),
  );
  const own: FoundService[] = [];
  const parts: string[] = [];
  const numbers = namesByNumber(name);
  for (const record of found) {
    const place = await placeAt(urlOf(record), dns);
    const match = advertised.find((one) => isSamePort(one, place));
    if (match !== undefined && match.scheme !== place.scheme)
      refuse(
        `bootstrap at ${urlOf(record)} from DNS has scheme mismatch with expected peer ${match.url}. The SRV records and --initial-advertise-peer-urls must say the same.`,
      );
    if (match !== undefined) own.push(record);
    parts.push(`${match === undefined ? numbers.next().value : name}=${urlOf(record)}`);
  }
  refuseUnlessOnce(own, found, { name, advertisePeerUrls });
  return { text: parts.join(), origin: `${domain.origin} ${domain.text}` };
}

function refuseUnlessOnce(
  own: readonly FoundService[],
  found: readonly FoundService[],
  { name, advertisePeerUrls }: { readonly name: string; readonly advertisePeerUrls: GivenValue },
): void {
  if (own.length === 0)
    refuse(
      `cannot find local etcd member ${JSON.stringify(name)} in SRV records (${found.map(urlOf).join()}). One of them must resolve to the host and port of --initial-advertise-peer-urls (${advertisePeerUrls.text}).`,
    );
  if (own.length > 1)
    refuse(
      `the SRV records name this member ${own.length} times (${own.map(urlOf).join()}), and the others would take it for ${own.length} founders. Leave one record for each member.`,
    );
}

interface Place {
  readonly scheme: 'http' | 'https';
  readonly port: number;
  /** The host's name and its addresses. */
  readonly hosts: readonly string[];
  readonly isResolved: boolean;
}

async function placeAt(url: string, dns: Dns): Promise<Place> {
  const host = hostOf(url);
  const place = { scheme: isSecureUrl(url) ? 'https' : 'http', port: portOf(url) } as const;
  try {
    return { ...place, hosts: [host, ...(await dns.addresses(host))], isResolved: true };
  } catch {
    return { ...place, hosts: [host], isResolved: false };
  }
}

function isSamePlace(one: Place, other: Place): boolean {
  return one.scheme === other.scheme && isSamePort(one, other);
}

function isSamePort(one: Place, other: Place): boolean {
  return one.port === other.port && one.hosts.some((host) => other.hosts.includes(host));
}

/** `0`, `1` and so on, as etcd names unknown founders; skips this member's own name. */
function* namesByNumber(taken: string): Generator<string, never> {
  for (let number = 0; ; number++) if (String(number) !== taken) yield String(number);
}
