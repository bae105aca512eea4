/** One HTTP request and its answer, with bodies of any size in both directions. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { present } from '@synod/coordination/state/present.ts';
import { DoorRefusal } from './door-refusal.ts';

/** A wire protocol of the file store. */
export interface Door {
  readonly name: string;
  answer(exchange: DoorExchange): Promise<void>;
  /** Answers with what `answer` has thrown. An unexpected error gets status 500. */
  refuse(exchange: DoorExchange, error: unknown): void;
  /** For the audit log, after the answer. */
  describe(exchange: DoorExchange): {
    readonly action: string;
    readonly target: object;
    readonly hasCredentials: boolean;
  };
}

export class DoorExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly method: string;
  /** The path and the query, as the client sent them. */
  readonly url: string;
  /** For the metrics. The door sets it to one of its own names. */
  operation = 'unknown';
  /** Set once the credentials have passed. */
  user: string | undefined;
  /** Only with an audit log: takes the names that are in the body. */
  noteNames: ((names: object) => void) | undefined;

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.request = request;
    this.response = response;
    this.method = present(request.method, 'a request to a server has a method');
    this.url = present(request.url, 'a request to a server has a target');
  }

  /** Without the query, and not decoded. */
  get sentPath(): string {
    return this.url.replace(/\?.*/s, '');
  }

  header(name: string): string | undefined {
    return this.request.headers[name]?.toString();
  }

  /** A client that expects `100 Continue` sends nothing before this is read. */
  async *body(): AsyncGenerator<Buffer> {
    if (this.header('expect') !== undefined && this.request.httpVersion === '1.1')
      this.response.writeContinue();
    try {
      yield* this.request.iterator({ destroyOnReturn: false });
    } catch {
      throw new DoorRefusal(
        'incompleteBody',
        'The connection ended before the body did. Send the request again.',
      );
    }
  }

  /** For long work before the answer. Otherwise a silent connection counts as stalled, and is closed. */
  allowSilence(): void {
    this.request.socket.setTimeout(0);
  }

  /** Leaves out headers without a value. */
  send(status: number, headers: OutgoingHttpHeaders = {}, text = ''): void {
    const bytes = Buffer.from(text);
    this.begin(status, {
      ...headers,
      'content-length': status === 204 || status === 304 ? undefined : bytes.length,
    });
    this.response.end(bytes);
  }

  /** Sends the head with the first chunk, so that an early failure still gets a status. Reads nothing for HEAD. */
  async stream(
    status: number,
    headers: OutgoingHttpHeaders,
    chunks: () => AsyncIterable<Uint8Array | string>,
  ): Promise<void> {
    const { request, response } = this;
    for await (const chunk of request.method === 'HEAD' ? [] : chunks()) {
      if (request.socket.destroyed) return;
      if (!response.headersSent) this.begin(status, headers);
      if (!response.write(chunk)) await this.drained();
    }
    if (!response.headersSent) this.begin(status, headers);
    response.end();
  }

  private begin(status: number, headers: OutgoingHttpHeaders): void {
    for (const [name, value] of Object.entries(headers))
      if (value !== undefined) this.response.setHeader(name, value);
    this.response.writeHead(status);
  }

  private drained(): Promise<void> {
    const { socket } = this.request;
    return new Promise((resolve) => {
      const done = (): void => {
        this.response.off('drain', done);
        socket.off('close', done);
        resolve();
      };
      this.response.on('drain', done);
      socket.on('close', done);
    });
  }
}
