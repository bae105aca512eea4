/** A small client for ZooKeeper's protocol: one connection with a session, and as many requests at once as the caller wants. */
import type { Socket } from 'node:net';
import type { ZnodeImport } from '@synod/coordination/tree/tree-commands.ts';
import { type Acl, NO_SESSION, type ZnodeStat } from '@synod/coordination/tree/znode.ts';
import { ToolDialer } from '../../../services/imports/copying/tool-dialer.ts';
import { FrameSplitter } from '../connection/frame-splitter.ts';
import { ERROR } from '../records/error-codes.ts';
import { type Format, framed, JuteReader, type JuteWriter, type ValueOf } from '../records/jute.ts';
import { OPCODE } from '../records/opcodes.ts';
import {
  CONNECT_REQUEST,
  CONNECT_RESPONSE,
  REPLIES,
  REPLY_HEADER,
  REQUEST_HEADER,
  REQUESTS,
  WATCHER_EVENT,
} from '../records/records.ts';
import { digestAnswer } from '../rights/digest-md5.ts';

export interface ServerPlace {
  readonly host: string;
  readonly port: number;
}

/** The server refused a request. The connection goes on. */
export class RequestRefused extends Error {
  readonly code: number;

  constructor(code: number, what: string) {
    super(`${what} failed with error ${code}`);
    this.code = code;
  }
}

/** Throws every other error again. */
export function codeOfRefusal(error: unknown): number {
  if (error instanceof RequestRefused) return error.code;
  throw error;
}

export type WatchedEvent = ValueOf<typeof WATCHER_EVENT>;

interface Waiting {
  readonly what: string;
  readonly take: (reader: JuteReader) => void;
  readonly fail: (error: Error) => void;
}

const SESSION_TIMEOUT_MS = 30_000;
const CONNECT_TIMEOUT_MS = 10_000;
/** Servers may answer with more than clients may send. */
const FRAME_BYTES_MAX = 64 * 1024 ** 2;
const NEEDS_LOGIN = 'needs a valid login: give its user and password with --source-sasl or --target-sasl';
const PING_XID = -2;
const AUTH_XID = -4;
const EVENT_XID = -1;

export class ZooKeeperClient {
  private readonly socket: Socket;
  private readonly serverName: string;
  private readonly waiting = new Map<number, Waiting>();
  private readonly pings: NodeJS.Timeout;
  private lastXid = 0;
  /** Since the server last sent something. */
  private pingCount = 0;
  private failure: Error | undefined;
  /** Of the latest answer. */
  zxid = 0;
  onEvent: (event: WatchedEvent) => void = () => {};

  private constructor(socket: Socket, serverName: string) {
    this.serverName = serverName;
    this.socket = socket;
    this.pings = setInterval(() => this.ping(), SESSION_TIMEOUT_MS / 3).unref();
  }

  get isOpen(): boolean {
    return this.failure === undefined;
  }

  /** Rejects if no session comes about. */
  static open(place: ServerPlace): Promise<ZooKeeperClient> {
    return ZooKeeperClient.openWith(new ToolDialer({ ...place, isSecure: false }));
  }

  static async openWith(dialer: ToolDialer): Promise<ZooKeeperClient> {
    const socket = (await dialer.connect('none')) as Socket;
    return await new Promise((resolve, reject) => {
      const client = new ZooKeeperClient(socket, dialer.name);
      let advice = dialer.hangUpAdvice;
      const fail = (why: string): void => {
        client.end(new Error(`${dialer.name}: ${why}`));
        reject(client.failure);
      };
      let take = (frame: Buffer): void => {
        const { timeOut } = CONNECT_RESPONSE.read(new JuteReader(frame));
        if (timeOut <= 0) {
          fail('the server refused a session');
          return;
        }
        advice = 'it may have stopped, or a request is above its jute.maxbuffer';
        socket.setTimeout(0);
        take = (later) => client.receive(later);
        resolve(client);
      };
      const splitter = new FrameSplitter(FRAME_BYTES_MAX, {
        onFrame: (frame) => take(frame),
        onBadLength: () => fail('the answer is not of ZooKeeper’s protocol'),
      });
      socket.setNoDelay(true).setTimeout(CONNECT_TIMEOUT_MS, () => fail('no answer in time'));
      socket.on('data', (bytes: Buffer) => splitter.push(bytes));
      for (const event of ['error', 'close'])
        socket.on(event, () => fail(`the server closed the connection; ${advice}`));
      client.send((writer) => CONNECT_REQUEST.write(writer, FIRST_REQUEST));
    });
  }

