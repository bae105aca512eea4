/**
 * Answers the HTTP requests of Consul's clients: finds the route, checks what all routes have in common, calls the handler, and sends its
 * answer with the headers that clients expect.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { posix } from 'node:path';
import { pipeline } from 'node:stream';
import type { Caller } from '@synod/coordination';
import { STALL_MS } from '@synod/network/http1/limits.ts';
import { sendWhole, TEXT_TYPE } from '@synod/network/http1/text-answers.ts';
import { answersForAccess, type WebAccess } from '@synod/network/http1/web-access.ts';
import { sinkOf } from '@synod/network/sockets/part-sink.ts';
import { type Admission, kindsOf } from '../../../base/admission/admission.ts';
import type { Work } from '../../../base/admission/work.ts';
import { CLIENT_GONE, WorkRefusal } from '../../../base/admission/work-refusal.ts';
import type { Audit } from '../../../base/log/audit-entry.ts';
import { holdAnswer } from '../../../host/http/large-answer.ts';
import { receiveWholeBody } from '../../../host/http/whole-body.ts';
import type { SharedRate } from '../../../host/shared-rate.ts';
import type { ConsulAnswer } from '../calls/answer.ts';
import { ConsulCall } from '../calls/consul-call.ts';
import { badRequest, ConsulError, permissionDenied } from '../calls/consul-error.ts';
import type { ConsulMember } from '../calls/consul-member.ts';
import { toJson } from '../calls/json.ts';
import { BLOCKING_QUERY_BYTES, BODY_BYTES_MAX, CALLER_TRIES_MAX } from '../calls/limits.ts';
import { queryOptionsOf, wantsPretty } from '../calls/query-options.ts';
import { CallerOutdated } from '../calls/refusal-error.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { AuditedRequest } from './audited-request.ts';
import type { CallerFinder } from './callers.ts';
import type { LeaderContact } from './leader-contact.ts';
import type { RouteTable } from './route-table.ts';

export interface FrontParts {
  readonly member: ConsulMember;
  readonly admission: Admission;
  readonly routes: RouteTable;
  readonly callers: CallerFinder;
  readonly contact: LeaderContact;
  readonly webAccess: WebAccess;
  readonly audit?: Audit | undefined;
  /** Resolves when the member serves clients. */
  readonly serving: Promise<void>;
  /** Of all connections together. Undefined: there is no limit. */
  readonly rate?: SharedRate | undefined;
  readonly ended: (route: ConsulRoute, milliseconds: number) => void;
}

/** The target of a request. The path is as it was sent, because a key may contain an encoded slash. */
interface Target {
  readonly path: string;
  readonly query: URLSearchParams;
}

const API = '/v1/';
const ROOT_TEXT =
  'Consul Agent: UI disabled. This is a member of a Synod cluster, which serves the API below /v1/.\n';
const CACHEABLE = /^\/v1\/(catalog|health)\//;
const NOT_PRINTABLE = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u;

const TOO_MANY_QUERIES =
  "your blocking queries fill your share of this member's memory: end some, watch a prefix instead of many keys, or raise --memory-limit";

const KINDS = kindsOf(
  'consul',
  /\/v1\/(session\/renew|agent\/check\/(pass|warn|fail|update)|status|operator)\//,
);

/** The body is not parsed yet. An operation of a transaction has about this size. */
const BYTES_AN_OPERATION = 100;
const NO_BODY = new Uint8Array(0);
const BODY_STATUS = { tooLarge: 413, busy: 429, incomplete: 400, late: 408 } as const;

export class ConsulFront {
  private readonly parts: FrontParts;

  /** Blocking reads that are open now. */
  blockingCount = 0;

  constructor(parts: FrontParts) {
    this.parts = parts;
  }

