/** The line of one request in the audit log. */
import type { IncomingMessage } from 'node:http';
import type { Caller } from '@synod/coordination';
import {
  type Audit,
  type AuditOutcome,
  namesIn,
  outcomeOfHttp,
  SIGN_IN,
} from '../../../base/log/audit-entry.ts';
import { parseJsonValue } from '../../../host/json-input.ts';
import type { ConsulAnswer } from '../calls/answer.ts';
import { ConsulError } from '../calls/consul-error.ts';
import type { ConsulRoute } from '../calls/route.ts';

interface RoutedRequest {
  readonly request: IncomingMessage;
  readonly query: URLSearchParams;
  readonly route: ConsulRoute;
  readonly parameters: Readonly<Record<string, string>>;
}

const FIELDS = /^(keys?|name|id|node|address|source|service(id)?|check(id|s)?|kv|verb|session|accessorid)$/i;
/** Old clients have the secret of a token in `ID`. */
const ACL_FIELDS = /^(name|accessorid|policies)$/i;
/** The bodies of other routes are values. */
const NAMING_BODIES =
  /\/(txn|(de)?register|session\/create|check\/update\/.id|import\/keys|acl\/(policy|token)(\/:id)?)$/;
const HEARTBEATS = /\/(session\/renew|check\/pass|v1\/host)\//;

export class AuditedRequest {
  private readonly audit: Audit;
  private readonly routed: RoutedRequest;
  private readonly address: string | undefined;
  /** Undefined until the credentials have passed, or were missing. */
  private known: { readonly caller: Caller | undefined; readonly body: Uint8Array } | undefined;

  constructor(audit: Audit, routed: RoutedRequest) {
    this.audit = audit;
    this.routed = routed;
    this.address = routed.request.socket.remoteAddress;
  }

  identified(caller: Caller | undefined, body: Uint8Array): void {
    this.known = { caller, body };
  }

  async observe(answering: Promise<ConsulAnswer>): Promise<ConsulAnswer> {
    const answer = await answering.catch((error: unknown) => {
      this.end(outcomeOfHttp(error instanceof ConsulError ? error.status : 500));
      throw error;
    });
    // A lock or a check-and-set that fails has the status 200.
    const hasFailed = answer.kind === 'json' && answer.value === false;
    this.end(
      hasFailed ? { outcome: 'failed', code: 200 } : outcomeOfHttp(answer.status ?? 200),
      createdBy(answer),
    );
    return answer;
  }

  private end(result: AuditOutcome, created?: string): void {
    const { known, address } = this;
    const { query, route, parameters } = this.routed;
    const user = known?.caller?.kind === 'user' ? known.caller.name : undefined;
    const line = { user, address, protocol: 'consul', ...result };
    const named = namesIn(parameters, FIELDS) as object;
    const hasWrongToken = result.outcome === 'denied' && known === undefined;
    if (hasWrongToken) this.audit({ ...line, action: SIGN_IN, target: named });
    if (hasWrongToken || route.method === 'GET') return;
    const body =
      known !== undefined && NAMING_BODIES.test(route.path)
        ? parseJsonValue(new TextDecoder().decode(known.body))
        : undefined;
    if (changesNothing(route.path, body)) return;
    const target = {
      id: created,
      ...named,
      options: ['recurse', 'cas', 'acquire', 'release'].filter((name) => query.has(name)).join(),
      body: namesIn(body, route.path.includes('/acl/') ? ACL_FIELDS : FIELDS),
    };
    this.audit({ ...line, action: `${route.method} ${route.path.replace('*', ':')}`, target });
  }
}

/** The id of a new session, policy or event, or the accessor of a token. */
function createdBy(answer: ConsulAnswer): string | undefined {
  const value = (answer.kind === 'json' ? answer.value : undefined) as
    | { AccessorID?: string; ID?: string }
    | undefined;
  return value?.AccessorID ?? value?.ID;
}

function changesNothing(path: string, body: unknown): boolean {
  const textOf = (fields: RegExp): string => JSON.stringify(namesIn(body, fields)) ?? '';
  if (path.endsWith('/txn')) return Array.isArray(body) && !/"verb":"(?!get|check-)/i.test(textOf(FIELDS));
  if (path.includes('/check/update/')) return /^{"status":"pass(ing)?"}$/i.test(textOf(/^status$/i));
  return HEARTBEATS.test(path);
}
