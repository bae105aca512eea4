/**
 * The frames on a stream between a member and a host of groups. The bodies of messages travel as they are, beside the JSON.
 *
 *     frame   length u32 · kind u8 · number u32 · length of the text u32 · text · the bytes of all attachments
 *     text    JSON, with {"$bytes": length} in the place of each attachment
 */
import type { Socket } from 'node:net';
import { flushAtTurnEnd } from '@synod/network/timers/turn-end.ts';
import { FRAME_BYTES_MAX } from '../model/limits.ts';

const KINDS = ['question', 'hangUp', 'answer'] as const;
const LENGTH_BYTES = 4;
const HEAD_BYTES = 13;

export interface QuestionFrame {
  readonly kind: (typeof KINDS)[number];
  /** Of the question. */
  readonly number: number;
  /** What JSON can hold, and byte arrays. */
  readonly body: object;
}

/** The frames of one turn leave in one write. */
export function sendFrame(stream: Socket, { kind, number, body }: QuestionFrame): void {
  if (stream.destroyed) return;
  const attachments: Uint8Array[] = [];
  const text = JSON.stringify(detached(body, attachments));
  const textBytes = Buffer.byteLength(text);
  let at = HEAD_BYTES + textBytes;
  const frame = Buffer.allocUnsafe(attachments.reduce((sum, { length }) => sum + length, at));
  frame.writeUInt32BE(frame.length, 0);
  frame.writeUInt8(KINDS.indexOf(kind), 4);
  frame.writeUInt32BE(number, 5);
  frame.writeUInt32BE(textBytes, 9);
  frame.write(text, HEAD_BYTES);
  for (const bytes of attachments) {
    frame.set(bytes, at);
    at += bytes.length;
  }
  if (stream.writableCorked === 0) {
    stream.cork();
    flushAtTurnEnd(() => stream.uncork());
  }
  stream.write(frame);
}

/** Reads until the stream closes. Bytes that are no frame destroy it. */
export function receiveFrames(stream: Socket, take: (frame: QuestionFrame) => void): void {
  let chunks: Buffer[] = [];
  let missing = LENGTH_BYTES;
  stream.setNoDelay(true).on('end', () => stream.destroy());
  stream.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    missing -= chunk.length;
    if (missing > 0) return;
    let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks);
    for (;;) {
      const length = rest.length < LENGTH_BYTES ? HEAD_BYTES : rest.readUInt32BE();
      if (length > FRAME_BYTES_MAX) return void stream.destroy();
      missing = length - rest.length;
      if (missing > 0) break;
      const frame = decoded(rest.subarray(0, length));
      if (frame === undefined) return void stream.destroy();
      rest = rest.subarray(length);
      take(frame);
    }
    chunks = rest.length === 0 ? [] : [rest];
  });
  stream.resume();
}

function decoded(frame: Buffer): QuestionFrame | undefined {
  try {
    const kind = KINDS[frame.readUInt8(4)];
    let at = HEAD_BYTES + frame.readUInt32BE(9);
    const body: unknown = JSON.parse(frame.toString('utf8', HEAD_BYTES, at));
    if (kind === undefined || !isObject(body)) return undefined;
    attach(body, (length) => {
      at += length;
      return frame.subarray(at - length, at);
    });
    return at === frame.length ? { kind, number: frame.readUInt32BE(5), body } : undefined;
  } catch {
    return undefined;
  }
}

/** A copy with marks for its byte arrays. A replacer for `JSON.stringify` would get each Buffer as a list of numbers. */
function detached(value: unknown, attachments: Uint8Array[]): unknown {
  if (!isObject(value)) return value;
  if (value instanceof Uint8Array) {
    attachments.push(value);
    return { $bytes: value.length };
  }
  if (Array.isArray(value)) return value.map((item) => detached(item, attachments));
  const copy: Record<string, unknown> = {};
  for (const name in value) copy[name] = detached(value[name], attachments);
  return copy;
}

function attach(parent: Record<string, unknown>, next: (length: number) => Buffer): void {
  for (const name of Object.keys(parent)) {
    const value = parent[name];
    if (!isObject(value)) continue;
    if (typeof value['$bytes'] === 'number') parent[name] = next(value['$bytes']);
    else attach(value, next);
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}