  readonly handle = (request: IncomingMessage, response: ServerResponse): void => {
    response.setHeader('vary', 'Accept-Encoding');
    void this.answer(request, response).catch((error: unknown) => {
      if (error instanceof ConsulError) fail(response, error);
      else if (error instanceof WorkRefusal)
        fail(response, {
          status: error.kind === 'tooLarge' ? 413 : 429,
          message: error.message,
          headers: {},
        });
      else {
        this.parts.member.log.error('a request of a Consul client failed', { error: String(error) });
        fail(response, new ConsulError(500, 'internal error: see the log of this member'));
      }
    });
  };

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { routes, webAccess } = this.parts;
    const { path, query } = targetOf(request);
    if (request.method === 'OPTIONS' && path.startsWith(API))
      response.setHeader('allow', ['OPTIONS', ...routes.methodsAt(path)].join(','));
    // Consul lets no other origin read its answers, unless the operator says so.
    const origins = webAccess.origins === 'any' ? [] : webAccess.origins;
    if (answersForAccess({ ...webAccess, origins }, request, response)) return;
    if (!path.startsWith(API)) {
      if (path === '/' && request.method === 'GET')
        sendWhole(response, 200, { 'content-type': TEXT_TYPE }, ROOT_TEXT);
      else sendWhole(response, 404, { 'content-type': TEXT_TYPE }, '404 page not found\n');
      return;
    }
    if (this.parts.rate?.take() === false)
      throw new ConsulError(429, 'rate limit exceeded, try again later for this operation');
    const { route, parameters } = routes.find(request.method ?? '', path);
    const startedMs = performance.now();
    const audited =
      this.parts.audit && new AuditedRequest(this.parts.audit, { request, query, route, parameters });
    const work = this.parts.admission.overHttp(KINDS(`${route.method} ${route.path}`), response);
    const answering = this.call({ request, response, work, path, query, route, parameters, audited });
    const answer = await (audited?.observe(answering) ?? answering);
    this.send(response, work, answer, query);
    this.parts.ended(route, performance.now() - startedMs);
  }

  private async call({
    request,
    response,
    work,
    path,
    query,
    route,
    parameters,
    audited,
  }: {
    readonly audited: AuditedRequest | undefined;
    readonly request: IncomingMessage;
    readonly response: ServerResponse;
    readonly work: Work;
    readonly path: string;
    readonly query: URLSearchParams;
    readonly route: ConsulRoute;
    readonly parameters: Readonly<Record<string, string>>;
  }): Promise<ConsulAnswer> {
    const { member, callers, serving } = this.parts;
    checkPlace(query, member.datacenter);
    const { headers } = request;
    // Consul's agents answer these from their own state, also without a server.
    const isOwn = route.method === 'GET' && route.path.startsWith('/v1/agent/') && !query.has('consistent');
    if (isOwn && member.service.isCutOff) query.set('stale', '');
    const options = queryOptionsOf(query, {
      ageMs: this.parts.contact.millisecondsAgo,
      isCacheable: CACHEABLE.test(route.path),
      cacheControl: headers['cache-control'] ?? '',
    });
    const body = route.streamsBody ? NO_BODY : await this.bodyOf(request, work, route);
    // The start of the member, and a blocking read, may take minutes.
    request.socket.setTimeout(0);
    await serving;
    const ended = new AbortController();
    // A signal and an abort are costly. Node makes the signal at its first use, and nothing waits after the answer.
    response.on('close', () => response.writableEnded || ended.abort(CLIENT_GONE));
    const remoteAddress = request.socket.remoteAddress ?? '';
    const parts = {
      member,
      work,
      path,
      parameters,
      query,
      headers,
      options,
      body,
      bodyStream: streamOf(request),
      remoteAddress,
      agent: await callers.agentOf(request),
      ended,
    };
    for (let tries = 1; ; tries++) {
      const caller =
        route.access === 'public' ? undefined : await callers.find(request, query, options.mode !== 'stale');
      audited?.identified(caller, body);
      this.admit(route, caller);
      const user = caller?.kind === 'user' ? caller.name : undefined;
      work.identify(user);
      const isWrite = route.method !== 'GET' && !route.streamsBody;
      await (isWrite
        ? work.writeTurn(body.length, route.path === '/v1/txn' ? body.length / BYTES_AN_OPERATION : 1)
        : work.turn());
      const blocking = options.index > 0 ? 1 : 0;
      const memory =
        blocking > 0 || query.has('hash') ? this.parts.admission.standing(remoteAddress, user) : undefined;
      const standingBytes = BLOCKING_QUERY_BYTES + 2 * (request.url?.length ?? 0);
      if (memory?.take(standingBytes) === false) throw new ConsulError(429, TOO_MANY_QUERIES);
      this.blockingCount += blocking;
      const written = work.keepWrite();
      try {
        return await route.handler(new ConsulCall({ ...parts, caller }));
      } catch (error) {
        if (!(error instanceof CallerOutdated) || tries === CALLER_TRIES_MAX || route.streamsBody)
          throw error;
      } finally {
        written();
        this.blockingCount -= blocking;
        memory?.give(standingBytes);
      }
    }
  }

  private bodyOf(request: IncomingMessage, work: Work, route: ConsulRoute): Promise<Buffer> {
    const { bodyBytesMax: bytesMax = BODY_BYTES_MAX } = route;
    return receiveWholeBody(request, work, {
      bytesMax,
      errorOf: ({ kind, message, bytes }) =>
        new ConsulError(
          BODY_STATUS[kind],
          kind === 'tooLarge'
            ? (route.bodyTooLarge?.(bytes) ?? `Request body too large, max size: ${bytesMax} bytes`)
            : message,
        ),
    });
  }

  private admit({ access }: ConsulRoute, caller: Caller | undefined): void {
    if (access === 'public' || access === 'keys') return;
    const refusal = this.parts.member.service.accessRefusal(caller, access);
    if (refusal !== undefined)
      throw permissionDenied(
        caller === undefined
          ? 'the request has no token'
          : access === 'root'
            ? 'this needs the root role'
            : 'there is no such user',
      );
  }

  private send(response: ServerResponse, work: Work, answer: ConsulAnswer, query: URLSearchParams): void {
    // The client has gone.
    if (response.destroyed) {
      if (answer.kind === 'stream') answer.close();
      return;
    }
    const { status = 200, index, headers = {} } = answer;
    const isPretty = wantsPretty(query);
    const text = answer.kind === 'json' ? toJson(answer.value, isPretty) : '';
    const hasRoom = holdAnswer(work, response, answer.kind === 'bytes' ? answer.bytes.length : text.length);
    if (!hasRoom && response.req.method === 'GET') throw work.refuse();
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    if (index !== undefined) this.addReadHeaders(response, index);
    switch (answer.kind) {
      case 'json':
        sendWhole(response, status, { 'content-type': 'application/json' }, isPretty ? `${text}\n` : text);
        return;
      case 'text':
        sendWhole(response, status, { 'content-type': TEXT_TYPE }, answer.text);
        return;
      case 'bytes':
        response
          .writeHead(status, { 'content-type': answer.type, 'content-length': answer.bytes.length })
          .end(answer.bytes);
        return;
      case 'parts': {
        const { parts, bytes } = answer.body;
        response.writeHead(status, { 'content-type': answer.type, 'content-length': bytes });
        if (parts.length === 1) response.end(parts[0]);
        else work.send(parts, sinkOf(response));
        return;
      }
      case 'stream':
        pipeline(answer.pieces, response.writeHead(status), () => answer.close());
        return;
      case 'empty':
        response.writeHead(status, { 'content-length': 0 }).end();
    }
  }

  private addReadHeaders(response: ServerResponse, index: number): void {
    const { member, contact } = this.parts;
    // Clients take 0 for an error.
    response.setHeader('x-consul-index', Math.max(index, 1));
    response.setHeader('x-consul-knownleader', String(member.service.hasLeader));
    response.setHeader('x-consul-lastcontact', Math.round(contact.millisecondsAgo));
    response.setHeader('x-consul-default-acl-policy', member.service.authEnabled ? 'deny' : 'allow');
  }
}

