/**
 * The encoding that messages of both protocols share: version, group and kind, then the fields of that kind. Decoding
 * is strict, since the bytes come from a network. A message to several members is encoded once.
 */

import { readHexId, writeHexId } from '../bytes/hex-id.ts';
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter, joined, roomToRefer } from '../bytes/writer.ts';
import { quorumIsSafe, quorumOf } from '../quorum/flexible.ts';
import { ENTRY_OVERHEAD_BYTES, type Entry, type EntryKind } from '../vocabulary/entry.ts';
import type { Membership } from '../vocabulary/membership.ts';
import {
  type Epoch,
  epoch,
  type GroupNumber,
  type LogIndex,
  logIndex,
  type MemberId,
  memberId,
} from '../vocabulary/numbers.ts';
import type { SnapshotMeta } from './effects.ts';
import { decodeMembership, encodeMembership } from './membership-codec.ts';
import type { MessageCodec, PeerMessage } from './messages.ts';

/** Room for everything in a message but its entries. */
const MESSAGE_HEAD_BYTES = 64;

/** Any message. Only `entries` matters here, because it decides the size. */
type FramedMessage = PeerMessage & { readonly entries?: readonly Entry[] };

/** How one protocol encodes its messages. */
export interface MessageFormat<Message extends FramedMessage> {
  /** The protocol's name in errors. */
  readonly protocol: string;
  readonly version: number;
  /** Written into each message. Messages of other groups are refused. */
  readonly group: GroupNumber;
  /** The number of each kind on the wire. Never reuse a number for another kind. */
  readonly kindCodes: Readonly<Record<Message['kind'], number>>;
  /** Writes the fields of the message after its kind. */
  readonly writeBody: (writer: ByteWriter, message: Message) => void;
  /** Reads those fields back, and everything that is left. @throws MalformedBytes */
  readonly readBody: (reader: ByteReader, kind: Message['kind']) => Message;
  readonly isUrgent: (message: Message) => boolean;
}

/** Each core has its own codec, which caches the bytes of the last message: the same one often goes to several members. */
export function createMessageCodec<Message extends FramedMessage>(
  format: MessageFormat<Message>,
): MessageCodec {
  const kindOfCode: ReadonlyMap<number, Message['kind']> = new Map(
    (Object.keys(format.kindCodes) as Message['kind'][]).map((kind) => [format.kindCodes[kind], kind]),
  );
  let newest: { readonly message: PeerMessage; readonly pieces: readonly Uint8Array[] } | undefined;
  const encodePieces = (message: PeerMessage): readonly Uint8Array[] => {
    if (newest?.message !== message) newest = { message, pieces: encodeMessage(format, message as Message) };
    return newest.pieces;
  };
  return {
    encodePieces,
    encode: (message) => joined(encodePieces(message)),
    decode(bytes) {
      const reader = new ByteReader(bytes);
      const kind = readHead(reader, format, kindOfCode);
      const message = format.readBody(reader, kind);
      reader.end();
      return message;
    },
    isUrgent: (message) => format.isUrgent(message as Message),
  };
}

function encodeMessage<Message extends FramedMessage>(
  { version, group, kindCodes, writeBody }: MessageFormat<Message>,
  message: Message,
): Uint8Array[] {
  let sizeBytes = MESSAGE_HEAD_BYTES;
  if (message.entries !== undefined)
    for (const entry of message.entries) sizeBytes += ENTRY_OVERHEAD_BYTES + roomToRefer(entry.payload);
  const writer = new ByteWriter(sizeBytes);
  writer.u8(version);
  writer.varint(group);
  writer.u8(kindCodes[message.kind as Message['kind']]);
  writeBody(writer, message);
  return writer.pieces();
}

