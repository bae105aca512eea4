/**
 * The format of a machine's state in its file, in a snapshot and in a backup.
 *
 *   image   "SYNODM", u8 0, u8 version; the frames of the head, which is a value; the frames of the state; an empty frame
 *   frame   u32 length, u32 CRC-32 of the length, u32 CRC-32 of the content of all frames so far; then the content
 *
 * Version 4 is version 3 in a cluster that uses classes. Versions 1 and 2 are eight hexadecimal digits of CRC-32C, a space, and JSON.
 */
import { crc32 } from 'node:zlib';
import { type Clock, crc32c, MalformedBytes } from '@synod/consensus';
import { toJson } from '@synod/sdk/argument-checks.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { type ClassTable, NO_CLASSES } from '../values/classes.ts';
import { asBuffer, ValueDecoder, ValueEncoder } from '../values/encoding.ts';
import { PLAIN_DATA } from '../values/shapes.ts';
import type { SavedRecord } from './cluster-record.ts';
import { PIECE_BYTES } from './limits.ts';

export type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface ImageHead extends SavedRecord {
  readonly index: number;
  /** The state is the stream of a `DiskMachine`. Otherwise it is a value. */
  readonly isOnDisk?: boolean;
}

export interface OpenedImage {
  readonly head: ImageHead;
  /** The rest, as a stream. A reader may stop early. */
  readonly stream: AsyncIterable<Uint8Array>;
  /** The rest, as a value. */
  value(classes: ClassTable): Promise<unknown>;
  /** Reads what is left. @throws MalformedBytes unless the whole image was sound */
  finish(): Promise<void>;
}

const CLASSES_VERSION = 4;
const VERSION = 3;
const JSON_VERSION = 2;
const MAGIC = Buffer.from('SYNODM\0');
const FRAME_HEAD_BYTES = 12;
const JSON_CHECKSUM_BYTES = 9;

export async function* imageOf(hasClasses: boolean, ...parts: Pieces[]): AsyncGenerator<Uint8Array> {
  yield Buffer.concat([MAGIC, Uint8Array.of(hasClasses ? CLASSES_VERSION : VERSION)]);
  const writer = new ImageFrameWriter();
  for (const part of parts) for await (const piece of part) if (piece.length > 0) yield writer.frame(piece);
  yield writer.frame(new Uint8Array(0));
}

/** @throws InvalidError or RangeError if JSON cannot hold the state */
export function jsonImageOf({ index, origins, members }: ImageHead, state: unknown): Uint8Array {
  return withChecksum(toJson('The state', { version: JSON_VERSION, index, origins, members, state }));
}

/** Makes a release that knows only JSON say that the state is from a newer release. */
export const JSON_SIGNPOST: Buffer = withChecksum(JSON.stringify({ version: VERSION }));

function withChecksum(json: string): Buffer {
  const text = Buffer.from(json);
  return Buffer.concat([Buffer.from(checksumOf(text)), text]);
}

function checksumOf(text: Uint8Array): string {
  return `${crc32c(text).toString(16).padStart(8, '0')} `;
}

/** @throws MalformedBytes, or InvalidError if a newer release wrote the image */
export async function openImage(pieces: Pieces, clock: Clock): Promise<OpenedImage> {
  const reader = new ImageFrameReader(pieces, clock);
  const start = await reader.take(MAGIC.length + 1);
  if (/^[0-9a-f]{8}$/.test(start.toString('latin1')))
    return openJsonImage(Buffer.concat([start, await reader.take(Number.POSITIVE_INFINITY)]));
  if (!start.subarray(0, -1).equals(MAGIC))
    throw new MalformedBytes('it is not the state of a replicated machine');
  refuseNewer(start.at(-1)!, CLASSES_VERSION);
  const value = async (classes: ClassTable): Promise<unknown> => {
    const decoder = new ValueDecoder(classes);
    for await (const frame of reader) if (decoder.write(frame)) return decoder.value;
    throw new MalformedBytes('it ends within a value');
  };
  const finish = async (): Promise<void> => {
    for await (const _ of reader);
  };
  return { head: (await value(NO_CLASSES)) as ImageHead, stream: reader, value, finish };
}

