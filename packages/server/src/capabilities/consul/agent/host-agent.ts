/** An enrolled agent: its ports, its heartbeats, and what it keeps up to date. Knows no flag and no signal. */
import type { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { Http1Connections } from '@synod/network/http1/connections.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { refuse } from '../../../base/flags/config-problem.ts';
import type { Listener } from '../../../host/listeners.ts';
import type { TargetRules } from '../checks/target-rules.ts';
import type { DnsConfig } from '../dns/consul-dns.ts';
import { answerFrom } from '../dns/dns-answers.ts';
import { openNameServer } from '../dns/name-server.ts';
import { HOST_API, type HostDescription, type NameChanges } from '../hosts/host-messages.ts';
import type { AgentCredential, AgentDirectory } from './agent-directory.ts';
import { openTcpPort, passThrough } from './agent-ports.ts';
import { ClusterLink, type ClusterLinkParts, CredentialRefused } from './cluster-link.ts';
import type { AgentFiles } from './config-files.ts';
import { LocalApi } from './local-api.ts';
import { NameCopy } from './name-copy.ts';
import { NodeKeeper } from './node-keeper.ts';

/** Credentials files of `--via agent` name these ports. */
export const DEFAULT_PORTS = {
  http: 8500,
  dns: 8600,
  etcd: 2379,
  postgres: 5432,
  sqs: 8586,
  s3: 8587,
  webdav: 8588,
} as const;
export type PortName = keyof typeof DEFAULT_PORTS;

/** The pause between two reads of changed names grows with the fleet, which limits what a busy catalogue costs the members. */
const NAMES_PAUSE_MS = { least: 100, eachNode: 5, most: 2_000 };
const NAMES_WAIT_MS = 60_000;
/** The authorities are read, and changed names written to the disk, once in so many heartbeats. */
const HEARTBEATS_A_REFRESH = 5;

const OTHER_AUTHORITY =
  '. The members have another authority, as after the restore of an old backup. Start the agent with a new token';

export interface HostAgentSettings extends Pick<ClusterLinkParts, 'doorsOf' | 'heartbeatMs'> {
  readonly credential: AgentCredential;
  readonly directory: AgentDirectory;
  /** Where other hosts reach this one. */
  readonly address: string;
  readonly listenHost: string;
  /** Undefined: the default. */
  readonly ports: Readonly<Record<PortName, number | 'off' | undefined>>;
  readonly hosts: readonly string[];
  readonly dns: Omit<DnsConfig, 'listenAddresses' | 'datacenter'>;
  readonly rules: TargetRules;
  /** @throws ConfigFailure */
  readonly readFiles: () => AgentFiles;
  readonly log: Log;
}

export class HostAgent {
  /** Those that are open. */
  readonly ports: Partial<Record<PortName, number>> = {};
  private readonly settings: HostAgentSettings;
  private readonly link: ClusterLink;
  private readonly keeper: NodeKeeper;
  private readonly names = new NameCopy();
  private readonly listeners: Pick<Listener, 'close'>[] = [];
  private readonly stopping = new AbortController();
  private readonly ending = Promise.withResolvers<'left' | 'revoked'>();
  private credential: AgentCredential;
  private meta: HostDescription['meta'] = {};
  private heartbeats: Promise<void> | undefined;
  private hasUnsavedNames = false;
  /** Why the last heartbeat failed. */
  private trouble: string | undefined;

  constructor(settings: HostAgentSettings) {
    const { credential } = settings;
    this.settings = settings;
    this.credential = credential;
    this.link = new ClusterLink({
      ...settings,
      ...credential,
      authorities: () => this.credential.authorities,
    });
    this.keeper = new NodeKeeper({ ...settings, node: credential.name, link: this.link });
  }

  /** Resolves when the agent should be stopped. */
  get ended(): Promise<'left' | 'revoked'> {
    return this.ending.promise;
  }

  /** Also succeeds while the cluster is away. @throws ConfigFailure */
  async start(): Promise<void> {
    const { heartbeatMs } = this.settings;
    const serving = Promise.withResolvers<void>();
    // The ports come first, so that a second agent with the same flags fails before it changes anything.
    await this.listen(serving.promise);
    const fallback = setTimeout(() => this.fallBackOnSavedNames(), heartbeatMs / 2).unref();
    await this.takeFiles();
    await this.heartbeat();
    this.heartbeats = this.repeat(
      () => (this.link.isUp ? heartbeatMs : heartbeatMs / 4),
      () => this.heartbeat(),
    );
    await this.keeper.sync();
    await this.followNames(true);
    clearTimeout(fallback);
    this.fallBackOnSavedNames();
    const { least, eachNode, most } = NAMES_PAUSE_MS;
    void this.repeat(
      () => Math.min(least + eachNode * this.names.nodeCount, most),
      () => this.followNames(false),
    );
    void this.repeat(
      () => HEARTBEATS_A_REFRESH * heartbeatMs,
      () => this.refresh(),
    );
    serving.resolve();
  }

  /** If a file is wrong, everything stays as it was. @throws ConfigFailure */
  async reload(): Promise<void> {
    await this.takeFiles();
    const refusals = await this.keeper.sync();
    if (refusals.length > 0) refuse(refusals.join('\n'));
    this.settings.log.info('reloaded the files');
  }

  /** The node stays, so an agent that is back before it fails costs no lock. */
  stop(): void {
    this.stopping.abort();
    this.keeper.stop();
    for (const listener of this.listeners.splice(0)) listener.close();
    this.link.close();
    this.saveNames();
  }

  private async leave(answered: Promise<unknown>): Promise<void> {
    this.stopping.abort();
    this.keeper.stop();
    // A heartbeat would bring the node back.
    await this.heartbeats;
    await this.link
      .call('PUT', '/v1/catalog/deregister', { body: { Node: this.credential.name } })
      .finally(() => void answered.then(() => this.ending.resolve('left')));
  }

  private async takeFiles(): Promise<void> {
    const { registrations, meta, ignored } = this.settings.readFiles();
    await this.keeper.takeFiles(registrations);
    this.meta = meta;
    if (ignored.length > 0)
      this.settings.log.warn(`these settings have no effect (see synod agent --help): ${ignored.join(', ')}`);
  }

  private async listen(serving: Promise<void>): Promise<void> {
    const { link, keeper, names } = this;
    const { listenHost: host, address, hosts, dns, log } = this.settings;
    const onTrouble = ({ message }: Error): void => log.warn(`could not accept a connection: ${message}`);
    const api = new LocalApi({
      link,
      keeper,
      hosts,
      serving,
      knowledge: () => ({
        ...keeper.records,
        node: this.credential.name,
        address,
        datacenter: names.position?.datacenter ?? '',
      }),
      reload: () => this.reload(),
      leave: (answered) => this.leave(answered),
    });
    const http = new Http1Connections(api.handle);
    this.listeners.push({ close: () => http.destroy() });
    await this.open('http', (port) =>
      openTcpPort({ host, port }, (socket) => http.server.emit('connection', socket), onTrouble),
    );
    await this.open('dns', (port) =>
      openNameServer({ ...dns, listenAddresses: [{ host, port }] }, { onTrouble }, (question, request) => {
        const datacenter = names.position?.datacenter.toLowerCase();
        const answer = answerFrom(names, { ...dns, datacenter: datacenter ?? '' }, question, request);
        // An agent that knows nothing yet must not say that a name does not exist.
        return datacenter === undefined && answer.outside === undefined
          ? { failure: 'serverFailure' }
          : answer;
      }),
    );
    for (const name of ['etcd', 'postgres', 'sqs', 's3', 'webdav'] as const) {
      const forward = (socket: Socket): void =>
        void passThrough(socket, link.openPipe(name === 'etcd' ? 'clients' : name));
      await this.open(name, (port) => openTcpPort({ host, port }, forward, onTrouble));
    }
  }

  private async open(name: PortName, listen: (port: number) => Promise<Listener>): Promise<void> {
    const given = this.settings.ports[name];
    if (given === 'off') return;
    try {
      const listener = await listen(given ?? DEFAULT_PORTS[name]);
      this.listeners.push(listener);
      this.ports[name] = listener.ports[0]!;
    } catch (error) {
      const problem = `cannot open the ${name} port (${(error as Error).message}): stop what uses it, or give --${name}-port another port or "off"`;
      if (given !== undefined || name === 'http') refuse(problem);
      this.settings.log.warn(problem);
    }
  }

  private async repeat(pauseMs: () => number, work: () => Promise<void>): Promise<void> {
    const { signal } = this.stopping;
    for (await sleep(pauseMs(), signal); !signal.aborted; await sleep(pauseMs(), signal)) await work();
  }

  private async heartbeat(): Promise<void> {
    const { address, log } = this.settings;
    const failure = await this.link.heartbeat({ address, meta: this.meta }).catch((error: Error) => error);
    if (this.stopping.signal.aborted) return;
    this.remember({ endpoints: this.link.endpoints });
    if (failure instanceof CredentialRefused) {
      this.remember({ tokenId: '' });
      this.ending.resolve('revoked');
    } else if (failure?.message !== this.trouble) {
      this.trouble = failure?.message;
      if (this.trouble === undefined) log.info('the cluster answers again');
      else
        log.warn(
          `no member takes this agent's heartbeat, so DNS answers from its last knowledge: ${this.trouble}${/issuer|verify/.test(this.trouble) ? OTHER_AUTHORITY : ''}`,
        );
    }
  }

  private async followNames(isFirst: boolean): Promise<void> {
    if (!this.link.isUp) return;
    const known = isFirst ? undefined : this.names.position;
    const query =
      known === undefined ? '' : `?origin=${known.origin}&index=${known.index}&wait=${NAMES_WAIT_MS}ms`;
    // The heartbeats report what is wrong with the cluster.
    const changes = await this.link
      .call<NameChanges>('GET', `${HOST_API}names${query}`, { timeoutMs: 1.25 * NAMES_WAIT_MS })
      .catch(() => undefined);
    if (changes === undefined) return;
    this.names.take(changes);
    this.hasUnsavedNames ||= changes.index !== known?.index;
    if (changes.ownMark !== known?.ownMark) this.keeper.syncSoon();
  }

  private async refresh(): Promise<void> {
    this.saveNames();
    const authorities = await this.link.currentAuthorities().catch(() => '');
    if (authorities.includes('-----END CERTIFICATE-----')) this.remember({ authorities });
  }

  /** The saved names may offer a service that died with this host, so DNS uses them only if the cluster does not answer. */
  private fallBackOnSavedNames(): void {
    if (this.names.position !== undefined) return;
    this.warnOnFailure(() => {
      const saved = this.settings.directory.read('names');
      if (saved !== undefined) this.names.take(saved);
    });
  }

  private saveNames(): void {
    if (this.hasUnsavedNames)
      this.warnOnFailure(() => this.settings.directory.write('names', this.names.whole()!));
    this.hasUnsavedNames = false;
  }

  private remember(news: Partial<AgentCredential>): void {
    const credential = { ...this.credential, ...news };
    if (isDeepStrictEqual(credential, this.credential)) return;
    this.credential = credential;
    this.warnOnFailure(() => this.settings.directory.write('agent', credential));
  }

  /** A full disk must not cost the host its locks. */
  private warnOnFailure(useDisk: () => void): void {
    try {
      useDisk();
    } catch (error) {
      this.settings.log.warn(`trouble with the data directory: ${(error as Error).message}`);
    }
  }
}
