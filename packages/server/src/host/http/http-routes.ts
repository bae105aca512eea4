/**
 * A table of HTTP/1.1 routes. Every protocol may add its own to the member's shared table, which is served wherever clients speak
 * HTTP/1.1, and one with an address of its own may serve a table of its own there.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { answersForAccess, refusesHost, type WebAccess } from '@synod/network/http1/web-access.ts';
import { cleanPath, type RequestTarget, requestTarget } from './request-target.ts';

export type HttpHandler = (request: IncomingMessage, response: ServerResponse) => void;

export type RouteHandler = (
  request: IncomingMessage,
  response: ServerResponse,
  target: RequestTarget,
) => void;

export interface HttpRoute {
  /** Such as `GET`; undefined: the handler takes every method. `OPTIONS` counts as a browser's preflight unless a route names it. */
  readonly method?: string;
  /** Matches this path only. If it ends with a slash, matches every path below it too, unless another route matches more of it. */
  readonly path: string;
  readonly handler: RouteHandler;
}

/** A check for load balancers. It takes every method. Unlike a handler, it can come from a worker. */
export interface TextRoute {
  readonly path: string;
  readonly answer: () => TextAnswer | Promise<TextAnswer>;
}

export type TextAnswer = readonly [status: number, line: string];

/** The routes of one path, by method. */
type Methods = Map<string | undefined, RouteHandler>;

export class HttpRoutes {
  private readonly paths = new Map<string, Methods>();
  /** The paths that end with a slash, the longest first. */
  private prefixes: readonly string[] = [];

  /** Throws if the table has a route for the same path and method. */
  add(...routes: readonly HttpRoute[]): void {
    for (const { method, path, handler } of routes) {
      const methods: Methods = this.paths.get(path) ?? new Map();
      if (methods.has(method)) throw new Error(`two HTTP routes for ${method ?? 'all methods'} ${path}`);
      this.paths.set(path, methods.set(method, handler));
    }
    this.prefixes = [...this.paths.keys()]
      .filter((path) => path.endsWith('/'))
      .sort((a, b) => b.length - a.length);
  }

  addText({ path, answer }: TextRoute): void {
    const handler: RouteHandler = async (_request, response) => {
      const [status, line] = await answer();
      sendText(response, status, `${line}\n`);
    };
    // HAProxy checks with OPTIONS by default.
    this.add({ path, handler }, { method: 'OPTIONS', path, handler });
  }

  /** Answers requests by this table. `access` limits which web pages may ask; undefined: any may. */
  handler(access?: WebAccess): HttpHandler {
    return (request, response) => {
      const target = requestTarget(request.url ?? '');
      const takesOptions = request.method === 'OPTIONS' && this.methodsAt(target?.path ?? '')?.has('OPTIONS');
      const answers = takesOptions ? refusesHost : answersForAccess;
      if (access !== undefined && answers(access, request, response, target?.host)) return;
      this.serve(request, response, target);
    };
  }

  private serve(request: IncomingMessage, response: ServerResponse, target: RequestTarget | undefined): void {
    if (target === undefined) {
      response.setHeader('connection', 'close');
      sendText(response, 400, `no page is called ${JSON.stringify(request.url)}\n`);
      return;
    }
    const { path, query } = target;
    const clean = cleanPath(path);
    if (clean !== undefined) {
      redirect(response, query === '' ? clean : `${clean}?${query}`);
      return;
    }
    const methods = this.methodsAt(path);
    // Node leaves out the body of a response to HEAD.
    const method = request.method === 'HEAD' && methods?.has('HEAD') !== true ? 'GET' : request.method;
    const handler = methods?.get(method) ?? methods?.get(undefined);
    if (handler !== undefined) handler(request, response, target);
    else if (methods === undefined) sendText(response, 404, '404 page not found\n');
    else {
      response.setHeader('allow', [...methods.keys()].join(', '));
      sendText(response, 405, 'Method Not Allowed\n');
    }
  }

  private methodsAt(path: string): Methods | undefined {
    const exact = this.paths.get(path);
    if (exact !== undefined) return exact;
    const prefix = this.prefixes.find((candidate) => path.startsWith(candidate));
    return prefix === undefined ? undefined : this.paths.get(prefix);
  }
}

/** Clients repeat the request with the same method and body. */
function redirect(response: ServerResponse, location: string): void {
  response.writeHead(307, { location: encodeURI(location), 'content-length': 0 }).end();
}
