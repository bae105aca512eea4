/**
 * A proxy in front of every member's peer port. It reads from the hello who talks to whom, splits each direction into frames, and
 * lets a fault decide what happens to each frame. Handshakes, and connections that are not links, pass unchanged.
 * With TLS it has the members' certificate, and reads in the middle.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { Transform } from 'node:stream';
import { connect as connectSecurely, createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import {
  frameHead,
  isForReplica,
  type PeerFrame,
  PeerFrameReader,
} from '../../../runtime/src/transport/frames.ts';
import {
  ANSWER_BYTES,
  decodeHello,
  HELLO_BYTES,
  type Hello,
  mayBeHello,
} from '../../../runtime/src/transport/handshake.ts';
import type { Access } from '../../harness/everything-on.ts';
import type { Address, Machine } from './machines.ts';
import { pacedBy, type Wire } from './wire.ts';

/** Gets each encoded frame in place of the receiver. */
export type Tamper = (frame: Buffer, flow: Flow) => void;

/** Applies to each direction of each connection. */
export interface Slowness {
  readonly delayMs: number;
  readonly bytesPerMs: number;
}

const REMEMBERED_FRAMES_MAX = 2_000;
/** The TCP socket under each TLS socket. Only that one can send a reset. */
const carriers = new WeakMap<Socket, Socket>();

export class FrameProxy {
  tamper: Tamper | undefined;
  slowness: Slowness | undefined;
  /** Undefined: this direction between two members is perfect. */
  wireOf: ((flow: Flow) => Wire | undefined) | undefined;
  readonly flows = new Set<Flow>();
  private readonly secureContext: SecureContext | undefined;

  constructor({ tls, directory }: Access) {
    const read = (name: string): Buffer => readFileSync(join(directory, `peer-${name}.pem`));
    this.secureContext =
      tls && createSecureContext({ ca: read('ca'), cert: read('member'), key: read('member-key') });
  }

  async serve({ proxy, peer }: Pick<Machine, 'proxy' | 'peer'>): Promise<void> {
    const server = createServer({ noDelay: true }, (socket) => {
      const near = this.secured(socket);
      let start = Buffer.alloc(0);
      near.on('data', (chunk: Buffer) => {
        start = Buffer.concat([start, chunk]);
        if (mayBeHello(start) && start.length < HELLO_BYTES) return;
        near.removeAllListeners('data');
        this.forward(near, start, peer);
      });
    });
    await once(server.listen(proxy).unref(), 'listening');
  }

  private forward(near: Socket, start: Buffer, target: Address): void {
    const far = this.secured(connect({ ...target, noDelay: true }), target);
    if (!mayBeHello(start)) {
      far.write(start);
      this.carry(near, far);
      this.carry(far, near);
      return;
    }
    const { from, to } = decodeHello(start.subarray(0, HELLO_BYTES)) as Hello;
    new Flow(this, { from, to, source: near, sink: far }, HELLO_BYTES).read(start);
    new Flow(this, { from: to, to: from, source: far, sink: near }, ANSWER_BYTES);
  }

  /** Without a target, the proxy is the server. */
  private secured(socket: Socket, target?: Address): Socket {
    const { secureContext } = this;
    socket.on('error', () => {});
    if (secureContext === undefined) return socket;
    const secure = target
      ? connectSecurely({ socket, secureContext, host: target.host })
      : new TLSSocket(socket, { secureContext, isServer: true, requestCert: true });
    carriers.set(secure, socket);
    return secure.on('error', () => secure.destroy());
  }

  /** For streams, which carry snapshots, blobs and SQL sessions. */
  private carry(source: Socket, sink: Socket): void {
    const paced = new Transform({
      transform: (chunk: Buffer, _, done) => {
        if (this.slowness === undefined) done(null, chunk);
        else setTimeout(done, chunk.length / this.slowness.bytesPerMs, null, chunk);
      },
    });
    source
      .on('close', () => paced.end())
      .pipe(paced)
      .pipe(sink);
    paced.on('end', () => sink.destroySoon());
  }
}

