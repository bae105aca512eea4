/** The bucket, key, parameters and headers of a request. A key is never normalized: `a//../b` is a key of its own. */
import type { OutgoingHttpHeaders } from 'node:http';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import { KEY_BYTES_MAX } from '@synod/coordination/files/model/limits.ts';
import { requestTarget } from '../../../../host/http/request-target.ts';
import { uriEncode } from '../../../../services/access-keys/signature-v4.ts';
import { type ViewedPlace, viewedPlace } from '../../exchange/bucket-view.ts';
import type { DoorExchange } from '../../exchange/door-exchange.ts';
import { toXml, XML_DECLARATION, XML_HEADERS, type XmlContent } from '../../exchange/xml-writer.ts';
import { S3Error } from './s3-error.ts';

const NAMESPACE = 'http://s3.amazonaws.com/doc/2006-03-01/';
/** SDKs put the checksum of an empty body into a presigned link, whatever is sent to it later. */
const CHECKSUM_PARAMETER = /^x-amz-(sdk-checksum|checksum-(?!mode|algorithm|type))/;

export class S3Request {
  readonly exchange: DoorExchange;
  readonly method: string;
  /** The bucket as the client named it, with its moment. */
  readonly bucketName: string;
  /** The key is empty in a request for a bucket, and both are in one for the service. */
  readonly place: ViewedPlace;
  /** The bucket is in the name of the host, and not in the path. */
  readonly isBucketInHost: boolean;
  readonly query: URLSearchParams;
  /** With the `x-amz-` parameters, which is how a presigned link carries headers. */
  readonly headers = new Map<string, string>();

  constructor(exchange: DoorExchange, domains: readonly string[]) {
    const { headers } = exchange.request;
    const target = requestTarget(exchange.url);
    if (target === undefined) throw new S3Error('InvalidURI', 'The path must be percent-encoded UTF-8.');
    const bucket = bucketOfHost(headers.host ?? '', domains);
    const named = placeOfPath(bucket === undefined ? target.path : bucket + target.path);
    this.exchange = exchange;
    this.method = exchange.method;
    this.bucketName = named.bucket;
    this.isBucketInHost = bucket !== undefined;
    this.place = viewedPlace(named);
    this.query = new URLSearchParams(target.query);
    for (const name in headers) this.headers.set(name, String(headers[name]));
    for (const [parameter, value] of this.query) {
      const name = parameter.toLowerCase();
      if (/^x-amz-[\w.-]+$/.test(name) && !CHECKSUM_PARAMETER.test(name))
        this.headers.set(name, headerValueOf(value));
    }
  }

  parameter(name: string): string | undefined {
    return this.query.get(name) ?? undefined;
  }

  /** A parameter that is a whole number. */
  count(name: string): number | undefined {
    return countOf(name, this.parameter(name) || undefined);
  }

  /** Whether it claims to be. */
  get isSigned(): boolean {
    return (
      this.headers.has('authorization') ||
      this.query.has('X-Amz-Algorithm') ||
      this.query.has('AWSAccessKeyId')
    );
  }

  get isForm(): boolean {
    const type = this.headers.get('content-type') ?? '';
    return this.method === 'POST' && this.place.key === '' && /^multipart\/form-data/i.test(type);
  }

  get versionId(): string | undefined {
    const id = this.parameter('versionId');
    if (id === '') throw new S3Error('InvalidArgument', 'The versionId must not be empty.');
    return id;
  }

  /** The address of an object in the request's bucket, as the client reaches it. */
  urlOf(key: string): string {
    const isSecure =
      'encrypted' in this.exchange.request.socket || this.headers.get('x-forwarded-proto') === 'https';
    const bucket = this.isBucketInHost ? '' : `/${this.bucketName}`;
    return `${isSecure ? 'https' : 'http'}://${this.headers.get('host')}${bucket}/${encodeKey(key)}`;
  }

  sendXml(root: string, content: XmlContent, headers: OutgoingHttpHeaders = {}): void {
    this.exchange.send(
      200,
      { ...headers, ...XML_HEADERS },
      XML_DECLARATION + toXml({ [`${root} xmlns="${NAMESPACE}"`]: content }),
    );
  }

  /** As `sendXml`, for many elements. They are written in steps. */
  sendLongXml(root: string, read: () => Promise<Iterable<XmlContent>>): Promise<void> {
    function* textsOf(elements: Iterable<XmlContent>): Generator<string> {
      yield `${XML_DECLARATION}<${root} xmlns="${NAMESPACE}">`;
      for (const element of elements) yield toXml(element);
      yield `</${root}>`;
    }
    return this.exchange.sendLong(XML_HEADERS, async () => textsOf(await read()));
  }
}

/** `BUCKET/KEY`, with or without a slash before it. */
export function placeOfPath(path: string): FilePlace {
  const [, bucket = '', key = ''] = /^\/?([^/]*)\/?(.*)$/s.exec(path) ?? [];
  if (Buffer.byteLength(key) > KEY_BYTES_MAX)
    throw new S3Error('KeyTooLongError', `A key has at most ${KEY_BYTES_MAX} bytes.`, {
      Size: Buffer.byteLength(key),
      MaxSizeAllowed: KEY_BYTES_MAX,
    });
  return { bucket, key };
}

export function countOf(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^\d{1,15}$/.test(text))
    throw new S3Error('InvalidArgument', `${name} must be a whole number, 0 or more.`);
  return Number(text);
}

/** A parameter's text as Node wants it in a header: one character for each byte. */
export function headerValueOf(text: string): string {
  if (/[^\t -~\x80-\uffff]/.test(text))
    throw new S3Error(
      'InvalidArgument',
      'A parameter or field that stands for a header must have no control characters.',
    );
  return Buffer.from(text).toString('latin1');
}

/** Percent-encodes all but slashes and the unreserved characters of RFC 3986. */
export function encodeKey(key: string): string {
  return key.split('/').map(uriEncode).join('/');
}

function bucketOfHost(host: string, domains: readonly string[]): string | undefined {
  const name = host.replace(/:\d+$/, '').toLowerCase();
  if (domains.includes(name)) return undefined;
  const lengths = domains.filter((domain) => name.endsWith(`.${domain}`)).map((domain) => domain.length + 1);
  return lengths.length === 0 ? undefined : name.slice(0, -Math.max(...lengths));
}
