/**
 * All links between this member and one peer: picks the link for a message, and measures the way to the peer. The
 * `prompt` link decides whether the peer is reached. It also carries the messages of any kind of link that is not open.
 */
import { type GroupNumber, type Lane, type LinkKind, linkKindOf, type RoundTrip } from '@synod/consensus';
import type { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import type { UnfinishedMessage } from './frames.ts';
import type { IncomingLink } from './incoming-link.ts';
import type { IncomingLinks } from './incoming-links.ts';
import { LATE_AFTER_MS, STANDSTILL_PINGS, type TransportTiming } from './limits.ts';
import { OutgoingLink, type OutgoingLinkEvents } from './outgoing-link.ts';
import type { StreamRoute } from './peer-streams.ts';
import type { PingEvents } from './pings.ts';
import { RoundTripGauge } from './round-trip-gauge.ts';

export interface PeerLinksParts {
  readonly route: StreamRoute;
  readonly introduction: Uint8Array;
  readonly incoming: IncomingLinks;
  readonly timing: TransportTiming;
  readonly dialer: SecureDialer | undefined;
  /** Only the `prompt` link reports that it connected, broke or was refused. */
  readonly events: Pick<OutgoingLinkEvents, 'connected' | 'broke' | 'refused' | 'judge' | 'received'> &
    Pick<PingEvents, 'roundTrip'>;
}

type Link = OutgoingLink | IncomingLink;

const IGNORED = { connected: () => {}, broke: () => {}, refused: () => {}, introduced: () => {} };

export class PeerLinks {
  readonly route: StreamRoute;
  readonly prompt: OutgoingLink;
  private readonly parts: PeerLinksParts;
  /** The links that this member makes. */
  private readonly own = new Map<LinkKind, OutgoingLink>();
  /** Whether the peer has said that it knows `beat` and `data` links. Forgotten when the `prompt` link breaks. */
  private knowsAllLinks = false;
  private isClosed = false;
  private readonly gauge = new RoundTripGauge();
  /** The peer's backlogged links to this member, and the pulses since it named them. */
  private backlogAtPeer = { kinds: new Set<string>(), pulses: 0 };
  private readonly trafficOfClosed = { bytesSent: 0, bytesReceived: 0 };
  private framesDropped = 0;

  constructor(parts: PeerLinksParts) {
    this.parts = parts;
    this.route = parts.route;
    this.prompt = this.open('prompt', {
      ...parts.events,
      introduced: () => {
        if (this.isClosed) return;
        this.knowsAllLinks = true;
        if (!this.own.has('beat')) this.open('beat', IGNORED);
      },
      broke: () => {
        this.closeNewerKinds();
        parts.events.broke();
      },
    });
    this.open('bulk', IGNORED);
  }

  /** By this process's monotonic clock. Undefined while the peer is not reached. */
  get reachedSinceMs(): number | undefined {
    return this.prompt.connectedSinceMs ?? this.returnLink('prompt')?.openSinceMs;
  }

  /** For streams and further links. It begins where the `prompt` link is connected, so a peer that is reached needs no DNS. */
  get currentRoute(): StreamRoute {
    const { hello, addresses } = this.route;
    const resolved = this.own.get('prompt')?.resolvedAddress;
    return { hello, addresses: resolved === undefined ? addresses : [resolved, ...addresses] };
  }

  get roundTrip(): RoundTrip | undefined {
    return this.gauge.estimate;
  }

  /** A frozen peer is silent some seconds before its links break. */
  get isSilent(): boolean {
    const { pingIntervalMs, silentAfterMs } = this.parts.timing;
    const silentIntervals = (this.openLink('beat') ?? this.openLink('prompt'))?.silentIntervals ?? 0;
    const { smoothedMs = 0, variationMs = 0 } = this.roundTrip ?? {};
    const travelIntervals = Math.round((2 * (smoothedMs + variationMs)) / pingIntervalMs);
    return (silentIntervals - travelIntervals) * pingIntervalMs >= silentAfterMs;
  }

  get traffic(): { bytesSent: number; bytesReceived: number; framesDropped: number } {
    const sum = { ...this.trafficOfClosed, framesDropped: this.framesDropped };
    for (const link of this.own.values()) addTraffic(sum, link);
    return sum;
  }

  send(lane: Lane, pieces: readonly Uint8Array[], group: GroupNumber, isUrgent: boolean): void {
    const kind = linkKindOf(lane, group, isUrgent);
    // A `data` link opens with its first message.
    if (this.knowsAllLinks && !this.own.has(kind)) this.open(kind, IGNORED);
    if (!this.linkFor(kind).send(lane, pieces, group)) this.framesDropped++;
  }

  queuedBytes(kind: LinkKind): number {
    return this.linkFor(kind).queuedBytes;
  }

  /** Whether this kind of link is backlogged in either direction. */
  isBacklogged(kind: LinkKind): boolean {
    return this.linkFor(kind).isBacklogged || this.backlogAtPeer.kinds.has(kind);
  }

  /** From the peer, on links that either member has made. */
  get unfinishedMessages(): UnfinishedMessage[] {
    const incoming = [...this.parts.incoming].filter(({ hello }) => hello?.from === this.route.hello.to);
    return [...incoming, ...this.own.values()].flatMap((link) => link.unfinishedMessage ?? []);
  }

  /** The peer names its backlogged links. Only a sender can tell. */
  heardOfBacklog(bytes: Uint8Array): void {
    this.backlogAtPeer = { kinds: new Set(Buffer.from(bytes).toString('latin1').split(' ')), pulses: 0 };
  }

  /** The events of the pings on one link, whichever member made it. */
  pingEvents(kind: LinkKind): PingEvents {
    return {
      roundTrip: (milliseconds) => {
        if (kind === (this.openLink('beat') === undefined ? 'prompt' : 'beat')) this.measured(milliseconds);
      },
      lateAfterMs: () =>
        LATE_AFTER_MS + (this.roundTrip?.smoothedMs ?? 0) + (this.roundTrip?.variationMs ?? 0),
      backlogChanged: () => this.tellBacklog(this.backloggedKinds()),
    };
  }

  /** Called once a ping interval. */
  pulse(): void {
    this.gauge.pulse();
    // One link is enough to measure the peer, and to notice that it is gone.
    const measuring = this.own.get('beat')?.isAnswering ? 'beat' : 'prompt';
    for (const [kind, link] of this.own) link.pulse(kind !== measuring && kind !== 'beat');
    if (this.prompt.connectedSinceMs === undefined) for (const link of this.returnLinks()) link.ping();
    if (++this.backlogAtPeer.pulses > STANDSTILL_PINGS) this.backlogAtPeer.kinds.clear();
    const kinds = this.backloggedKinds();
    if (kinds.length > 0) this.tellBacklog(kinds);
  }

  /** The peer is known to be running. */
  retryNow(kind: LinkKind): void {
    this.own.get(kind)?.retryNow();
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.knowsAllLinks = false;
    await Promise.all([...this.own.values()].map((link) => link.close()));
  }

  private open(kind: LinkKind, events: Pick<OutgoingLinkEvents, keyof typeof IGNORED>): OutgoingLink {
    const { route, introduction, timing, dialer } = this.parts;
    const link = new OutgoingLink(
      { ...route.hello, kind },
      introduction,
      () => this.currentRoute.addresses,
      timing,
      {
        ...this.parts.events,
        ...events,
        ...this.pingEvents(kind),
        heardOfBacklog: (bytes) => this.heardOfBacklog(bytes),
      },
      dialer,
    );
    this.own.set(kind, link);
    return link;
  }

  /** The peer may come back with an earlier release, which would take these links for its `prompt` link. */
  private closeNewerKinds(): void {
    this.knowsAllLinks = false;
    this.backlogAtPeer.kinds.clear();
    for (const [kind, link] of this.own) {
      if (kind === 'prompt' || kind === 'bulk') continue;
      this.own.delete(kind);
      addTraffic(this.trafficOfClosed, link);
      void link.close();
    }
  }

  private linkFor(kind: LinkKind): Link {
    const link = this.openLink(kind);
    if (link !== undefined) return link;
    // Snapshots wait for their own link.
    return kind === 'bulk' ? this.own.get(kind)! : (this.returnLink('prompt') ?? this.prompt);
  }

  private openLink(kind: LinkKind): Link | undefined {
    const own = this.own.get(kind);
    return own?.connectedSinceMs === undefined ? this.returnLink(kind) : own;
  }

  /** The peer's link, while this member cannot connect to the peer. */
  private returnLink(kind: LinkKind): IncomingLink | undefined {
    if (kind !== 'bulk' && this.prompt.connectedSinceMs !== undefined) return undefined;
    return this.parts.incoming.openLinkFrom(this.route.hello.to, kind);
  }

  private returnLinks(): IncomingLink[] {
    const peer = this.route.hello.to;
    return [...this.parts.incoming].filter(
      (link) => link.hello?.from === peer && link.openSinceMs !== undefined,
    );
  }

  private backloggedKinds(): LinkKind[] {
    const returning = this.prompt.connectedSinceMs === undefined ? this.returnLinks() : [];
    return [...this.own.values(), ...returning]
      .filter((link) => link.isBacklogged)
      .map(({ hello }) => hello!.kind);
  }

  /** Only a release that reads this frame has a `beat` link. */
  private tellBacklog(kinds: readonly LinkKind[]): void {
    this.openLink('beat')?.put('backlog', Buffer.from(kinds.join(' '), 'latin1'));
  }

  private measured(milliseconds: number): void {
    this.parts.events.roundTrip(milliseconds);
    this.gauge.answered(milliseconds);
  }
}

function addTraffic(sum: { bytesSent: number; bytesReceived: number }, link: OutgoingLink): void {
  sum.bytesSent += link.bytesSent;
  sum.bytesReceived += link.bytesReceived;
}
