/**
 * A connection made by a peer: checks the peer's hello, answers it, then receives frames. If the peer allows it, frames
 * are also sent on the link. That is how to reach a peer that accepts no connections.
 */

import type { Socket } from 'node:net';
import { assert, type GroupNumber, type Lane, lengthOfAll } from '@synod/consensus';
import type { RepairRequest, RepairVerdict } from '@synod/coordination/control/grant-repair.ts';
import { isTlsStart } from '@synod/network/tls/handshake-failure.ts';
import type { ConnectionRefusal } from '../log/refusal-log.ts';
import {
  type ClusterFacts,
  decodeClusterQuestion,
  encodeClusterFacts,
  mayBeClusterQuestion,
} from './cluster-question.ts';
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
  type Answer,
  decodeAnswer,
  decodeHello,
  describeRefusal,
  describeStranger,
  encodeAnswer,
  encodeHello,
  type ForeignHello,
  HELLO_BYTES,
  type Hello,
  isOfObserver,
  mayBeHello,
} from './handshake.ts';
import { decodeIntroduction, encodeIntroduction, type Introduction } from './introduction.ts';
import { STANDSTILL_PINGS, type TransportTiming } from './limits.ts';
import { LinkProgress } from './link-progress.ts';
import { mayBeStreamRequest, STREAM_REQUEST_BYTES } from './peer-streams.ts';
import { type PingEvents, Pings, signOfLife } from './pings.ts';

export interface IncomingLinkOwner {
  /** Decides whether to accept this peer. */
  judge(hello: Hello | ForeignHello): Answer;
  accepted(link: IncomingLink): void;
  received(from: string, frame: ReplicaFrame): void;
  /** The addresses at which the peer says it can be reached. */
  introduced(hello: Hello, urls: readonly string[], address: string): void;
  heardOfBacklog(from: string, bytes: Uint8Array): void;
  /** For the pings that this member sends on the link. */
  pingEvents(hello: Hello): PingEvents;
  /** From now on frames can be sent on this link. */
  opened(link: IncomingLink): void;
  /** The peer refuses to receive frames on this link. */
  refusedBy(link: IncomingLink, refusal: ConnectionRefusal): void;
  /** This member's life. Undefined until it starts to connect to peers. */
  life(): number | undefined;
  /** The answer for a member that asks which cluster this is. Undefined if it is not known yet. */
  clusterFacts(): ClusterFacts | undefined;
  /** Undefined if this member cannot repair others. */
  grantRepair(request: RepairRequest): Promise<RepairVerdict> | undefined;
  /** The other side is not a member, wanted another member, or sent malformed bytes. The connection is being closed. */
  refused(address: string, refusal: ConnectionRefusal): void;
  /** A member sent bytes that are not frames. */
  malformed(from: string): void;
  /** The connection is a stream, not a link. The link has ended, and the owner takes the socket. */
  streamRequested(socket: Socket, request: Buffer): void;
  ended(link: IncomingLink): void;
}

export class IncomingLink {
  private readonly socket: Socket;
  private readonly timing: TransportTiming;
  private readonly owner: IncomingLinkOwner;
  /** Without the port, which a stranger could vary. */
  private readonly address: string;
  private handshakeTimer: NodeJS.Timeout;
  /** From the accepted hello on. Each chunk from the peer starts it again. */
  private silenceTimer: NodeJS.Timeout | undefined;
  private early = Buffer.alloc(0);
  private readonly frames = new PeerFrameReader();
  private readonly progress = new LinkProgress();
  private readonly queue: FrameQueue;
  /** Whether the peer receives frames on this link. */
  private takesFrames = false;
  /** Undefined if the peer's release answers no pings on this link. */
  private pings: Pings | undefined;
  /** Pulses since bytes last moved. */
  private silentPulses = 0;
  /** Whether a ping was answered since the last pulse. */
  private hasAnswered = false;
  /** The peer's hello, once it is accepted. */
  hello: Hello | undefined;
  /** When the peer allowed this member to send. Undefined while it may not. */
  openSinceMs: number | undefined;
  bytesReceived = 0;
  private readonly onData = (chunk: Buffer): void => this.read(chunk);

