/** The ETag and the checksum of bytes that pass through. */
import { createHash } from 'node:crypto';
import type { ChecksumAlgorithm, S3Checksum } from './checksums.ts';

export class BodySums {
  /** These three are known when all bytes have passed. */
  size = 0;
  etag = '';
  checksum: S3Checksum | undefined;
  private readonly algorithm: ChecksumAlgorithm | undefined;

  constructor(algorithm: ChecksumAlgorithm | undefined) {
    this.algorithm = algorithm;
  }

  async *through(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { algorithm } = this;
    const md5 = createHash('md5');
    const sum = algorithm?.begin();
    for await (const bytes of source) {
      this.size += bytes.length;
      md5.update(bytes);
      sum?.update(bytes);
      yield bytes;
    }
    this.etag = md5.digest('hex');
    this.checksum = algorithm &&
      sum && { algorithm, type: 'FULL_OBJECT', value: sum.digest().toString('base64') };
  }
}
