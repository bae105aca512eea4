/** Keeps other web sites from using a visitor's browser to reach the dashboard. */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';
import { hostnameOf } from '@synod/network/http1/web-access.ts';
import { PageRefusal } from '../../../host/page-calls/page-refusal.ts';

const CONTENT_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ');

/** Every answer has these. */
export const GUARD_HEADERS = new Map([
  ['content-security-policy', CONTENT_POLICY],
  ['cross-origin-resource-policy', 'same-origin'],
  ['x-content-type-options', 'nosniff'],
  ['referrer-policy', 'same-origin'],
  ['cache-control', 'no-store'],
]);

/**
 * Against DNS rebinding, where a site points its own name at this member. It cannot do so with an address, and over TLS the
 * certificate would not match.
 */
export function requireKnownHost({ headers, socket }: IncomingMessage, names: readonly string[]): void {
  const host = hostnameOf(headers.host ?? '').toLowerCase();
  if (socket instanceof TLSSocket || isIP(host) !== 0 || host === 'localhost' || names.includes(host)) return;
  throw new PageRefusal(
    421,
    `The dashboard does not answer under the name ${JSON.stringify(host)}. Add it to --dashboard-hosts.`,
  );
}

/** Browsers send Sec-Fetch-Site only to HTTPS and to their own machine, and Origin with every POST. Programs send neither. */
export function requireOwnPage({ headers }: IncomingMessage): void {
  const { origin, host, 'sec-fetch-site': site } = headers;
  const isOwn =
    site === undefined ? origin === undefined || URL.parse(origin)?.host === host : site === 'same-origin';
  if (!isOwn)
    throw new PageRefusal(
      403,
      'Only the dashboard’s own page may ask this. A proxy must pass on the Host header.',
    );
}

/** Another site can send JSON only after a preflight request, which the dashboard never grants. */
export function requireJsonPost({ method, headers }: IncomingMessage): void {
  if (method !== 'POST' || !/^application\/json\s*(;|$)/i.test(headers['content-type'] ?? ''))
    throw new PageRefusal(400, 'A call must be a POST with the content type application/json.');
}