  /** Rejects with `RequestRefused` if the server answers with an error. */
  request<Request, Reply>(
    opcode: number,
    [format, request]: readonly [Format<Request>, Request],
    reply: Format<Reply>,
  ): Promise<Reply> {
    this.lastXid++;
    return this.exchange(this.lastXid, opcode, (writer) => format.write(writer, request), reply);
  }

  /** Shows who the client is, with `user:password`. */
  async authenticate(credentials: string): Promise<void> {
    const packet = { type: 0, scheme: 'digest', auth: Buffer.from(credentials) };
    await this.exchange(AUTH_XID, OPCODE.auth, (writer) => REQUESTS.auth.write(writer, packet), NOTHING);
  }

  /** By SASL DIGEST-MD5, with `user:password`. A failure closes the client. */
  async logIn(credentials: string): Promise<void> {
    const step = async (token: Uint8Array): Promise<Uint8Array | null> =>
      (await this.request(OPCODE.sasl, [REQUESTS.sasl, { token }], REPLIES.sasl)).token;
    const challenge = await step(Buffer.of());
    if (challenge === null)
      throw this.endRefused('has no users of SASL: give it a JAAS file, or do not log in');
    const [user = '', ...rest] = credentials.split(':');
    const { answer, confirmation } = digestAnswer(challenge, { user, password: rest.join(':') });
    if (!confirmation.equals((await step(answer)) ?? Buffer.of())) throw this.endRefused(NEEDS_LOGIN);
  }

  create(path: string, data: Uint8Array | null, acl: Acl, flags = 0): Promise<{ readonly path: string }> {
    return this.request(OPCODE.create, [REQUESTS.create, { path, data, acl, flags }], REPLIES.path);
  }

  async getData(
    path: string,
    watch = false,
  ): Promise<{ readonly data: Uint8Array | null; readonly stat: ZnodeStat }> {
    return this.request(OPCODE.getData, [REQUESTS.watch, { path, watch }], REPLIES.data);
  }

  async getAcl(path: string): Promise<Acl> {
    return (await this.getAclAndStat(path)).acl;
  }

  getAclAndStat(path: string): Promise<{ readonly acl: Acl; readonly stat: ZnodeStat }> {
    return this.request(OPCODE.getAcl, [REQUESTS.path, { path }], REPLIES.acl);
  }

  async addWatch(path: string, mode: number): Promise<void> {
    await this.request(OPCODE.addWatch, [REQUESTS.addWatch, { path, mode }], NOTHING);
  }

  /** Of this client's identities. */
  async schemes(): Promise<string[]> {
    const { clientInfo } = await this.request(OPCODE.whoAmI, [NOTHING, undefined], REPLIES.clientInfo);
    return clientInfo.map(({ authScheme }) => authScheme);
  }

  /** Resolves to the error code. */
  importZnode(change: ZnodeImport): Promise<number> {
    return this.request(OPCODE.importZnode, [REQUESTS.importZnode, change], NOTHING).then(
      () => ERROR.ok,
      codeOfRefusal,
    );
  }

  async getChildren(path: string, watch = false): Promise<readonly string[]> {
    const { children } = await this.request(
      OPCODE.getChildren,
      [REQUESTS.watch, { path, watch }],
      REPLIES.children,
    );
    return children;
  }