  constructor(socket: Socket, timing: TransportTiming, owner: IncomingLinkOwner) {
    this.socket = socket;
    this.timing = timing;
    this.owner = owner;
    this.address = socket.remoteAddress ?? 'unknown';
    this.queue = new FrameQueue(socket);
    socket.setNoDelay(true);
    // A deadline for the whole handshake. The socket's idle timeout would let a stranger stay by sending a byte now and
    // then.
    this.handshakeTimer = setTimeout(() => this.giveUp(), timing.handshakeTimeoutMs);
    // The `close` event follows and is handled.
    socket.on('error', () => {});
    socket.on('close', () => {
      clearTimeout(this.handshakeTimer);
      clearTimeout(this.silenceTimer);
      this.pings?.stop();
      owner.ended(this);
    });
    socket.on('data', this.onData);
  }

  get queuedBytes(): number {
    return this.queue.queuedBytes;
  }

  get bytesSent(): number {
    return this.queue.bytesSent;
  }

  /** Whole ping intervals in which no bytes have arrived. */
  get silentIntervals(): number {
    return Math.max(0, this.silentPulses - 1);
  }

  get unfinishedMessage(): UnfinishedMessage | undefined {
    return this.frames.unfinishedMessage;
  }

  get isBacklogged(): boolean {
    return this.pings?.isBacklogged === true && this.silentPulses <= STANDSTILL_PINGS;
  }

  /** Only while `openSinceMs` is set. Returns false if the frame was dropped. */
  send(lane: Lane, pieces: readonly Uint8Array[], group: GroupNumber): boolean {
    if (!this.queue.send(lane, pieces, group)) return false;
    this.pings?.sent(lengthOfAll(pieces));
    return true;
  }

  /** Sends one of the link's own frames. */
  put(lane: FrameLane, bytes: Uint8Array): void {
    this.queue.put(lane, bytes);
  }

  ping(): void {
    this.pings?.ping();
  }

  /** Called once a ping interval. The peer's pings may wait behind its data, so it is told that bytes arrive (W1). */
  pulse(): void {
    if (this.hello === undefined) return;
    if (this.silentPulses++ === 0 && !this.hasAnswered) this.queue.put('pong', signOfLife(this.frames));
    this.hasAnswered = false;
  }

  /** Asks the peer to receive frames on this link, if its release can. */
  askToSend(): void {
    const life = this.owner.life();
    if (!this.takesFrames || life === undefined) return;
    const { kind, clusterId, from, to } = this.hello!;
    this.queue.put('returnHello', encodeHello({ kind, clusterId, from: to, to: from, life }));
  }

  destroy(): void {
    this.socket.destroy();
  }

  /** Sends queued frames if that takes little time. Resolves when the connection is closed. */
  close(): Promise<void> {
    if (this.openSinceMs !== undefined) return this.queue.close(this.timing.closeTimeoutMs);
    this.destroy();
    return Promise.resolve();
  }

  private read(chunk: Buffer): void {
    this.bytesReceived += chunk.length;
    this.silenceTimer?.refresh();
    if (this.hello !== undefined) {
      this.readFrames(chunk);
      return;
    }
    // This side has already refused the peer and ended the connection.
    if (this.socket.writableEnded) return;
    this.early = Buffer.concat([this.early, chunk]);
    if (mayBeClusterQuestion(this.early)) void this.answerClusterQuestion();
    else if (mayBeStreamRequest(this.early)) this.handOverStream();
    else if (!mayBeHello(this.early)) this.refuseForeign();
    else if (this.early.length >= HELLO_BYTES) this.answerHello();
  }

  private async answerClusterQuestion(): Promise<void> {
    const question = decodeClusterQuestion(this.early);
    if (question === undefined) return;
    // A connection has one question.
    this.socket.removeAllListeners('data');
    // The verdict has a deadline of its own.
    clearTimeout(this.handshakeTimer);
    const repair = question.request && (await this.owner.grantRepair(question.request));
    if (this.socket.destroyed) return;
    this.handshakeTimer = setTimeout(() => this.giveUp(), this.timing.handshakeTimeoutMs);
    const facts = this.owner.clusterFacts();
    if (facts === undefined) this.socket.destroy();
    else this.socket.end(encodeClusterFacts(repair === undefined ? facts : { ...facts, repair }));
  }

