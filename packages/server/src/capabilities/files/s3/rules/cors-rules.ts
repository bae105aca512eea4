/** A bucket's rules for requests from web pages. */
import type { XmlElement } from '../../exchange/xml-element.ts';
import { refuseXml } from '../../exchange/xml-reader.ts';
import { S3Error } from '../wire/s3-error.ts';
import { countOf } from '../wire/s3-request.ts';

export interface CorsRule {
  /** Origins and headers may have one `*`. */
  readonly origins: readonly string[];
  readonly methods: readonly string[];
  readonly headers: readonly string[];
  readonly exposedHeaders: readonly string[];
  readonly ageSecondsMax: number | undefined;
}

export interface CorsRequest {
  readonly origin: string;
  readonly method: string;
  /** In lower case. */
  readonly headers: readonly string[];
}

const METHODS = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE'];
/** Each is compared with every pattern of every rule. No browser asks for so many. */
const REQUEST_HEADERS_MAX = 256;

export function readCorsRules(configuration: XmlElement): CorsRule[] {
  const rules = configuration.all('CORSRule');
  return rules.length === 0 ? refuseXml('it needs a CORSRule') : rules.map(readRule);
}

/** The headers of the answer, by the first rule that allows the request. Undefined if none does. */
export function corsHeaders(
  rules: readonly CorsRule[],
  { origin, method, headers }: CorsRequest,
): Map<string, string> | undefined {
  if (headers.length > REQUEST_HEADERS_MAX)
    throw new S3Error('AccessForbidden', `A preflight may ask for at most ${REQUEST_HEADERS_MAX} headers.`);
  const rule = rules.find(
    (one) =>
      matchesAny(one.origins, origin) &&
      one.methods.includes(method) &&
      headers.every((name) => matchesAny(one.headers, name)),
  );
  if (rule === undefined) return undefined;
  const isForAll = rule.origins.includes('*');
  const answer = {
    'access-control-allow-origin': isForAll ? '*' : origin,
    'access-control-allow-credentials': isForAll ? '' : 'true',
    'access-control-allow-methods': rule.methods.join(', '),
    'access-control-allow-headers': headers.join(', '),
    'access-control-expose-headers': rule.exposedHeaders.join(', '),
    'access-control-max-age': String(rule.ageSecondsMax ?? ''),
  };
  return new Map(Object.entries(answer).filter(([, value]) => value !== ''));
}

function readRule(element: XmlElement): CorsRule {
  const texts = (name: string): string[] => element.all(name).map(({ text }) => text.trim());
  const rule = {
    origins: texts('AllowedOrigin'),
    methods: texts('AllowedMethod'),
    headers: texts('AllowedHeader').map((name) => name.toLowerCase()),
    exposedHeaders: texts('ExposeHeader'),
    ageSecondsMax: countOf('MaxAgeSeconds', element.textOf('MaxAgeSeconds')),
  };
  if (rule.origins.length === 0 || rule.methods.length === 0)
    refuseXml('a CORSRule needs an AllowedOrigin and an AllowedMethod');
  if (!rule.methods.every((method) => METHODS.includes(method)))
    throw new S3Error('InvalidRequest', `An AllowedMethod is one of ${METHODS.join(', ')}.`);
  for (const text of [...rule.origins, ...rule.headers, ...rule.exposedHeaders])
    if (!/^[!-~]+$/.test(text) || text.split('*').length > 2)
      throw new S3Error(
        'InvalidRequest',
        `${JSON.stringify(text)} must be an origin or a header, with at most one *.`,
      );
  return rule;
}

function matchesAny(patterns: readonly string[], text: string): boolean {
  return patterns.some((pattern) => {
    const star = pattern.indexOf('*');
    if (star < 0) return text === pattern;
    return text.startsWith(pattern.slice(0, star)) && text.slice(star).endsWith(pattern.slice(star + 1));
  });
}