  async setData(path: string, data: Uint8Array | null, version = -1): Promise<void> {
    await this.request(OPCODE.setData, [REQUESTS.setData, { path, data, version }], REPLIES.stat);
  }

  async setAcl(path: string, acl: Acl): Promise<void> {
    await this.request(OPCODE.setAcl, [REQUESTS.setAcl, { path, acl, version: -1 }], REPLIES.stat);
  }

  async delete(path: string, version = -1): Promise<void> {
    await this.request(OPCODE.delete, [REQUESTS.version, { path, version }], NOTHING);
  }

  /** Ends the session, and with it its ephemeral znodes. */
  async close(): Promise<void> {
    if (this.failure === undefined)
      // If this fails, the session expires.
      await this.exchange(++this.lastXid, OPCODE.closeSession, () => {}, NOTHING).catch(() => {});
    this.end(new Error('the client is closed'));
  }

  private ping(): void {
    if (++this.pingCount <= 3) this.write(PING_XID, OPCODE.ping);
    else
      this.end(new Error(`a server has been silent for ${SESSION_TIMEOUT_MS / 1000} s: check the network`));
  }

  private exchange<Reply>(
    xid: number,
    opcode: number,
    write: (writer: JuteWriter) => void,
    reply: Format<Reply>,
  ): Promise<Reply> {
    return new Promise((resolve, reject) => {
      if (this.failure !== undefined) {
        reject(this.failure);
        return;
      }
      this.waiting.set(xid, {
        what: `request ${opcode}`,
        take: (reader) => resolve(reply.read(reader)),
        fail: reject,
      });
      this.write(xid, opcode, write);
    });
  }

  private write(xid: number, opcode: number, write: (writer: JuteWriter) => void = () => {}): void {
    this.send((writer) => {
      REQUEST_HEADER.write(writer, { xid, type: opcode });
      write(writer);
    });
  }

  private send(write: (writer: JuteWriter) => void): void {
    // Requests that are made together leave in one write.
    if (this.socket.writableCorked === 0) {
      this.socket.cork();
      process.nextTick(() => this.socket.uncork());
    }
    this.socket.write(framed(write));
  }

  private receive(frame: Buffer): void {
    const reader = new JuteReader(frame);
    const { xid, zxid, err } = REPLY_HEADER.read(reader);
    this.pingCount = 0;
    if (zxid > 0) this.zxid = zxid;
    if (xid === EVENT_XID) {
      this.onEvent(WATCHER_EVENT.read(reader));
      return;
    }
    if (err === ERROR.authFailed || err === ERROR.authRequired) this.endRefused(NEEDS_LOGIN);
    const waiting = this.waiting.get(xid);
    if (waiting === undefined) return;
    this.waiting.delete(xid);
    if (err !== ERROR.ok) {
      waiting.fail(new RequestRefused(err, waiting.what));
      return;
    }
    try {
      waiting.take(reader);
    } catch (error) {
      waiting.fail(error as Error);
    }
  }

  private endRefused(why: string): Error {
    const failure = new Error(`${this.serverName} ${why}`);
    this.end(failure);
    return failure;
  }

  private end(failure: Error): void {
    if (this.failure !== undefined) return;
    this.failure = failure;
    clearInterval(this.pings);
    this.socket.destroy();
    for (const { fail } of this.waiting.values()) fail(failure);
    this.waiting.clear();
  }
}

const NOTHING: Format<undefined> = { read: () => undefined, write: () => {} };

/** Asks for a new session. */
export const FIRST_REQUEST: ValueOf<typeof CONNECT_REQUEST> = {
  protocolVersion: 0,
  lastZxidSeen: 0,
  timeOut: SESSION_TIMEOUT_MS,
  sessionId: NO_SESSION,
  passwd: new Uint8Array(16),
  readOnly: false,
};
