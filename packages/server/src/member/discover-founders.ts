/**
 * How a new member finds the other founders of its cluster, by etcd's v3 discovery. It registers at a discovery service and waits
 * until enough members have. The first ones to register are the founders.
 */
import { readFileSync } from 'node:fs';
import { CallFailure } from '@synod/client/call-failure.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { assert } from '@synod/consensus';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import { pemOf } from '@synod/network/tls/pem-file.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { FoundedCluster } from '@synod/runtime/start/founding-ids.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { ConfigurationFault, StartFailure } from '@synod/runtime/start/start-failure.ts';
import { backoff, sleep } from '@synod/runtime/time/waiting.ts';
import { ConfigFailure } from '../base/flags/config-problem.ts';
import { type FounderRegistration, Registry } from '../engine/discovery/registry.ts';
import type { DiscoveryConfig, MemberConfig } from '../host/member-config.ts';
import { foundedCluster } from './config/initial-cluster.ts';

export interface DiscoveryPaces {
  /** The pause between two tries while the service cannot be reached. It doubles from the first to the last. */
  readonly retryFirstMs: number;
  readonly retryLastMs: number;
}

export const DISCOVERY_PACES: DiscoveryPaces = { retryFirstMs: 1_000, retryLastMs: 30_000 };

export interface DiscoveryOptions {
  readonly paces?: DiscoveryPaces | undefined;
  /** Ends the wait. */
  readonly signal?: AbortSignal | undefined;
}

type FounderConfig = Pick<MemberConfig, 'name' | 'memberId' | 'advertisePeerUrls' | 'peerTls'>;

/** Errors that a repeated request would get again. */
const FINAL: ReadonlySet<StatusCode> = new Set([
  STATUS.invalidArgument,
  STATUS.failedPrecondition,
  STATUS.permissionDenied,
  STATUS.unauthenticated,
  STATUS.unimplemented,
]);

/** Waits without a limit, because the others may be started much later. @throws StartFailure (as a rejection), also at the signal */
export async function discoverFounders(
  config: FounderConfig,
  discovery: DiscoveryConfig,
  log: Log,
  { paces = DISCOVERY_PACES, signal = new AbortController().signal }: DiscoveryOptions = {},
): Promise<MemberIdentity> {
  const client = new EtcdClient(clientOptions(discovery));
  const close = (): void => client.close();
  signal.addEventListener('abort', close);
  const search = new Search(config, discovery, new Registry(client, discovery.token), log);
  try {
    const pauses = backoff(paces.retryFirstMs, paces.retryLastMs);
    for (;;) {
      if (signal.aborted) throw new StartFailure('it was asked to stop before its founders were known');
      try {
        const step = await search.step();
        if (step.kind === 'found') return identityOf(step.founders, config, discovery);
        pauses.reset();
        if (step.kind === 'waits') await search.registry.change(step.revision, signal);
      } catch (error) {
        if (!(error instanceof CallFailure)) throw error;
        if (FINAL.has(error.status.code)) throw refusal(error, discovery, search.registry);
        if (signal.aborted) continue;
        const delayMs = pauses.next();
        log.warn(`the discovery service cannot be asked: ${error.message}`, { 'next-try-ms': delayMs });
        await sleep(delayMs, signal);
      }
    }
  } finally {
    signal.removeEventListener('abort', close);
    client.close();
  }
}

type Step =
  | { readonly kind: 'found'; readonly founders: readonly FounderRegistration[] }
  | { readonly kind: 'waits'; readonly revision: number }
  | { readonly kind: 'registered' };

class Search {
  private readonly config: FounderConfig;
  private readonly discovery: DiscoveryConfig;
  readonly registry: Registry;
  private readonly log: Log;
  /** Keys of entries that were logged. */
  private readonly logged = new Set<string>();

  constructor(config: FounderConfig, discovery: DiscoveryConfig, registry: Registry, log: Log) {
    this.config = config;
    this.discovery = discovery;
    this.registry = registry;
    this.log = log;
  }

  /** Reads the entries, and registers if this member is missing. @throws CallFailure, StartFailure */
  async step(): Promise<Step> {
    const { registry, config } = this;
    const size = this.sizeOf(await registry.size());
    const { all: entries, revision } = await registry.registrations();
    const all = entries.filter((entry) => this.isRegistration(entry));
    const text = config.advertisePeerUrls.map((url) => `${config.name}=${url}`).join();
    const place = all.findIndex(({ key }) => key === registry.memberKey(config.memberId));
    if (place < 0 && all.length < size) {
      this.refuseSameName(all, text);
      this.refuseOther(await registry.register(config.memberId, text), text);
      return { kind: 'registered' };
    }
    if (place < 0 || place >= size) throw this.full(all.slice(0, size));
    this.refuseOther(all[place]!.text, text);
    if (all.length >= size) return { kind: 'found', founders: all.slice(0, size) };
    this.log.info('waiting for peers from discovery service', {
      'discovery-token': this.discovery.token,
      'cluster-size': size,
      'found-peers': all.map((entry) => entry.text),
    });
    return { kind: 'waits', revision };
  }

