/**
 * Clients in a closed loop: each has a connection, a session and one request in flight. They share the processors with the servers,
 * so their requests are encoded in advance, and they read only the header of an answer.
 */
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import {
  FIRST_REQUEST,
  ZooKeeperClient,
} from '../../../server/src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { FrameSplitter } from '../../../server/src/capabilities/zookeeper/connection/frame-splitter.ts';
import { type Format, framed } from '../../../server/src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../../server/src/capabilities/zookeeper/records/opcodes.ts';
import {
  CONNECT_REQUEST,
  REQUEST_HEADER,
  REQUESTS,
} from '../../../server/src/capabilities/zookeeper/records/records.ts';

const data = Buffer.alloc(100, 'x');
const ZNODES_A_PARENT = 1_000;
/** Gets and sets choose among so many znodes, and creates among their parents. */
export const ZNODES_IN_USE = 10_000;
const SEQUENTIAL = 2;
/** Behind the xid and the zxid of an answer. */
const ERROR_OFFSET = 12;
const received = Buffer.alloc(64 * 1024);

const parentOf = (number: number): string => `/bench-${Math.floor(number / ZNODES_A_PARENT)}`;
const pathOf = (number: number): string => `${parentOf(number)}/n-${number}`;

function requests<Request>(type: number, format: Format<Request>, of: (number: number) => Request): Buffer[] {
  return Array.from({ length: ZNODES_IN_USE }, (_, number) =>
    framed((writer) => {
      REQUEST_HEADER.write(writer, { xid: 1, type });
      format.write(writer, of(number));
    }),
  );
}

/** Creates come last, because they leave the faster server with the larger tree. */
export const OPERATIONS: Readonly<Record<string, readonly Buffer[]>> = {
  get: requests(OPCODE.getData, REQUESTS.watch, (number) => ({ path: pathOf(number), watch: false })),
  set: requests(OPCODE.setData, REQUESTS.setData, (number) => ({ path: pathOf(number), data, version: -1 })),
  create: requests(OPCODE.create, REQUESTS.create, (number) => ({
    path: `${parentOf(number)}/s-`,
    data,
    acl: OPEN_ACL,
    flags: SEQUENTIAL,
  })),
};

/** Creates so many znodes of 100 bytes. */
export async function fill(port: number, count: number): Promise<void> {
  const client = await ZooKeeperClient.open({ host: '127.0.0.1', port });
  for (let first = 0; first < count; first += ZNODES_A_PARENT)
    await Promise.all([
      client.create(parentOf(first), null, OPEN_ACL),
      ...Array.from({ length: Math.min(ZNODES_A_PARENT, count - first) }, (_, at) =>
        client.create(pathOf(first + at), data, OPEN_ACL),
      ),
    ]);
  await client.close();
}

/** ZooKeeper's queue of connections that it has not accepted yet holds 50. */
const CONNECTS_AT_ONCE = 40;

export class ClosedLoop {
  private readonly clients: LoadClient[] = [];

  /** Spreads the clients over the ports, from the first on. */
  static async open(ports: readonly number[], clientCount: number): Promise<ClosedLoop> {
    const loop = new ClosedLoop();
    const hello = framed((writer) => CONNECT_REQUEST.write(writer, FIRST_REQUEST));
    while (loop.clients.length < clientCount) {
      const first = loop.clients.length;
      const length = Math.min(CONNECTS_AT_ONCE, clientCount - first);
      const more = Array.from({ length }, (_, at) => new LoadClient(ports[(first + at) % ports.length]!));
      loop.clients.push(...more);
      await Promise.all(more.map((client) => client.exchange(hello)));
    }
    return loop;
  }

  /** Rejects if a request fails. @returns the number of answers */
  async run(frames: readonly Buffer[], seconds: number): Promise<number> {
    let isOver = false;
    let answers = 0;
    const any = (): Buffer => frames[Math.floor(Math.random() * frames.length)]!;
    const next = (answer: Buffer): Buffer | Error | undefined => {
      const error = answer.readInt32BE(ERROR_OFFSET);
      if (error !== 0) return new Error(`a request failed with error ${error}`);
      answers++;
      return isOver ? undefined : any();
    };
    const done = Promise.all(this.clients.map((client) => client.exchange(any(), next)));
    await Promise.race([done, sleep(seconds * 1000)]);
    isOver = true;
    await done;
    return answers;
  }

  /** Ends the sessions, so that their expiry does not fall into a later measurement. */
  async close(): Promise<void> {
    const goodbye = framed((writer) => REQUEST_HEADER.write(writer, { xid: 1, type: OPCODE.closeSession }));
    await Promise.allSettled(this.clients.map((client) => client.exchange(goodbye)));
    for (const { socket } of this.clients) socket.destroy();
  }
}

class LoadClient {
  readonly socket: Socket;
  private onAnswer: (answer: Buffer) => void = () => {};
  private onFailure: (error: Error) => void = () => {};

  constructor(port: number) {
    const splitter = new FrameSplitter(received.length, {
      onFrame: (frame) => this.onAnswer(frame),
      onBadLength: (length) => this.onFailure(new Error(`an answer has ${length} bytes`)),
    });
    const callback = (length: number): boolean => {
      splitter.push(received.subarray(0, length));
      return true;
    };
    this.socket = connect({ host: '127.0.0.1', port, noDelay: true, onread: { buffer: received, callback } });
    this.socket.on('error', (error) => this.onFailure(error));
    this.socket.on('close', () => this.onFailure(new Error('the server closed a connection')));
  }

  /** Sends the first frame, and after each answer the next, until there is none. */
  exchange(first: Buffer, next?: (answer: Buffer) => Buffer | Error | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      this.onFailure = reject;
      this.onAnswer = (answer) => {
        const frame = next?.(answer);
        if (frame === undefined) resolve();
        else if (frame instanceof Error) reject(frame);
        else this.socket.write(frame);
      };
      this.socket.write(first, (error) => error && reject(error));
    });
  }
}
