/** Backups in a bucket of Amazon S3, or of a store with its API. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { SAXParser } from 'sax';
import { authorizationOf, uriEncode } from '../../access-keys/signature-v4.ts';
import { BackupProblem, TargetRefusal } from '../backup-problem.ts';
import type { BackupTarget, FileRetention, FileSpan, FileVersion, TargetFile } from './backup-target.ts';
import { bucketUrl, isRegion, type S3Access, s3Access, type TargetVariables } from './s3-access.ts';
import type { S3Place } from './s3-place.ts';

/** The pauses between the attempts of a request. */
const RETRY_PAUSES_MS = [100, 400, 1_500, 4_000, 10_000];
/** A request fails when its connection has been still for this long. */
const STILL_MS = 60_000;
/** A request may be repeated once each for the region, the clock and the credentials. */
const CORRECTIONS_MAX = 3;

const WRONG_REGION = 'Set AWS_REGION and AWS_ENDPOINT_URL for the region of the bucket';
const REMEDIES: Texts = {
  NoSuchBucket:
    'Create the bucket first. If it exists, check AWS_ENDPOINT_URL and AWS_ENDPOINT_URL_S3, which a credentials file of Synod sets too',
  AccessDenied: 'Check the permissions of the credentials, and the retention rules of the bucket',
  RetentionPolicyNotMet: 'Wait until the retention of the bucket has ended',
  ObjectLockedByBucketPolicy: 'Wait until the lock of the bucket has ended',
  ExpiredToken: 'Renew the credentials, or use a profile or a role, which renew themselves',
  InvalidObjectState:
    'Restore the target from the archive storage class, and remove the rule that moved it there',
  PermanentRedirect: WRONG_REGION,
  TemporaryRedirect: WRONG_REGION,
};

interface S3Question {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly path?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

interface S3Reply {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: Buffer;
}

export interface BucketVersion extends FileVersion {
  readonly isCurrent: boolean;
  /** It stands for a deletion, and has no content. */
  readonly isMarker: boolean;
}

export class S3Target implements BackupTarget {
  readonly address: string;
  private readonly place: S3Place;
  private readonly variables: TargetVariables;
  private access: Promise<S3Access> | undefined;
  /** The bucket's region and the store's clock, as the store has corrected them. */
  private region: string | undefined;
  private clockOffsetMs = 0;
  /** Until the store has answered once, a wrong address is more likely than an outage. */
  private hasAnswered = false;
  private isVersioned = false;
  private isLastWriteKept = false;
  private listsVersions = true;
  private readsVersions: boolean | undefined;

  constructor(place: S3Place, variables: TargetVariables) {
    this.variables = variables;
    this.address = place.address;
    this.place = place;
  }

  async list(folder: string): Promise<TargetFile[]> {
    const prefix = `${this.place.prefix}${folder}/`;
    const files: TargetFile[] = [];
    let token: string | undefined;
    do {
      const query = { 'list-type': '2', prefix, ...(token && { 'continuation-token': token }) };
      const page = elementsOf(this.succeeded(await this.ask({ method: 'GET', query })));
      files.push(...page.contents.map((entry) => fileOf(entry, prefix)));
      token = page.top['NextContinuationToken'];
      // After an incomplete listing, pruning would remove packs that are in use.
      if (page.top['IsTruncated'] !== 'false' && !token)
        throw new BackupProblem(
          `${this.address} does not answer ListObjectsV2 as S3 does. Check AWS_ENDPOINT_URL`,
        );
    } while (token);
    return files;
  }

  hasVersions(): boolean {
    return this.isVersioned;
  }

  keepsWrites(): boolean {
    return this.isLastWriteKept;
  }

  async keptVersions(folder: string): Promise<FileVersion[] | undefined> {
    const kept = (await this.listVersions(`${folder}/`))?.filter((one) => !one.isCurrent && !one.isMarker);
    const [one] = kept ?? [];
    if (one === undefined) return kept;
    // Reading needs a permission of its own.
    const [path, query] = [`${folder}/${one.name}`, { versionId: one.version }];
    this.readsVersions ??= await this.ask({
      method: 'GET',
      path,
      query,
      headers: { range: 'bytes=0-0' },
    }).then(({ status, body }) => status !== 403 || elementsOf(body).top['Code'] !== 'AccessDenied');
    return this.readsVersions ? kept : undefined;
  }

  /** Of the paths that begin so, newest first. Undefined: the store lacks the call, or the credentials lack the permission. */
  async listVersions(start: string): Promise<BucketVersion[] | undefined> {
    const prefix = this.place.prefix + start;
    const versions: BucketVersion[] = [];
    for (let after = {}; this.listsVersions; ) {
      const reply = await this.ask({ method: 'GET', query: { versions: '', prefix, ...after } });
      // An outage must not pass for a bucket without kept versions.
      if (versions.length > 0 || (this.isVersioned && mayPass(reply))) this.succeeded(reply);
      const { top, contents } = elementsOf(reply.body);
      this.listsVersions = 'ListVersionsResult' in top;
      for (const entry of contents) {
        const { VersionId: version = 'null', IsLatest, element } = entry;
        const [isCurrent, isMarker] = [IsLatest === 'true', element === 'DeleteMarker'];
        versions.push({ ...fileOf(entry, prefix), version, isCurrent, isMarker });
      }
      const { NextKeyMarker: key, NextVersionIdMarker: version } = top;
      // Some stores list the markers apart from the versions.
      if (this.listsVersions && (top['IsTruncated'] !== 'true' || !key))
        return versions.sort((one, other) => other.modifiedMs - one.modifiedMs);
      after = { 'key-marker': key, ...(version && { 'version-id-marker': version }) };
    }
    return undefined;
  }

