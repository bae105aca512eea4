/** Consul's HTTP API at an agent. It passes requests on to a member, and keeps the changes of its registrations. */

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { isIP } from 'node:net';
import { unescape as percentDecoded } from 'node:querystring';
import { pipeline } from 'node:stream/promises';
import { plain } from '@synod/coordination/state/plain-name.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { hostnameOf } from '@synod/network/http1/web-access.ts';
import { Admission } from '../../../base/admission/admission.ts';
import { parseGoDuration } from '../../../base/values/durations.ts';
import { receiveWholeBody } from '../../../host/http/whole-body.ts';
import { badRequest, ConsulError, permissionDenied } from '../calls/consul-error.ts';
import { bodyAsJson, toJson } from '../calls/json.ts';
import { enableOf } from '../catalogue/maintenance.ts';
import { replacesChecks } from '../catalogue/service-definition.ts';
import { HOST_API } from '../hosts/host-messages.ts';
import { type ClusterLink, contentOf, isOutage } from './cluster-link.ts';
import type { RequestToMember } from './member-connections.ts';
import type { NodeKeeper, RegistrationChange } from './node-keeper.ts';
import { type AgentKnowledge, ownAnswer } from './own-answers.ts';
import {
  checkRegistration,
  type HostRegistration,
  keyOf,
  maintenanceRegistration,
  serviceRegistrations,
} from './registrations.ts';

export interface LocalApiParts {
  readonly link: ClusterLink;
  readonly keeper: NodeKeeper;
  /** The names under which clients may call, besides `localhost` and IP addresses. */
  readonly hosts: readonly string[];
  /** Resolves when the agent has tried the cluster once. */
  readonly serving: Promise<void>;
  readonly knowledge: () => AgentKnowledge;
  readonly reload: () => Promise<void>;
  /** The agent ends once `answered` resolves. */
  readonly leave: (answered: Promise<unknown>) => Promise<void>;
}

/** A body is held in memory, so that it can go to another member. */
const BODY_BYTES_MAX = 64 * 1024 * 1024;
const OF_ONE_CONNECTION =
  /^(connection|keep-alive|transfer-encoding|upgrade|te|trailer|expect|host|proxy-.*)$/;
const CHANGE =
  /^\/v1\/agent\/(?:(?<action>maintenance|(?:service|check)\/register)|(?<actionOnId>(?:service|check)\/deregister|service\/maintenance)\/(?<id>.+))$/;
const NO_SCRIPTS = 'define the check in a file, and start the agent with --enable-local-script-checks';

const REQUEST = { name: 'agent' };

export class LocalApi {
  private readonly parts: LocalApiParts;
  private readonly admission = new Admission();

  constructor(parts: LocalApiParts) {
    this.parts = parts;
  }

