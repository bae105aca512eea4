/**
 * Translates a message that this member encoded to protobuf's JSON, by its schema: 64-bit integers as text, enums by name, bytes as
 * base64. Fields with their default value are left out.
 */

import type { Field, MessageType } from '@synod/client/protobuf/message-type.ts';
import { ProtobufReader } from '@synod/client/protobuf/reader.ts';

/** A piece of a long message's text ends after the value that reaches this many characters. */
const PIECE_CHARACTERS = 64 * 1024;

/** Shared by everything that reads a message in one go. */
const shared = new ProtobufReader();

export function protobufToJson(schema: MessageType, bytes: Uint8Array): string {
  shared.open(bytes);
  const json = messageJson(shared, schema);
  shared.close();
  return json;
}

/**
 * Translates a message that arrives in parts. Its fields must be in the order of their numbers, and only lists may occur more than
 * once. The texts joined are the whole message.
 */
export class JsonInParts {
  private readonly schema: MessageType;
  /** The field written last. */
  private last: Field | undefined;

  constructor(schema: MessageType) {
    this.schema = schema;
  }

  text(part: Uint8Array): string {
    shared.open(part);
    let text = '';
    for (let tag = shared.tag(); tag !== 0; tag = shared.tag()) {
      const field = this.schema.byNumber.get(Math.floor(tag / 8));
      if (field === undefined) shared.skip(tag);
      else {
        text += nameBefore(field, this.last) + valueJson(shared, field);
        this.last = field;
      }
    }
    shared.close();
    return text;
  }

  end(): string {
    return endAfter(this.last);
  }
}

/** Translates a long message in pieces: yields all but the last, and returns that. The message must be as for `JsonInParts`. */
export function* jsonPieces(schema: MessageType, bytes: Uint8Array): Generator<string, string> {
  const reader = new ProtobufReader();
  reader.open(bytes);
  return yield* messagePieces(reader, schema, '');
}

/** @param before text that comes first */
function* messagePieces(
  reader: ProtobufReader,
  schema: MessageType,
  before: string,
): Generator<string, string> {
  let text = before;
  let last: Field | undefined;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    const field = schema.byNumber.get(Math.floor(tag / 8));
    if (field === undefined) {
      reader.skip(tag);
      continue;
    }
    text += nameBefore(field, last);
    last = field;
    if (field.type.kind === 'message') {
      const outer = reader.enter();
      if (reader.left < PIECE_CHARACTERS) text += messageJson(reader, field.type.of);
      else text = yield* messagePieces(reader, field.type.of, text);
      reader.leave(outer);
    } else text += valueJson(reader, field);
    if (text.length < PIECE_CHARACTERS) continue;
    yield text;
    text = '';
  }
  return text + endAfter(last);
}

/** The text before a value of `field` that follows a value of `last`. */
function nameBefore(field: Field, last: Field | undefined): string {
  if (field === last) return ',';
  const before = last === undefined ? '{' : last.repeated ? '],' : ',';
  return `${before}"${field.name}":${field.repeated ? '[' : ''}`;
}

function endAfter(last: Field | undefined): string {
  if (last === undefined) return '{}';
  return last.repeated ? ']}' : '}';
}

/** Reads to the end of the present message. */
function messageJson(reader: ProtobufReader, schema: MessageType): string {
  const values = new Map<Field, string[]>();
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    const field = schema.byNumber.get(Math.floor(tag / 8));
    if (field === undefined) {
      reader.skip(tag);
      continue;
    }
    const json = valueJson(reader, field);
    const before = values.get(field);
    if (before === undefined) values.set(field, [json]);
    else if (field.repeated) before.push(json);
    else before[0] = json;
  }
  const members: string[] = [];
  for (const field of schema.fields) {
    const found = values.get(field);
    if (found === undefined) continue;
    members.push(`"${field.name}":${field.repeated ? `[${found.join(',')}]` : found[0]}`);
  }
  return `{${members.join(',')}}`;
}

function valueJson(reader: ProtobufReader, { type }: Field): string {
  switch (type.kind) {
    case 'message': {
      const outer = reader.enter();
      const json = messageJson(reader, type.of);
      reader.leave(outer);
      return json;
    }
    case 'enum': {
      const number = reader.enum();
      const name = type.of.values[number];
      return name === undefined ? String(number) : `"${name}"`;
    }
    case 'bytes': {
      const bytes = reader.bytes();
      return `"${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64')}"`;
    }
    case 'string':
      return JSON.stringify(reader.text());
    case 'bool':
      return String(reader.bool());
    case 'uint32':
      return String(reader.int64());
    case 'int64':
      return `"${signedText(reader.id())}"`;
    case 'uint64':
      return `"${BigInt(`0x${reader.id()}`)}"`;
  }
}

/** Avoids BigInt for small numbers, which most are, because it is slow. */
function signedText(hex: string): string {
  return hex.startsWith('000')
    ? String(Number.parseInt(hex, 16))
    : String(BigInt.asIntN(64, BigInt(`0x${hex}`)));
}
