/** One HTTP request and its answer, with bodies of any size in both directions. */

import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import { BLOB_TUNING, FOLDER_FILES_MAX } from '@synod/coordination/files/model/limits.ts';
import { present } from '@synod/coordination/state/present.ts';
import { sinkOf } from '@synod/network/sockets/part-sink.ts';
import { type Admission, kindsOf } from '../../../base/admission/admission.ts';
import { SMALL_BYTES } from '../../../base/admission/limits.ts';
import type { AnswerSteps } from '../../../base/admission/long-answers.ts';
import type { Work } from '../../../base/admission/work.ts';
import { holdAnswer } from '../../../host/http/large-answer.ts';
import { longRead } from '../../../host/long-read.ts';
import { DoorRefusal } from './door-refusal.ts';
import { LISTED_ENTRY_BYTES, LISTING_PIECE_CHARACTERS, PIECE_BYTES, UPLOAD_BUFFER_BYTES } from './limits.ts';

const KINDS = { s3: kindsOf('s3'), webdav: kindsOf('webdav', /^LOCK$/) } as const;
/** Questions whose answers have many entries. The doors pace `list` and `versions` themselves. */
const LISTINGS = new Set(['uploads', 'parts']);

/** A wire protocol of the file store. */
export interface Door {
  readonly name: keyof typeof KINDS;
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
  readonly work: Work;
  readonly method: string;
  /** The path and the query, as the client sent them. */
  readonly url: string;
  /** For the metrics. The door sets it to one of its own names. */
  operation = 'unknown';
  /** Set once the credentials have passed. */
  user: string | undefined;
  /** Only with an audit log: takes the names that are in the body. */
  noteNames: ((names: object) => void) | undefined;
  private readonly door: Door['name'];
  private reservedBytes = 0;

  constructor(door: Door['name'], response: ServerResponse, admission: Admission) {
    const request = response.req;
    this.door = door;
    this.work = admission.overHttp(KINDS[door](this.operation), response);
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

  /** Call it when `operation` and `user` are set. This and all that follows may reject with a WorkRefusal. */
  firstTurn(): Promise<void> {
    this.work.identify(this.user, KINDS[this.door](this.operation));
    return this.work.turn();
  }

  /** Waits until the request may have buffers of this size in all. They count until it ends. */
  async reserve(bytes: number): Promise<void> {
    const more = bytes - this.reservedBytes;
    if (more <= 0) return;
    this.reservedBytes = bytes;
    await this.work.reserve(more);
  }

  /** As `reserve`, for a body of which the request keeps at most so much. */
  reserveBody(bytesMax: number): Promise<void> {
    const length = this.header('content-length') ?? (this.header('transfer-encoding') ? bytesMax : 0);
    return this.reserve(Math.min(Number(length), bytesMax));
  }

  /** The store, whose listings, reads and changes of many files take this request's time and memory. */
  paced(files: FileAccess): FileAccess {
    return {
      ...files,
      ask: (kind, question) =>
        LISTINGS.has(kind) ? this.page(() => files.ask(kind, question)) : files.ask(kind, question),
      change: async (kind, change) => {
        const { isFolder, files: removed } = change as { isFolder?: boolean; files?: unknown[] };
        const count = isFolder ? FOLDER_FILES_MAX : (removed?.length ?? 1);
        await this.work.writeTurn(0, count);
        return await files.change(kind, change).finally(this.work.keepWrite());
      },
      read: (file, range) => this.blocks(file.size, files.read(file, range)),
    };
  }

  /** Reads a page of a listing. Its memory counts until the next page. */
  page<Page>(read: () => Promise<Page>): Promise<Page> {
    return longRead(this.work, read, (page) => LISTED_ENTRY_BYTES * (page as { entries: [] }).entries.length);
  }

  /** A client that expects `100 Continue` sends nothing before this is read. */
  async *body(): AsyncGenerator<Buffer> {
    const { request, work } = this;
    await this.reserveBody(UPLOAD_BUFFER_BYTES);
    if (this.header('expect') !== undefined && request.httpVersion === '1.1') this.response.writeContinue();
    let bytes = 0;
    try {
      this.awaitClient();
      for await (const chunk of request.iterator({ destroyOnReturn: false })) {
        work.awaitClient(undefined);
        bytes += chunk.length;
        if (bytes > SMALL_BYTES) await this.transfer(chunk.length);
        yield chunk;
        this.awaitClient();
      }
    } catch {
      throw new DoorRefusal(
        'incompleteBody',
        'The connection ended before the body did. Send the request again.',
      );
    } finally {
      work.awaitClient(undefined);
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
    holdAnswer(this.work, this.response, bytes.length);
    this.response.end(bytes);
  }

  /** As `send` with status 200. Only a few of a client's requests read and write their texts at a time. */
  async sendLong(headers: OutgoingHttpHeaders, read: () => Promise<Iterable<string>>): Promise<void> {
    const { parts, bytes } = await this.work.built({
      begin: async () => partsOf(await read()),
    });
    this.begin(200, { ...headers, 'content-length': bytes });
    this.work.send(parts, sinkOf(this.response));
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
      if (response.write(chunk)) continue;
      this.work.awaitClient(() => response.destroy());
      await this.drained();
      this.work.awaitClient(undefined);
      await this.transfer(chunk.length);
    }
    if (!response.headersSent) this.begin(status, headers);
    response.end();
  }

  /** Even a short range keeps a whole block. */
  private async *blocks(size: number, blocks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    await this.reserve(Math.min(size, BLOB_TUNING.blockBytes));
    for await (const block of blocks)
      for (let at = 0; at < block.length; at += PIECE_BYTES) yield block.subarray(at, at + PIECE_BYTES);
  }

  private async transfer(bytes: number): Promise<void> {
    await this.work.turn();
    this.work.countTransfer(bytes);
  }

  private awaitClient(): void {
    if (this.reservedBytes > SMALL_BYTES) this.work.awaitClient(() => this.response.destroy());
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

function* partsOf(texts: Iterable<string>): AnswerSteps<undefined> {
  let part = '';
  for (const text of texts) {
    part += text;
    if (part.length < LISTING_PIECE_CHARACTERS) continue;
    yield Buffer.from(part);
    part = '';
  }
  return { head: undefined, last: Buffer.from(part) };
}
