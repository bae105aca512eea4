/**
 * Which web pages may send requests over HTTP/1.1, and under which host names: `--cors` and `--host-whitelist`. The
 * second protects against DNS rebinding, where a page points its own name at this member; TLS does so by itself.
 * Knows no path and no service.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { usesTls } from '../sockets/client-facts.ts';
import { sendText } from './text-answers.ts';

export interface WebAccess {
  /** Origins as browsers send them, such as `https://console.example.com`. */
  readonly origins: readonly string[] | 'any';
  /** Names or IP addresses, without a port. `*.NAME` stands for all names below NAME. */
  readonly hosts: readonly string[] | 'any';
}

/** etcd's default. */
export const ANY_WEB_ACCESS: WebAccess = { origins: 'any', hosts: 'any' };

const METHODS = 'POST, GET, OPTIONS, PUT, DELETE';
const HEADERS = 'accept, content-type, authorization';
const FORBIDDEN = 403;
const MISDIRECTED = 421;

/**
 * Answers refused requests and preflight requests, and returns true if it did.
 * @param targetHost from a request line with an absolute URL, which then replaces the Host field
 */
export function answersForAccess(
  access: WebAccess,
  request: IncomingMessage,
  response: ServerResponse,
  targetHost?: string | undefined,
): boolean {
  if (refusesHost(access, request, response, targetHost)) return true;
  const origin = allowedOrigin(access, request.headers.origin);
  if (origin !== undefined) {
    response.setHeader('access-control-allow-methods', METHODS);
    response.setHeader('access-control-allow-origin', origin);
    response.setHeader('access-control-allow-headers', HEADERS);
  }
  // The answer depends on the origin, which caches must know.
  if (access.origins !== 'any') response.setHeader('vary', 'Origin');
  if (request.method === 'OPTIONS') response.writeHead(200, { 'content-length': 0 }).end();
  else if (origin === undefined && isWriteOfForeignPage(request))
    sendText(
      response,
      FORBIDDEN,
      `this member does not serve web pages of ${JSON.stringify(request.headers.origin)}: name that origin in --cors\n`,
    );
  else return false;
  return true;
}

/**
 * A browser sends a POST of plain text without asking first, and only hides the answer. A page that has pointed its own name at this
 * member gets no `Sec-Fetch-Site`, which is sent only over TLS and to the browser's own machine.
 */
function isWriteOfForeignPage({ method, headers }: IncomingMessage): boolean {
  if (method === 'GET' || method === 'HEAD') return false;
  return headers.origin !== undefined && headers['sec-fetch-site'] !== 'same-origin';
}

/** Answers a request for a host that is not allowed, and returns true if it did. */
export function refusesHost(
  access: WebAccess,
  request: IncomingMessage,
  response: ServerResponse,
  targetHost: string | undefined,
): boolean {
  const host = hostnameOf(targetHost ?? request.headers.host ?? '');
  const isHost = (name: string): boolean =>
    name.startsWith('*.') ? host.endsWith(name.slice(1)) : name === host;
  if (usesTls(request.socket) || access.hosts === 'any' || access.hosts.some(isHost)) return false;
  sendText(
    response,
    MISDIRECTED,
    `this member does not serve requests for the host ${JSON.stringify(host)}: name it in --host-whitelist, or use TLS\n`,
  );
  return true;
}

/** Removes the port: `[::1]:2379` becomes `::1`. Anything that is no host stays as it is and matches no list. */
export function hostnameOf(host: string): string {
  const match = /^(?:\[([^\]]*)\]|([^:[\]]*))(?::[^:]*)?$/.exec(host);
  return match?.[1] ?? match?.[2] ?? host;
}

function allowedOrigin({ origins }: WebAccess, asked: string | undefined): string | undefined {
  if (origins === 'any') return '*';
  return asked !== undefined && origins.includes(asked) ? asked : undefined;
}
