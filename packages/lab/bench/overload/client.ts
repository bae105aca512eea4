/**
 * One user's connections to one member, in every protocol. They open at their first use, and again after a failure. Every call
 * rejects unless it succeeds.
 */
import { Agent, type IncomingHttpHeaders, type OutgoingHttpHeaders, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { PartialMessage } from '@synod/client/protobuf/message-type.ts';
import { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import type { Rpc } from '@synod/client/rpc.ts';
import { GrpcClient } from '@synod/network/grpc/client.ts';
import { percentDecode } from '@synod/network/grpc/metadata.ts';
import { Http2Client } from '@synod/network/http2/client.ts';
import type { Http2Connection } from '@synod/network/http2/connection.ts';
import { ERROR_CODE } from '@synod/network/http2/frames.ts';
import type { HeaderList } from '@synod/network/http2/hpack/header-field.ts';
import {
  type Credentials,
  type Fields,
  signedHeaders,
} from '../../../server/test/capabilities/files/door-client.ts';
import { signedPost } from '../../../server/test/capabilities/queues/signing.ts';
import { hostAndPort } from '../../harness/stores/store.ts';
import type { Door, Doors } from './site.ts';
import { ZooKeeperLink } from './zookeeper-link.ts';

/** Plain data, so that it can be passed to another process. */
export interface Visitor {
  readonly at: Partial<Doors>;
  /** The source address. Undefined: the system chooses it. */
  readonly from: string | undefined;
  readonly name: string;
  /** For etcd's API and Consul's. */
  readonly token?: string | undefined;
  /** For the other protocols. */
  readonly accessKey?: Credentials | undefined;
}

export interface Manner {
  /** `discards`: answers have no bytes. `stalls`: the client stops reading when an answer begins. */
  readonly reading?: 'discards' | 'stalls' | undefined;
  /** The client gives a request up after this time. ZooKeeper's protocol has no way to do that. */
  readonly deadlineMs?: number | undefined;
}

export interface WebAnswer {
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

const GRPC_PREFIX_BYTES = 5;
const [reader, writer] = [new ProtobufReader(), new ProtobufWriter()];

export class Client {
  private readonly visitor: Visitor;
  private readonly manner: Manner;
  private readonly agent: Agent;
  private readonly metadata: [string, string][];
  private grpc: GrpcClient | undefined;
  private link: ZooKeeperLink | undefined;

  constructor(visitor: Visitor, manner: Manner = {}) {
    this.visitor = visitor;
    this.manner = manner;
    // With a timeout, an idle connection ends before the member ends it under a request.
    this.agent = new Agent({ keepAlive: true, localAddress: visitor.from, timeout: 2_000 });
    this.metadata = visitor.token === undefined ? [] : [['token', visitor.token]];
  }

  /** A stream gets one message, and must give one. */
  async etcd<Request, Response>(
    rpc: Rpc<Request, Response>,
    fields: PartialMessage<Request>,
  ): Promise<Response> {
    writer.raw(new Uint8Array(GRPC_PREFIX_BYTES));
    rpc.request.encode(writer, fields);
    const message = writer.finish();
    message.writeUInt32BE(message.length - GRPC_PREFIX_BYTES, 1);
    const answer = await this.callGrpc(rpc.path, message);
    reader.open(answer.subarray(GRPC_PREFIX_BYTES));
    return rpc.response.decode(reader);
  }

  zookeeper(sessionMs = 30_000): ZooKeeperLink {
    if (this.link === undefined || this.link.socket.destroyed) {
      const { name, accessKey } = this.visitor;
      const login = accessKey && { user: name, password: accessKey.secret };
      const stalls = this.manner.reading === 'stalls';
      this.link = new ZooKeeperLink(this.connect('zookeeper'), { sessionMs, login, stalls });
    }
    return this.link;
  }

  /** `line`: `GET kv/name`, without `/v1/`. */
  consul(line: string, body: string | object = ''): Promise<WebAnswer> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    return this.web('consul', line.replace(' ', ' /v1/'), { 'x-consul-token': this.visitor.token }, text);
  }

  sqs(action: string, input: object): Promise<WebAnswer> {
    const [target, body] = [`AmazonSQS.${action}`, JSON.stringify(input)];
    const { headers } = signedPost(this.visitor.accessKey!, { service: 'sqs', target, body });
    const own = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': target };
    return this.web('sqs', 'POST /', { ...(headers as Fields), ...own }, body);
  }

  s3(line: string, body: string | Buffer = ''): Promise<WebAnswer> {
    const { accessKey, at } = this.visitor;
    return this.web('s3', line, signedHeaders(accessKey!, line, { host: at.s3! }), body);
  }

  webdav(line: string, headers: Fields, body = ''): Promise<WebAnswer> {
    const { id, secret } = this.visitor.accessKey!;
    return this.web('webdav', line, { authorization: `Basic ${btoa(`${id}:${secret}`)}`, ...headers }, body);
  }

  web(
    door: Door,
    line: string,
    headers: OutgoingHttpHeaders = {},
    body: string | Buffer = '',
  ): Promise<WebAnswer> {
    const [method, path] = line.split(' ');
    const { reading, deadlineMs } = this.manner;
    const place = hostAndPort(this.visitor.at[door]!);
    let timer: NodeJS.Timeout | undefined;
    return new Promise<WebAnswer>((resolve, reject) => {
      const sent = request({ ...place, agent: this.agent, method, path, headers }, (response) => {
        const isGood = response.statusCode! < 300;
        let text = '';
        response.on('error', reject).on('end', () => {
          if (isGood) resolve({ headers: response.headers, text });
          else reject(new Error(`${response.statusCode} ${text}`));
        });
        if (!isGood || reading === undefined)
          response.on('data', (bytes: Buffer) => {
            text += bytes;
          });
        else if (reading === 'discards') response.resume();
      });
      sent.on('error', reject).end(body);
      if (deadlineMs !== undefined) timer = setTimeout(() => sent.destroy(new Error('too late')), deadlineMs);
    }).finally(() => clearTimeout(timer));
  }

  close(): void {
    this.agent.destroy();
    this.grpc?.destroy();
    this.link?.socket.destroy();
  }

  private connect(door: Door): Socket {
    return connect({
      ...hostAndPort(this.visitor.at[door]!),
      localAddress: this.visitor.from,
      noDelay: true,
    });
  }

  /** Below `GrpcClient`, which would assemble every answer. */
  private callGrpc(path: string, message: Buffer): Promise<Buffer> {
    if (!this.grpc?.isOpen) this.grpc = new GrpcClient(new Http2Client(this.connect('client'), {}));
    const { grpc, metadata } = this;
    const { reading, deadlineMs } = this.manner;
    let timer: NodeJS.Timeout | undefined;
    return new Promise<Buffer>((resolve, reject) => {
      const parts: Buffer[] = [];
      let head: HeaderList | undefined;
      const open = (connection: Http2Connection): void => {
        const stream = connection.open(grpc.head(connection, path, { metadata, timeoutMs: deadlineMs }), {
          onHeaders(headers) {
            head = headers;
            if (reading === 'stalls') stream.pause();
          },
          onData(bytes, start, end) {
            if (reading === undefined) parts.push(bytes.subarray(start, end));
          },
          onEnd(trailers = head) {
            if (trailers?.get('grpc-status') === '0') resolve(Buffer.concat(parts));
            else reject(new Error(percentDecode(trailers?.get('grpc-message') ?? 'no status')));
          },
          onReset: (code) => reject(new Error(`the stream was reset with code ${code}`)),
          onWritable() {},
        });
        stream.writeAndEnd(message);
        if (deadlineMs === undefined) return;
        timer = setTimeout(() => {
          reject(new Error('too late'));
          stream.reset(ERROR_CODE.cancel);
        }, deadlineMs);
      };
      grpc.http2.request({ open, lost: () => reject(new Error('the connection was lost')) });
    }).finally(() => clearTimeout(timer));
  }
}
