/**
 * A connection that this member makes to a peer: connects, says hello, sends frames, and reconnects when it breaks.
 * Frames sent while there is no connection are lost, as the engine expects of a network. A peer that cannot connect to
 * this member also sends on this link.
 */
import { isIP, type Socket } from 'node:net';
import { type GroupNumber, type Lane, lengthOfAll } from '@synod/consensus';
import { Backoff } from '@synod/coordination/waiting/waits.ts';
import type { SocketAddress } from '@synod/network/sockets/socket-address.ts';
import { handshakeFailure } from '@synod/network/tls/handshake-failure.ts';
import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import type { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import type { ConnectionRefusal } from '../log/refusal-log.ts';
import { dialPeer } from './dial-peer.ts';
import { FrameQueue } from './frame-queue.ts';
import {
  decodedOr,
  type FrameLane,
  isForReplica,
  type PeerFrame,
  PeerFrameReader,
  type ReplicaFrame,
  takeFrames,
  type UnfinishedMessage,
} from './frames.ts';
import {
  ANSWER_BYTES,
  type Answer,
  decodeAnswer,
  decodeHello,
  describeRefusal,
  encodeAnswer,
  encodeHello,
  type ForeignHello,
  type Hello,
} from './handshake.ts';
import { RARE_PING_INTERVALS, STANDSTILL_PINGS, type TransportTiming } from './limits.ts';
import { LinkProgress } from './link-progress.ts';
import { type PingEvents, Pings, signOfLife } from './pings.ts';

/** The kind of a failure that only the log needs, because no peer has refused anything. */
export const NO_ANSWER = 'noAnswer';

export interface OutgoingLinkEvents extends PingEvents {
  connected(): void;
  /** An established connection broke. */
  broke(): void;
  refused(refusal: ConnectionRefusal): void;
  /** The peer knows all kinds of links. */
  introduced(): void;
  heardOfBacklog(bytes: Uint8Array): void;
  /** The peer asks to send on this link. Decides whether it may. */
  judge(hello: Hello | ForeignHello): Answer;
  /** The peer, which was allowed to send, sent this frame. */
  received(frame: ReplicaFrame): void;
}

export class OutgoingLink {
  readonly hello: Hello;
  private readonly introduction: Uint8Array;
  private readonly addresses: () => readonly SocketAddress[];
  private readonly timing: TransportTiming;
  private readonly events: OutgoingLinkEvents;
  private readonly dialer: SecureDialer | undefined;
  private socket: Socket | undefined;
  /** The address of the latest attempt. */
  private address: SocketAddress | undefined;
  /** The queue of `socket`, once the peer has accepted this member. */
  private queue: FrameQueue | undefined;
  private pings: Pings | undefined;
  /** The reader of the latest connection. */
  private frames = new PeerFrameReader();
  /** Aborts the attempt that is running. Has no effect after it ended. */
  private opening: AbortController | undefined;
  /** Set once the peer has accepted this member. */
  private openSinceMs: number | undefined;
  /** Whether this member allowed the peer to send on this connection. */
  private peerIsIn = false;
  /** Failed attempts since the last sign of life. Determines the delay before the next one. */
  private failures = 0;
  /** All attempts. Determines the address. */
  private tries = 0;
  private retryTimer: NodeJS.Timeout | undefined;
  /** Pings since bytes last moved (W1). Counting pings instead of time ignores periods in which this process stalled. */
  private pingsUnanswered = 0;
  private pulses = 0;
  private closed = false;
  /** Bytes sent on earlier connections. */
  private bytesSentBefore = 0;
  /** Bytes received on this link, including answers to pings. */
  bytesReceived = 0;

  constructor(
    hello: Hello,
    introduction: Uint8Array,
    addresses: () => readonly SocketAddress[],
    timing: TransportTiming,
    events: OutgoingLinkEvents,
    dialer?: SecureDialer,
  ) {
    this.hello = hello;
    this.introduction = introduction;
    this.addresses = addresses;
    this.timing = timing;
    this.events = events;
    this.dialer = dialer;
    // A peer without an address must connect to this member.
    if (addresses().length > 0) this.connect();
  }

  /** By this process's monotonic clock. Undefined while there is no connection. */
  get connectedSinceMs(): number | undefined {
    return this.openSinceMs;
  }

  /** The name by which the link is connected, with its IP address. Undefined: it is not, or has looked up no name. */
  get resolvedAddress(): SocketAddress | undefined {
    const { address } = this;
    const ip = this.queue && this.socket?.remoteAddress;
    if (ip === undefined || address === undefined || 'path' in address || isIP(address.host) !== 0)
      return undefined;
    return { ...address, ip };
  }

  get queuedBytes(): number {
    return this.queue?.queuedBytes ?? 0;
  }

  get bytesSent(): number {
    return this.bytesSentBefore + (this.queue?.bytesSent ?? 0);
  }

  get isAnswering(): boolean {
    return this.queue !== undefined && this.pingsUnanswered === 0;
  }

  /** The age of the oldest ping after which no bytes have arrived, in whole intervals. */
  get silentIntervals(): number {
    return Math.max(0, this.pingsUnanswered - 1);
  }

  get unfinishedMessage(): UnfinishedMessage | undefined {
    return this.peerIsIn ? this.frames.unfinishedMessage : undefined;
  }

  get isBacklogged(): boolean {
    return this.pings?.isBacklogged === true && this.pingsUnanswered <= STANDSTILL_PINGS;
  }

  /** Returns false if the frame was dropped. */
  send(lane: Lane, pieces: readonly Uint8Array[], group: GroupNumber): boolean {
    if (this.queue?.send(lane, pieces, group) !== true) return false;
    this.pings!.sent(lengthOfAll(pieces));
    return true;
  }

  /** Sends one of the link's own frames. */
  put(lane: FrameLane, bytes: Uint8Array): void {
    this.queue?.put(lane, bytes);
  }

  /** Called once a ping interval. Closes the connection if the peer has long been silent. */
  pulse(mayPingRarely: boolean): void {
    if (this.pings === undefined) return;
    if (this.frames.awaitedBytes > 0) this.put('pong', signOfLife(this.frames));
    const { pingIntervalMs, silenceMaxMs } = this.timing;
    const isRare = mayPingRarely && this.isAnswering && !this.pings.hasManyBytes;
    if (this.pingsUnanswered * pingIntervalMs >= silenceMaxMs) this.socket?.destroy();
    else if (!isRare || ++this.pulses % RARE_PING_INTERVALS === 0) {
      this.pingsUnanswered++;
      this.pings.ping();
    }
  }

  /** The peer is known to be running, so do not wait longer before the next attempt. */
  retryNow(): void {
    if (this.retryTimer === undefined) return;
    clearTimeout(this.retryTimer);
    this.connect();
  }

  /** Sends queued frames if that takes little time. Resolves when the connection is closed. */
  close(): Promise<void> {
    this.closed = true;
    clearTimeout(this.retryTimer);
    if (this.queue !== undefined) return this.queue.close(this.timing.closeTimeoutMs);
    this.opening?.abort();
    this.socket?.destroy();
    return Promise.resolve();
  }

  private connect(): void {
    this.retryTimer = undefined;
    const addresses = this.addresses();
    const address = addresses[this.tries++ % addresses.length]!;
    this.address = address;
    // The socket's idle timeout would let a peer hold the link by answering a byte at a time.
    const opening = new AbortController();
    const deadline = setTimeout(() => opening.abort(), this.timing.handshakeTimeoutMs);
    this.opening = opening;
    dialPeer(address, this.dialer, opening.signal).then(
      (socket) => {
        // TCP and TLS have taken two round trips, and the hello takes a third.
        deadline.refresh();
        opening.signal.addEventListener('abort', () => socket.destroy(), { once: true });
        this.opened(socket, address.isSecure === true, () => clearTimeout(deadline));
      },
      (error: NodeJS.ErrnoException) => {
        clearTimeout(deadline);
        if (address.isSecure === true && !opening.signal.aborted) this.reportTls(error);
        this.ended();
      },
    );
  }

  private opened(socket: Socket, isSecure: boolean, settled: () => void): void {
    this.socket = socket;
    // The `close` event follows and is handled. Only the reason for a TLS failure must be kept.
    socket.on('error', (error) => {
      if (isSecure && this.queue === undefined) this.reportTls(error);
    });
    socket.on('close', () => {
      settled();
      this.ended();
    });
    socket.write(encodeHello(this.hello));
    this.awaitAnswer(socket, settled);
  }

  private reportTls(error: NodeJS.ErrnoException): void {
    if (error.code === 'ECONNREFUSED') return;
    if (error.syscall === 'connect' || error.syscall === 'getaddrinfo') {
      this.events.refused({ kind: NO_ANSWER, reason: `this peer cannot be reached: ${error.message}` });
      return;
    }
    const { kind, reason } =
      error instanceof CertificateFailure
        ? { kind: 'files', reason: error.message }
        : handshakeFailure(error);
    this.events.refused({ kind, reason: `TLS with this peer failed: ${reason}` });
  }

  private awaitAnswer(socket: Socket, came: () => void): void {
    let received = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      received = Buffer.concat([received, chunk]);
      if (received.length < ANSWER_BYTES) return;
      socket.off('data', onData);
      came();
      this.answered(socket, received);
    };
    socket.on('data', onData);
  }

  private answered(socket: Socket, bytes: Buffer): void {
    const answer = decodedOr(() => decodeAnswer(bytes.subarray(0, ANSWER_BYTES)));
    if (answer === undefined || answer.kind !== 'welcome') {
      socket.destroy();
      const reason =
        answer === undefined
          ? 'what listens at the address of this peer is no member; check --initial-cluster'
          : describeRefusal(answer, this.hello.clusterId);
      this.events.refused({ kind: answer?.kind ?? 'noMember', reason });
      return;
    }
    const queue = new FrameQueue(socket);
    this.queue = queue;
    this.pings = new Pings(queue, this.events);
    this.openSinceMs = performance.now();
    this.pingsUnanswered = 0;
    queue.put('introduction', this.introduction);
    const frames = new PeerFrameReader();
    this.frames = frames;
    const progress = new LinkProgress();
    const read = (chunk: Buffer): void => {
      this.bytesReceived += chunk.length;
      let hasFrame = false;
      const isSound = takeFrames(frames, chunk, (frame) => {
        hasFrame = true;
        this.take(queue, frame);
      });
      if (progress.isShownBy(this.hello.kind, chunk.length, hasFrame)) this.pingsUnanswered = 0;
      if (!isSound) socket.destroy();
    };
    socket.on('data', read);
    if (bytes.length > ANSWER_BYTES) read(bytes.subarray(ANSWER_BYTES));
    this.events.connected();
  }

  private take(queue: FrameQueue, frame: PeerFrame): void {
    const { lane, bytes } = frame;
    if (isForReplica(frame)) {
      if (this.peerIsIn) this.events.received(frame);
    } else if (lane === 'pong') {
      // Reset the delay only now. A peer that accepts and closes at once does not count as working; two members with
      // the same name cause that.
      this.failures = 0;
      this.pings?.answered(bytes);
    } else if (lane === 'ping') queue.put('pong', bytes);
    else if (lane === 'returnHello') this.judge(queue, bytes);
    else if (lane === 'introduction') this.events.introduced();
    else if (lane === 'backlog') this.events.heardOfBacklog(bytes);
  }

  /** Checked like the hello of a new connection: the peer may have lost its data or have been removed. */
  private judge(queue: FrameQueue, bytes: Uint8Array): void {
    const hello = decodedOr(() => decodeHello(bytes));
    if (hello === undefined || ('from' in hello && hello.from !== this.hello.to)) return;
    const answer = this.events.judge(hello);
    this.peerIsIn = answer.kind === 'welcome';
    queue.put('returnAnswer', encodeAnswer(answer));
  }

  private ended(): void {
    const wasOpen = this.queue !== undefined;
    this.bytesSentBefore = this.bytesSent;
    this.queue = undefined;
    this.pings?.stop();
    this.pings = undefined;
    this.openSinceMs = undefined;
    this.socket = undefined;
    this.peerIsIn = false;
    if (wasOpen) this.events.broke();
    if (this.closed) return;
    const delayMs = reconnectDelayMs(this.failures++, Math.random(), this.timing);
    this.retryTimer = setTimeout(() => this.connect(), delayMs);
    this.retryTimer.unref();
  }
}

/**
 * The delay before the next attempt to connect.
 * @param failures failed attempts in a row
 * @param random from 0 to 1, so that members do not retry in step
 */
export function reconnectDelayMs(
  failures: number,
  random: number,
  timing: Pick<TransportTiming, 'reconnectFirstMs' | 'reconnectLastMs'>,
): number {
  return Backoff.pauseMs(timing.reconnectFirstMs, timing.reconnectLastMs, failures + 1) * (1 + random / 4);
}
