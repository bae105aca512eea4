/** ZooKeeper's client protocol as a member serves it. */

import type { Socket } from 'node:net';
import type { LeaderListener } from '@synod/coordination/service/service-api.ts';
import type { TreeChange } from '@synod/coordination/tree/tree-commands.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import { TurnFlusher } from '@synod/network/http2/connection-output.ts';
import { sourceOf } from '@synod/network/sockets/connection-budget.ts';
import { isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import type { RefusalLog } from '@synod/runtime/log/refusal-log.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { HttpRoutes } from '../../host/http/http-routes.ts';
import { type OldSecret, type Revocation, secretsQuestion } from '../../host/old-secrets.ts';
import { ClientConnection, type ClientConnectionHost } from './connection/client-connection.ts';
import { adminRoutes } from './operators/admin-server.ts';
import { answerWord } from './operators/four-letter-words.ts';
import { ServerFacts } from './operators/server-facts.ts';
import { addServerMetrics } from './operators/server-metrics.ts';
import { ReplicatedTree } from './replicated-tree.ts';
import type { Requester } from './requests/requester.ts';
import type { TreeAccess } from './requests/tree-access.ts';
import { LoginUsers } from './rights/login-users.ts';
import type { ZooKeeperSettings } from './settings/settings.ts';
import { shortestSessionMs } from './settings/settings.ts';
import { AnswerTimes, FrameTraffic } from './statistics/traffic.ts';
import { tellWatchers } from './watches/watch-events.ts';
import { WatchTable } from './watches/watch-table.ts';

export class ZooKeeper implements RunningCapability, LeaderListener {
  private readonly host: Host;
  private readonly settings: ZooKeeperSettings;
  private readonly tree: TreeAccess;
  private readonly watches = new WatchTable<Requester>();
  private readonly connections = new Set<ClientConnection>();
  /** Connections by client address. */
  private readonly bySource = new Map<string, number>();
  private readonly facts: ServerFacts;
  private readonly connectionHost: ClientConnectionHost;
  private readonly refusals: RefusalLog;
  private authFailures = 0;
  private isServing = false;
  private leadsSinceMs: number | undefined;
  /** When the member last lost its leader, by the monotonic clock. */
  private leaderLostMs = 0;

  constructor(host: Host, settings: ZooKeeperSettings) {
    this.host = host;
    this.settings = settings;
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
    this.refusals = host.listeners.refusals('zookeeper');
    this.connectionHost = {
      tree: this.tree,
      watches,
      settings,
      users: new LoginUsers(host, settings),
      time: host.time,
      audit: host.audit,
      admission: host.admission,
      signIns: host.passwords.pace,
      flusher: new TurnFlusher(),
      traffic,
      answerTimes,
      answerWord: (word, done) => answerWord(word, this.facts, settings, done),
      authFailed: () => {
        this.authFailures++;
      },
      shortestSessionMs: () => shortestSessionMs(host.config.electionTimeoutMs * host.service.distanceFactor),
      leaderlessMs: () => (host.service.hasLeader ? undefined : performance.now() - this.leaderLostMs),
      refusals: this.refusals,
      rate: host.namespace?.rate,
    };
    addServerMetrics(host.metrics, this.facts, answerTimes);
    host.service.addLeaderListener(this);
    if (host.namespace === undefined)
      host.members.serve(secretsQuestion('zookeeper'), (revocation) => this.oldSecrets(revocation));
  }

  async listen(): Promise<void> {
    const { host, settings } = this;
    await host.listeners.tcp('zookeeper', settings.listenUrls, {
      admits: (socket) => this.admits(socket),
      accept: (socket) => this.accept(socket),
    });
    const { admin } = settings;
    if (admin === undefined) return;
    const routes = new HttpRoutes();
    routes.add(...adminRoutes(this.facts, settings, admin.path));
    await host.listeners.http(
      'zookeeperAdmin',
      [admin.url],
      routes.handler({ ...host.config.webAccess, origins: [] }),
    );
  }

  serve(): void {
    this.connectionHost.users.follow();
    this.host.follow(treeModule, (tree) => {
      tree.listen((change, sent) => this.changed(change, sent));
      this.isServing = true;
    });
  }

  async oldSecrets(revocation: Revocation): Promise<OldSecret[]> {
    const { oldSessions } = await import('./sessions/old-sessions.ts');
    return oldSessions(this.host, { ...revocation, keyId: this.connectionHost.users.keyId });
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
    const closed = [...this.connections].map(
      ({ socket }) => new Promise((resolve) => socket.once('close', resolve)),
    );
    for (const connection of this.connections) connection.endWhenAnswered();
    await Promise.all(closed);
  }

  stop(): void {
    this.isServing = false;
    this.host.service.removeLeaderListener(this);
    for (const connection of this.connections) connection.destroy();
  }

  private changed(change: TreeChange, sent: (eventCount: number) => void): void {
    // Sessions read and watch this member's copy.
    if (this.connections.size > 0) this.host.service.hurry();
    if (change.kind === 'created' || change.kind === 'deleted' || change.kind === 'dataSet')
      sent(tellWatchers(this.watches, change));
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
    const ports = this.host.listeners.ports['zookeeper'] ?? [];
    const portOfKind = (isSecure: boolean): number =>
      ports[urls.findIndex((url) => isSecureUrl(url) === isSecure)] ?? 0;
    return { plain: portOfKind(false), secure: portOfKind(true) };
  }
}