function openJsonImage(bytes: Buffer): OpenedImage {
  const text = bytes.subarray(JSON_CHECKSUM_BYTES);
  if (bytes.toString('latin1', 0, JSON_CHECKSUM_BYTES) !== checksumOf(text))
    throw new MalformedBytes('it has a wrong checksum');
  const { version, state, ...head } = JSON.parse(text.toString());
  refuseNewer(version, JSON_VERSION);
  return {
    head: { ...head, hasJsonValues: true },
    stream: (async function* () {})(),
    value: async () => state,
    finish: async () => undefined,
  };
}

function refuseNewer(version: number, known: number): void {
  if (version > known)
    throw new InvalidError(
      `The saved state has format ${version}`,
      'Use the newer release of Synod that wrote it.',
    );
}

export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve));
}

/** Encodes one piece in each turn of the event loop. */
export async function piecesOfValue(value: unknown, clock: Clock, rules = PLAIN_DATA): Promise<Uint8Array[]> {
  const encoder = new ValueEncoder(value, rules);
  const pieces: Uint8Array[] = [];
  for (let piece = encoder.next(PIECE_BYTES); piece !== undefined; piece = encoder.next(PIECE_BYTES)) {
    pieces.push(piece.slice());
    if (piece.length >= PIECE_BYTES) await nextTurn(clock);
  }
  return pieces;
}

export class ImageFrameWriter {
  /** The checksum and the size of all frames so far. */
  sum = 0;
  offset = 0;

  frame(content: Uint8Array): Uint8Array {
    const head = Buffer.alloc(FRAME_HEAD_BYTES);
    this.sum = sumAfter(content, this.sum);
    this.offset += head.length + content.length;
    head.writeUInt32LE(content.length);
    head.writeUInt32LE(crc32(head.subarray(0, 4)), 4);
    head.writeUInt32LE(this.sum, 8);
    return Buffer.concat([head, content]);
  }
}

/** zlib starts anew for an empty array without memory. */
function sumAfter(content: Uint8Array, sum: number): number {
  return content.length === 0 ? sum : crc32(content, sum);
}

/** Yields the content of each frame up to the empty frame. A second loop goes on where the first stopped. */
export class ImageFrameReader implements AsyncIterable<Uint8Array> {
  private readonly source: AsyncIterator<Uint8Array> | Iterator<Uint8Array>;
  private readonly clock: Clock;
  private rest: Uint8Array = new Uint8Array(0);
  private bytesThisTurn = 0;
  private sum = 0;
  private hasEnded = false;

  constructor(pieces: Pieces, clock: Clock) {
    this.source = Symbol.asyncIterator in pieces ? pieces[Symbol.asyncIterator]() : pieces[Symbol.iterator]();
    this.clock = clock;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    while (!this.hasEnded) {
      const head = await this.take(FRAME_HEAD_BYTES);
      const isHeadSound =
        head.length === FRAME_HEAD_BYTES && head.readUInt32LE(4) === crc32(head.subarray(0, 4));
      const content = await this.take(isHeadSound ? head.readUInt32LE() : 0);
      this.sum = sumAfter(content, this.sum);
      if (!isHeadSound || content.length < head.readUInt32LE() || head.readUInt32LE(8) !== this.sum)
        throw new MalformedBytes('it is cut off or has a wrong checksum');
      this.hasEnded = content.length === 0;
      if (!this.hasEnded) yield content;
    }
  }

  /** Fewer bytes only at the end. */
  async take(count: number): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    for (let missing = count; missing > 0 && (this.rest.length > 0 || (await this.refill())); ) {
      const part = this.rest.subarray(0, missing);
      this.rest = this.rest.subarray(part.length);
      missing -= part.length;
      parts.push(part);
    }
    return parts.length === 1 ? asBuffer(parts[0]!) : Buffer.concat(parts);
  }

  private async refill(): Promise<boolean> {
    if (this.bytesThisTurn >= PIECE_BYTES) {
      this.bytesThisTurn = 0;
      await nextTurn(this.clock);
    }
    const { done, value } = await this.source.next();
    if (done) return false;
    this.rest = value;
    this.bytesThisTurn += value.length;
    return true;
  }
}
