/** The one kind of denial that Synod enforces in the policies of buckets, queues and topics: that of requests without TLS. */
import type { IncomingMessage } from 'node:http';
import { tlsVersionOfSocket } from '@synod/network/sockets/tls-version.ts';
import { withoutByteOrderMark } from '../../host/json-input.ts';
import { isLike } from './wildcards.ts';

/** Members of an earlier release would serve what such a statement denies. */
export const TLS_STATEMENTS_SINCE = 13;
/** No statement denies a request with this version. */
export const NEWEST_TLS = 1.3;
export const TLS_STATEMENT_RULE =
  'Synod enforces a Deny only if it has the Principal "*", an Action, and a Condition that aws:SecureTransport is false or that s3:TlsVersion is too low';

export interface TlsStatement {
  /** Patterns in lower case. */
  readonly actions: readonly string[];
  /** Patterns. */
  readonly resources: readonly string[];
  /** The lowest version of TLS that passes. */
  readonly versionMin: number;
}

const VERSIONS = [1.2, NEWEST_TLS];
const FIELDS = ['Sid', 'Effect', 'Principal', 'Action', 'Resource', 'Condition'];

/** Undefined: the statement says something else, or more. */
export function readTlsStatement(statement: unknown): TlsStatement | undefined {
  const fields = Object.fromEntries(pairsOf(statement));
  const { Effect, Principal, Action, Resource = '*', Condition } = fields;
  if (Effect !== 'Deny' || !isEverybody(Principal)) return undefined;
  if (!Object.keys(fields).every((name) => FIELDS.includes(name))) return undefined;
  const [actions, resources, versionMin] = [
    patternsOf(Action),
    patternsOf(Resource),
    versionMinOf(Condition),
  ];
  if (actions === undefined || resources === undefined || versionMin === undefined) return undefined;
  return { actions: actions.map((action) => action.toLowerCase()), resources, versionMin };
}

/** @param policy a stored one, which is JSON */
export function tlsStatementsIn(policy: string | undefined): TlsStatement[] {
  const statements: unknown[] = policy ? [JSON.parse(withoutByteOrderMark(policy))?.Statement].flat() : [];
  return statements.flatMap((statement) => readTlsStatement(statement) ?? []);
}

/** @param action as in `s3:GetObject` */
export function namesAction({ actions }: TlsStatement, action: string): boolean {
  return actions.some((pattern) => isLike(action.toLowerCase(), pattern));
}

export function isEverybody(principal: unknown): boolean {
  return ['"*"', '{"AWS":"*"}', '{"AWS":["*"]}'].includes(JSON.stringify(principal));
}

/** 0: no TLS. Any client can send `X-Forwarded-Proto`, so that header counts only against the request. */
export function tlsVersionOf({ socket, headers }: IncomingMessage): number {
  return /\bhttp\b/i.test(String(headers['x-forwarded-proto'])) ? 0 : tlsVersionOfSocket(socket);
}

/** The text of a refusal. @param owner as in `the bucket photos` */
export function tlsRefusal(owner: string, { versionMin }: TlsStatement): string {
  return `The policy of ${owner} denies this request without TLS ${versionMin} or later. Use an https:// address and a client with that version, also between a proxy and the member. Or change the policy.`;
}

/** A statement denies a request that meets all its conditions. So the most lenient one decides. */
function versionMinOf(condition: unknown): number | undefined {
  const bounds = pairsOf(condition).flatMap(([operator, tests]) =>
    pairsOf(tests).map(([key, value]) =>
      boundOf(`${operator.replace(/IfExists$/, '')} ${key.toLowerCase()}`, String(value).toLowerCase()),
    ),
  );
  const lowest = Math.min(...bounds.map((bound) => bound ?? Number.NaN));
  return Number.isFinite(lowest) ? lowest : undefined;
}

function boundOf(test: string, value: string): number | undefined {
  const number = /^1(\.\d+)?$/.test(value) ? Number(value) : Number.NaN;
  if (test === 'NumericLessThan s3:tlsversion') return VERSIONS.find((version) => version >= number);
  if (test === 'NumericLessThanEquals s3:tlsversion') return VERSIONS.find((version) => version > number);
  if (value !== 'false') return undefined;
  if (test === 'Bool aws:securetransport') return VERSIONS[0];
  // This exempts Amazon's own services, and no client is one.
  return test === 'Bool aws:principalisawsservice' ? Number.POSITIVE_INFINITY : undefined;
}

function patternsOf(value: unknown): string[] | undefined {
  const texts = [value].flat();
  const isPlain = (text: unknown): text is string => typeof text === 'string' && !text.includes('${');
  return texts.length > 0 && texts.every(isPlain) ? texts : undefined;
}

/** What is no object counts as one with an empty key, so that it does not pass unseen. */
export function pairsOf(value: unknown): [string, unknown][] {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  return isObject ? Object.entries(value) : [['', value]];
}
