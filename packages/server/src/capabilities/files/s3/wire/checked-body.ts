/** The body of a request, decoded, and compared with all that the client has said about it. */
import { createHash } from 'node:crypto';
import { BodySums } from './body-sums.ts';
import { algorithmNamed, CHECKSUM_HEADER, type ChecksumAlgorithm } from './checksums.ts';
import { ChunkedBody } from './chunked-body.ts';
import { BODY_BYTES_MAX } from './limits.ts';
import { S3Error } from './s3-error.ts';
import { countOf, type S3Request } from './s3-request.ts';
import { type S3Signer, UNSIGNED_PAYLOAD } from './s3-signer.ts';

const SHA256 = /^[\da-f]{64}$/i;
const STREAMED = /^STREAMING-(UNSIGNED-PAYLOAD-TRAILER|AWS4-HMAC-SHA256-PAYLOAD(-TRAILER)?)$/;
const CHECKSUM_VALUE_HEADER = /^x-amz-checksum-(?!mode$|type$|algorithm$)/;
const MD5_BYTES = 16;

export class CheckedBody {
  /** Undefined: the client does not say. */
  readonly announcedSize: number | undefined;
  readonly sums: BodySums;
  private readonly request: S3Request;
  private readonly signer: S3Signer;
  private trailers: ReadonlyMap<string, string> = new Map();

  /** Throws for what the headers show to be wrong. Without an algorithm, a checksum in the request is not compared. */
  constructor(request: S3Request, signer: S3Signer, algorithm: ChecksumAlgorithm | undefined) {
    const { headers } = request;
    const isStreamed = STREAMED.test(signer.payload);
    if (!isStreamed && signer.payload !== UNSIGNED_PAYLOAD && !SHA256.test(signer.payload))
      throw new S3Error(
        'InvalidArgument',
        'x-amz-content-sha256 must be a SHA-256 in hex, UNSIGNED-PAYLOAD, or a STREAMING value.',
      );
    if (!isBase64Of(MD5_BYTES, headers.get('content-md5')))
      throw new S3Error('InvalidDigest', 'Content-MD5 must be 16 bytes in base64.');
    if (
      algorithm !== undefined &&
      !isBase64Of(algorithm.bytes, headers.get(CHECKSUM_HEADER + algorithm.name))
    )
      throw new S3Error(
        'InvalidRequest',
        `${CHECKSUM_HEADER}${algorithm.name} must be ${algorithm.bytes} bytes in base64.`,
      );
    const sizeHeader = isStreamed ? 'x-amz-decoded-content-length' : 'content-length';
    this.announcedSize = countOf(sizeHeader, headers.get(sizeHeader));
    this.request = request;
    this.signer = signer;
    this.sums = new BodySums(algorithm);
    requireBodySize(this.announcedSize ?? 0);
  }

  /** Throws instead of ending if the bytes are not those that the client meant. A form gives its file as the source. */
  async *bytes(
    source: AsyncIterable<Uint8Array> = STREAMED.test(this.signer.payload) ? this.streamed() : this.plain(),
  ): AsyncGenerator<Uint8Array> {
    for await (const bytes of this.sums.through(source)) {
      requireBodySize(this.sums.size);
      if (this.sums.size > (this.announcedSize ?? BODY_BYTES_MAX)) break;
      yield bytes;
    }
    this.compare();
  }

  private async *streamed(): AsyncGenerator<Uint8Array> {
    const body = new ChunkedBody(this.signer.chunkSignatures);
    for await (const bytes of this.request.exchange.body()) yield* body.decode(bytes);
    this.trailers = body.finish();
  }

  private async *plain(): AsyncGenerator<Uint8Array> {
    const { payload } = this.signer;
    const sha256 = payload === UNSIGNED_PAYLOAD ? undefined : createHash('sha256');
    for await (const bytes of this.request.exchange.body()) {
      sha256?.update(bytes);
      yield bytes;
    }
    if (sha256 !== undefined && sha256.digest('hex') !== payload.toLowerCase())
      throw new S3Error(
        'XAmzContentSHA256Mismatch',
        'x-amz-content-sha256 is missing, or is not the SHA-256 of the body.',
      );
  }

  private compare(): void {
    const { headers } = this.request;
    const { size, etag, checksum } = this.sums;
    if (size !== (this.announcedSize ?? size))
      throw new S3Error(
        'IncompleteBody',
        `The body does not have the ${this.announcedSize} bytes that were announced.`,
      );
    if ([...this.trailers.keys()].join(',') !== (headers.get('x-amz-trailer')?.toLowerCase() ?? ''))
      throw new S3Error(
        'MalformedTrailerError',
        'The body must end with the trailer that x-amz-trailer names.',
      );
    const md5 = headers.get('content-md5');
    if (md5 !== undefined && Buffer.from(md5, 'base64').toString('hex') !== etag)
      throw badDigest('Content-MD5');
    if (checksum === undefined) return;
    const name = CHECKSUM_HEADER + checksum.algorithm.name;
    const given = headers.get(name) ?? this.trailers.get(name);
    if (given !== undefined && given !== checksum.value) throw badDigest(name);
  }
}

/** The algorithm of the checksum in a request's headers or trailer. */
export function announcedAlgorithm({ headers }: S3Request): ChecksumAlgorithm | undefined {
  const names = [...headers.keys(), headers.get('x-amz-trailer')?.toLowerCase() ?? ''];
  const [name, second] = names.filter((one) => CHECKSUM_VALUE_HEADER.test(one));
  if (second !== undefined)
    throw new S3Error('InvalidRequest', `A request has one checksum, not both ${name} and ${second}.`);
  return name === undefined ? undefined : algorithmNamed(name.slice(CHECKSUM_HEADER.length));
}

export function requireBodySize(bytes: number): void {
  if (bytes > BODY_BYTES_MAX)
    throw new S3Error(
      'EntityTooLarge',
      'One request stores at most 5 GiB. Upload the object in smaller parts.',
    );
}

export function badDigest(header: string): S3Error {
  return new S3Error('BadDigest', `${header} does not match the bytes that arrived. Send them again.`);
}

function isBase64Of(length: number, text: string | undefined): boolean {
  if (text === undefined) return true;
  const bytes = Buffer.from(text, 'base64');
  return bytes.length === length && bytes.toString('base64') === text;
}