/** A reader that stops early leaves the connection open for its answer. */
async function* streamOf(request: IncomingMessage): AsyncGenerator<Uint8Array> {
  request.socket.setTimeout(STALL_MS);
  yield* request.iterator({ destroyOnReturn: false });
  request.socket.setTimeout(0);
}

/** @throws ConsulError */
function targetOf({ url = '/' }: IncomingMessage): Target {
  const mark = url.indexOf('?');
  const path = mark < 0 ? url : url.slice(0, mark);
  if (!path.startsWith('/')) throw badRequest(`no page is called ${JSON.stringify(url)}`);
  // As Go's server does, which Consul's clients know.
  if (path.includes('//')) {
    const location = posix.normalize(path) + (mark < 0 ? '' : url.slice(mark));
    throw new ConsulError(301, '', { location });
  }
  let decoded: string;
  try {
    decoded = decodeURIComponent(path);
  } catch {
    throw badRequest(`the path ${JSON.stringify(path)} is not valid UTF-8 with percent signs`);
  }
  if (NOT_PRINTABLE.test(decoded)) throw badRequest('the path has characters that cannot be printed');
  return { path, query: new URLSearchParams(mark < 0 ? '' : url.slice(mark + 1)) };
}

/** @throws ConsulError if the request is for another datacenter, or for a part of Consul Enterprise */
function checkPlace(query: URLSearchParams, datacenter: string): void {
  const asked = query.get('dc') ?? '';
  if (asked !== '' && asked !== datacenter) throw new ConsulError(500, 'No path to datacenter');
  for (const name of ['ns', 'partition']) {
    const value = query.get(name) ?? '';
    if (value !== '' && value !== 'default')
      throw badRequest(`Invalid query parameter: "${name}" - it is a feature of Consul Enterprise`);
  }
}

function fail(
  response: ServerResponse,
  { status, message, headers }: Pick<ConsulError, 'status' | 'message' | 'headers'>,
): void {
  if (response.destroyed || response.headersSent) return;
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  // The rest of the body was not read.
  if (!response.req.complete) response.setHeader('connection', 'close');
  sendWhole(response, status, { 'content-type': TEXT_TYPE }, message);
}
