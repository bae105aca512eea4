/** AWS Signature Version 4: reads the signature of a request, and computes what it must be. Knows no user and no service. */
import { createHmac, hash, timingSafeEqual } from 'node:crypto';

export interface SignedRequest {
  readonly method: string;
  /** Path and query as in the request line. */
  readonly target: string;
  /** All values by lower-case name. */
  readonly headers: Readonly<Record<string, readonly string[] | undefined>>;
  /** The SHA-256 of the body in hex, or what the service allows in its place. */
  readonly payloadHash: string;
}

export interface RequestSignature {
  readonly keyId: string;
  /** `DATE/REGION/SERVICE/aws4_request` */
  readonly scope: string;
  readonly service: string;
  /** As in `20260131T235959Z`. */
  readonly time: string;
  readonly timeMs: number;
  /** For a signature in a URL: how long after its time it is valid. */
  readonly lifetimeMs: number | undefined;
  readonly signedHeaders: readonly string[];
  readonly hex: string;
}

const ALGORITHM = 'AWS4-HMAC-SHA256';
const CREDENTIAL = /^([^/]{1,128})\/((\d{8})\/[^/]{0,64}\/([^/]{1,64})\/aws4_request)$/;
const FIELD = /(Credential|SignedHeaders|Signature)=([^,\s]*)/g;
const TIME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;
/** Each signed name copies its header. Thousands of repeats would make a small request take gigabytes. */
const REPEATED_NAMES_MAX = 4;
const URL_LIFETIME_MS_MAX = 7 * 24 * 60 * 60 * 1000;

/** Undefined: the request has no complete signature of this version. */
export function readSignature(request: SignedRequest): RequestSignature | undefined {
  const fields = fieldsOfHeaders(request) ?? fieldsOfQuery(request);
  const [, keyId, scope = '', date = '', service = ''] =
    CREDENTIAL.exec(fields.get('Credential') ?? '') ?? [];
  const time = fields.get('Date') ?? '';
  const timeMs = timeMsOf(time);
  const lifetimeMs = fields.has('Expires') ? Number(fields.get('Expires')) * 1000 : undefined;
  const signedHeaders = fields.get('SignedHeaders')?.split(';') ?? [];
  const hex = fields.get('Signature') ?? '';
  const isTimed = !Number.isNaN(timeMs) && time.startsWith(date) && (lifetimeMs ?? 0) <= URL_LIFETIME_MS_MAX;
  if (keyId === undefined || fields.get('Algorithm') !== ALGORITHM || !isTimed) return undefined;
  if (!signedHeaders.includes('host') || !/^[\da-f]{64}$/.test(hex)) return undefined;
  if (signedHeaders.length - new Set(signedHeaders).size > REPEATED_NAMES_MAX) return undefined;
  return { keyId, scope, service, time, timeMs, lifetimeMs, signedHeaders, hex };
}

/** The key for all signatures of one secret and scope. */
export function signingKey(secret: string, scope: string): Buffer {
  return scope.split('/').reduce(hmac, Buffer.from(`AWS4${secret}`));
}

export function isSignedWith(key: Buffer, request: SignedRequest, signature: RequestSignature): boolean {
  return timingSafeEqual(sign(key, request, signature), Buffer.from(signature.hex, 'hex'));
}

/** The header `authorization` for a request of our own. Signs all headers, which have `x-amz-date` and `x-amz-content-sha256`. */
export function authorizationOf(
  request: { readonly method: string; readonly target: string; readonly headers: Record<string, string> },
  { keyId, secret, region, service }: Readonly<Record<'keyId' | 'secret' | 'region' | 'service', string>>,
): string {
  const { 'x-amz-date': time = '', 'x-amz-content-sha256': payloadHash = '' } = request.headers;
  const scope = `${time.slice(0, 8)}/${region}/${service}/aws4_request`;
  const signedHeaders = Object.keys(request.headers).sort();
  const headers = Object.fromEntries(Object.entries(request.headers).map(([name, value]) => [name, [value]]));
  const signed = { ...request, headers, payloadHash };
  const hex = sign(signingKey(secret, scope), signed, { time, scope, service, signedHeaders }).toString(
    'hex',
  );
  return `${ALGORITHM} Credential=${keyId}/${scope}, SignedHeaders=${signedHeaders.join(';')}, Signature=${hex}`;
}

type SignatureTerms = Pick<RequestSignature, 'time' | 'scope' | 'service' | 'signedHeaders'>;

function sign(key: Buffer, request: SignedRequest, terms: SignatureTerms): Buffer {
  // Node reads the bytes of headers as latin1.
  const digest = hash('sha256', Buffer.from(canonicalRequest(request, terms), 'latin1'));
  return hmac(key, [ALGORITHM, terms.time, terms.scope, digest].join('\n'));
}

/** The requests of one second have the same time. */
let lastTime = { text: '', ms: Number.NaN };

function timeMsOf(text: string): number {
  if (text !== lastTime.text)
    lastTime = {
      text,
      ms: TIME.test(text) ? Date.parse(text.replace(TIME, '$1-$2-$3T$4:$5:$6Z')) : Number.NaN,
    };
  return lastTime.ms;
}

function fieldsOfHeaders({ headers }: SignedRequest): Map<string, string> | undefined {
  const authorization = headers['authorization']?.[0];
  if (authorization === undefined) return undefined;
  const fields = new Map([
    ['Algorithm', authorization.split(' ', 1)[0]!],
    ['Date', headers['x-amz-date']?.[0] ?? ''],
  ]);
  for (let field = FIELD.exec(authorization); field !== null; field = FIELD.exec(authorization))
    fields.set(field[1]!, field[2]!);
  return fields;
}

function fieldsOfQuery({ target }: SignedRequest): Map<string, string> {
  const prefix = 'X-Amz-';
  return new Map(
    queryOf(target)
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, value]) => [name.slice(prefix.length), value]),
  );
}

function canonicalRequest(
  { method, target, headers, payloadHash }: SignedRequest,
  { service, signedHeaders }: SignatureTerms,
): string {
  const path = target.split('?', 1)[0]!;
  // No encoded name has a space, and it sorts before all of their characters.
  const query = queryOf(target)
    .filter(([name]) => name !== 'X-Amz-Signature')
    .map(([name, value]) => `${uriEncode(name)} ${uriEncode(value)}`)
    .sort()
    .map((pair) => pair.replace(' ', '='));
  const valuesOf = (name: string): readonly string[] => (Object.hasOwn(headers, name) ? headers[name]! : []);
  return [
    method,
    // Every other service encodes the path a second time.
    service === 's3' ? path : path.split(/\/+/).map(uriEncode).join('/'),
    query.join('&'),
    ...signedHeaders.map(
      (name) =>
        `${name}:${valuesOf(name)
          .join(',')
          .replace(/[ \t]+/g, ' ')}`,
    ),
    '',
    signedHeaders.join(';'),
    payloadHash,
  ].join('\n');
}

function queryOf(target: string): [string, string][] {
  const at = target.indexOf('?');
  return at < 0 ? [] : [...new URLSearchParams(target.slice(at))];
}

/** Everything but the unreserved characters of RFC 3986. */
export function uriEncode(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

export function hmac(key: Buffer, text: string): Buffer {
  // Node 24 throws and catches errors to find out that a Buffer is no key object. That costs more than the hash.
  return createHmac('sha256', key.toString('latin1'), { encoding: 'latin1' }).update(text).digest();
}
