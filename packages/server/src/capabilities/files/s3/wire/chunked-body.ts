/**
 * Decodes `aws-chunked`: chunks of `SIZE[;chunk-signature=HEX]`, data and a line end; an empty chunk; then trailers.
 * It passes data on before their signature is checked, so nothing may be used before `finish` has returned.
 */
import { createHash, type Hash } from 'node:crypto';
import { present } from '@synod/coordination/state/present.ts';
import type { ChunkSignatures } from './chunk-signatures.ts';
import { CHUNK_LINE_BYTES_MAX, TRAILER_LINES_MAX } from './limits.ts';
import { S3Error } from './s3-error.ts';

const LINE_FEED = 10;
const CHUNK_HEAD = /^([\da-f]{1,12})(?:;chunk-signature=(\w*))?$/i;

export class ChunkedBody {
  private readonly signatures: ChunkSignatures | undefined;
  private readonly trailerLines: string[] = [];
  /** What the next line is. */
  private expected: 'head' | 'endOfData' | 'trailer' = 'head';
  private line = '';
  /** Of the current chunk. */
  private missingBytes = 0;
  private signature = '';
  private sha256: Hash | undefined;

  constructor(signatures: ChunkSignatures | undefined) {
    this.signatures = signatures;
  }

  /** The data in the next bytes of the body. */
  *decode(bytes: Buffer): Generator<Buffer> {
    let at = 0;
    while (at < bytes.length) {
      if (this.missingBytes > 0) {
        const data = bytes.subarray(at, at + this.missingBytes);
        at += data.length;
        this.missingBytes -= data.length;
        this.sha256?.update(data);
        yield data;
      } else {
        const end = bytes.indexOf(LINE_FEED, at) + 1 || bytes.length;
        this.line += bytes.toString('latin1', at, end);
        at = end;
        if (this.line.length > CHUNK_LINE_BYTES_MAX) throw malformed('a line is too long');
        if (this.line.endsWith('\n')) this.endLine();
      }
    }
  }

  /** Returns the trailers. */
  finish(): ReadonlyMap<string, string> {
    if (this.expected !== 'trailer') throw malformed('it ends before its last chunk');
    this.endLine();
    const trailers = new Map<string, string>();
    let signature = '';
    for (const line of this.trailerLines.filter((text) => text !== '')) {
      const [, name, value = ''] = /^([\w-]+):\s*(.*)$/.exec(line) ?? [];
      if (name === undefined)
        throw new S3Error('MalformedTrailerError', 'A trailer must have the form NAME:VALUE.');
      if (name === 'x-amz-trailer-signature') signature = value;
      else trailers.set(name.toLowerCase(), value);
    }
    if (trailers.size > 0) this.signatures?.checkTrailers(trailers, signature);
    return trailers;
  }

  private endLine(): void {
    const line = this.line.trimEnd();
    this.line = '';
    if (this.expected === 'head') this.beginChunk(line);
    else if (this.expected === 'trailer') this.trailerLines.push(line);
    else if (line === '') this.endChunk('head');
    else throw malformed('a chunk is longer than its size');
    if (this.trailerLines.length > TRAILER_LINES_MAX)
      throw new S3Error('MalformedTrailerError', 'The body has too many trailers.');
  }

  private beginChunk(head: string): void {
    const [, size, signature = ''] = CHUNK_HEAD.exec(head) ?? [];
    if (size === undefined) throw malformed('a chunk does not begin with its size');
    this.missingBytes = Number.parseInt(size, 16);
    this.signature = signature;
    this.sha256 = this.signatures && createHash('sha256');
    if (this.missingBytes === 0) this.endChunk('trailer');
    else this.expected = 'endOfData';
  }

  private endChunk(next: 'head' | 'trailer'): void {
    this.signatures?.checkChunk(present(this.sha256, 'a signed chunk is hashed').digest(), this.signature);
    this.expected = next;
  }
}

function malformed(reason: string): S3Error {
  return new S3Error('IncompleteBody', `The body is not valid aws-chunked: ${reason}.`);
}
