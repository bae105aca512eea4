/** Requests to a member's Consul port, as plain HTTP. */
import { request } from 'node:http';
import { type ClusterOptions, type Ending, TestCluster, type TestMember } from '../../member/test-cluster.ts';

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly text: string;
  readonly index: number;
}

export interface Sent {
  readonly body?: string | Buffer;
  readonly token?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export class ConsulClient {
  readonly port: number;

  constructor(port: number) {
    this.port = port;
  }

  /** `line`: `PUT /v1/kv/a`, or a path alone for GET. */
  send(line: string, { body = '', token, headers = {} }: Sent = {}): Promise<Reply> {
    const [method, path] = line.includes(' ') ? (line.split(' ') as [string, string]) : ['GET', line];
    return new Promise((resolve, reject) => {
      const sent = request(
        {
          host: '127.0.0.1',
          port: this.port,
          method,
          path,
          agent: false,
          headers: {
            'content-length': Buffer.byteLength(body),
            ...(token === undefined ? {} : { 'x-consul-token': token }),
            ...headers,
          },
        },
        (response) => {
          const chunks: Buffer[] = [];
          response.on('data', (chunk: Buffer) => chunks.push(chunk));
          response.on('error', reject);
          response.on('end', () =>
            resolve({
              status: response.statusCode!,
              headers: response.headers,
              text: Buffer.concat(chunks).toString(),
              index: Number(response.headers['x-consul-index'] ?? Number.NaN),
            }),
          );
        },
      );
      sent.on('error', reject);
      sent.end(body);
    });
  }

  async json(line: string, sent?: Sent): Promise<unknown> {
    const { text, status } = await this.send(line, sent);
    if (text === '') throw new Error(`${line}: ${status} without a body`);
    return JSON.parse(text);
  }

  /** Creates a session. @returns its id */
  async session(options: Readonly<Record<string, unknown>> = {}): Promise<string> {
    const answer = await this.json('PUT /v1/session/create', { body: JSON.stringify(options) });
    return (answer as { ID: string }).ID;
  }
}

export const SETTINGS = {
  listenUrls: ['http://127.0.0.1:0'],
  datacenter: 'dc1',
  kvPrefix: '',
  valueBytesMax: 512 * 1024,
  nodeMeta: [{ name: 'rack', value: '7' }],
  hasNodesForClients: true,
  checkTargets: ['127.0.0.1'],
  allowsScriptChecks: false,
};

/** A cluster that serves Consul's clients. */
export function consulCluster(ending: Ending, options: ClusterOptions = {}): Promise<TestCluster> {
  return TestCluster.started(ending, { size: 1, consul: SETTINGS, ...options });
}

export function clientOf(member: TestMember): ConsulClient {
  return new ConsulClient(member.ports['consul']![0]!);
}
