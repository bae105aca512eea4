/** A ZooKeeper client that shows frames as they come, so that tests see their order and may send wrong ones. */
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { NO_SESSION } from '@synod/coordination/tree/znode.ts';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { FrameSplitter } from '../../../src/capabilities/zookeeper/connection/frame-splitter.ts';
import {
  type Format,
  framed,
  JuteReader,
  type JuteWriter,
  type ValueOf,
} from '../../../src/capabilities/zookeeper/records/jute.ts';
import {
  CONNECT_REQUEST,
  CONNECT_RESPONSE,
  MULTI_HEADER,
  REPLY_HEADER,
  REQUEST_HEADER,
  WATCHER_EVENT,
} from '../../../src/capabilities/zookeeper/records/records.ts';

const NEW_SESSION: ValueOf<typeof CONNECT_REQUEST> = {
  protocolVersion: 0,
  lastZxidSeen: 0,
  // This client sends no pings.
  timeOut: 60_000,
  sessionId: NO_SESSION,
  passwd: new Uint8Array(16),
  readOnly: false,
};

export interface ReceivedReply {
  readonly xid: number;
  readonly zxid: number;
  readonly err: number;
  readonly body: JuteReader;
}

/** The whole answer to a four-letter word. */
export function askWord(port: number, word: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(word);
  return text(socket);
}

/** A multi whose operations are all of one kind. */
export function multiOf<Request>(type: number, format: Format<Request>): Written<readonly Request[]> {
  return {
    write(writer, requests) {
      for (const request of requests) {
        MULTI_HEADER.write(writer, { type, done: false, err: -1 });
        format.write(writer, request);
      }
      MULTI_HEADER.write(writer, { type: -1, done: true, err: -1 });
    },
  };
}

type Written<Request> = Pick<Format<Request>, 'write'>;

export class FrameClient {
  readonly socket: Socket;
  /** Replies and events in their order, as `xid 3`, `xid 3 error -101` and `event 1 /path`; at the end `closed`. */
  readonly heard = new RecordedEvents<string>();
  private readonly replies = new RecordedEvents<ReceivedReply>();
  private readonly sessions = new RecordedEvents<ValueOf<typeof CONNECT_RESPONSE>>();
  private xid = 0;

  /** @param server a port of this machine, or a connection to it */
  constructor(server: number | Socket) {
    this.socket = typeof server === 'number' ? connect(server, '127.0.0.1') : server;
    const splitter = new FrameSplitter(2 ** 30, {
      onFrame: (frame) => this.receive(new JuteReader(frame)),
      onBadLength: (length) => this.heard.push(`length ${length}`),
    });
    this.socket.on('data', (bytes: Buffer) => splitter.push(bytes));
    this.socket.on('error', () => {});
    this.socket.on('close', () => this.heard.push('closed'));
  }

  /** Asks for a session. */
  async begin(
    wish: Partial<ValueOf<typeof CONNECT_REQUEST>> = {},
  ): Promise<ValueOf<typeof CONNECT_RESPONSE>> {
    this.frame((writer) => CONNECT_REQUEST.write(writer, { ...NEW_SESSION, ...wish }));
    return this.sessions.until(() => true);
  }

  /** Sends a request without waiting. @returns its xid */
  send<Request>(opcode: number, format: Written<Request>, request: Request, xid = ++this.xid): number {
    this.frame((writer) => {
      REQUEST_HEADER.write(writer, { xid, type: opcode });
      format.write(writer, request);
    });
    return xid;
  }

  reply(xid: number): Promise<ReceivedReply> {
    return this.replies.until((reply) => reply.xid === xid);
  }

  ask<Request>(opcode: number, format: Written<Request>, request: Request): Promise<ReceivedReply> {
    return this.reply(this.send(opcode, format, request));
  }

  closed(): Promise<string> {
    return this.heard.until((line) => line === 'closed');
  }

  frame(write: (writer: JuteWriter) => void): void {
    this.socket.write(framed(write));
  }

  private receive(reader: JuteReader): void {
    if (this.sessions.all.length === 0) {
      this.sessions.push(CONNECT_RESPONSE.read(reader));
      return;
    }
    const { xid, zxid, err } = REPLY_HEADER.read(reader);
    if (xid === -1) {
      const { type, path } = WATCHER_EVENT.read(reader);
      this.heard.push(`event ${type} ${path}`);
      return;
    }
    this.heard.push(err === 0 ? `xid ${xid}` : `xid ${xid} error ${err}`);
    this.replies.push({ xid, zxid, err, body: reader });
  }
}
