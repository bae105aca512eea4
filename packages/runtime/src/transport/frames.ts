/**
 * Frames between members: length, checksum, lane, group and bytes. They have a checksum because peers' bytes go into
 * the journal, and TCP's checksum is weak.
 *
 *     length u32 (of what follows the checksum) · crc32 u32 · lane u8 · group u16 · bytes
 */

import {
  GROUP_ZERO,
  type GroupNumber,
  groupNumber,
  type Lane,
  lengthOfAll,
  MalformedBytes,
} from '@synod/consensus';
import { crc32 } from '../checksums/fast-crc.ts';
import { FRAME_BYTES_MAX } from './limits.ts';

const NO_BYTES = Buffer.alloc(0);
const HEAD_BYTES = 11;
/** Lane and group, which length and checksum cover together with the bytes. */
const LABEL_BYTES = 3;

/** The number of each lane on the wire. Never reuse a number. */
const LANE_CODES: Readonly<Record<FrameLane, number>> = {
  consensus: 0,
  forward: 1,
  snapshot: 2,
  call: 3,
  feed: 4,
  backlog: 250,
  returnAnswer: 251,
  returnHello: 252,
  introduction: 253,
  ping: 254,
  pong: 255,
};

/**
 * Lanes of replicas, and those of the link itself:
 * - `ping`, `pong`: carry the sender's clock. The link answers a ping by itself. A pong without a clock says that bytes
 * still arrive. It carries the length of the unfinished frame as u32, or nothing if the peer's release is older.
 * - `backlog`: names the sender's backlogged links. Only on `beat` links.
 * - `introduction`: the first frame of a link. Says where the sender can be reached, and what it can do.
 * - `returnHello`, `returnAnswer`: the accepting side asks to send on the link too, and the other side allows or
 * refuses it. Only between releases that know these lanes.
 */
export type FrameLane = Lane | 'ping' | 'pong' | 'introduction' | 'returnHello' | 'returnAnswer' | 'backlog';

const LANE_OF_CODE = new Map<number, FrameLane>(
  Object.entries(LANE_CODES).map(([lane, code]) => [code, lane as FrameLane]),
);

export interface PeerFrame {
  readonly lane: FrameLane;
  /** The group whose replica gets the bytes. The link's own frames have group 0. */
  readonly group: GroupNumber;
  readonly bytes: Uint8Array;
}

/** A frame for a replica or a service, rather than for the link itself. */
export interface ReplicaFrame extends PeerFrame {
  readonly lane: Lane;
}

const LINK_LANES: ReadonlySet<FrameLane> = new Set([
  'ping',
  'pong',
  'introduction',
  'returnHello',
  'returnAnswer',
  'backlog',
]);

export function isForReplica(frame: PeerFrame): frame is ReplicaFrame {
  return !LINK_LANES.has(frame.lane);
}

/** Whether so many bytes fit into one frame. */
export function isFrameSize(bytes: number): boolean {
  return bytes + LABEL_BYTES <= FRAME_BYTES_MAX;
}

/** The header of a frame. The pieces follow it. */
export function frameHead(
  lane: FrameLane,
  pieces: readonly Uint8Array[],
  group: GroupNumber = GROUP_ZERO,
): Buffer {
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  head.writeUInt32LE(lengthOfAll(pieces) + LABEL_BYTES, 0);
  head[8] = LANE_CODES[lane];
  head.writeUInt16LE(group, 9);
  let sum = crc32(head.subarray(8));
  for (const piece of pieces) sum = crc32(piece, sum);
  head.writeUInt32LE(sum, 4);
  return head;
}

/** A message to a group's core, of which only a part has arrived. Its checksum has not confirmed the group yet. */
export interface UnfinishedMessage {
  readonly group: number;
  readonly arrivedBytes: number;
}

export function arrivedBytesOf(messages: readonly UnfinishedMessage[], group: GroupNumber): number {
  return messages.reduce((sum, message) => sum + (message.group === group ? message.arrivedBytes : 0), 0);
}

/** Splits a stream of bytes into frames. The bytes of a frame are a view of the received chunk. */
export class PeerFrameReader {
  private rest: Buffer = NO_BYTES;
  /** Bytes that must be buffered before the next frame can be complete. */
  private needed = HEAD_BYTES;
  private chunks: Buffer[] = [];
  private chunkBytes = 0;

  /** The length of the unfinished frame, without its header. 0 if no header has arrived. */
  get awaitedBytes(): number {
    return this.needed - HEAD_BYTES;
  }

  /** Undefined: no frame is unfinished, or it is on another lane than `consensus`. */
  get unfinishedMessage(): UnfinishedMessage | undefined {
    const { rest } = this;
    if (rest.length < HEAD_BYTES || rest[8] !== LANE_CODES.consensus) return undefined;
    return { group: rest.readUInt16LE(9), arrivedBytes: rest.length + this.chunkBytes - HEAD_BYTES };
  }

  /** @throws MalformedBytes if the bytes are not frames; the connection is then useless */
  read(chunk: Buffer, take: (frame: PeerFrame) => void): void {
    if (this.rest.length + this.chunkBytes + chunk.length < this.needed) {
      this.chunks.push(chunk);
      this.chunkBytes += chunk.length;
      return;
    }
    let bytes = chunk;
    if (this.rest.length > 0 || this.chunkBytes > 0)
      bytes = Buffer.concat([this.rest, ...this.chunks, chunk]);
    this.chunks = [];
    this.chunkBytes = 0;
    let offset = 0;
    for (;;) {
      const end = frameEnd(bytes, offset);
      this.needed = end - offset;
      if (end > bytes.length) break;
      take(readFrame(bytes, offset, end));
      offset = end;
    }
    this.rest = offset === bytes.length ? NO_BYTES : bytes.subarray(offset);
  }
}

/** Offset at which the frame at `offset` ends, or its header if that is incomplete. */
function frameEnd(bytes: Buffer, offset: number): number {
  if (bytes.length - offset < HEAD_BYTES) return offset + HEAD_BYTES;
  const length = bytes.readUInt32LE(offset);
  if (length < LABEL_BYTES || length > FRAME_BYTES_MAX)
    throw new MalformedBytes(`a frame of ${length} bytes`);
  return offset + HEAD_BYTES - LABEL_BYTES + length;
}

function readFrame(bytes: Buffer, offset: number, end: number): PeerFrame {
  if (crc32(bytes.subarray(offset + 8, end)) !== bytes.readUInt32LE(offset + 4))
    throw new MalformedBytes('a frame whose checksum is wrong');
  const lane = LANE_OF_CODE.get(bytes[offset + 8]!);
  if (lane === undefined) throw new MalformedBytes(`a frame on lane ${bytes[offset + 8]}`);
  const group = groupNumber(bytes.readUInt16LE(offset + 9));
  return { lane, group, bytes: bytes.subarray(offset + HEAD_BYTES, end) };
}

/** Passes on the frames that a chunk completes. Returns false if invalid bytes follow them. */
export function takeFrames(
  reader: PeerFrameReader,
  chunk: Buffer,
  take: (frame: PeerFrame) => void,
): boolean {
  const whole: PeerFrame[] = [];
  const isSound = decodedOr(() => {
    reader.read(chunk, (frame) => whole.push(frame));
    return true;
  });
  // Handle frames outside the decoding, so that an error of a handler is not taken for malformed bytes.
  for (const frame of whole) take(frame);
  return isSound === true;
}

/** Returns undefined if a peer sent malformed bytes. */
export function decodedOr<Value>(decode: () => Value): Value | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof MalformedBytes) return undefined;
    throw error;
  }
}
