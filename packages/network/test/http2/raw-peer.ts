/**
 * A peer that sends exactly the frames of a test, and shows our connection's answers as lines of text. It has no
 * socket and no clock of its own, so a test is fully deterministic.
 */

import { Duplex } from 'node:stream';
import { Http2Connection } from '../../src/http2/connection.ts';
import type { ConnectionEnd } from '../../src/http2/connection-end.ts';
import { TurnFlusher } from '../../src/http2/connection-output.ts';
import { ERROR_CODE, FLAG, FRAME, PREFACE, writeFrameHeader } from '../../src/http2/frames.ts';
import { HpackDecoder } from '../../src/http2/hpack/decoder.ts';
import { encodeStateless, type FieldPair } from '../../src/http2/hpack/encoder.ts';
import type { HeaderList } from '../../src/http2/hpack/header-field.ts';
import {
  type Http2Limits,
  type KeepaliveLimits,
  SERVER_KEEPALIVE,
  SERVER_LIMITS,
} from '../../src/http2/limits.ts';
import type { ConnectionRole } from '../../src/http2/settings.ts';
import type { Http2Stream, StreamHandler } from '../../src/http2/stream.ts';
import { FairTurns } from '../../src/sockets/fair-turns.ts';

/** A socket that stores what is written to it, and blocks while `stuck`. */
export class FakeSocket extends Duplex {
  readonly written: Buffer[] = [];
  stuck = false;
  private held: (() => void) | undefined = undefined;
  writes = 0;

  /** Large by default: `drain` is emitted a turn later, and most tests have only one turn. */
  constructor(writableHighWaterMark: number = 2 ** 30) {
    super({ writableHighWaterMark });
  }

  override _read(): void {
    // The test passes bytes to the connection itself.
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.writes++;
    this.written.push(chunk);
    if (this.stuck) this.held = done;
    else done();
  }

  /** Accepts everything that waited. */
  release(): void {
    this.stuck = false;
    const done = this.held;
    this.held = undefined;
    done?.();
  }
}

/** The events of a stream at our end, in order. */
export interface StreamLog {
  readonly stream: Http2Stream;
  readonly headers: HeaderList;
  readonly events: string[];
  dataBytes: number;
}

export interface RawPeerOptions {
  readonly limits?: Partial<Http2Limits>;
  readonly keepalive?: Partial<KeepaliveLimits>;
  readonly role?: ConnectionRole;
  /** How many bytes the socket accepts before it is full. */
  readonly socketBufferBytes?: number;
}

const REQUEST: readonly FieldPair[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/'],
];

export class RawPeer {
  readonly socket: FakeSocket;
  readonly connection: Http2Connection;
  readonly streams: StreamLog[] = [];
  end: ConnectionEnd | undefined = undefined;
  /** The connection's clock. */
  nowMs = 1_000_000;
  /** Functions that the connection has scheduled, oldest first. */
  readonly later: { readonly run: () => void; readonly atMs: number }[] = [];
  pauses = 0;
  /** If set, answers each request with these headers as it opens, before its handler exists. */
  answerAtHead: Buffer | undefined = undefined;
  private readonly endOfTurn: (() => void)[] = [];
  private readonly decoder = new HpackDecoder({ tableBytesMax: 4096, listBytesMax: 1_000_000 });

  constructor(options: RawPeerOptions = {}) {
    this.socket = new FakeSocket(options.socketBufferBytes);
    this.connection = new Http2Connection({
      socket: this.socket,
      role: options.role ?? 'server',
      host: {
        streamOpened: (stream, headers) => this.opened(stream, headers),
        streamsFreed: () => undefined,
        slowedDown: () => {
          this.pauses++;
        },
        connectionEnded: (end) => {
          this.end = end;
        },
      },
      limits: { ...SERVER_LIMITS, ...options.limits },
      keepalive: { ...SERVER_KEEPALIVE, ...options.keepalive },
      flusher: new TurnFlusher((run) => this.endOfTurn.push(run)),
      turns: new FairTurns({ nowMs: () => this.nowMs, defer: (run) => this.endOfTurn.push(run) }),
      clock: () => this.nowMs,
      later: (run, milliseconds) => this.later.push({ run, atMs: this.nowMs + milliseconds }),
    });
  }

  private opened(stream: Http2Stream, headers: HeaderList): StreamHandler {
    const log: StreamLog = { stream, headers, events: [], dataBytes: 0 };
    if (this.answerAtHead !== undefined) stream.sendHeadersAndEnd(this.answerAtHead);
    this.streams.push(log);
    return handlerOf(log);
  }

  /** Opens the connection like a client, and ignores the answer. */
  greet(...settings: Buffer[]): this {
    this.send(PREFACE, ...(settings.length > 0 ? settings : [settingsFrame([])]));
    this.take();
    return this;
  }

  /** Sends each part in a chunk of its own. */
  send(...chunks: Buffer[]): void {
    for (const chunk of chunks) this.connection.receive(chunk);
    this.endTurn();
  }