  private sizeOf(text: string | undefined): number {
    const { sizeKey } = this.registry;
    if (text === undefined)
      throw new StartFailure(
        `discovery: size key not found: the cluster of the token ${this.discovery.token} has no number of members yet. Set it at the discovery service: synod put ${sizeKey} 3`,
      );
    if (!/^\+?0*[1-9]\d{0,8}$/.test(text))
      throw new StartFailure(
        `discovery: size key is bad: ${sizeKey} is ${JSON.stringify(text)} and must be a number of members, from 1`,
      );
    return Number(text);
  }

  /** Other entries under the prefix are ignored, and logged once. */
  private isRegistration({ key, text }: FounderRegistration): boolean {
    const isOne = text.includes('=');
    if (!this.logged.has(key)) {
      this.logged.add(key);
      if (isOne) this.log.info('found peer from discovery service', { peer: text });
      else this.log.warn('invalid peer info returned from discovery service', { key, value: text });
    }
    return isOne;
  }

  private refuseSameName(all: readonly FounderRegistration[], text: string): void {
    const other = all.find((entry) => nameIn(entry) === this.config.name);
    if (other !== undefined)
      throw new ConfigurationFault(
        `discovery: another member of the token ${this.discovery.token} is called ${this.config.name} (${other.text}; this one: ${text}). Give each member its own --name. If no such member exists any more, remove its key: synod del ${other.key}`,
      );
  }

  /** Ids are derived from addresses, so another member with the same addresses has this member's entry. */
  private refuseOther(registered: string, text: string): void {
    if (registered !== text)
      throw new ConfigurationFault(
        `discovery: found duplicate peer from discovery service: with the addresses of this member (${text}) ${registered} is registered under the token ${this.discovery.token}. Give each member --initial-advertise-peer-urls of its own, or start all with a new token.`,
      );
  }

  private full(founders: readonly FounderRegistration[]): StartFailure {
    const { token } = this.discovery;
    return new ConfigurationFault(
      `discovery: cluster is full: the token ${token} has its ${founders.length} members (${founders.map(({ text }) => text).join(', ')}). To found another cluster use a new token; to add a member to this one: synod member add, and --initial-cluster-state existing with --initial-cluster in place of the token.`,
    );
  }
}

function identityOf(
  registrations: readonly FounderRegistration[],
  config: FounderConfig,
  { token }: DiscoveryConfig,
): MemberIdentity {
  const texts = registrations.map(({ text }) => text);
  const names = registrations.map(nameIn);
  const double = names.find((name, at) => names.indexOf(name) !== at);
  if (double !== undefined)
    throw new ConfigurationFault(
      `discovery: two members of the token ${token} are called ${double} (${texts.join(', ')}). Give each a --name of its own, and start all with a new token.`,
    );
  const { founders, clusterId, self } = clusterOf(texts.join(), config, token);
  assert(self.id === config.memberId, 'a member is registered under the id that its addresses give it');
  const secureUrl = founders.flatMap(({ peerUrls }) => peerUrls).find(isSecureUrl);
  if (secureUrl !== undefined && config.peerTls === undefined)
    throw new ConfigurationFault(
      `TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer url ${secureUrl} with HTTPS scheme, which is registered under the token ${token}`,
    );
  return { memberId: self.id, clusterId, founders, acquaintances: founders };
}

function clusterOf(text: string, { name, advertisePeerUrls }: FounderConfig, token: string): FoundedCluster {
  const initialCluster = { text, origin: `discovery token ${token}` };
  try {
    return foundedCluster({ name, token, initialCluster, advertisePeerUrls });
  } catch (error) {
    if (!(error instanceof ConfigFailure)) throw error;
    throw new ConfigurationFault(`discovery: ${error.message}. Start all members with a new token.`);
  }
}

function nameIn({ text }: FounderRegistration): string {
  return text.slice(0, text.indexOf('='));
}

function refusal({ message }: CallFailure, discovery: DiscoveryConfig, registry: Registry): StartFailure {
  const { token, endpoints } = discovery;
  const asked = endpoints.map(({ text }) => text).join();
  return new ConfigurationFault(
    `discovery: the discovery service (${asked}) refused: ${message}. --discovery-user and --discovery-password name a user who may read ${registry.sizeKey}, and read and write below ${registry.membersPrefix} (token ${token}).`,
  );
}

function clientOptions(discovery: DiscoveryConfig): ConstructorParameters<typeof EtcdClient>[0] {
  const { endpoints, dialTimeoutMs, requestTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs } = discovery;
  const { authoritiesFile, certificate, isVerified, isSecureByDefault } = discovery.tls;
  return {
    endpoints,
    dialTimeoutMs,
    commandTimeoutMs: requestTimeoutMs,
    keepaliveTimeMs,
    keepaliveTimeoutMs,
    user: discovery.user,
    nameOf: (setting) => `--discovery-${setting}`,
    tls: {
      authorities: bytesOf(authoritiesFile),
      certificate: bytesOf(certificate?.certificateFile),
      key: bytesOf(certificate?.keyFile),
      isVerified,
      isDefault: isSecureByDefault,
    },
  };
}

function bytesOf(path: string | undefined): Buffer | undefined {
  if (path === undefined) return undefined;
  try {
    return pemOf(readFileSync(path));
  } catch (error) {
    throw new ConfigurationFault(`discovery: ${path} cannot be read: ${(error as Error).message}`);
  }
}
