/** Requests to Consul's HTTP API, for commands. Knows no command. */
import { Agent, type IncomingMessage, request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import type { DialedPlace, ToolDialer } from '../../../services/imports/copying/tool-dialer.ts';
import { CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { EXIT_FAILED, EXIT_USAGE } from '../../../terminal/process/exit-codes.ts';
import { fromJson, toJson } from '../calls/json.ts';

/** How long a server may be silent. */
const TIMEOUT_MS = 60_000;
const CONNECTIONS_MAX = 16;

/** Reads HOST:PORT or a URL. `what`: its name in the error, which must not repeat a password. @throws CommandFailure */
export function consulPlaceOf(text: string, what: string): DialedPlace {
  const [, scheme, rest] = /^(?:(https?):\/\/)?(.*)$/s.exec(text)!;
  // With this scheme, a URL keeps every port.
  const url = URL.parse(`tcp://${rest}`);
  if (url === null || url.hostname === '' || url.pathname.length > 1)
    throw new CommandFailure(EXIT_USAGE, `${what} is no address: it must be HOST:PORT or a URL`);
  const port = Number(url.port || (scheme === 'https' ? 443 : 8500));
  return {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port,
    isSecure: scheme === undefined ? undefined : scheme === 'https',
  };
}

export interface ConsulList<Item> {
  readonly items: readonly Item[];
  readonly index: number;
}

/** The methods reject with CommandFailure. */
export class ConsulHttp {
  private readonly dialer: ToolDialer;
  private readonly token: string | undefined;
  private readonly agent = new Agent({ keepAlive: true, maxSockets: CONNECTIONS_MAX });
  /** Whether the server has left something out of a list, because the token may not read it. */
  hasHidden = false;

  constructor(dialer: ToolDialer, token: string | undefined) {
    this.dialer = dialer;
    this.token = token;
    this.agent.createConnection = (_, done) =>
      void dialer.connect('http/1.1').then(
        (socket) => done!(null, socket),
        (error: Error) => done!(error, undefined as never),
      );
  }

  /** Undefined: there is no such thing. */
  async get(path: string): Promise<unknown> {
    const { body } = await this.send('GET', path);
    return body.length === 0 ? undefined : this.parsed(body);
  }

  /** Of objects. Empty if there is no such thing. */
  async list<Item>(path: string): Promise<ConsulList<Item>> {
    const { body, index } = await this.send('GET', path);
    if (!/^\s*(\[|null|$)/.test(body.toString('latin1', 0, 16))) throw this.notConsul();
    return { items: Array.from(objectsIn(body), (bytes) => this.parsed(bytes) as Item), index };
  }

  async indexOf(path: string): Promise<number> {
    return (await this.send('GET', path)).index;
  }

  async put(path: string, value: unknown): Promise<unknown> {
    return this.parsed((await this.send('PUT', path, toJson(value, false))).body);
  }

  private parsed(bytes: Buffer): unknown {
    try {
      return fromJson(bytes.toString());
    } catch {
      throw this.notConsul();
    }
  }

  private notConsul(): CommandFailure {
    return new CommandFailure(
      EXIT_FAILED,
      `${this.dialer.name} does not answer as Consul's HTTP API does: check the port`,
    );
  }

  private async send(
    method: string,
    path: string,
    text = '',
  ): Promise<{ readonly body: Buffer; readonly index: number }> {
    const { dialer, token, agent } = this;
    const { host, port } = dialer.place;
    const fail = (error: Error): never => {
      if (error instanceof CommandFailure) throw error;
      throw dialer.failure(
        'code' in error ? `it closed the connection; ${dialer.hangUpAdvice}` : error.message,
      );
    };
    const headers = token === undefined ? {} : { 'x-consul-token': token };
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request({ host, port, method, path, headers, agent }, resolve).on('error', reject);
      sent
        .setTimeout(TIMEOUT_MS, () => sent.destroy(new Error(`it was silent for ${TIMEOUT_MS / 1000} s`)))
        .end(text);
    }).catch(fail);
    const body = await buffer(answer).catch(fail);
    const { statusCode: status } = answer;
    this.hasHidden ||= 'x-consul-results-filtered-by-acls' in answer.headers;
    // 404 without a text is Consul's answer about an absent key. It has an index, unlike that of a proxy.
    const index = Number(answer.headers['x-consul-index'] ?? 0);
    if (status === 200 || (status === 404 && body.length === 0 && index > 0)) return { body, index };
    const line = body.toString('utf8', 0, 1_000).trim().split('\n')[0];
    throw new CommandFailure(
      EXIT_FAILED,
      `${method} ${dialer.name}${path.replace(/\?.*/, '')}: ${status} ${line}${status === 403 ? `. Check ${dialer.nameOf('token')}` : ''}`,
    );
  }
}

const [QUOTE, BACKSLASH, OPENING, CLOSING] = Buffer.from('"\\{}');

/** The outermost objects of a JSON text. All keys of a large store are too long for one string. */
function* objectsIn(json: Buffer): Generator<Buffer> {
  let [depth, start, isInString] = [0, 0, false];
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (byte === BACKSLASH) at++;
    else if (byte === QUOTE) isInString = !isInString;
    else if (isInString) continue;
    else if (byte === OPENING && depth++ === 0) start = at;
    else if (byte === CLOSING && --depth === 0) yield json.subarray(start, at + 1);
  }
}
