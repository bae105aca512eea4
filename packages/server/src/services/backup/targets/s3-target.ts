/** Backups in a bucket of Amazon S3, or of a store with its API. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { setTimeout as delay } from 'node:timers/promises';
import { SAXParser } from 'sax';
import { authorizationOf, uriEncode } from '../../access-keys/signature-v4.ts';
import { BackupProblem } from '../backup-problem.ts';
import type { BackupTarget, FileSpan, TargetFile } from './backup-target.ts';
import type { S3Place } from './s3-place.ts';

/** The pauses between the attempts of a request. */
const RETRY_PAUSES_MS = [100, 400, 1_500, 4_000, 10_000];
/** A request fails when its connection has been still for this long. */
const STILL_MS = 60_000;

interface S3Question {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly path?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

interface S3Reply {
  readonly status: number;
  readonly body: Buffer;
}

export class S3Target implements BackupTarget {
  readonly address: string;
  private readonly place: S3Place;
  /** Until the store has answered once, a wrong address is more likely than an outage. */
  private hasAnswered = false;

  constructor(place: S3Place) {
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
      for (const { Key = '', Size, LastModified = '' } of page.contents)
        files.push({
          name: Key.slice(prefix.length),
          bytes: Number(Size),
          modifiedMs: Date.parse(LastModified),
        });
      if (page.top['IsTruncated'] === undefined)
        throw new BackupProblem(`${this.place.bucketUrl} does not answer as S3 does. Check AWS_ENDPOINT_URL`);
      token = page.top['NextContinuationToken'];
    } while (token);
    return files;
  }

  async read(path: string, span?: FileSpan): Promise<Buffer | undefined> {
    const headers = span === undefined ? {} : { range: `bytes=${span.start}-${span.end - 1}` };
    const reply = await this.ask({ method: 'GET', path, headers });
    if (isMissing(reply)) return undefined;
    if (reply.status === 416) return Buffer.alloc(0);
    const body = this.succeeded(reply);
    return reply.status === 206 ? body : body.subarray(span?.start, span?.end);
  }

  async write(path: string, body: Uint8Array): Promise<void> {
    // A bucket with Object Lock takes no upload without this digest.
    const headers = { 'content-md5': hash('md5', body, 'base64') };
    this.succeeded(await this.ask({ method: 'PUT', path, headers, body }));
  }

  async remove(path: string): Promise<void> {
    const reply = await this.ask({ method: 'DELETE', path });
    if (!isMissing(reply)) this.succeeded(reply);
  }

  private succeeded({ status, body }: S3Reply): Buffer {
    if (status < 300) return body;
    const { Code = `status ${status}`, Message = '' } = elementsOf(body).top;
    const remedy =
      Code === 'NoSuchBucket'
        ? 'Create the bucket first'
        : 'Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL';
    const isOurs = status < 500;
    throw new BackupProblem(`${this.address} answers ${Code} (${Message})${isOurs ? `. ${remedy}` : ''}`);
  }

  private async ask(question: S3Question): Promise<S3Reply> {
    const pauses = RETRY_PAUSES_MS.slice(0, this.hasAnswered ? undefined : 2);
    for (;;) {
      const reply = await this.askOnce(question).catch((error: Error) => error);
      const pauseMs = pauses.shift();
      if (!(reply instanceof Error)) {
        this.hasAnswered = true;
        if (pauseMs === undefined || !mayPass(reply)) return reply;
      } else if (pauseMs === undefined)
        throw new BackupProblem(`could not reach ${this.place.bucketUrl}: ${describeFailure(reply)}`);
      await delay(pauseMs);
    }
  }

  private async askOnce({ method, path, query = {}, body, ...question }: S3Question): Promise<S3Reply> {
    const { place } = this;
    const url = new URL(place.bucketUrl);
    const key = path === undefined ? '' : `${place.prefix}${path}`.split('/').map(uriEncode).join('/');
    const pairs = Object.entries(query).map(([name, value]) => `${name}=${uriEncode(value)}`);
    const target = `${url.pathname}${key}${pairs.length > 0 ? '?' : ''}${pairs.join('&')}`;
    const headers = {
      ...question.headers,
      host: url.host,
      'x-amz-content-sha256': hash('sha256', body ?? ''),
      'x-amz-date': new Date().toISOString().replace(/[-:]|\.\d+/g, ''),
      ...(place.sessionToken && { 'x-amz-security-token': place.sessionToken }),
    };
    const authorization = authorizationOf({ method, target, headers }, { ...place, service: 's3' });
    const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, {
      method,
      path: target,
      headers: { ...headers, authorization },
      timeout: STILL_MS,
      ...(place.caFile && { ca: await readFile(place.caFile) }),
    });
    request.on('timeout', () => request.destroy(new Error(`no answer within ${STILL_MS / 1000} s`)));
    // An error after the head of the answer also ends the reading of its body.
    request.on('error', () => {});
    const [response] = (await once(request.end(body), 'response')) as [IncomingMessage];
    return { status: response.statusCode ?? 0, body: Buffer.concat(await response.toArray()) };
  }
}

function describeFailure({ code = '', message }: NodeJS.ErrnoException): string {
  if (!/CERT|UNABLE_TO_VERIFY/.test(code)) return message || code;
  // Node's own advice follows the semicolon.
  return `${message.split(';')[0]}. AWS_CA_BUNDLE names the authorities to trust`;
}

function isMissing({ status, body }: S3Reply): boolean {
  return status === 404 && elementsOf(body).top['Code'] !== 'NoSuchBucket';
}

function mayPass({ status, body }: S3Reply): boolean {
  if (status === 400) return elementsOf(body).top['Code'] === 'RequestTimeout';
  return status === 408 || status === 429 || (status >= 500 && status !== 501 && status !== 507);
}

type Texts = Record<string, string | undefined>;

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
    if (name !== 'Contents') return;
    current = {};
    contents.push(current);
  };
  parser.onclosetag = (name) => {
    if (name === 'Contents') current = top;
    else current[name] = text;
  };
  parser.write(xml.toString());
  return { top, contents };
}