  private handOverStream(): void {
    if (this.early.length < STREAM_REQUEST_BYTES) return;
    clearTimeout(this.handshakeTimer);
    // After `removeAllListeners`, Node lets the stream flow again when its last `readable` listener goes, and drops the bytes.
    this.socket.pause().off('data', this.onData);
    this.owner.ended(this);
    this.owner.streamRequested(this.socket, this.early);
  }

  private refuseForeign(): void {
    if (isTlsStart(this.early))
      this.fail('tls', 'TLS came to an address that speaks plaintext; use https:// on both sides or on none');
    else this.fail('noMember', 'bytes that are not of a member');
  }

  private answerHello(): void {
    const hello = decodedOr(() => decodeHello(this.early.subarray(0, HELLO_BYTES)));
    if (hello === undefined) {
      this.fail('noMember', 'bytes that are not of a member');
      return;
    }
    const answer = this.owner.judge(hello);
    if (answer.kind !== 'welcome') {
      // Send the answer even if the other side does not read it. The handshake timer closes the connection.
      this.socket.end(encodeAnswer(answer));
      this.owner.refused(this.address, { kind: answer.kind, reason: describeStranger(hello, answer) });
      return;
    }
    assert(!('version' in hello), 'only a hello that can be read is welcome');
    clearTimeout(this.handshakeTimer);
    this.hello = hello;
    // A working peer sends pings more often than this. The socket's own timeout would count this member's writes too.
    this.silenceTimer = setTimeout(() => this.socket.destroy(), this.timing.silenceMaxMs * 2).unref();
    this.socket.write(encodeAnswer(answer));
    this.owner.accepted(this);
    const rest = this.early.subarray(HELLO_BYTES);
    this.early = Buffer.alloc(0);
    if (rest.length > 0) this.readFrames(rest);
  }

  private readFrames(chunk: Buffer): void {
    let hasFrame = false;
    const isSound = takeFrames(this.frames, chunk, (frame) => {
      hasFrame = true;
      this.take(frame);
    });
    if (this.progress.isShownBy(this.hello!.kind, chunk.length, hasFrame)) this.silentPulses = 0;
    if (isSound) return;
    this.fail('malformed', 'a member sent bytes that are no frames');
    this.owner.malformed(this.hello!.from);
  }

  private take(frame: PeerFrame): void {
    const { lane, bytes } = frame;
    if (isForReplica(frame)) this.owner.received(this.hello!.from, frame);
    else if (lane === 'ping') {
      this.hasAnswered = true;
      this.queue.put('pong', bytes);
    } else if (lane === 'pong') this.pings?.answered(bytes);
    else if (lane === 'backlog') this.owner.heardOfBacklog(this.hello!.from, bytes);
    else if (lane === 'introduction') this.introduced(decodeIntroduction(bytes));
    else if (lane === 'returnAnswer') this.answered(bytes);
  }

  private introduced({ urls, takesFrames, knowsAllLinks }: Introduction): void {
    if (!isOfObserver(this.hello)) this.owner.introduced(this.hello!, urls, this.address);
    this.takesFrames = takesFrames;
    if (knowsAllLinks) {
      this.queue.put('introduction', encodeIntroduction([]));
      this.pings ??= new Pings(this.queue, this.owner.pingEvents(this.hello!));
    }
    this.askToSend();
  }

  private answered(bytes: Uint8Array): void {
    const answer = decodedOr(() => decodeAnswer(bytes));
    if (answer === undefined || this.openSinceMs !== undefined) return;
    if (answer.kind === 'welcome') {
      this.openSinceMs = performance.now();
      this.owner.opened(this);
    } else {
      const reason = describeRefusal(answer, this.hello!.clusterId);
      this.owner.refusedBy(this, { kind: answer.kind, reason });
    }
  }

  /** The handshake took too long. If the peer was refused, that is logged already. */
  private giveUp(): void {
    if (this.socket.writableEnded) this.socket.destroy();
    else this.fail('silent', 'a connection that did not say whose it is');
  }

  private fail(kind: string, what: string): void {
    this.socket.destroy();
    this.owner.refused(this.address, { kind, reason: `${what}; the connection was closed` });
  }
}
