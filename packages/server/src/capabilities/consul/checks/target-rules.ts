/**
 * Which addresses health checks may connect to. Whoever may register a service chooses the target of its checks, so without rules a
 * member would be a way to the services that only it can reach: its own machine, and the credentials that clouds keep at fixed addresses.
 * Decides about addresses only, and connects to none.
 */
import { BlockList, isIP, isIPv4 } from 'node:net';

/** All addresses but those that are closed. */
const NETWORK = 'network';

/** Loopback, link-local with the clouds' metadata, and what is no address of a machine. */
const CLOSED: readonly string[] = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/3',
  // The metadata of Azure and of Alibaba's cloud.
  '168.63.129.16',
  '100.100.100.200',
  '::',
  '::1',
  'fe80::/10',
  'ff00::/8',
  // The metadata of Amazon's cloud.
  'fd00:ec2::254',
];

export class TargetRules {
  private readonly allowed: BlockList;
  private readonly closed = blockList(CLOSED);
  private readonly allowsNetwork: boolean;

  /**
   * `allowed`: addresses, ranges such as `10.0.0.0/8`, and the word `network`.
   * @throws RangeError with what is wrong
   */
  constructor(allowed: readonly string[]) {
    this.allowsNetwork = allowed.includes(NETWORK);
    this.allowed = blockList(allowed.filter((one) => one !== NETWORK));
  }

  /** Why a check may not connect to an IP address. Undefined: it may. */
  refusal(address: string): string | undefined {
    const plain = plainAddress(address);
    if (isListed(this.allowed, plain)) return undefined;
    if (this.allowsNetwork && !isListed(this.closed, plain)) return undefined;
    return `${address} is closed for health checks: see --consul-check-targets`;
  }
}

/** Whether a connection to this name or address stays on the machine that makes it. */
export function isLoopback(host: string): boolean {
  if (isIP(host) === 0) return /^(.+\.)?localhost\.?$/i.test(host);
  return /^127\.|^0\.0\.0\.0$|^[0:]+1?$/.test(plainAddress(host));
}

function isListed(list: BlockList, address: string): boolean {
  return list.check(address, isIPv4(address) ? 'ipv4' : 'ipv6');
}

/** An IPv4 address may be written as one of IPv6, and would reach the same machine. */
function plainAddress(address: string): string {
  const withoutZone = address.replace(/%.*$/, '');
  if (isIPv4(withoutZone)) return withoutZone;
  const { hostname } = new URL(`http://[${withoutZone}]`);
  const mapped = /^\[::ffff:([\da-f]+):([\da-f]+)\]$/.exec(hostname);
  if (mapped === null) return withoutZone;
  const [high, low] = [Number.parseInt(mapped[1]!, 16), Number.parseInt(mapped[2]!, 16)];
  return [high >> 8, high & 255, low >> 8, low & 255].join('.');
}

function blockList(ranges: readonly string[]): BlockList {
  const list = new BlockList();
  for (const range of ranges) {
    const [address = '', bits] = range.split('/');
    const family = isIP(address) === 4 ? 'ipv4' : 'ipv6';
    const bitsMax = family === 'ipv4' ? 32 : 128;
    const prefix = bits === undefined ? bitsMax : /^\d{1,3}$/.test(bits) ? Number(bits) : Number.NaN;
    if (isIP(address) === 0 || !(prefix <= bitsMax))
      throw new RangeError(
        `${JSON.stringify(range)} is no address, no range such as 10.0.0.0/8, and not "${NETWORK}"`,
      );
    list.addSubnet(address, prefix, family);
  }
  return list;
}
