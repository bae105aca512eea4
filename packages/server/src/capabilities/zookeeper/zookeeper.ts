/** ZooKeeper's client protocol as a member serves it. Without an address for it, the member has none of it. */
import type { Socket } from 'node:net';
import { assert } from '@synod/consensus';
import type { LeaderListener } from '@synod/coordination/service/service-api.ts';
import type { TreeChange } from '@synod/coordination/tree/tree-commands.ts';
import { TurnFlusher } from '@synod/network/http2/connection-output.ts';
import { sourceOf } from '@synod/network/sockets/connection-budget.ts';
import { addressOf, isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import { ListeningPorts } from '@synod/network/tls/listening-ports.ts';
import { createSecureServer } from '@synod/network/tls/secure-server.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { HttpListener } from '../../host/http/http-listener.ts';
import { HttpRoutes } from '../../host/http/http-routes.ts';
import type { Protocol, ProtocolHost, ProtocolPlugin } from '../../host/protocol.ts';
import { REFUSAL_LOG_INTERVAL_MS } from '../../log/limits.ts';
import { RefusalLog } from '../../log/refusal-log.ts';
import { ClientConnection, type ClientConnectionHost } from './connection/client-connection.ts';
import { adminRoutes } from './operators/admin-server.ts';
import { answerWord } from './operators/four-letter-words.ts';
import { ServerFacts } from './operators/server-facts.ts';
import { addServerMetrics } from './operators/server-metrics.ts';
import { ReplicatedTree } from './replicated-tree.ts';
import type { Requester } from './requests/requester.ts';
import type { TreeAccess } from './requests/tree-access.ts';
import type { ZooKeeperSettings } from './settings/settings.ts';
import { AnswerTimes, FrameTraffic } from './statistics/traffic.ts';
import { tellWatchers } from './watches/watch-events.ts';
import { WatchTable } from './watches/watch-table.ts';

export interface ZooKeeperConfig {
  /** Undefined: this protocol is off. */
  readonly zookeeper?: ZooKeeperSettings;
  /** For secure addresses. */
  readonly clientTls?: TlsConfig;
}

export const zookeeper: ProtocolPlugin<ZooKeeperConfig> = {
  create: (host, { zookeeper: settings, clientTls }) =>
    settings === undefined ? NOT_SERVED : new ZooKeeper(host, settings, clientTls),
};

const NOT_SERVED: Protocol = {
  urls: [],
  ports: {},
  listen: async () => {},
  serve: () => {},
  shutDown: async () => {},
  stop: () => {},
};

class ZooKeeper implements Protocol, LeaderListener {
  private readonly host: ProtocolHost;
  private readonly settings: ZooKeeperSettings;
  private readonly tls: TlsConfig | undefined;
  private readonly tree: TreeAccess;
  private readonly watches = new WatchTable<Requester>();
  private readonly connections = new Set<ClientConnection>();
  /** Connections by client address. */
  private readonly bySource = new Map<string, number>();
  private readonly facts: ServerFacts;
  private readonly connectionHost: ClientConnectionHost;
  private readonly refusals: RefusalLog;
  private readonly listening: ListeningPorts;
  private admin: HttpListener | undefined;
  private authFailures = 0;
  private isServing = false;
  private leadsSinceMs: number | undefined;
  /** When the member last lost its leader, by the monotonic clock. */
  private leaderLostMs = 0;

  constructor(host: ProtocolHost, settings: ZooKeeperSettings, tls: TlsConfig | undefined) {
    this.host = host;
    this.settings = settings;
    this.tls = tls;
    const { watches, connections } = this;
    const traffic = new FrameTraffic();
    const answerTimes = new AnswerTimes();
    this.tree = new ReplicatedTree(host.service);
    this.facts = new ServerFacts({
      service: host.service,
      tree: this.tree,
      watches,
      connections,
      traffic,
      authFailures: () => this.authFailures,
      startedMs: Date.now(),
      leadsSinceMs: () => this.leadsSinceMs,
      ports: () => this.portsByKind,
    });
    this.refusals = new RefusalLog({
      intervalMs: REFUSAL_LOG_INTERVAL_MS,
      nowMs: () => performance.now(),
      write: (address, reason) =>
        host.log.warn(`closed a connection of a ZooKeeper client: ${reason}`, { 'remote-addr': address }),
    });
    this.connectionHost = {
      tree: this.tree,
      watches,
      settings,
      flusher: new TurnFlusher(),
      traffic,
      answerTimes,
      answerWord: (word, done) => answerWord(word, this.facts, settings, done),
      authFailed: () => {
        this.authFailures++;
      },
      leaderlessMs: () => (host.service.hasLeader ? undefined : performance.now() - this.leaderLostMs),
      refusals: this.refusals,
    };
    this.listening = this.listeningPorts();
    addServerMetrics(host.metrics, this.facts, answerTimes);
    host.service.addLeaderListener(this);
  }

  private listeningPorts(): ListeningPorts {
    const { host, tls } = this;
    const admit = (socket: Socket): boolean => host.connections.admit(socket) && this.admits(socket);
    return new ListeningPorts({
      admit,
      onPlain: (socket) => this.accept(socket),
      secure: (admitSecure) => {
        assert(tls !== undefined, 'the configuration has a certificate if an address is secure');
        return createSecureServer({
          config: tls,
          protocols: [],
          admit: admitSecure,
          onSocket: (socket) => this.accept(socket),
          onRefused: (address, failure) => this.refusals.report(address, failure),
        });
      },
      onTrouble: (error) =>
        host.log.warn("a ZooKeeper client's connection could not be taken", { error: error.message }),
    });
  }

  get urls(): readonly string[] {
    const { listenUrls, admin } = this.settings;
    return [...listenUrls, ...(admin === undefined ? [] : [admin.url])];
  }

  get ports(): Readonly<Record<string, readonly number[]>> {
    return { zookeeper: this.listening.ports, zookeeperAdmin: this.admin?.ports ?? [] };
  }

  async listen(): Promise<void> {
    const { host, settings } = this;
    await this.listening.open(settings.listenUrls.map(addressOf));
    const { admin } = settings;
    if (admin === undefined) return;
    const routes = new HttpRoutes();
    routes.add(...adminRoutes(this.facts, settings, admin.path));
    this.admin = await HttpListener.open({
      urls: [admin.url],
      tls: this.tls,
      handler: routes.handler(),
      connections: host.connections,
      onTrouble: (error) =>
        host.log.warn('a connection of the admin server could not be taken', { error: error.message }),
      onRefused: (address, reason) => this.refusals.report(address, { kind: 'admin', reason }),
    });
  }

  serve(): void {
    this.tree.read(
      false,
      (tree) => {
        tree.listen((change) => this.changed(change));
      },
      (failure) => {
        this.isServing = failure === undefined;
        if (failure !== undefined)
          this.host.log.error('cannot serve ZooKeeper clients', { error: failure.code });
      },
    );
  }

  /** Clients that may only read look for a member with a leader, which this one is again. */
  leaderKnown(known: boolean): void {
    const { service } = this.host;
    this.leadsSinceMs = known && service.status().leader === service.memberId ? Date.now() : undefined;
    if (!known) this.leaderLostMs = performance.now();
    else for (const connection of this.connections) if (connection.isReadOnly) connection.destroy();
  }

  async shutDown(): Promise<void> {
    this.isServing = false;
    for (const connection of this.connections) connection.endWhenAnswered();
    this.admin?.shutDown();
    await this.listening.close();
  }

  stop(): void {
    this.isServing = false;
    this.host.service.removeLeaderListener(this);
    void this.listening.close();
    for (const connection of this.connections) connection.destroy();
    this.admin?.close();
  }

  private changed(change: TreeChange): void {
    if (change.kind === 'created' || change.kind === 'deleted' || change.kind === 'dataSet')
      tellWatchers(this.watches, change);
    // What changed is unknown. Clients that connect again ask for what they missed.
    else if (change.kind === 'replaced')
      for (const connection of this.connections)
        if (this.watches.isWatching(connection)) connection.destroy();
  }

  /** `false`: the client's address has too many connections, and this one was closed. */
  private admits(socket: Socket): boolean {
    const { connectionsPerAddressMax: max } = this.settings;
    if (!Number.isFinite(max) || socket.remoteAddress === undefined) return true;
    const source = sourceOf(socket.remoteAddress);
    const count = this.bySource.get(source) ?? 0;
    if (count >= max) {
      this.refusals.report(source, {
        kind: 'tooManyConnections',
        reason: `this address has ${max} connections already (maxClientCnxns)`,
      });
      socket.on('error', () => {});
      socket.destroy();
      return false;
    }
    this.bySource.set(source, count + 1);
    socket.once('close', () => {
      const left = this.bySource.get(source)! - 1;
      if (left === 0) this.bySource.delete(source);
      else this.bySource.set(source, left);
    });
    return true;
  }

  private accept(socket: Socket): void {
    // Clients then try another member.
    if (!this.isServing) {
      socket.on('error', () => {});
      socket.destroy();
      return;
    }
    const connection = new ClientConnection(socket, this.connectionHost);
    this.connections.add(connection);
    socket.once('close', () => this.connections.delete(connection));
  }

  private get portsByKind(): { readonly plain: number; readonly secure: number } {
    const { listenUrls: urls } = this.settings;
    const { ports } = this.listening;
    const portOfKind = (isSecure: boolean): number =>
      ports[urls.findIndex((url) => isSecureUrl(url) === isSecure)] ?? 0;
    return { plain: portOfKind(false), secure: portOfKind(true) };
  }
}
