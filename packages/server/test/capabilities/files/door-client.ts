/** A client of both doors that sends exactly what a test says. Its Signature 4 shares no code with the server's. */
import assert from 'node:assert/strict';
import { createHmac, hash } from 'node:crypto';
import { once } from 'node:events';
import {
  Agent,
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request,
} from 'node:http';
import { buffer } from 'node:stream/consumers';

export type Fields = Readonly<Record<string, string>>;

export interface Credentials {
  readonly id: string;
  readonly secret: string;
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
  /** The status, and S3's code of an error: `404 NoSuchKey`. */
  readonly outcome: string;
  /** The contents of the elements of this name. */
  all(name: string): string[];
}

/** A request such as `PUT /bucket/key`, and its expected outcome. */
export type Step = readonly [
  line: string,
  outcome: string | number,
  headers?: Fields,
  body?: string | Buffer,
];

type Authorize = (line: string, headers: Fields) => Fields;

export const EXCLUSIVE_LOCK =
  '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>';

const agent = new Agent({ keepAlive: true });

export class DoorClient {
  readonly port: number;
  private readonly authorize: Authorize;

  constructor(port: number, authorize: Authorize = () => ({})) {
    this.port = port;
    this.authorize = authorize;
  }

  get host(): string {
    return `127.0.0.1:${this.port}`;
  }

  signingWith(key: Credentials): DoorClient {
    return new DoorClient(this.port, (line, headers) =>
      signedHeaders(key, line, { host: this.host, ...headers }),
    );
  }

  withPassword({ id, secret }: Credentials): DoorClient {
    return new DoorClient(this.port, () => ({
      authorization: `Basic ${Buffer.from(`${id}:${secret}`).toString('base64')}`,
    }));
  }

  /** Leaves the body to the caller. */
  open(line: string, headers: Fields = {}): ClientRequest {
    const [method, path] = line.split(' ');
    return request({
      agent,
      host: '127.0.0.1',
      port: this.port,
      method,
      path,
      headers: { ...headers, ...this.authorize(line, headers) },
    });
  }

  /** Waits until the server has taken the whole body, also after a refusal. */
  async send(line: string, headers: Fields = {}, body: string | Buffer = ''): Promise<Answer> {
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    const sent = this.open(line, headers);
    if (!('transfer-encoding' in headers)) sent.setHeader('content-length', bytes.length);
    const written = new Promise((resolve) => sent.write(bytes, resolve));
    const [answer] = await Promise.all([answerOf(sent.end()), written]);
    return answer;
  }

  /** Rejects unless the request succeeds. */
  async ok(line: string, headers: Fields = {}, body: string | Buffer = ''): Promise<Answer> {
    const answer = await this.send(line, headers, body);
    if (answer.status >= 300) assert.fail(`${line}: ${answer.status} ${answer.text}`);
    return answer;
  }

  async text(path: string, headers: Fields = {}): Promise<string> {
    return (await this.ok(`GET ${path}`, headers)).text;
  }

  async play(steps: readonly Step[]): Promise<void> {
    const wrong: string[] = [];
    for (const [line, outcome, headers, body] of steps) {
      const answer = await this.send(line, headers, body);
      if (answer.outcome !== String(outcome))
        wrong.push(
          `${line} ${JSON.stringify(headers ?? {})}: not ${outcome}, but ${answer.outcome} ${answer.text.slice(0, 300)}`,
        );
    }
    if (wrong.length > 0) assert.fail(wrong.join('\n'));
  }
}

export async function answerOf(sent: ClientRequest): Promise<Answer> {
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const bytes = await buffer(response);
  const status = response.statusCode!;
  const all = (name: string): string[] =>
    [...bytes.toString().matchAll(new RegExp(`<${name}(?: [^>]*)?>(.*?)</${name}>`, 'gs'))].map(([, text]) =>
      text!.replaceAll('&quot;', '"'),
    );
  return {
    status,
    headers: response.headers,
    bytes,
    all,
    outcome: [status, ...(status < 300 ? [] : all('Code'))].join(' '),
    get text() {
      return bytes.toString();
    },
  };
}

export function amzTime(timeMs = Date.now()): string {
  return new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, '');
}

export function encodePath(path: string): string {
  return path.replace(/[^\w.~/-]+/g, (text) =>
    Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '%$&'),
  );
}

/** The path and query of the line must be in canonical encoding. */
export function signedHeaders(key: Credentials, line: string, given: Fields): Fields {
  const headers = { 'x-amz-date': amzTime(), 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD', ...given };
  const time = headers['x-amz-date'];
  const signature = signRequest(key, { line, headers, time, payload: headers['x-amz-content-sha256'] });
  return {
    ...headers,
    authorization: `AWS4-HMAC-SHA256 Credential=${key.id}/${scopeOf(time)}, SignedHeaders=${Object.keys(headers).sort().join(';')}, Signature=${signature}`,
  };
}

/** A request line that is valid for a minute. */
export function presigned(key: Credentials, { host }: DoorClient, plain: string, time = amzTime()): string {
  const query = new URLSearchParams({
    'X-Amz-Algorithm': 'AWS4-HMAC-SHA256',
    'X-Amz-Credential': `${key.id}/${scopeOf(time)}`,
    'X-Amz-Date': time,
    'X-Amz-Expires': '60',
    'X-Amz-SignedHeaders': 'host',
  });
  const line = `${plain}${plain.includes('?') ? '&' : '?'}${query}`;
  return `${line}&X-Amz-Signature=${signRequest(key, { line, headers: { host }, time, payload: 'UNSIGNED-PAYLOAD' })}`;
}

export function sign(
  { secret }: Credentials,
  algorithm: string,
  time: string,
  lines: readonly string[],
): string {
  const texts = [...scopeOf(time).split('/'), [algorithm, time, scopeOf(time), ...lines].join('\n')];
  return texts
    .reduce((key, text) => createHmac('sha256', key).update(text).digest(), Buffer.from(`AWS4${secret}`))
    .toString('hex');
}

function signRequest(
  key: Credentials,
  { line, headers, time, payload }: Record<'line' | 'time' | 'payload', string> & { headers: Fields },
): string {
  const [method, path, query] = line.split(/[ ?]/);
  const pairs = query?.split('&').map((pair) => (pair.includes('=') ? pair : `${pair}=`)) ?? [];
  const names = Object.keys(headers).sort();
  const canonical = [
    method,
    path,
    pairs.sort((one, other) => (one.replace('=', ' ') < other.replace('=', ' ') ? -1 : 1)).join('&'),
    ...names.map((name) => `${name}:${headers[name]}`),
    '',
    names.join(';'),
    payload,
  ];
  return sign(key, 'AWS4-HMAC-SHA256', time, [hash('sha256', canonical.join('\n'))]);
}

function scopeOf(time: string): string {
  return `${time.slice(0, 8)}/us-east-1/s3/aws4_request`;
}
