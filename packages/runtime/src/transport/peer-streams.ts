/**
 * Connections between members that carry a protocol's own bytes. Unlike links, they have back-pressure and drop nothing.
 * A stream begins with a request, which the other side answers as it answers a hello.
 *
 *     "SYNODSTREAM1\n" · name, filled with spaces to 16 bytes · hello
 *
 * With TLS, the name is also offered by ALPN. No port agrees on it, but a member can hand the connection to a worker before the handshake.
 */

import type { Socket } from 'node:net';
import { assert, type MemberId, type RoundTrip } from '@synod/consensus';
import { StreamNotServed } from '@synod/coordination/control/questions.ts';
import { firstSuccess } from '@synod/network/sockets/first-success.ts';
import type { SocketAddress } from '@synod/network/sockets/socket-address.ts';
import type { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import { dialPeer } from './dial-peer.ts';
import { decodedOr } from './frames.ts';
import {
  ANSWER_BYTES,
  type Answer,
  decodeAnswer,
  decodeHello,
  describeRefusal,
  encodeAnswer,
  encodeHello,
  type ForeignHello,
  HELLO_BYTES,
  type Hello,
} from './handshake.ts';

const MAGIC = 'SYNODSTREAM1\n';
const NAME_BYTES = 16;
export const STREAM_REQUEST_BYTES = MAGIC.length + NAME_BYTES + HELLO_BYTES;
/** The delay before the next address of a peer is tried as well. */
const ADDRESS_STAGGER_MS = 250;

export const alpnOf = (name: string): string => `synod-stream(${name})`;

export function mayBeStreamRequest(bytes: Buffer): boolean {
  return MAGIC.startsWith(bytes.toString('latin1', 0, MAGIC.length));
}

export interface PeerStreamsParts {
  readonly self: MemberId;
  /** Undefined: the peer is not known. */
  readonly routeTo: (peer: MemberId) => StreamRoute | undefined;
  readonly judge: (hello: Hello | ForeignHello) => Answer;
  readonly roundTrip: (peer: MemberId) => RoundTrip | undefined;
  readonly isSilent: (peer: MemberId) => boolean;
  readonly dialer: SecureDialer | undefined;
  readonly handshakeTimeoutMs: number;
}

/** TCP, TLS, the hello, and the question. */
const ROUND_TRIPS_A_QUESTION = 4;

export function travelMsOf(roundTrip: RoundTrip | undefined): number {
  const { smoothedMs = 0, variationMs = 0 } = roundTrip ?? {};
  return Math.round(ROUND_TRIPS_A_QUESTION * (smoothedMs + variationMs));
}

export interface StreamRoute {
  readonly hello: Hello;
  readonly addresses: readonly SocketAddress[];
}

export type AcceptStream = (stream: Socket, from: MemberId) => void;

export interface StreamVerdict {
  readonly name: string;
  readonly answer: Uint8Array;
  /** Undefined: the answer refuses. */
  readonly from: MemberId | undefined;
}

/** The part that every thread can have. */
export class OutgoingStreams {
  private readonly dialer: SecureDialer | undefined;
  private readonly handshakeTimeoutMs: number;
  /** Open streams of both directions, with their peers. */
  private readonly peers = new Map<Socket, string>();
  private readonly closing = new AbortController();

  constructor(dialer: SecureDialer | undefined, handshakeTimeoutMs: number) {
    this.dialer = dialer;
    this.handshakeTimeoutMs = handshakeTimeoutMs;
  }

  protected async openBy(route: StreamRoute | undefined, peer: MemberId, name: string): Promise<Socket> {
    const { dialer, handshakeTimeoutMs } = this;
    if (route === undefined || route.addresses.length === 0)
      throw new Error(`member ${peer} has no known address`);
    const signal = AbortSignal.any([this.closing.signal, AbortSignal.timeout(handshakeTimeoutMs)]);
    const first = await firstSuccess(
      route.addresses.map((address) => (calledOff) => dialPeer(address, dialer, calledOff, alpnOf(name))),
      { staggerMs: ADDRESS_STAGGER_MS, signal, discard: (late) => late.destroy() },
    );
    if (first.kind !== 'success')
      throw new Error(`member ${peer} cannot be reached`, { cause: first.errors[0] });
    const socket = first.result;
    this.keep(socket, peer);
    socket.write(
      Buffer.concat([Buffer.from(MAGIC + name.padEnd(NAME_BYTES), 'latin1'), encodeHello(route.hello)]),
    );
    const answer = await answerOn(socket, handshakeTimeoutMs);
    if (answer?.kind === 'welcome') return socket;
    if (answer === undefined && socket.destroyed)
      throw new StreamNotServed(`member ${peer} does not serve ${name}`);
    socket.destroy();
    throw new Error(
      answer === undefined
        ? `member ${peer} does not answer`
        : describeRefusal(answer, route.hello.clusterId),
    );
  }

  /** Streams have no pings, so they end when the link to their peer breaks. */
  destroyAllOf(peer: MemberId): void {
    for (const [socket, other] of this.peers) if (other === peer) socket.destroy();
  }

  close(): void {
    this.closing.abort();
    for (const socket of this.peers.keys()) socket.destroy();
  }

  /** Answers the request of a connection. Without a verdict or a taker, it is closed without a word. */
  protected admit(
    socket: Socket,
    verdict: StreamVerdict | undefined,
    served: ReadonlyMap<string, AcceptStream>,
  ): void {
    const accept = verdict && served.get(verdict.name);
    if (verdict === undefined || accept === undefined) return void socket.destroy();
    socket.write(verdict.answer);
    if (verdict.from === undefined) return void socket.destroySoon();
    this.keep(socket, verdict.from);
    accept(socket, verdict.from);
  }

  protected keep(socket: Socket, peer: string): void {
    this.peers.set(socket, peer);
    // The `close` event follows.
    socket.on('error', () => {});
    socket.on('close', () => this.peers.delete(socket));
  }
}

export class PeerStreams extends OutgoingStreams {
  readonly lossListeners = new Set<(peer: MemberId) => void>();
  /** See `SecureServerOptions.diversion`. */
  diversion: ((socket: Socket, hello: Buffer) => boolean) | undefined;
  private readonly parts: PeerStreamsParts;
  private readonly served = new Map<string, AcceptStream>();

  constructor(parts: PeerStreamsParts) {
    super(parts.dialer, parts.handshakeTimeoutMs);
    this.parts = parts;
  }

  serve(name: string, accept: AcceptStream): void {
    assert(
      name.length <= NAME_BYTES && !this.served.has(name),
      `the stream name ${name} is short and unique`,
    );
    this.served.set(name, accept);
  }

  /** From now on, streams of this name are refused, so that their members ask another one. */
  withdraw(name: string): void {
    this.served.delete(name);
  }

  /** Takes the streams of a name that is served. Returns what has taken them so far. */
  divert(name: string, accept: AcceptStream): AcceptStream {
    const former = this.served.get(name);
    assert(former !== undefined, `the stream ${name} is served`);
    this.served.set(name, accept);
    return former;
  }

  travelMs(peer: MemberId): number {
    return travelMsOf(this.parts.roundTrip(peer));
  }

  isSilent(peer: MemberId): boolean {
    return this.parts.isSilent(peer);
  }

  routeTo(peer: MemberId): StreamRoute | undefined {
    return this.parts.routeTo(peer);
  }

  open(peer: MemberId, name: string): Promise<Socket> {
    return peer === this.parts.self ? this.openOwn(name) : this.openBy(this.routeTo(peer), peer, name);
  }

  /** For what another process of this member serves. */
  private async openOwn(name: string): Promise<Socket> {
    const { self } = this.parts;
    const accept = this.served.get(name);
    if (accept === undefined) throw new StreamNotServed(`this member does not serve ${name}`);
    const { socketPair } = await import('@synod/network/sockets/socket-pair.ts');
    const [near, far] = await socketPair();
    for (const socket of [near, far]) this.keep(socket, self);
    accept(far, self);
    return near;
  }

  override destroyAllOf(peer: MemberId): void {
    super.destroyAllOf(peer);
    for (const listener of this.lossListeners) listener(peer);
  }

  /** Takes over a connection that has sent a request. The peer sends nothing more before it has the answer. */
  requested(socket: Socket, request: Buffer): void {
    this.admit(socket, this.judge(request), this.served);
  }

  /** Undefined: it is no request. */
  judge(request: Buffer): StreamVerdict | undefined {
    const helloAt = MAGIC.length + NAME_BYTES;
    const hello = decodedOr(() => decodeHello(request.subarray(helloAt)));
    if (hello === undefined || request.length !== STREAM_REQUEST_BYTES || !mayBeStreamRequest(request))
      return undefined;
    const answer = this.parts.judge(hello);
    return {
      name: request.toString('latin1', MAGIC.length, helloAt).trimEnd(),
      answer: encodeAnswer(answer),
      from: answer.kind !== 'welcome' || 'version' in hello ? undefined : (hello.from as MemberId),
    };
  }
}

/** Reads the answer and leaves what follows it in the socket. Undefined: no valid answer came in time. */
function answerOn(socket: Socket, timeoutMs: number): Promise<Answer | undefined> {
  return new Promise((resolve) => {
    const end = (answer?: Answer): void => {
      clearTimeout(timer);
      socket.off('readable', read).off('close', giveUp).pause();
      resolve(answer);
    };
    const giveUp = (): void => end();
    const read = (): void => {
      const bytes = socket.read(ANSWER_BYTES) as Buffer | null;
      if (bytes !== null) end(decodedOr(() => decodeAnswer(bytes)));
    };
    const timer = setTimeout(giveUp, timeoutMs);
    socket.on('readable', read).on('close', giveUp);
  });
}