  async retentionOf(path: string): Promise<FileRetention | undefined> {
    // Object Lock needs versions.
    if (!this.isVersioned) return undefined;
    const reply = await this.ask({ method: 'GET', path, query: { retention: '' } });
    // The other errors say that the file, the bucket or the store has no Object Lock.
    if (isRefusal(reply.status) || mayPass(reply)) this.succeeded(reply, '');
    const { Mode: mode, RetainUntilDate = '' } = elementsOf(reply.body).top;
    const untilMs = Date.parse(RetainUntilDate);
    return mode && untilMs ? { mode, untilMs } : undefined;
  }

  async retain(path: string, { mode, untilMs }: FileRetention): Promise<void> {
    const body = Buffer.from(
      `<Retention xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Mode>${mode}</Mode><RetainUntilDate>${new Date(untilMs).toISOString()}</RetainUntilDate></Retention>`,
    );
    const headers = { 'content-md5': hash('md5', body, 'base64') };
    const reply = await this.ask({ method: 'PUT', path, query: { retention: '' }, headers, body });
    if (reply.status < 300) return;
    // A store refuses to shorten a lock, or to change its mode.
    const present = await this.retentionOf(path);
    if (present !== undefined && present.untilMs >= untilMs) return;
    if (present !== undefined && present.mode !== mode) await this.retain(path, { ...present, untilMs });
    else this.succeeded(reply, '');
  }

  async read(path: string, span?: FileSpan, version?: string): Promise<Buffer | undefined> {
    const headers = span === undefined ? {} : { range: `bytes=${span.start}-${span.end - 1}` };
    const query = version === undefined ? {} : { versionId: version };
    const reply = await this.ask({ method: 'GET', path, query, headers });
    if (isMissing(reply)) return undefined;
    if (reply.status === 416) return Buffer.alloc(0);
    const body = this.succeeded(
      reply,
      version && 'To read a kept version, the credentials need s3:GetObjectVersion',
    );
    return reply.status === 206 ? body : body.subarray(span?.start, span?.end);
  }

  async write(path: string, body: Uint8Array): Promise<void> {
    // A bucket with Object Lock takes no upload without this digest.
    const headers = { 'content-md5': hash('md5', body, 'base64') };
    const reply = await this.ask({ method: 'PUT', path, headers, body });
    this.isLastWriteKept = (reply.headers['x-amz-version-id'] ?? 'null') !== 'null';
    // A bucket that retains its files refuses the repetition of an upload whose answer was lost.
    if (isRefusal(reply.status) && (await this.read(path).catch(() => undefined))?.equals(body)) return;
    this.succeeded(reply);
  }

  async remove(path: string): Promise<void> {
    const reply = await this.ask({ method: 'DELETE', path });
    if (!isMissing(reply)) this.succeeded(reply);
  }

  /** `ownRemedy` replaces the usual one. Empty: the caller adds its own. */
  private succeeded({ status, body }: S3Reply, ownRemedy?: string): Buffer {
    if (status < 300) return body;
    const { Code = `status ${status}`, Message = '' } = elementsOf(body).top;
    const cause = `${this.address} answers ${Code} (${Message})`;
    if (status >= 500) throw new BackupProblem(cause);
    const remedy =
      ownRemedy ??
      REMEDIES[Code] ??
      'Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL';
    throw new (isRefusal(status) ? TargetRefusal : BackupProblem)(remedy ? `${cause}. ${remedy}` : cause);
  }

  private async ask(question: S3Question): Promise<S3Reply> {
    for (let corrections = 0; ; corrections++) {
      this.access ??= s3Access(this.variables);
      const access = await this.access;
      const reply = await this.askPatiently(question, access);
      const { 'x-amz-version-id': version = 'null', 'x-amz-delete-marker': isMarker } = reply.headers;
      this.isVersioned ||= version !== 'null' || isMarker === 'true';
      if (reply.status < 300 || corrections === CORRECTIONS_MAX) return reply;
      const { Code, Region } = elementsOf(reply.body).top;
      const region = reply.headers['x-amz-bucket-region'] ?? Region;
      if (isRegion(region) && region !== (this.region ?? access.region)) this.region = region;
      else if (Code === 'RequestTimeTooSkewed')
        this.clockOffsetMs = Date.parse(reply.headers.date ?? '') - Date.now() || 0;
      else if (Code === 'ExpiredToken') this.access = undefined;
      else return reply;
    }
  }

