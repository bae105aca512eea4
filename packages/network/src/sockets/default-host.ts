/** Finds the address by which other machines reach this one, as etcd does: that of the default route's interface. */
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';

export interface HostSources {
  /** Linux's table of IPv4 routes. @throws Error if there is none */
  readonly routes: () => string;
  readonly interfaces: typeof knownInterfaces;
}

const SYSTEM: HostSources = {
  routes: () => readFileSync('/proc/net/route', 'latin1'),
  interfaces: knownInterfaces,
};

/** Empty if the system does not tell, as in a sandbox without netlink sockets. */
export function knownInterfaces(): ReturnType<typeof networkInterfaces> {
  try {
    return networkInterfaces();
  } catch {
    return {};
  }
}

/** Undefined: there is no default route, or the system does not tell. */
export function defaultHost({ routes, interfaces }: HostSources = SYSTEM): string | undefined {
  const name = defaultInterface(routes);
  if (name === undefined) return undefined;
  return interfaces()[name]?.find(({ family }) => family === 'IPv4')?.address;
}

/** The fields of a line are: interface, destination and gateway in hexadecimal, and as the eighth the mask. */
function defaultInterface(routes: HostSources['routes']): string | undefined {
  let table: string;
  try {
    table = routes();
  } catch {
    return undefined;
  }
  const defaults = table
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[1] === '00000000' && fields[7] === '00000000');
  // If there are several, etcd takes the last.
  return defaults.at(-1)?.[0];
}
