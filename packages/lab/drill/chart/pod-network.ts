/** The pods' addresses and names. A hosts file stands in for the cluster's DNS, also for this process. */
import { writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { connectToHub, shell } from '../../harness/namespaces.ts';
import type { Metadata, Pod } from './pod-spec.ts';

export interface Service {
  readonly metadata: Metadata;
  readonly spec: {
    readonly clusterIP?: string;
    readonly selector?: Readonly<Record<string, string>>;
    readonly publishNotReadyAddresses?: boolean;
  };
}

interface Endpoint {
  readonly pod: Pod;
  readonly address: string;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
}

/** The hub is outside this range. */
const PODS = '10.77.0.0/26';
const ADDRESSES = Array.from({ length: 62 }, (_, at) => `10.77.0.${at + 1}`);
/** Nobody has this address, so packets that are routed through it vanish without an error. */
const NOWHERE = '10.77.0.99';
const HOSTS_BYTES = 16_384;
const RESOLVER_FILES = {
  '/etc/hosts': '',
  '/etc/host.conf': 'multi on\n',
  '/etc/nsswitch.conf': 'hosts: files\n',
};

export class PodNetwork {
  /** From a path in a container to one on this machine. */
  readonly resolverFiles: Record<string, string> = {};
  /** The names of pods that will start without a way to the other pods. They still reach the API server. */
  readonly cutOff = new Set<string>();
  private readonly taken = new Set<string>();
  /** By the pod's name. */
  private readonly lastAddresses = new Map<string, string>();
  private hosts = '';

  constructor() {
    // Otherwise the bridge takes the hardware address of one of its ports, which come and go.
    shell('ip link set hub address 02:00:00:00:01:00');
    for (const [path, content] of Object.entries(RESOLVER_FILES)) {
      const copy = `/run/${basename(path)}`;
      writeFileSync(copy, content);
      shell(`chmod a+r ${copy}; mount --bind ${copy} ${path}`);
      this.resolverFiles[path] = copy;
    }
    this.publish([], []);
  }

  /** Returns the lowest free address but the pod's last one. So a pod often gets what another has just had. */
  connect({ metadata: { name } }: Pod): string {
    const address = ADDRESSES.find((one) => !this.taken.has(one) && one !== this.lastAddresses.get(name))!;
    this.taken.add(address);
    this.lastAddresses.set(name, address);
    const network = this.nameOf(address);
    connectToHub(network, address);
    // An address keeps its hardware address, so that no neighbour has a stale one.
    shell(`ip -n ${network} link set eth0 address 02:00:00:00:00:${address.split('.')[3]}
      ip -n ${network} neighbour add ${NOWHERE} lladdr 02:00:00:00:00:99 dev eth0`);
    if (this.cutOff.has(name)) shell(`ip -n ${network} route add ${PODS} via ${NOWHERE}`);
    return address;
  }

  heal(name: string): void {
    this.cutOff.delete(name);
    shell(`ip -n ${this.nameOf(this.lastAddresses.get(name)!)} route delete ${PODS}`);
  }

  disconnect(address: string): void {
    shell(`ip link delete to-${this.nameOf(address)}; ip netns delete ${this.nameOf(address)}`);
    this.taken.delete(address);
  }

  /** Of the network namespace. */
  nameOf(address: string): string {
    return `pod${address.split('.')[3]}`;
  }

  /** A Service's name leads straight to its pods, so its ports must be theirs. */
  publish(services: readonly Service[], endpoints: readonly Endpoint[]): void {
    const lines = services.flatMap((service) => endpoints.flatMap((endpoint) => linesFor(service, endpoint)));
    const hosts = ['127.0.0.1 localhost', ...lines].join('\n');
    // In place and without truncating, because the containers have this very file, and read it at any time.
    if (hosts !== this.hosts) writeFileSync('/run/hosts', `${hosts.padEnd(HOSTS_BYTES)}\n`, { flag: 'r+' });
    this.hosts = hosts;
  }
}

function linesFor({ metadata: { name, namespace }, spec }: Service, endpoint: Endpoint): string[] {
  const { pod, address, isReady, isTerminating } = endpoint;
  const isSelected =
    pod.metadata.namespace === namespace &&
    spec.selector !== undefined &&
    Object.entries(spec.selector).every(([label, value]) => pod.metadata.labels?.[label] === value);
  if (!isSelected || !(spec.publishNotReadyAddresses || (isReady && !isTerminating))) return [];
  const hasOwnName = spec.clusterIP === 'None' && pod.spec.subdomain === name;
  return [name, ...(hasOwnName ? [`${pod.spec.hostname}.${name}`] : [])].map((short) => {
    const long = `${short}.${namespace}.svc`;
    return `${address} ${long}.cluster.local ${long} ${short}.${namespace} ${short}`;
  });
}