  readonly handle = (request: IncomingMessage, response: ServerResponse): void => {
    this.answer(request, response).catch((error: Error) => {
      if (response.destroyed || response.headersSent) return;
      if (!request.complete) response.setHeader('connection', 'close');
      sendText(response, error instanceof ConsulError ? error.status : 500, error.message);
    });
  };

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { link, keeper, hosts, serving, knowledge, reload, leave } = this.parts;
    const { method = 'GET', url = '/' } = request;
    refuseWebPages(request.headers, hosts);
    if (!url.startsWith('/') || url.startsWith(HOST_API))
      throw permissionDenied('the agent does not pass this path on');
    const body = await receiveWholeBody(request, this.admission.overHttp(REQUEST, response), {
      bytesMax: BODY_BYTES_MAX,
      errorOf: ({ kind, message }) =>
        kind === 'tooLarge' ? new ConsulError(413, `${message}: send it to a member`) : badRequest(message),
    });
    // A blocking read may take minutes.
    request.socket.setTimeout(0);
    await serving;
    const [path = ''] = url.split('?');
    const query = new URLSearchParams(url.slice(path.length));
    const headers = { ...endToEnd(request.headers), 'content-length': body.length };
    const permit = async () => contentOf(await link.send(() => ({ method, path: url, headers, body })));
    const change = method === 'PUT' ? changeOf(path, query, body) : undefined;
    if (change !== undefined) await keeper.change(change, permit);
    else if (path === '/v1/agent/reload' && method === 'PUT') await permit().then(reload);
    else if (path === '/v1/agent/leave' && method === 'PUT') {
      const answered = new Promise((resolve) => response.on('close', resolve));
      await permit().then(() => leave(answered));
    } else
      return this.passOn({ method, path: url, headers, body }, response).catch((error: ConsulError) => {
        const own = method === 'GET' && isOutage(error) ? ownAnswer(path, query, knowledge()) : undefined;
        if (own === undefined) throw error;
        response.writeHead(200, { 'content-type': 'application/json' }).end(toJson(own, query.has('pretty')));
      });
    response.writeHead(200, { 'content-length': 0 }).end();
  }

  private async passOn(request: RequestToMember, response: ServerResponse): Promise<void> {
    const { method, path } = request;
    const gone = new AbortController();
    response.on('close', () => response.writableEnded || gone.abort());
    const startedMs = performance.now();
    const answer = await this.parts.link.send(() => ({
      ...request,
      path: method === 'GET' ? this.targetOfRead(path, performance.now() - startedMs) : path,
      signal: gone.signal,
    }));
    await pipeline(answer, response.writeHead(answer.statusCode!, endToEnd(answer.headers)));
  }

  private targetOfRead(url: string, waitedMs: number): string {
    // Consul's agents describe themselves without a leader, and load balancers rely on it.
    if (!this.parts.link.isUp && url.startsWith('/v1/agent/'))
      return `${url}${url.includes('?') ? '&' : '?'}stale`;
    if (waitedMs < 100) return url;
    // A blocking read that moves to another member still ends when its client expects it.
    return url.replace(/(?<=\?(?:.*&)?wait=)[^&]+/, (wait) => {
      const waitMs = parseGoDuration(wait);
      return waitMs ? `${Math.max(1, Math.round(waitMs - waitedMs))}ms` : wait;
    });
  }
}

/**
 * A request without a token has the agent's rights, so no web page may send one. A page of another site shows in these headers. One
 * that has pointed its own name at this host shows in `Host`.
 */
function refuseWebPages(headers: IncomingHttpHeaders, hosts: readonly string[]): void {
  if (headers.origin !== undefined || (headers['sec-fetch-site'] ?? 'none') !== 'none')
    throw permissionDenied('an agent does not serve web pages');
  const host = hostnameOf(headers.host ?? 'localhost').toLowerCase();
  if (isIP(host) === 0 && host !== 'localhost' && !hosts.includes(host))
    throw new ConsulError(
      421,
      `this agent does not serve requests for the host ${JSON.stringify(host)}: name it in --host-whitelist`,
    );
}

function endToEnd(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !OF_ONE_CONNECTION.test(name)));
}

/** Undefined: a PUT of this path changes no registration. @throws ConsulError */
function changeOf(path: string, query: URLSearchParams, body: Uint8Array): RegistrationChange | undefined {
  const { action, actionOnId, id: encoded = '' } = CHANGE.exec(path)?.groups ?? {};
  const id = percentDecoded(encoded);
  const removal = (gone: Pick<HostRegistration, 'kind' | 'id'>): RegistrationChange => ({
    needs: gone,
    removes: (one) => keyOf(one) === keyOf(gone),
  });
  const ownerOf = ({ serviceId }: HostRegistration): RegistrationChange['needs'] =>
    serviceId === '' ? undefined : { kind: 'service', id: serviceId };
  // The agent puts it back with its own rights.
  const withoutToken = ({ token: _, ...one }: HostRegistration): HostRegistration => one;
  switch (action ?? actionOnId) {
    case 'service/register': {
      const adds = serviceRegistrations(bodyAsJson(body), NO_SCRIPTS).map(withoutToken);
      return {
        adds,
        removes: ({ kind, serviceId }) =>
          kind === 'check' && plain(serviceId) === plain(adds[0]!.id) && replacesChecks(query),
      };
    }
    case 'check/register': {
      const check = withoutToken(checkRegistration(bodyAsJson(body), NO_SCRIPTS));
      return { needs: ownerOf(check), adds: [check] };
    }
    case 'service/deregister':
      return removal({ kind: 'service', id });
    case 'check/deregister':
      return removal({ kind: 'check', id });
    case 'maintenance':
    case 'service/maintenance': {
      const maintenance = maintenanceRegistration(id, query.get('reason') ?? '');
      const change = enableOf({ query }) ? { adds: [maintenance] } : removal(maintenance);
      return { ...change, needs: ownerOf(maintenance) };
    }
    default:
      return undefined;
  }
}
