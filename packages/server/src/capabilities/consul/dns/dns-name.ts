/** What a name in the catalogue's domain asks for, such as `v1.web.service.dc1.consul`. */

export type DnsTopic =
  | { readonly kind: 'service'; readonly service: string /** Empty: any instance. */; readonly tag: string }
  | { readonly kind: 'node'; readonly node: string }
  /** An address as hexadecimal digits, which gives a name to a target that has none. */
  | { readonly kind: 'address'; readonly address: string }
  /** Only longer names have records, as for `service.consul`. Resolvers that ask label by label must not hear that it is unknown. */
  | { readonly kind: 'branch' }
  | { readonly kind: 'domain' };

export interface DnsPlace {
  readonly domain: string;
  /** A second domain with the same names. */
  readonly altDomain?: string | undefined;
  readonly datacenter: string;
}

const BRANCH = /^(service|node|addr|_[^.]+)?$/;

/** The longer domain counts if a name is in both. Undefined: it is in none. */
export function domainOf(name: string, { domain, altDomain = domain }: DnsPlace): string | undefined {
  return [domain, altDomain]
    .sort((a, b) => b.length - a.length)
    .find((one) => `.${name}`.endsWith(`.${one}`));
}

/** `outside`: another server's name. Undefined: no such name can exist. */
export function topicOf(name: string, place: DnsPlace): DnsTopic | 'outside' | undefined {
  const domain = domainOf(name, place);
  if (name === domain) return { kind: 'domain' };
  if (domain === undefined) return 'outside';
  const labels = name.slice(0, -domain.length - 1).split('.');
  if (labels.at(-1) === place.datacenter.toLowerCase()) labels.pop();
  if (BRANCH.test(labels.join('.'))) return { kind: 'branch' };
  const isShort = labels.length === 2 && labels.every((label) => label.startsWith('_'));
  const kind = isShort ? 'service' : labels.pop();
  if (labels.length === 0) return undefined;
  switch (kind) {
    case 'service':
      return serviceTopicOf(labels);
    case 'node':
      return { kind: 'node', node: labels.join('.') };
    case 'addr': {
      const address = addressOfHex(labels.join('.'));
      return address === undefined ? undefined : { kind: 'address', address };
    }
    default:
      return undefined;
  }
}

function serviceTopicOf(labels: readonly string[]): DnsTopic {
  const [first = '', second = ''] = labels;
  // As in RFC 2782, where the second label is the transport: every service has that of TCP.
  if (labels.length === 2 && first.startsWith('_') && second.startsWith('_'))
    return { kind: 'service', service: first.slice(1), tag: second === '_tcp' ? '' : second.slice(1) };
  return { kind: 'service', service: labels.at(-1)!, tag: labels.slice(0, -1).join('.') };
}

function addressOfHex(hex: string): string | undefined {
  if (/^[\da-f]{8}$/.test(hex))
    return (hex.match(/../g) as string[]).map((byte) => Number.parseInt(byte, 16)).join('.');
  return /^[\da-f]{32}$/.test(hex) ? plainIpv6((hex.match(/..../g) as string[]).join(':')) : undefined;
}

/** Whether DNS can say a name. Nodes and services may have any. */
export function isDnsName(name: string): boolean {
  return (
    name.length <= 253 &&
    name.split('.').every((label) => /^[^.]{1,63}$/.test(label) && /^[\x21-\x7e]+$/.test(label))
  );
}

/** The address as the label of a name. */
export function hexOfAddress(address: string): string {
  if (!address.includes(':'))
    return address
      .split('.')
      .map((byte) => Number(byte).toString(16).padStart(2, '0'))
      .join('');
  const [head = '', tail = ''] = plainIpv6(address).split('::');
  const words = (text: string): string[] => (text === '' ? [] : text.split(':'));
  const [before, after] = [words(head), words(tail)];
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0');
  return [...before, ...zeros, ...after].map((word) => word.padStart(4, '0')).join('');
}

/** Of `4.3.2.1.in-addr.arpa` and its like for IPv6. Undefined: no address has the name. */
export function reversedAddress(name: string): string | undefined {
  const [, bytes] = /^(\d{1,3}(?:\.\d{1,3}){3})\.in-addr\.arpa$/.exec(name) ?? [];
  if (bytes !== undefined) return bytes.split('.').reverse().join('.');
  const [, digits] = /^([\da-f](?:\.[\da-f]){31})\.ip6\.arpa$/.exec(name) ?? [];
  return digits === undefined ? undefined : addressOfHex(digits.split('.').reverse().join(''));
}

/** Each address of IPv6 has many spellings. This is the shortest, without a zone. */
export function plainIpv6(address: string): string {
  return new URL(`http://[${address.replace(/%.*$/, '')}]`).hostname.slice(1, -1);
}