  private async askPatiently(question: S3Question, access: S3Access): Promise<S3Reply> {
    const url = bucketUrl(this.place.bucket, this.region ?? access.region, access.endpoint);
    const pauses = RETRY_PAUSES_MS.slice(0, this.hasAnswered ? undefined : 2);
    for (;;) {
      const reply = await this.askOnce(url, question, access).catch((error: Error) => error);
      const pauseMs = pauses.shift();
      if (reply instanceof BackupProblem) throw reply;
      if (!(reply instanceof Error)) {
        this.hasAnswered = true;
        if (pauseMs === undefined || !mayPass(reply)) return reply;
      } else if (pauseMs === undefined)
        throw new BackupProblem(`could not reach ${url}: ${describeFailure(reply, access)}`);
      await sleep(pauseMs);
    }
  }

  private async askOnce(
    url: URL,
    { method, path, query = {}, body, ...question }: S3Question,
    access: S3Access,
  ): Promise<S3Reply> {
    const { place, region = access.region } = this;
    const { accessKeyId: keyId, secretAccessKey: secret, sessionToken } = await access.credentials();
    const key = path === undefined ? '' : `${place.prefix}${path}`.split('/').map(uriEncode).join('/');
    const pairs = Object.entries(query).map(([name, value]) => `${name}=${uriEncode(value)}`);
    const target = `${url.pathname}${key}${pairs.length > 0 ? '?' : ''}${pairs.join('&')}`;
    const headers = {
      ...question.headers,
      host: url.host,
      'x-amz-content-sha256': hash('sha256', body ?? ''),
      'x-amz-date': new Date(Date.now() + this.clockOffsetMs).toISOString().replace(/[-:]|\.\d+/g, ''),
      ...(sessionToken && { 'x-amz-security-token': sessionToken }),
    };
    const authorization = authorizationOf(
      { method, target, headers },
      { keyId, secret, region, service: 's3' },
    );
    const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, {
      method,
      path: target,
      headers: { ...headers, authorization },
      timeout: STILL_MS,
      agent: url.protocol === 'https:' ? access.httpsAgent : access.httpAgent,
    });
    request.on('timeout', () => request.destroy(new Error(`no answer within ${STILL_MS / 1000} s`)));
    // An error after the head of the answer also ends the reading of its body.
    request.on('error', () => {});
    const [response] = (await once(request.end(body), 'response')) as [IncomingMessage];
    return {
      status: response.statusCode ?? 0,
      headers: response.headers,
      body: Buffer.concat(await response.toArray()),
    };
  }
}

function describeFailure({ code = '', message }: NodeJS.ErrnoException, { proxyVariable }: S3Access): string {
  // Node's own advice follows the semicolon.
  if (/CERT|UNABLE_TO_VERIFY/.test(code))
    return `${message.split(';')[0]}. AWS_CA_BUNDLE names the CAs to trust`;
  if (code === 'EPROTO') return 'it does not speak TLS. Begin AWS_ENDPOINT_URL with http://';
  // Node may repeat the proxy's password.
  const cause = message.replace(/\/\/\S*@/g, '//') || code;
  return proxyVariable === undefined
    ? `${cause}. Check AWS_ENDPOINT_URL, and set HTTPS_PROXY if this machine needs a proxy`
    : `${cause}. Check ${proxyVariable} and NO_PROXY. A proxy needs Node 22.21, 24.5 or later`;
}

/** R2 answers 409 for a locked object, and the other stores 403. */
function isRefusal(status: number): boolean {
  return status === 403 || status === 409;
}

function isMissing({ status, body }: S3Reply): boolean {
  return status === 404 && elementsOf(body).top['Code'] !== 'NoSuchBucket';
}

function mayPass({ status, body }: S3Reply): boolean {
  if (status === 400) return elementsOf(body).top['Code'] === 'RequestTimeout';
  return status === 408 || status === 429 || (status >= 500 && status !== 501 && status !== 507);
}

type Texts = Record<string, string | undefined>;

function fileOf({ Key = '', Size = '0', LastModified = '' }: Texts, prefix: string): TargetFile {
  return { name: Key.slice(prefix.length), bytes: Number(Size), modifiedMs: Date.parse(LastModified) };
}

const ENTRIES = new Set(['Contents', 'Version', 'DeleteMarker']);

/** The texts of the elements of a listing or an error, by their names. */
function elementsOf(xml: Buffer): { top: Texts; contents: Texts[] } {
  const top: Texts = {};
  const contents: Texts[] = [];
  let current = top;
  let text = '';
  const parser = new SAXParser(true);
  parser.onerror = () => parser.resume();
  parser.ontext = (more) => {
    text += more;
  };
  parser.onopentag = ({ name }) => {
    text = '';
    if (!ENTRIES.has(name)) return;
    current = { element: name };
    contents.push(current);
  };
  parser.onclosetag = (name) => {
    if (ENTRIES.has(name)) current = top;
    else current[name] = text;
  };
  parser.write(xml.toString());
  return { top, contents };
}
