/** Reads whole messages from a stream, and no byte more, so that the stream can be passed on afterwards. */
import type { Duplex } from 'node:stream';
import { MESSAGE_BYTES_MAX, STARTUP_BYTES_MAX } from '@synod/coordination/postgres/limits.ts';
import {
  ANSWER,
  COPY,
  HEADER_BYTES,
  message,
  REQUEST,
  readFailure,
  SQL_STATE,
  SqlFailure,
  type WireMessage,
} from './messages.ts';

const EVENTS = ['readable', 'drain', 'end', 'close'];

export class MessageStream {
  readonly stream: Duplex;
  private waiting: (() => void)[] = [];
  private failure: Error | undefined;

  constructor(stream: Duplex) {
    this.stream = stream;
    for (const event of EVENTS) stream.on(event, this.wake);
    stream.on('error', (error) => {
      this.failure = error;
    });
  }

  /** Rejects at the end of the stream, and with an SqlFailure if the message is an error. */
  async next(): Promise<WireMessage> {
    const next = await this.nextOfAnyType();
    if (next.type === ANSWER.error) throw readFailure(next.body);
    return next;
  }

  async nextOfAnyType(bytesMax = MESSAGE_BYTES_MAX): Promise<WireMessage> {
    const header = await this.take(HEADER_BYTES);
    const length = header.readUInt32BE(1);
    if (length < 4 || length > bytesMax)
      throw new SqlFailure(SQL_STATE.protocolViolation, `a message has the invalid length ${length}`);
    return { type: header.toString('latin1', 0, 1), body: await this.take(length - 4) };
  }

  /** The body of a connection's first message. */
  async opening(): Promise<Buffer> {
    const length = (await this.take(4)).readUInt32BE();
    // A client that leaves before its first message gets no answer from PostgreSQL either.
    if (length === message(REQUEST.terminate).readUInt32BE()) this.stream.end();
    if (length < 8 || length > STARTUP_BYTES_MAX)
      throw new SqlFailure(SQL_STATE.protocolViolation, "this address speaks only PostgreSQL's protocol");
    return this.take(length - 4);
  }

  /** Members and commands exchange JSON in messages of copied data. */
  async nextJson<Value>(): Promise<Value> {
    return JSON.parse((await this.next()).body.toString()) as Value;
  }

  sendJson(value: unknown): void {
    this.stream.write(message(COPY.data, Buffer.from(JSON.stringify(value))));
  }

  /** Resolves when the stream has room for more. */
  async send(bytes: Uint8Array): Promise<void> {
    this.stream.write(bytes);
    while (this.stream.writableNeedDrain || this.stream.destroyed) await this.nextEvent();
  }

  async take(count: number): Promise<Buffer> {
    if (count === 0) return Buffer.alloc(0);
    for (;;) {
      const bytes = this.stream.read(count) as Buffer | null;
      if (bytes?.length === count) return bytes;
      await this.nextEvent();
    }
  }

  /** Gives the stream to another reader. */
  release(): Duplex {
    for (const event of EVENTS) this.stream.off(event, this.wake);
    return this.stream;
  }

  private nextEvent(): Promise<void> {
    if (this.stream.destroyed || this.stream.readableEnded)
      throw this.failure ?? new Error('the connection has ended');
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  private readonly wake = (): void => {
    const { waiting } = this;
    this.waiting = [];
    for (const resolve of waiting) resolve();
  };
}
