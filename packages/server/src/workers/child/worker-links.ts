/** A worker's ways to other members. Messages of groups pass through its member. Streams do not, except those that come with TLS. */
import type { Socket } from 'node:net';
import {
  assert,
  GROUP_ZERO,
  type GroupNumber,
  type Lane,
  linkKindOf,
  type MemberId,
  type RoundTrip,
  type Transport,
} from '@synod/consensus';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { MemberStreams } from '../../groups/groups-api.ts';
import type { CallChannel } from '../../threads/call-channel.ts';
import { ThreadStreams } from '../../threads/thread-streams.ts';
import { travelMsOf } from '../../transport/peer-streams.ts';
import type { HandedSocket, ParentCalls, ParentFacts } from '../worker-calls.ts';

export class WorkerTransport implements Transport {
  private readonly parent: CallChannel<ParentCalls>;
  private readonly peers: () => ParentFacts['peers'];

  constructor(parent: CallChannel<ParentCalls>, peers: () => ParentFacts['peers']) {
    this.parent = parent;
    this.peers = peers;
  }

  send(
    to: MemberId,
    lane: Lane,
    bytes: Uint8Array,
    group: GroupNumber = GROUP_ZERO,
    isUrgent?: boolean,
  ): void {
    assert(group !== GROUP_ZERO, 'a worker sends only messages of its own groups');
    this.parent.tell.send(to, lane, [bytes], group, isUrgent);
  }

  sendPieces(to: MemberId, lane: Lane, pieces: readonly Uint8Array[], group: GroupNumber = GROUP_ZERO): void {
    this.parent.tell.send(to, lane, pieces, group, false);
  }

  queuedBytes(to: MemberId, lane: Lane, group: GroupNumber = GROUP_ZERO): number {
    return this.peers().get(to)?.busy[linkKindOf(lane, group, false)]?.queuedBytes ?? 0;
  }

  isBacklogged(peer: MemberId, group: GroupNumber = GROUP_ZERO, lane: Lane = 'consensus'): boolean {
    return this.peers().get(peer)?.busy[linkKindOf(lane, group, false)]?.isBacklogged ?? false;
  }

  roundTrip(peer: MemberId): RoundTrip | undefined {
    return this.peers().get(peer)?.roundTrip;
  }

  reaches(peer: MemberId): boolean {
    return this.peers().has(peer);
  }
}

export class WorkerStreams extends ThreadStreams implements MemberStreams {
  readonly lossListeners = new Set<(member: MemberId) => void>();
  private readonly self: MemberId;
  private readonly parent: CallChannel<ParentCalls>;
  private readonly transport: WorkerTransport;
  private readonly served = new Map<string, (stream: Socket, from: MemberId) => void>();
  private readonly dialled = new Map<number, (stream: Socket) => void>();
  private lastId = 0;

  constructor(
    self: MemberId,
    peerTls: TlsConfig | undefined,
    parent: CallChannel<ParentCalls>,
    transport: WorkerTransport,
  ) {
    super(peerTls, parent.remote.routeTo);
    this.self = self;
    this.parent = parent;
    this.transport = transport;
  }

  serve(name: string, accept: (stream: Socket, from: MemberId) => void): void {
    this.served.set(name, accept);
    this.parent.tell.serveStream(name);
  }

  override open(peer: MemberId, name: string): Promise<Socket> {
    if (peer !== this.self) return super.open(peer, name);
    const id = ++this.lastId;
    return new Promise<Socket>((resolve, reject) => {
      this.dialled.set(id, resolve);
      this.parent.remote.dialOwn(id, name).catch(reject);
    }).finally(() => this.dialled.delete(id));
  }

  travelMs(member: MemberId): number {
    return travelMsOf(this.transport.roundTrip(member));
  }

  routeTo(member: MemberId): Promise<object | undefined> {
    return this.parent.remote.routeTo(member);
  }

  override destroyAllOf(peer: MemberId): void {
    super.destroyAllOf(peer);
    for (const listener of this.lossListeners) listener(peer);
  }

  take(message: HandedSocket, stream: Socket): void {
    const from = 'from' in message ? message.from : this.self;
    this.keep(stream.setNoDelay(true).pause(), from);
    if ('head' in message) stream.unshift(message.head);
    const accept = 'id' in message ? this.dialled.get(message.id) : this.served.get(message.name);
    if (accept === undefined) stream.destroy();
    else accept(stream, from);
  }
}
