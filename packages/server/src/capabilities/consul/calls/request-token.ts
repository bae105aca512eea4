/** Where a request has its token. */
import type { IncomingHttpHeaders } from 'node:http';

const BEARER = /^bearer /i;

/** In Consul's order: the parameter, then its own header, then the standard one. Empty: there is none. */
export function tokenOf(headers: IncomingHttpHeaders, query: URLSearchParams): string {
  const given = query.get('token') || headers['x-consul-token'];
  if (typeof given === 'string' && given !== '') return given;
  const { authorization = '' } = headers;
  return BEARER.test(authorization) ? authorization.replace(BEARER, '').trim() : '';
}
