/** A worker's ways to other members. Messages of groups pass through its member. Streams do not. */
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
import { UnprovedSockets } from '@synod/network/sockets/connection-budget.ts';
import { createSecureServer, type SecureServer } from '@synod/network/tls/secure-server.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { arrivedBytesOf } from '@synod/runtime/transport/frames.ts';
import { strangersMax, TRANSPORT_TIMING } from '@synod/runtime/transport/limits.ts';
import {
  type AcceptStream,
  STREAM_REQUEST_BYTES,
  travelMsOf,
} from '@synod/runtime/transport/peer-streams.ts';
import type { MemberStreams } from '../../../engine/groups/groups-api.ts';
import type { CallChannel } from '../../../engine/threads/call-channel.ts';
import { ThreadStreams } from '../../../engine/threads/thread-streams.ts';
import { readBytes } from '../../../host/stream-frames.ts';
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

  arrivedBytes(peer: MemberId, group: GroupNumber = GROUP_ZERO): number {
    return arrivedBytesOf(this.peers().get(peer)?.unfinished ?? [], group);
  }

  roundTrip(peer: MemberId): RoundTrip | undefined {
    return this.peers().get(peer)?.roundTrip;
  }

  reaches(peer: MemberId): boolean {
    return this.peers().has(peer);
  }

  isSilent(peer: MemberId): boolean {
    return this.peers().get(peer)?.isSilent === true;
  }
}

export class WorkerStreams extends ThreadStreams implements MemberStreams {
  readonly lossListeners = new Set<(member: MemberId) => void>();
  private readonly self: MemberId;
  private readonly parent: CallChannel<ParentCalls>;
  private readonly transport: WorkerTransport;
  private readonly served = new Map<string, AcceptStream>();
  private readonly dialled = new Map<number, (stream: Socket) => void>();
  private readonly secure: SecureServer | undefined;
  private readonly strangers = new UnprovedSockets(strangersMax());
  private lastId = 0;

  constructor(
    self: MemberId,
    peerTls: TlsConfig | undefined,
    parent: CallChannel<ParentCalls>,
    transport: WorkerTransport,
  ) {
    super(peerTls, parent.remote.routeTo);
    // The member logs refusals: a peer's links meet the same ones.
    this.secure =
      peerTls &&
      createSecureServer({
        config: peerTls,
        protocols: [],
        onSocket: (socket, _, raw) => this.readRequest(socket, raw),
        onRefused() {},
      });
    this.self = self;
    this.parent = parent;
    this.transport = transport;
  }

  serve(name: string, accept: AcceptStream): void {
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

  isSilent(member: MemberId): boolean {
    return this.transport.isSilent(member);
  }

  routeTo(member: MemberId): Promise<object | undefined> {
    return this.parent.remote.routeTo(member);
  }

  override destroyAllOf(peer: MemberId): void {
    super.destroyAllOf(peer);
    for (const listener of this.lossListeners) listener(peer);
  }

  take(message: HandedSocket, stream: Socket): void {
    stream.setNoDelay(true).pause();
    if ('head' in message) stream.unshift(message.head);
    if ('isSecure' in message)
      return void (this.strangers.admit(stream) && this.secure!.server.emit('connection', stream));
    const from = 'from' in message ? message.from : this.self;
    this.keep(stream, from);
    const accept = 'id' in message ? this.dialled.get(message.id) : this.served.get(message.name);
    if (accept === undefined) stream.destroy();
    else accept(stream, from);
  }

  private readRequest(socket: Socket, raw: Socket): void {
    const late = setTimeout(() => socket.destroy(), TRANSPORT_TIMING.handshakeTimeoutMs);
    readBytes(
      socket.on('error', () => {}),
      STREAM_REQUEST_BYTES,
    )
      .then(this.parent.remote.judgeStream)
      .then(
        (verdict) => this.admit(socket.pause(), socket.destroyed ? undefined : verdict, this.served),
        () => socket.destroy(),
      )
      .finally(() => {
        clearTimeout(late);
        this.strangers.release(raw);
      });
  }
}
