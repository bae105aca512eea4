/** The options of `synod dev`, and the flags of its members that follow from them. */

import { join } from 'node:path';
import type { ProtocolName } from '@synod/consensus';
import type { DevPort } from '../../host/contract/capability.ts';
import { chosenCapabilities } from './dev-ports.ts';

export interface DevOptions {
  readonly members: number;
  readonly observers?: number;
  readonly basePort: number;
  readonly dataDir: string;
  readonly consensus: ProtocolName;
  readonly restart: boolean;
  readonly verbose?: boolean;
  readonly dashboard?: boolean;
  readonly cors?: string;
  readonly hostWhitelist?: string;
  /** Of DEV_CHOICES. */
  readonly with?: readonly string[];
}

export interface DevMemberSpec {
  readonly name: string;
  readonly isObserver?: true;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly dataDirectory: string;
  readonly dashboardUrl?: string;
  /** The addresses of the chosen capabilities. */
  readonly otherUrls: readonly { readonly port: DevPort; readonly url: string }[];
}

/** Member i, counted from 0, listens on BASE + 10 i for clients and on the next port for other members. The observers follow. */
export function memberSpecs({
  members,
  observers = 0,
  basePort,
  dataDir,
  with: choices,
}: DevOptions): DevMemberSpec[] {
  return Array.from({ length: members + observers }, (_, at) => {
    const isObserver = at >= members;
    const name = isObserver ? `o${at + 1 - members}` : `m${at + 1}`;
    const ports = chosenCapabilities(choices, isObserver).flatMap((dev) => dev.ports);
    return {
      name,
      ...(isObserver && { isObserver }),
      clientUrl: `http://127.0.0.1:${basePort + 10 * at}`,
      peerUrl: `http://127.0.0.1:${basePort + 10 * at + 1}`,
      dataDirectory: join(dataDir, name),
      otherUrls: ports.map((port) => ({
        port,
        url: `${port.scheme ?? 'http'}://127.0.0.1:${basePort + 10 * at + port.offset}`,
      })),
    };
  });
}

export function votersIn(specs: readonly DevMemberSpec[]): DevMemberSpec[] {
  return specs.filter(({ isObserver }) => !isObserver);
}

/** No web site can point one of these names at this machine. Containers of Docker and Podman use the last two. */
const OWN_HOSTS = '127.0.0.1,localhost,*.localhost,host.docker.internal,host.containers.internal';

/** The flags of `synod start` for one member. */
export function startFlags(
  spec: DevMemberSpec,
  all: readonly DevMemberSpec[],
  {
    consensus,
    verbose,
    cors,
    hostWhitelist,
  }: Pick<DevOptions, 'consensus' | 'verbose' | 'cors' | 'hostWhitelist'>,
): string[] {
  const voters = votersIn(all);
  const flags: Readonly<Record<string, string>> = {
    name: spec.name,
    'data-dir': spec.dataDirectory,
    'listen-client-urls': spec.clientUrl,
    'advertise-client-urls': spec.clientUrl,
    'listen-peer-urls': spec.peerUrl,
    'initial-advertise-peer-urls': spec.peerUrl,
    ...(spec.isObserver
      ? { observe: voters.map(({ peerUrl }) => peerUrl).join() }
      : { 'initial-cluster': voters.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join() }),
    'namespace-port-offset': String(10 * all.indexOf(spec)),
    'initial-cluster-token': 'synod-dev',
    'log-outputs': 'stderr',
    'log-format': 'json',
    'log-level': verbose === true ? 'info' : 'warn',
    consensus,
    'host-whitelist': [OWN_HOSTS, hostWhitelist ?? []].flat().join(),
    cors: cors ?? 'none',
    ...(spec.dashboardUrl && {
      'listen-dashboard-urls': spec.dashboardUrl,
      'dashboard-allow': 'edit,backup',
    }),
    ...Object.fromEntries(spec.otherUrls.map(({ port, url }) => [port.flag, url])),
  };
  return Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
}
