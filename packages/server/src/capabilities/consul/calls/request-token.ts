/** Where a request has its token. */
import type { IncomingHttpHeaders } from 'node:http';

/** `synod agent` adds its own secret to every request. It names the node, and is the token of a request that has none. */
export const AGENT_HEADER = 'x-synod-agent';
/** Marks the answer to a secret that is no agent's. */
export const AGENT_REFUSED_HEADER = 'x-synod-agent-refused';

const BEARER = /^bearer /i;

/** In Consul's order: the parameter, then its own header, then the standard one. Empty: there is none. */
export function tokenOf(headers: IncomingHttpHeaders, query: URLSearchParams): string {
  const given = query.get('token') || headers['x-consul-token'];
  if (typeof given === 'string' && given !== '') return given;
  const { authorization = '' } = headers;
  return BEARER.test(authorization) ? authorization.replace(BEARER, '').trim() : '';
}