  /** Advances the clock and runs what has become due. */
  pass(milliseconds: number): void {
    const untilMs = this.nowMs + milliseconds;
    for (;;) {
      const at = this.later.findIndex(({ atMs }) => atMs <= untilMs);
      if (at < 0) break;
      const [due] = this.later.splice(at, 1);
      this.nowMs = due!.atMs;
      due!.run();
      this.endTurn();
    }
    this.nowMs = untilMs;
  }

  /** Ends the turn: the connection's output is flushed. */
  endTurn(): void {
    while (this.endOfTurn.length > 0) this.endOfTurn.shift()!();
  }

  /** The frames written since the last call, as text. */
  take(): string[] {
    this.endTurn();
    let bytes = Buffer.concat(this.socket.written.splice(0));
    if (bytes.subarray(0, PREFACE.length).equals(PREFACE)) bytes = bytes.subarray(PREFACE.length);
    const lines: string[] = [];
    for (let at = 0; at < bytes.length; ) {
      const length = bytes.readUIntBE(at, 3);
      lines.push(this.describe(bytes.subarray(at, at + 9), bytes.subarray(at + 9, at + 9 + length)));
      at += 9 + length;
    }
    return lines;
  }

  private describe(header: Buffer, payload: Buffer): string {
    const type = header[3]!;
    const flags = header[4]!;
    const streamId = header.readUInt32BE(5);
    const ends = (flags & FLAG.endStream) !== 0 ? ' ends' : '';
    switch (type) {
      case FRAME.data:
        return `DATA ${streamId} ${payload.length}${ends}`;
      case FRAME.headers: {
        const fields = this.decoder.decode(payload, 0, payload.length).fields;
        return `HEADERS ${streamId} ${fields.map((field) => `${field.name}=${field.value}`).join(' ')}${ends}`;
      }
      case FRAME.rstStream:
        return `RST_STREAM ${streamId} ${errorName(payload.readUInt32BE(0))}`;
      case FRAME.settings:
        return flags === FLAG.ack ? 'SETTINGS ack' : 'SETTINGS';
      case FRAME.ping:
        return `PING ${payload.toString('latin1')}${flags === FLAG.ack ? ' ack' : ''}`;
      case FRAME.goaway: {
        const text = payload.toString('latin1', 8);
        const last = payload.readUInt32BE(0);
        return `GOAWAY ${last === 2 ** 31 - 1 ? 'any' : last} ${errorName(payload.readUInt32BE(4))}${text && ` ${text}`}`;
      }
      case FRAME.windowUpdate:
        return `WINDOW_UPDATE ${streamId} ${payload.readUInt32BE(0)}`;
      default:
        return `type ${type}`;
    }
  }
}

export function handlerOf(log: { readonly events: string[]; dataBytes: number }): StreamHandler {
  return {
    onHeaders: (headers) => log.events.push(`head ${headers.status}`),
    onData: (_bytes, start, end) => {
      log.events.push(`data ${end - start}`);
      log.dataBytes += end - start;
    },
    onEnd: (trailers) => log.events.push(trailers === undefined ? 'end' : `end ${trailers.fields.length}`),
    onReset: (code) => log.events.push(`reset ${errorName(code)}`),
    onWritable: () => log.events.push('writable'),
  };
}

export function errorName(code: number): string {
  const found = Object.entries(ERROR_CODE).find(([, value]) => value === code);
  return found === undefined ? String(code) : found[0];
}

// ---- frames ----

export function frame(type: number, flags: number, streamId: number, payload: Uint8Array | string): Buffer {
  const bytes = typeof payload === 'string' ? Buffer.from(payload, 'latin1') : payload;
  const whole = Buffer.alloc(9 + bytes.length);
  writeFrameHeader(whole, 0, bytes.length, type, flags, streamId);
  whole.set(bytes, 9);
  return whole;
}

export function uint32(...values: number[]): Buffer {
  const bytes = Buffer.alloc(values.length * 4);
  values.forEach((value, position) => {
    bytes.writeUInt32BE(value, position * 4);
  });
  return bytes;
}

export function settingsFrame(pairs: readonly (readonly [id: number, value: number])[]): Buffer {
  const payload = Buffer.alloc(pairs.length * 6);
  pairs.forEach(([id, value], position) => {
    payload.writeUInt16BE(id, position * 6);
    payload.writeUInt32BE(value, position * 6 + 2);
  });
  return frame(FRAME.settings, 0, 0, payload);
}

/** The headers of a request; `fields` follow the three that every request has. */
export function request(streamId: number, flags: number = 0, fields: readonly FieldPair[] = []): Buffer {
  return head(streamId, flags | FLAG.endHeaders, [...REQUEST, ...fields]);
}

export function head(streamId: number, flags: number, fields: readonly FieldPair[]): Buffer {
  return frame(FRAME.headers, flags, streamId, encodeStateless(fields));
}

export function data(streamId: number, payload: Uint8Array | string, flags: number = 0): Buffer {
  return frame(FRAME.data, flags, streamId, payload);
}

export function windowUpdate(streamId: number, increment: number): Buffer {
  return frame(FRAME.windowUpdate, 0, streamId, uint32(increment));
}

export function rstStream(streamId: number, code: number): Buffer {
  return frame(FRAME.rstStream, 0, streamId, uint32(code));
}