/** @throws MalformedBytes */
function readHead<Kind extends string>(
  reader: ByteReader,
  expected: { readonly protocol: string; readonly version: number; readonly group: GroupNumber },
  kindOfCode: ReadonlyMap<number, Kind>,
): Kind {
  const version = reader.u8();
  if (version !== expected.version)
    throw new MalformedBytes(`a ${expected.protocol} message of version ${version}`);
  const group = reader.varint();
  if (group !== expected.group)
    throw new MalformedBytes(`a message for group ${group} came to a replica of group ${expected.group}`);
  const code = reader.u8();
  const kind = kindOfCode.get(code);
  if (kind === undefined) throw new MalformedBytes(`a ${expected.protocol} message of kind ${code}`);
  return kind;
}

/** The number of each kind of entry on the wire. Never reuse a number for another kind. */
const ENTRY_KIND_CODES: Readonly<Record<EntryKind, number>> = { command: 0, noop: 1, membership: 2 };

/** Kinds by number. */
const ENTRY_KINDS: readonly EntryKind[] = ['command', 'noop', 'membership'];

/** The fewest bytes that `writeValue` writes: the kind and the length of the payload. */
export const VALUE_BYTES_MIN = 2;

export function readIndex(reader: ByteReader): LogIndex {
  return logIndex(reader.varint());
}

export function readEpoch(reader: ByteReader): Epoch {
  return epoch(reader.varint());
}

/**
 * Reads the number of items that follow, each at least `bytesEach` long. Refuses an impossible number before anything
 * is allocated for it.
 */
export function readCount(reader: ByteReader, bytesEach: number): number {
  const count = reader.varint();
  if (count * bytesEach > reader.remaining) throw new MalformedBytes(`a count of ${count} in too few bytes`);
  return count;
}

export function writeFlag(writer: ByteWriter, value: boolean): void {
  writer.u8(value ? 1 : 0);
}

export function readFlag(reader: ByteReader): boolean {
  const value = reader.u8();
  if (value > 1) throw new MalformedBytes(`a flag is 0 or 1, not ${value}`);
  return value === 1;
}

/** Writes an optional member id. */
export function writeMember(writer: ByteWriter, id: MemberId | undefined): void {
  writeFlag(writer, id !== undefined);
  if (id !== undefined) writeHexId(writer, id);
}

export function readMember(reader: ByteReader): MemberId | undefined {
  return readFlag(reader) ? memberId(readHexId(reader)) : undefined;
}

/** Writes an entry without index and epoch. Each message encodes those in its own way. */
export function writeValue(writer: ByteWriter, { kind, payload }: Pick<Entry, 'kind' | 'payload'>): void {
  writer.u8(ENTRY_KIND_CODES[kind]);
  writer.refer(payload);
}

/** Reads the kind of an entry; `readPayload` reads the rest. Two calls avoid allocating an object for each value. */
export function readEntryKind(reader: ByteReader): EntryKind {
  const kind = ENTRY_KINDS[reader.u8()];
  if (kind === undefined) throw new MalformedBytes('an entry of an unknown kind');
  return kind;
}

/** Returns a view of the received bytes. */
export function readPayload(reader: ByteReader, kind: EntryKind): Uint8Array {
  const payload = reader.bytes();
  if (kind === 'membership') readMembership(payload);
  return payload;
}

export function writeSnapshotMeta(writer: ByteWriter, meta: SnapshotMeta): void {
  writer.varint(meta.index);
  writer.varint(meta.epoch);
  writer.bytes(encodeMembership(meta.membership));
}

export function readSnapshotMeta(reader: ByteReader): SnapshotMeta {
  return {
    index: readIndex(reader),
    epoch: readEpoch(reader),
    membership: readMembership(reader.bytes()),
  };
}

/** Refuses a membership whose quorums might not intersect, whichever peer sent it (P12). */
function readMembership(bytes: Uint8Array): Membership {
  const membership = decodeMembership(bytes);
  if (!quorumIsSafe(membership.voters.length, quorumOf(membership)))
    throw new MalformedBytes('a membership whose quorums might not intersect');
  return membership;
}
