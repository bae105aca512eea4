/** Cuts bodies into blobs. While one blob is stored, the next is read from the client. */
import { FileRefusal } from '../model/file-refusal.ts';
import { EMPTY_BODY, type WrittenBlob, type WrittenBody } from '../model/file-values.ts';
import { BODY_BLOBS_MAX } from '../model/limits.ts';
import { BlobSpreader } from './blob-spreader.ts';
import type { KeeperLife } from './keeper-life.ts';

export type ByteSource = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** More chunks than this are joined, so that a body of tiny chunks costs no more memory than any other. */
const CHUNKS_MAX = 4096;
/** Only this many blobs of a body are cut short, so that a large body still fits into its entry. */
const SHORT_BLOBS_MAX = 4096;

interface BodyInProgress {
  /** Read, and not in a blob yet. */
  chunks: Uint8Array[];
  chunkBytes: number;
  size: number;
  firstNumber: number | undefined;
  readonly blobs: WrittenBlob[];
  /** Of the latest blob. */
  storing: Promise<void> | undefined;
}

export class BodyWriter {
  private readonly life: KeeperLife;
  private readonly spreader: BlobSpreader;
  private readonly open = new Set<BodyInProgress>();
  private nextNumber = 0;
  /** Of all open bodies, until their blobs have enough receipts. */
  private bufferedBytes = 0;

  constructor(life: KeeperLife) {
    this.life = life;
    this.spreader = new BlobSpreader(life);
  }

  /** No write of this life waits to name a lower blob. */
  get floor(): number {
    let floor = this.nextNumber;
    for (const { firstNumber } of this.open) floor = Math.min(floor, firstNumber ?? floor);
    return floor;
  }

  async write<Result>(source: ByteSource, name: (body: WrittenBody) => Promise<Result>): Promise<Result> {
    const body: BodyInProgress = {
      chunks: [],
      chunkBytes: 0,
      size: 0,
      firstNumber: undefined,
      blobs: [],
      storing: undefined,
    };
    this.open.add(body);
    try {
      for await (const chunk of source) await this.append(body, chunk);
      const result = await name(await this.finish(body));
      this.life.ports.observe({ kind: 'written', bytes: body.size });
      return result;
    } finally {
      this.bufferedBytes -= body.chunkBytes;
      this.open.delete(body);
    }
  }

  private async append(body: BodyInProgress, chunk: Uint8Array): Promise<void> {
    const { blobBytes, blockBytes, bufferedBytesMax } = this.life.ports.tuning;
    for (let from = 0; from < chunk.length; ) {
      const piece = chunk.subarray(from, from + blockBytes - (body.chunkBytes % blockBytes));
      from += piece.length;
      body.chunks.push(piece);
      body.chunkBytes += piece.length;
      body.size += piece.length;
      this.bufferedBytes += piece.length;
      if (body.chunks.length > CHUNKS_MAX) body.chunks = [joined(body)];
      if (body.chunkBytes % blockBytes !== 0) continue;
      const isShortOfMemory = this.bufferedBytes > bufferedBytesMax && body.blobs.length < SHORT_BLOBS_MAX;
      if (body.chunkBytes >= blobBytes || isShortOfMemory) await this.cut(body);
    }
  }

  private async cut(body: BodyInProgress): Promise<void> {
    await body.storing;
    if (body.blobs.length >= BODY_BLOBS_MAX)
      throw new FileRefusal('tooLarge', 'a body that is not uploaded in parts');
    const blob = { life: this.life.life, number: this.nextNumber++, size: body.chunkBytes };
    const file = this.life.shelf.format.encode(blob, body.chunks);
    body.firstNumber ??= blob.number;
    body.chunks = [];
    body.chunkBytes = 0;
    body.storing = this.life.room
      .withRoom('blobs', () => this.spreader.spread(blob, file))
      .then((written) => void body.blobs.push(written))
      .finally(() => {
        this.bufferedBytes -= blob.size;
      });
    // The next cut gets a failure, unless the source fails first.
    body.storing.catch(() => {});
  }

  private async finish(body: BodyInProgress): Promise<WrittenBody> {
    const { size, blobs } = body;
    if (size <= this.life.ports.tuning.inlineBytesMax) return { ...EMPTY_BODY, size, inline: joined(body) };
    if (body.chunkBytes > 0) await this.cut(body);
    await body.storing;
    return { ...EMPTY_BODY, size, life: this.life.life, blobs };
  }
}

function joined({ chunks, chunkBytes }: BodyInProgress): Uint8Array {
  const bytes = new Uint8Array(chunkBytes);
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}
