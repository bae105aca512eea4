/**
 * The Transport port over TCP. Each member makes a few connections to every other one: see `LinkKind`. If it cannot
 * connect to a peer, it sends on the connections that the peer made. So two members reach each other as long as one of
 * them can connect.
 */

import type { Socket } from 'node:net';
import {
  GROUP_ZERO,
  type GroupNumber,
  isUrgentCall,
  type Lane,
  linkKindOf,
  type MemberId,
  type RoundTrip,
  type Transport,
} from '@synod/consensus';
import type { RepairRequest, RepairVerdict } from '@synod/coordination/control/grant-repair.ts';
import type { Dns } from '@synod/network/dns/dns.ts';
import type { SocketAddress } from '@synod/network/sockets/socket-address.ts';
import type { ListeningPorts } from '@synod/network/tls/listening-ports.ts';
import { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { type ConnectionRefusal, RefusalLog } from '../log/refusal-log.ts';
import { CloneWatch } from './clone-watch.ts';
import type { ClusterFacts } from './cluster-question.ts';
import type { PeerAddress } from './dial-peer.ts';
import type { ReplicaFrame } from './frames.ts';
import { arrivedBytesOf, type UnfinishedMessage } from './frames.ts';
import {
  type Answer,
  type ForeignHello,
  type Hello,
  isOfObserver,
  judgeHello,
  type PeerStanding,
} from './handshake.ts';
import { IncomingLink } from './incoming-link.ts';
import { IncomingLinks, peerPorts } from './incoming-links.ts';
import { encodeIntroduction } from './introduction.ts';
import { LATE_AFTER_MS, RECENT_MS, TRANSPORT_TIMING, type TransportTiming } from './limits.ts';
import { NO_ANSWER } from './outgoing-link.ts';
import { PeerLinks } from './peer-links.ts';
import { PeerStreams } from './peer-streams.ts';
import type { PingEvents } from './pings.ts';

export interface TransportObserver {
  connected(peer: string): void;
  disconnected(peer: string): void;
  /** A message for the log, at a limited rate. `peer` is an id if this member connected, otherwise an address. */
  refused(peer: string, reason: string): void;
  roundTrip(peer: string, milliseconds: number): void;
  /**
   * A peer sent something that this member cannot handle: bytes that are not frames, or a message for a group that it
   * does not host.
   */
  malformed(peer: string): void;
}

export interface PeerTransportOptions {
  readonly id: MemberId;
  readonly clusterId: string;
  /** The cluster's ids before its recoveries. A peer that still uses one is told that it was removed. */
  readonly formerClusterIds?: readonly string[];
  /** The first peers to connect to. `setPeers` replaces them. */
  readonly peers: ReadonlyMap<MemberId, readonly PeerAddress[]>;
  /** The addresses that this member tells its peers. */
  readonly ownUrls: readonly string[];
  /** What this member knows about a connecting peer's membership. */
  readonly standing: (peer: string) => PeerStanding;
  /** A peer told its addresses. */
  readonly onIntroduced: (peer: string, urls: readonly string[]) => void;
  readonly clusterFacts: () => ClusterFacts | undefined;
  /** Answers a damaged member. Undefined if this one cannot. */
  readonly grantRepair?: (request: RepairRequest) => Promise<RepairVerdict> | undefined;
  readonly onReceive: (from: MemberId, lane: Lane, bytes: Uint8Array, group: GroupNumber) => void;
  /** Whether this member has a replica of a group. Messages for other groups are refused. Default: only group 0. */
  readonly hostsGroup?: (group: GroupNumber) => boolean;
  readonly onUnreachable: (peer: MemberId) => void;
  /** False while this member knows nothing of its cluster yet. Peers that connect are closed, and connect again. */
  readonly takesPeers: () => boolean;
  /** The life by which the cluster knows a peer, or undefined if it has none yet. */
  readonly knownLife: (peer: string) => number | undefined;
  /** A peer says that the cluster knows this member by another life. */
  readonly onDisowned: (reason: string) => void;
  /** A peer says that this member was removed. */
  readonly onRemoved: () => void;
  /** A peer refused this member, for whatever reason. Called at every attempt. */
  readonly onRefused?: ((peer: string, refusal: ConnectionRefusal) => void) | undefined;
  readonly observer: TransportObserver;
  readonly timing?: Partial<TransportTiming>;
  /** For secure addresses of this member and its peers. */
  readonly tls?: TlsConfig;
  /** Resolves names in peers' certificates. Default: the system's resolver. */
  readonly dns?: Dns;
}

export interface PeerTraffic {
  readonly peer: string;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly framesDropped: number;
  /** By this process's monotonic clock. Undefined while the peer is not connected. */
  readonly connectedSinceMs: number | undefined;
}

export class PeerTransport implements Transport {
  readonly streams: PeerStreams;
  private readonly options: PeerTransportOptions;
  private readonly links = new Map<MemberId, PeerLinks>();
  private wanted: PeerTransportOptions['peers'] = new Map();
  /** Observers that have connected by themselves. This member never connects to them, and they do not count among its peers. */
  guests: ReadonlySet<MemberId> = new Set();
  private readonly incoming = new IncomingLinks();
  private readonly cloneWatch = new CloneWatch();
  /** Peers that accepted this member since it started. */
  private readonly welcomedBy = new Set<string>();
  /** Peers that can be reached now, as last reported to the observer. */
  private readonly reached = new Set<MemberId>();
  /** One timer for the pings of all links, so that an idle member wakes once. */
  private readonly pulseTimer: NodeJS.Timeout;
  private readonly listening: ListeningPorts;
  private readonly timing: TransportTiming;
  private readonly refusals: RefusalLog;
  /** By peer: why this member last got no link to it. */
  private readonly lastRefusals = new Map<string, { readonly reason: string; readonly atMs: number }>();
  private readonly dialer: SecureDialer | undefined;
  /** Undefined until `start`. */
  private life: number | undefined;
  private closed = false;

  constructor(options: PeerTransportOptions) {
    this.options = options;
    this.dialer = options.tls === undefined ? undefined : new SecureDialer(options.tls);
    this.timing = { ...TRANSPORT_TIMING, ...options.timing };
    this.pulseTimer = setInterval(() => this.pulse(), this.timing.pingIntervalMs).unref();
    this.streams = new PeerStreams({
      self: options.id,
      routeTo: (peer) => this.links.get(peer)?.currentRoute,
      judge: (hello) => this.judge(hello),
      roundTrip: (peer) => this.roundTrip(peer),
      isSilent: (peer) => this.links.get(peer)?.isSilent === true,
      dialer: this.dialer,
      handshakeTimeoutMs: this.timing.handshakeTimeoutMs,
    });
    this.refusals = new RefusalLog({
      intervalMs: this.timing.refusalLogIntervalMs,
      nowMs: () => performance.now(),
      write: (source, reason) => options.observer.refused(source, reason),
    });
    this.listening = peerPorts({
      tls: options.tls,
      dns: options.dns,
      diversion: () => this.streams.diversion,
      refused: (source, refusal) => this.refusals.report(source, refusal),
      accept: (socket, proved) => this.accept(socket, proved),
    });
  }

  /** Accepts peers at these addresses. Rejects if one is not available. */
  listen(addresses: readonly SocketAddress[]): Promise<void> {
    return this.listening.open(addresses);
  }

  /** The ports in use, in the order of the addresses. */
  get ports(): number[] {
    return this.listening.ports;
  }

  /** Starts to connect to every peer. `life` identifies this start of the member. */
  start(life: number): void {
    this.life = life;
    this.setPeers(this.options.peers);
    for (const link of this.incoming) link.askToSend();
  }

  /** Connects to these peers only, and disconnects from all others. */
  setPeers(wanted: PeerTransportOptions['peers']): void {
    if (this.life === undefined || this.closed) return;
    this.wanted = wanted;
    this.guests = new Set((this.incoming.observers as MemberId[]).filter((id) => !wanted.has(id)));
    const peers = new Map(wanted);
    for (const guest of this.guests) peers.set(guest, []);
    for (const [peer, links] of this.links)
      if (!peers.has(peer) || describe(peers.get(peer)!) !== describe(links.route.addresses))
        this.disconnect(peer, links);
    for (const [peer, addresses] of peers)
      if (peer !== this.options.id && !this.links.has(peer))
        this.links.set(peer, this.connectTo(peer, addresses, this.life));
    for (const guest of this.guests) this.linksChanged(guest);
    for (const link of this.incoming)
      if (link.hello !== undefined && this.options.standing(link.hello.from) === 'removed') link.destroy();
  }

  /** Whether a peer has accepted this member since it started, which means that the peer knows this life of it. */
  isWelcomeAt(peer: MemberId): boolean {
    return this.welcomedBy.has(peer);
  }

  /** By default, small calls are urgent. */
  send(
    to: MemberId,
    lane: Lane,
    bytes: Uint8Array,
    group: GroupNumber = GROUP_ZERO,
    isUrgent: boolean = lane === 'call' && isUrgentCall(bytes),
  ): void {
    this.links.get(to)?.send(lane, [bytes], group, isUrgent);
  }

  sendPieces(to: MemberId, lane: Lane, pieces: readonly Uint8Array[], group: GroupNumber = GROUP_ZERO): void {
    this.links.get(to)?.send(lane, pieces, group, false);
  }

  queuedBytes(to: MemberId, lane: Lane, group: GroupNumber = GROUP_ZERO): number {
    return this.links.get(to)?.queuedBytes(linkKindOf(lane, group, false)) ?? 0;
  }

  roundTrip(peer: MemberId): RoundTrip | undefined {
    return this.reached.has(peer) ? this.links.get(peer)?.roundTrip : undefined;
  }

  isBacklogged(peer: MemberId, group: GroupNumber = GROUP_ZERO, lane: Lane = 'consensus'): boolean {
    return this.links.get(peer)?.isBacklogged(linkKindOf(lane, group, false)) ?? false;
  }

  arrivedBytes(peer: MemberId, group: GroupNumber = GROUP_ZERO): number {
    return arrivedBytesOf(this.unfinishedMessages(peer), group);
  }

  unfinishedMessages(peer: MemberId): UnfinishedMessage[] {
    return this.links.get(peer)?.unfinishedMessages ?? [];
  }

  get connectedPeers(): MemberId[] {
    return [...this.reached].filter((peer) => !this.guests.has(peer));
  }

  /** By peer: why this member has lately got no link to it, although something answered. */
  get recentRefusals(): Record<string, string> {
    const recent = [...this.lastRefusals].filter(([, { atMs }]) => performance.now() - atMs < RECENT_MS);
    return Object.fromEntries(recent.map(([peer, { reason }]) => [peer, reason]));
  }

  /** By peer: the places of two processes that lately connected in its name. */
  get clones(): ReadonlyMap<string, readonly string[]> {
    return this.cloneWatch.clones(performance.now());
  }

  /** Also for guests. */
  reaches(peer: MemberId): boolean {
    return this.reached.has(peer);
  }

  traffic(): PeerTraffic[] {
    const peers = [...this.links].filter(([peer]) => !this.guests.has(peer));
    return peers.map(([peer, { traffic, reachedSinceMs }]) => {
      const { sent, received } = this.incoming.trafficOf(peer);
      return {
        peer,
        bytesSent: sent + traffic.bytesSent,
        bytesReceived: received + traffic.bytesReceived,
        framesDropped: traffic.framesDropped,
        connectedSinceMs: reachedSinceMs,
      };
    });
  }

  /** Sends queued frames, then closes everything. */
  async close(): Promise<void> {
    this.closed = true;
    this.streams.close();
    clearInterval(this.pulseTimer);
    await Promise.all([...this.links.values(), ...this.incoming, this.listening].map((each) => each.close()));
  }

  private pulse(): void {
    for (const link of this.incoming) link.pulse();
    for (const links of this.links.values()) links.pulse();
  }

  /** A link to a peer opened or closed. Reports when the first one opens and the last one closes. */
  private linksChanged(peer: MemberId): void {
    const observer = this.guests.has(peer) ? undefined : this.options.observer;
    const isReached = this.links.get(peer)?.reachedSinceMs !== undefined;
    if (this.closed || !this.links.has(peer) || isReached === this.reached.has(peer)) return;
    if (isReached) {
      this.reached.add(peer);
      this.lastRefusals.delete(peer);
      observer?.connected(peer);
    } else {
      this.reached.delete(peer);
      this.streams.destroyAllOf(peer);
      observer?.disconnected(peer);
    }
  }

  /** Messages in flight are lost, even if another link is still open. */
  private linkBroke(peer: MemberId): void {
    this.linksChanged(peer);
    if (!this.closed && this.links.has(peer)) this.options.onUnreachable(peer);
  }

  private refusedBy(peer: string, refusal: ConnectionRefusal): void {
    this.refusals.report(peer, refusal);
    if (refusal.kind === NO_ANSWER) return;
    if (this.links.has(peer as MemberId))
      this.lastRefusals.set(peer, { reason: refusal.reason, atMs: performance.now() });
    this.options.onRefused?.(peer, refusal);
    if (refusal.kind === 'otherLife') this.options.onDisowned(refusal.reason);
    if (refusal.kind === 'removed') this.options.onRemoved();
  }

  private connectTo(peer: MemberId, addresses: readonly SocketAddress[], life: number): PeerLinks {
    const { clusterId, id, observer, ownUrls } = this.options;
    const links: PeerLinks = new PeerLinks({
      route: { hello: { kind: 'bulk', clusterId, from: id, to: peer, life }, addresses },
      introduction: encodeIntroduction(ownUrls),
      incoming: this.incoming,
      timing: this.timing,
      dialer: this.dialer,
      events: {
        judge: (hello) => this.judge(hello),
        received: (frame) => this.received(peer, frame),
        connected: () => {
          this.welcomedBy.add(peer);
          this.linksChanged(peer);
        },
        // Do not report peers that we disconnected on purpose.
        broke: () => {
          if (this.links.get(peer) === links) this.linkBroke(peer);
        },
        refused: (refusal) => this.refusedBy(peer, refusal),
        roundTrip: (milliseconds) => {
          if (!this.guests.has(peer)) observer.roundTrip(peer, milliseconds);
        },
      },
    });
    return links;
  }

  private disconnect(peer: MemberId, links: PeerLinks): void {
    this.links.delete(peer);
    this.lastRefusals.delete(peer);
    this.reached.delete(peer);
    this.streams.destroyAllOf(peer);
    void links.close();
    this.options.onUnreachable(peer);
  }

  /** For a link that a peer made. It may be older than this member's links to that peer. */
  private pingEvents({ from, kind }: Hello): PingEvents {
    const events = (): PingEvents | undefined => this.links.get(from as MemberId)?.pingEvents(kind);
    return {
      roundTrip: (milliseconds) => events()?.roundTrip(milliseconds),
      lateAfterMs: () => events()?.lateAfterMs() ?? LATE_AFTER_MS,
      backlogChanged: () => events()?.backlogChanged(),
    };
  }

  /** Takes a connection, from its own ports or from a shared one. `proved` is called once it is known to be a peer's. */
  accept(socket: Socket, proved: () => void): void {
    if (this.closed || !this.options.takesPeers()) {
      socket.destroy();
      return;
    }
    const { onIntroduced, clusterFacts, observer } = this.options;
    this.incoming.add(
      new IncomingLink(socket, this.timing, {
        judge: (hello) => this.judge(hello),
        accepted: (link) => {
          proved();
          this.accepted(link);
        },
        received: (from, frame) => this.received(from as MemberId, frame),
        introduced: ({ from, kind, life }, urls, address) => {
          onIntroduced(from, urls);
          if (kind === 'prompt' && this.links.has(from as MemberId))
            this.cloneWatch.connected(
              from,
              { place: `${urls.join()} (from ${address})`, life },
              performance.now(),
            );
        },
        heardOfBacklog: (from, bytes) => this.links.get(from as MemberId)?.heardOfBacklog(bytes),
        pingEvents: (hello) => this.pingEvents(hello),
        opened: ({ hello }) => {
          if (!isOfObserver(hello)) this.welcomedBy.add(hello!.from);
          this.linksChanged(hello!.from as MemberId);
        },
        refusedBy: ({ hello }, refusal) => {
          // What an observer knows of this member may be from a history that a recovery has cut off.
          if (hello!.kind === 'prompt' && !isOfObserver(hello)) this.refusedBy(hello!.from, refusal);
        },
        life: () => this.life,
        clusterFacts,
        grantRepair: (request) => this.options.grantRepair?.(request),
        refused: (address, refusal) => this.refusals.report(address, refusal),
        malformed: (peer) => observer.malformed(peer),
        streamRequested: (stream, request) => {
          proved();
          this.streams.requested(stream, request);
        },
        ended: (link) => this.forget(link),
      }),
    );
  }

  private judge(hello: Hello | ForeignHello): Answer {
    return judgeHello(hello, this.options);
  }

  private received(from: MemberId, { lane, bytes, group }: ReplicaFrame): void {
    if (this.closed) return;
    const isHosted = this.options.hostsGroup?.(group) ?? group === GROUP_ZERO;
    if (isHosted) this.options.onReceive(from, lane, bytes, group);
    else this.refuseGroup(from, group);
  }

  /** Drops only this message. The link stays open, because the groups that both members host use it. */
  private refuseGroup(from: MemberId, group: GroupNumber): void {
    this.options.observer.malformed(from);
    this.refusals.report(from, {
      kind: 'unknownGroup',
      reason: `a message for group ${group}, which this member does not host, was dropped; run the same version everywhere`,
    });
  }

  private accepted(link: IncomingLink): void {
    this.incoming.replaceOlder(link);
    const { from, kind } = link.hello!;
    if (isOfObserver(link.hello)) this.setPeers(this.wanted);
    // A member listens before it connects, so it can be connected to now.
    this.links.get(from as MemberId)?.retryNow(kind);
  }

  private forget(link: IncomingLink): void {
    this.incoming.forget(link);
    if (isOfObserver(link.hello)) this.setPeers(this.wanted);
    if (link.openSinceMs === undefined || link.hello!.kind !== 'prompt') return;
    const peer = link.hello!.from as MemberId;
    // If this member's own link is connected, nothing was in flight on this one.
    if (this.links.get(peer)?.prompt.connectedSinceMs === undefined) this.linkBroke(peer);
  }
}

function describe(addresses: readonly SocketAddress[]): string {
  return JSON.stringify(addresses);
}
