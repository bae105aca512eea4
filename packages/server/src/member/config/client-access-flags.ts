/** What clients may do before anybody asks who they are: web pages that may call, and limits on connections and requests. */

import type { WebAccess } from '@synod/network/http1/web-access.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { countOf, listOf, urlsOf } from '../../base/flags/flag-values.ts';
import { parseSize } from '../../base/values/sizes.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import type { WorkingFlagName } from './flags.ts';
import type { Values } from './values.ts';

/** `--cors` and `--host-whitelist`. As in etcd, an empty list, `*` as the only origin, and `*` among the hosts allow all. */
export function webAccess(flagValue: (name: WorkingFlagName) => GivenValue): WebAccess {
  const cors = flagValue('cors');
  const origins = [...new Set(listOf(cors))];
  const hosts = listOf(flagValue('host-whitelist')).filter((host) => host !== '');
  const anyOrigin = cors.text === '' || cors.text === '*';
  const urls = anyOrigin || cors.text === 'none' ? [] : urlsOf({ ...cors, text: origins.join(',') });
  return {
    origins: anyOrigin ? 'any' : urls.map((url) => originOf(url, cors)),
    hosts: hosts.length === 0 || hosts.includes('*') ? 'any' : hosts,
  };
}

/**
 * The gateway reaches the data of every capability. Their own ports refuse web pages, so it does too, unless `--cors` says
 * otherwise. A member that serves only etcd's clients has etcd's default.
 */
export function gatewayAccess(values: Values, hasOtherPorts: boolean): WebAccess {
  const access = webAccess((name) => values.of(name));
  return hasOtherPorts && !values.isGiven('cors') ? { ...access, origins: [] } : access;
}

/** The origin as browsers send it: without the default port of the scheme, which etcd's flag requires. */
function originOf(url: string, { origin }: GivenValue): string {
  // The origin of a file would be `null`, which browsers also send for pages that hide their origin.
  if (!url.startsWith('http')) refuse(`${origin} can only have http:// and https:// origins (it has ${url})`);
  if (!URL.canParse(url)) refuse(`${origin} has an origin that no browser sends (${url})`);
  return new URL(url).origin;
}

/** Synod's own flags that keep one client from using up what all clients share. 0 means no limit of this kind. */
export function clientLimits(
  flagValue: (name: WorkingFlagName) => GivenValue,
): Pick<
  MemberConfig,
  'connectionsMax' | 'connectionsPerAddressMax' | 'requestsPerSecondMax' | 'memoryBytesMax'
> {
  const limitOf = (name: WorkingFlagName): number | undefined => {
    const count = countOf(flagValue(name), 0);
    return count === 0 ? undefined : count;
  };
  return {
    connectionsMax: limitOf('max-client-connections'),
    connectionsPerAddressMax: limitOf('max-client-connections-per-address') ?? Number.POSITIVE_INFINITY,
    requestsPerSecondMax: limitOf('max-requests-per-second') ?? Number.POSITIVE_INFINITY,
    ...memoryLimit(flagValue('memory-limit')),
  };
}

/** An empty member takes a third of this. */
const MEMORY_BYTES_MIN = 256 * 2 ** 20;

function memoryLimit({ text, origin }: GivenValue): Pick<MemberConfig, 'memoryBytesMax'> {
  if (text === '') return {};
  const memoryBytesMax = parseSize(text);
  if (memoryBytesMax === undefined || memoryBytesMax < MEMORY_BYTES_MIN)
    refuse(`${origin} must be a size of at least 256MiB, such as 2GiB (it is ${text})`);
  return { memoryBytesMax };
}
