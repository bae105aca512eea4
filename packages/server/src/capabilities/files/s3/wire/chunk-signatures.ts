/** The signatures within a streamed body. Each covers one chunk and the signature before it. */
import { hash, timingSafeEqual } from 'node:crypto';
import { hmac, type RequestSignature } from '../../../../services/access-keys/signature-v4.ts';
import { S3Error } from './s3-error.ts';

const NO_HEADERS = hash('sha256', '');

export class ChunkSignatures {
  private readonly key: Buffer;
  private readonly timeAndScope: string;
  private previous: string;

  constructor(key: Buffer, { time, scope, hex }: Pick<RequestSignature, 'time' | 'scope' | 'hex'>) {
    this.key = key;
    this.timeAndScope = `${time}\n${scope}`;
    this.previous = hex;
  }

  checkChunk(sha256: Buffer, signature: string): void {
    this.check('PAYLOAD', [NO_HEADERS, sha256.toString('hex')], signature);
  }

  checkTrailers(trailers: ReadonlyMap<string, string>, signature: string): void {
    const text = [...trailers].map(([name, value]) => `${name}:${value}\n`).join('');
    this.check('TRAILER', [hash('sha256', text)], signature);
  }

  private check(kind: 'PAYLOAD' | 'TRAILER', digests: readonly string[], signature: string): void {
    const text = [`AWS4-HMAC-SHA256-${kind}`, this.timeAndScope, this.previous, ...digests].join('\n');
    const expected = hmac(this.key, text);
    const given = Buffer.from(signature, 'hex');
    if (given.length !== expected.length || !timingSafeEqual(given, expected))
      throw new S3Error(
        'SignatureDoesNotMatch',
        'A signature within the body does not match. Send the request again.',
      );
    this.previous = expected.toString('hex');
  }
}