interface Ends {
  /** Ids of members. */
  readonly from: string;
  readonly to: string;
  readonly source: Socket;
  readonly sink: Socket;
}

/** One direction of one connection. */
export class Flow {
  readonly ends: Ends;
  /** A sample of earlier frames, which gets thinner with age. */
  remembered: Buffer[] = [];
  private readonly proxy: FrameProxy;
  private readonly reader = new PeerFrameReader();
  private readonly waiting: { readonly dueMs: number; readonly act: () => void }[] = [];
  private readonly paced = pacedBy(() => this.proxy.wireOf?.(this));
  private handshakeBytesLeft: number;
  private passesClose = true;
  /** When a slow link has sent all that it has taken. */
  private idleAtMs = 0;

  constructor(proxy: FrameProxy, ends: Ends, handshakeBytes: number) {
    this.proxy = proxy;
    this.ends = ends;
    this.handshakeBytesLeft = handshakeBytes;
    proxy.flows.add(this);
    ends.source.on('data', (chunk: Buffer) => this.read(chunk));
    ends.source.on('close', () => {
      proxy.flows.delete(this);
      if (this.passesClose) this.enqueue(0, () => this.paced.end());
    });
    this.paced
      .on('data', (bytes: Buffer) => ends.sink.writable && ends.sink.write(bytes))
      .on('drain', () => ends.source.resume())
      .on('end', () => ends.sink.destroySoon());
  }

  /** Keeps the order: later bytes wait for these. */
  send(bytes: Buffer, delayMs = 0): void {
    const { paced, proxy, ends } = this;
    this.enqueue(delayMs + this.travelMs(bytes) + (proxy.wireOf?.(this)?.delayMs ?? 0), () => {
      if (paced.writable) paced.write(bytes);
      // A thin wire holds the sender up.
      if (paced.writableNeedDrain) ends.source.pause();
    });
  }

  /** Both members get a TCP reset. */
  reset(): void {
    for (const socket of [this.ends.source, this.ends.sink])
      if (socket.writable) (carriers.get(socket) ?? socket).resetAndDestroy();
  }

  /** Closes the sender's end without telling the receiver. */
  leaveHalfOpen(): void {
    this.passesClose = false;
    this.ends.source.destroy();
  }

  read(chunk: Buffer): void {
    const handshake = chunk.subarray(0, this.handshakeBytesLeft);
    this.handshakeBytesLeft -= handshake.length;
    this.ends.sink.cork();
    if (handshake.length > 0) this.send(handshake);
    this.reader.read(chunk.subarray(handshake.length), (frame) => this.take(frame));
    this.ends.sink.uncork();
  }

  private take(frame: PeerFrame): void {
    const { lane, bytes, group } = frame;
    const encoded = Buffer.concat([frameHead(lane, [bytes], group), bytes]);
    if (isForReplica(frame) && this.remembered.push(encoded) > REMEMBERED_FRAMES_MAX)
      this.remembered = this.remembered.filter((_, at) => at % 2 === 0);
    const isHandshake = !isForReplica(frame) && lane !== 'ping' && lane !== 'pong';
    if (isHandshake || this.proxy.tamper === undefined) this.send(encoded);
    else this.proxy.tamper(encoded, this);
  }

  private travelMs({ length }: Buffer): number {
    const { slowness } = this.proxy;
    if (slowness === undefined) return 0;
    const nowMs = performance.now();
    this.idleAtMs = Math.max(this.idleAtMs, nowMs) + length / slowness.bytesPerMs;
    return this.idleAtMs - nowMs + slowness.delayMs;
  }

  private enqueue(delayMs: number, act: () => void): void {
    if (this.waiting.push({ dueMs: performance.now() + delayMs, act }) === 1) this.drain();
  }

  private drain(): void {
    const { waiting } = this;
    const nowMs = performance.now();
    while (waiting.length > 0 && waiting[0]!.dueMs <= nowMs) waiting.shift()!.act();
    if (waiting.length > 0) setTimeout(() => this.drain(), waiting[0]!.dueMs - nowMs);
  }
}
