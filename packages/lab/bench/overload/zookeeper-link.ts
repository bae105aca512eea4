/** A session of ZooKeeper's protocol on one connection. It reads only the header of an answer. */
import type { Socket } from 'node:net';
import { FIRST_REQUEST } from '../../../server/src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { type Format, framed, JuteReader } from '../../../server/src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../../server/src/capabilities/zookeeper/records/opcodes.ts';
import {
  CONNECT_REQUEST,
  REPLIES,
  REPLY_HEADER,
  REQUEST_HEADER,
  REQUESTS,
} from '../../../server/src/capabilities/zookeeper/records/records.ts';
import { digestAnswer } from '../../../server/src/capabilities/zookeeper/rights/digest-md5.ts';

interface SessionWish {
  readonly sessionMs: number;
  /** For SASL. */
  readonly login: { readonly user: string; readonly password: string } | undefined;
  /** After the login, the client reads nothing. */
  readonly stalls: boolean;
}

type Written<Request> = Pick<Format<Request>, 'write'>;

const PING_XID = -2;
const LENGTH_BYTES = 4;
/** Enough for the challenge of a login. */
const KEPT_BYTES = 512;

export class ZooKeeperLink {
  readonly socket: Socket;
  /** Answers come in the order of the requests. Undefined: the connection has ended. */
  private readonly waiting = new Map<number, (frame: Buffer | undefined) => void>();
  private asked = 0;
  private answered = 0;
  private readonly session: Promise<void>;

  constructor(socket: Socket, wish: SessionWish) {
    this.socket = socket;
    // Events and the answers to pings have negative xids.
    const read = skimming((frame) => frame.readInt32BE() >= 0 && this.answer(frame));
    socket.on('data', read).on('error', () => {});
    socket.on('close', () => {
      while (this.waiting.size > 0) this.answer(undefined);
    });
    this.session = this.begin(wish);
    this.session.catch(() => socket.destroy());
  }

  async ask<Request>(type: number, format: Written<Request>, request: Request): Promise<void> {
    await this.session;
    await this.request(type, format, request);
  }

  private async begin({ sessionMs, login, stalls }: SessionWish): Promise<void> {
    await this.exchange(
      framed((writer) => CONNECT_REQUEST.write(writer, { ...FIRST_REQUEST, timeOut: sessionMs })),
    );
    const ping = framed((writer) => REQUEST_HEADER.write(writer, { xid: PING_XID, type: OPCODE.ping }));
    const pings = setInterval(() => this.socket.write(ping), sessionMs / 3).unref();
    this.socket.on('close', () => clearInterval(pings));
    if (login !== undefined) {
      const step = (token: Uint8Array) => this.request(OPCODE.sasl, REQUESTS.sasl, { token });
      await step(digestAnswer(REPLIES.sasl.read(await step(Buffer.of())).token!, login).answer);
    }
    if (stalls) this.socket.pause();
  }

  private async request<Request>(
    type: number,
    format: Written<Request>,
    request: Request,
  ): Promise<JuteReader> {
    const frame = framed((writer) => {
      REQUEST_HEADER.write(writer, { xid: 1, type });
      format.write(writer, request);
    });
    const reader = new JuteReader(await this.exchange(frame));
    const { err } = REPLY_HEADER.read(reader);
    if (err !== 0) throw new Error(`ZooKeeper's error ${err}`);
    return reader;
  }

  private answer(frame: Buffer | undefined): void {
    this.waiting.get(this.answered)?.(frame);
    this.waiting.delete(this.answered++);
  }

  private exchange(frame: Buffer): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const take = (answer: Buffer | undefined): void =>
        answer === undefined ? reject(new Error('the connection was lost')) : resolve(answer);
      if (this.socket.destroyed) return take(undefined);
      this.waiting.set(this.asked++, take);
      // The requests of a turn share one system call.
      this.socket.cork();
      process.nextTick(() => this.socket.uncork());
      this.socket.write(frame);
    });
  }
}

/** Gives the beginning of each frame. Assembling long frames would cost the flooder more than they cost the member. */
function skimming(take: (beginning: Buffer) => void): (bytes: Buffer) => void {
  let held: Buffer = Buffer.alloc(0);
  let skippedBytes = 0;
  return (received) => {
    const bytes = held.length === 0 ? received : Buffer.concat([held, received]);
    let at = skippedBytes;
    while (at + LENGTH_BYTES <= bytes.length) {
      const [start, length] = [at + LENGTH_BYTES, bytes.readInt32BE(at)];
      const end = start + Math.min(length, KEPT_BYTES);
      if (end > bytes.length) break;
      take(bytes.subarray(start, end));
      at = start + length;
    }
    [held, skippedBytes] = [bytes.subarray(at), Math.max(at - bytes.length, 0)];
  };
}
