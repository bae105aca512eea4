/** Requests and answers about blobs as frames on a stream between members: a head of fixed size, then bytes. */
import type { Socket } from 'node:net';
import { CHECKSUM_BYTES } from '@synod/coordination/files/blobs/blob-format.ts';
import { BLOB_TUNING } from '@synod/coordination/files/model/limits.ts';
import { freeBytesNow } from './thread-calls.ts';

/** Part of the format. Only append. */
const KINDS = ['probe', 'store', 'fetch', 'answer', 'noSpace', 'unavailable'] as const;
const NUMBERS = 4;
/** The kind, the length of the bytes, and the numbers. */
const HEAD_BYTES = 1 + 4 + 8 * NUMBERS;
const FRAME_BYTES_MAX = 2 * BLOB_TUNING.blobBytes;
/** A TLS socket encrypts all that it is given at once, and keeps that buffer. So it is given one block at a time. */
const PIECE_BYTES = CHECKSUM_BYTES + BLOB_TUNING.blockBytes;

export interface BlobFrame {
  readonly kind: (typeof KINDS)[number];
  /** Of a request: life, number, size, block. Of an answer: disk, free bytes. */
  readonly numbers: readonly number[];
  /** When received, they own their buffer. */
  readonly bytes?: Uint8Array | undefined;
}

/** Resolves when the stream no longer needs the bytes. */
export async function writeFrame(stream: Socket, { kind, numbers, bytes }: BlobFrame): Promise<void> {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt8(KINDS.indexOf(kind), 0);
  head.writeUInt32BE(bytes?.length ?? 0, 1);
  for (const [at, number] of numbers.entries()) head.writeBigUInt64BE(BigInt(number), 5 + 8 * at);
  await write(stream, head, bytes?.subarray(0, PIECE_BYTES));
  if (bytes === undefined) return;
  for (let at = PIECE_BYTES; at < bytes.length && !stream.destroyed; at += PIECE_BYTES)
    await write(stream, bytes.subarray(at, at + PIECE_BYTES));
}

function write(stream: Socket, first: Uint8Array, second?: Uint8Array): Promise<unknown> {
  return new Promise((resolve) => {
    stream.cork();
    if (second !== undefined) stream.write(first);
    stream.write(second ?? first, resolve);
    stream.uncork();
  });
}

/** Undefined: the stream has ended, or was destroyed for a malformed frame. */
export async function readFrame(stream: Socket): Promise<BlobFrame | undefined> {
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  if (!(await fill(stream, head))) return undefined;
  const kind = KINDS[head.readUInt8(0)];
  const length = head.readUInt32BE(1);
  if (kind === undefined || length > FRAME_BYTES_MAX) {
    stream.destroy();
    return undefined;
  }
  const numbers = Array.from({ length: NUMBERS }, (_, at) => Number(head.readBigUInt64BE(5 + 8 * at)));
  if (length === 0) return { kind, numbers };
  const bytes = Buffer.allocUnsafeSlow(length);
  return (await fill(stream, bytes)) ? { kind, numbers, bytes } : undefined;
}

/** Leaves the stream paused. @returns false if it closed first */
function fill(stream: Socket, target: Buffer): Promise<boolean> {
  return new Promise((resolve) => {
    let filled = 0;
    const end = (): void => {
      stream.pause().off('data', take).off('close', end);
      resolve(filled === target.length);
    };
    const take = (chunk: Buffer): void => {
      const copied = chunk.copy(target, filled);
      filled += copied;
      // The socket has allocated this chunk alone.
      if (copied === chunk.buffer.byteLength) freeBytesNow(chunk);
      if (filled < target.length) return;
      end();
      if (copied < chunk.length) stream.unshift(chunk.subarray(copied));
    };
    if (stream.destroyed) resolve(false);
    else stream.on('data', take).on('close', end).resume();
  });
}
