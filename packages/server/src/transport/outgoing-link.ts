/**
 * A connection that this member makes to a peer: connects, says hello, sends frames, and reconnects when it breaks.
 * Frames sent while there is no connection are lost, as the engine expects of a network. A peer that cannot connect to
 * this member also sends on this link.
 */
import type { Socket } from 'node:net';
import type { GroupNumber, Lane } from '@synod/consensus';
import type { SocketAddress } from '@synod/network/sockets/socket-address.ts';
import { handshakeFailure } from '@synod/network/tls/handshake-failure.ts';
import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import type { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import type { ConnectionRefusal } from '../log/refusal-log.ts';
import { dialPeer } from './dial-peer.ts';
import { FrameQueue } from './frame-queue.ts';
import {
  decodedOr,
  isForReplica,
  type PeerFrame,
  PeerFrameReader,
  type ReplicaFrame,
  takeFrames,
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
import type { TransportTiming } from './limits.ts';
import { reconnectDelayMs } from './reconnect-delay.ts';

export interface OutgoingLinkEvents {
  connected(): void;
  /** An established connection broke. */
  broke(): void;
  refused(refusal: ConnectionRefusal): void;
  roundTrip(milliseconds: number): void;
  /** The peer asks to send on this link. Decides whether it may. */
  judge(hello: Hello | ForeignHello): Answer;
  /** The peer, which was allowed to send, sent this frame. */
  received(frame: ReplicaFrame): void;
}

const PING_BYTES = 8;

export class OutgoingLink {
  private readonly hello: Hello;
  private readonly introduction: Uint8Array;
  private readonly addresses: readonly SocketAddress[];
  private readonly timing: TransportTiming;
  private readonly events: OutgoingLinkEvents;
  private readonly dialer: SecureDialer | undefined;
  private socket: Socket | undefined;
  /** The queue of `socket`, once the peer has accepted this member. */
  private queue: FrameQueue | undefined;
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
  /** Pings since the last answer. Counting pings instead of time ignores periods in which this process stalled. */
  private pingsUnanswered = 0;
  private readonly pingTimer: NodeJS.Timeout;
  private closed = false;
  /** Bytes sent on earlier connections. */
  private bytesSentBefore = 0;
  framesDropped = 0;
  /** Bytes received on this link, including answers to pings. */
  bytesReceived = 0;

  constructor(
    hello: Hello,
    introduction: Uint8Array,
    addresses: readonly SocketAddress[],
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
    this.pingTimer = setInterval(() => this.ping(), timing.pingIntervalMs);
    this.pingTimer.unref();
    // A peer without an address must connect to this member.
    if (addresses.length > 0) this.connect();
  }

  /** By this process's monotonic clock. Undefined while there is no connection. */
  get connectedSinceMs(): number | undefined {
    return this.openSinceMs;
  }

  get queuedBytes(): number {
    return this.queue?.queuedBytes ?? 0;
  }

  get bytesSent(): number {
    return this.bytesSentBefore + (this.queue?.bytesSent ?? 0);
  }

  send(lane: Lane, bytes: Uint8Array, group: GroupNumber): void {
    if (this.queue?.send(lane, bytes, group) !== true) this.framesDropped++;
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
    clearInterval(this.pingTimer);
    clearTimeout(this.retryTimer);
    if (this.queue !== undefined) return this.queue.close(this.timing.closeTimeoutMs);
    this.opening?.abort();
    this.socket?.destroy();
    return Promise.resolve();
  }

  private connect(): void {
    this.retryTimer = undefined;
    const address = this.addresses[this.tries++ % this.addresses.length]!;
    // A deadline for the whole handshake. The socket's idle timeout would let a peer hold the link by answering a byte
    // at a time.
    const opening = new AbortController();
    const deadline = setTimeout(() => opening.abort(), this.timing.handshakeTimeoutMs);
    this.opening = opening;
    dialPeer(address, this.dialer, opening.signal).then(
      (socket) => {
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
    this.openSinceMs = performance.now();
    this.pingsUnanswered = 0;
    queue.put('introduction', this.introduction);
    const frames = new PeerFrameReader();
    const read = (chunk: Buffer): void => {
      this.bytesReceived += chunk.length;
      if (!takeFrames(frames, chunk, (frame) => this.take(queue, frame))) socket.destroy();
    };
    socket.on('data', read);
    if (bytes.length > ANSWER_BYTES) read(bytes.subarray(ANSWER_BYTES));
    this.events.connected();
  }

  private take(queue: FrameQueue, frame: PeerFrame): void {
    if (frame.lane === 'pong') this.signOfLife(frame.bytes);
    else if (frame.lane === 'returnHello') this.judge(queue, frame.bytes);
    else if (this.peerIsIn && isForReplica(frame)) this.events.received(frame);
  }

  private signOfLife(bytes: Uint8Array): void {
    if (bytes.length !== PING_BYTES) return;
    this.pingsUnanswered = 0;
    // Reset the delay only now. A peer that accepts and closes at once does not count as working; two members with the same
    // name cause that.
    this.failures = 0;
    this.events.roundTrip(performance.now() - new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0));
  }

  /** Checked like the hello of a new connection: the peer may have lost its data or have been removed. */
  private judge(queue: FrameQueue, bytes: Uint8Array): void {
    const hello = decodedOr(() => decodeHello(bytes));
    if (hello === undefined || ('from' in hello && hello.from !== this.hello.to)) return;
    const answer = this.events.judge(hello);
    this.peerIsIn = answer.kind === 'welcome';
    queue.put('returnAnswer', encodeAnswer(answer));
  }

  private ping(): void {
    if (this.queue === undefined) return;
    const { pingIntervalMs, silenceMaxMs } = this.timing;
    if (this.pingsUnanswered * pingIntervalMs >= silenceMaxMs) {
      this.socket?.destroy();
      return;
    }
    this.pingsUnanswered++;
    const bytes = Buffer.allocUnsafe(PING_BYTES);
    bytes.writeDoubleBE(performance.now());
    this.queue.put('ping', bytes);
  }

  private ended(): void {
    const wasOpen = this.queue !== undefined;
    this.bytesSentBefore = this.bytesSent;
    this.queue = undefined;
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
