/**
 * Encodes JavaScript values so that they come back as they went in. A large value is encoded and decoded in pieces, so it needs neither
 * one long string nor one long turn. docs/decisions/0003-libraries.md says why no library does this.
 */
import { ByteReader, ByteWriter, latin1Decode, MalformedBytes } from '@synod/consensus';
import { InvalidError } from '@synod/sdk/errors.ts';
import { type OnLoss, shapeOf, TAG } from './shapes.ts';

/** V8 refuses a Map with more than twice as many entries. */
const OBJECTS_A_MAP = 2 ** 23;
/** A loop copies a shorter string faster than a call into Node. */
const SHORT_STRING_LENGTH = 48;
const NOT_ASCII = /[^\0-\x7f]/;
const ERRORS = [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];
const VIEW_NAME = /^(DataView|(Big)?(Int|Uint|Float)\d+(Clamped)?Array)$/;
const FLOAT = Buffer.alloc(8);

/** @throws InvalidError if the value holds something without visible content, such as a promise */
export function encodeValue(value: unknown, onLoss: OnLoss = () => undefined): Uint8Array {
  return new ValueEncoder(value, onLoss).next(Number.POSITIVE_INFINITY)!;
}

/** The value shares no memory with the bytes. @throws MalformedBytes */
export function decodeValue(bytes: Uint8Array): unknown {
  const decoder = new ValueDecoder();
  if (!decoder.write(bytes)) throw new MalformedBytes('a value that ends too early');
  return decoder.value;
}

/** A result may be a part of the state. The next command must not change what the caller got, nor the caller the state. */
export function copyValue<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  let isExact = true;
  const bytes = encodeValue(value, () => {
    isExact = false;
  });
  return isExact ? (decodeValue(bytes) as Value) : structuredClone(value);
}

export function asBuffer({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

/** The value must not change until its last piece is taken. */
export class ValueEncoder {
  private readonly onLoss: OnLoss;
  /** The containers that have items left, innermost last. */
  private readonly open: { readonly items: readonly unknown[]; at: number }[];
  /** The number of each object so far. */
  private readonly numbers: Map<object, number>[] = [];
  private objectCount = 0;
  private readonly writer = new ByteWriter(64);

  constructor(value: unknown, onLoss: OnLoss) {
    this.onLoss = onLoss;
    this.open = [{ items: [value], at: 0 }];
  }

  /** A piece of about this size, or undefined at the end. A piece ends between two items, and the next call overwrites it. */
  next(bytesMax: number): Uint8Array | undefined {
    const { open, writer } = this;
    if (open.length === 0) return undefined;
    writer.reset();
    while (open.length > 0 && writer.length < bytesMax) {
      const container = open.at(-1)!;
      const at = container.at++;
      if (container.at === container.items.length) open.pop();
      if (at in container.items) this.write(writer, container.items[at]);
      else writer.u8(TAG.hole);
    }
    return writer.finish();
  }

  private write(writer: ByteWriter, value: unknown): void {
    if (typeof value === 'string') writeString(writer, value);
    else if (typeof value === 'number') writeNumber(writer, value);
    else if (typeof value === 'boolean') writer.u8(value ? TAG.true : TAG.false);
    else if (value === undefined) writer.u8(TAG.undefined);
    else if (value === null) writer.u8(TAG.null);
    else if (typeof value === 'object') this.writeObject(writer, value);
    else if (typeof value === 'bigint') {
      writer.u8(TAG.bigint);
      writer.latin1(String(value));
    } else {
      this.onLoss(`a ${typeof value}, which comes back as null`);
      writer.u8(TAG.null);
    }
  }

  private writeObject(writer: ByteWriter, value: object): void {
    const number = this.numbers.find((numbers) => numbers.has(value))?.get(value);
    if (number !== undefined) {
      writer.u8(TAG.reference);
      writer.varint(number);
      return;
    }
    const shape = shapeOf(value, this.onLoss);
    if (shape.kind === 'opaque')
      throw new InvalidError(
        `A ${shape.type} cannot be stored`,
        'Use only data in commands and in the state.',
      );
    if (shape.kind === 'replaced') {
      this.write(writer, shape.by);
      return;
    }
    if (this.objectCount % OBJECTS_A_MAP === 0) this.numbers.push(new Map());
    this.numbers.at(-1)!.set(value, this.objectCount++);
    writer.u8(shape.kind === 'container' ? shape.tag : TAG[shape.kind]);
    if (shape.kind === 'container') {
      if (shape.tag === TAG.error) writeStrings(writer, (value as Error).name, (value as Error).message);
      writer.varint(shape.items.length);
      if (shape.items.length > 0) this.open.push({ items: shape.items, at: 0 });
    } else if (shape.kind === 'binary') {
      writer.latin1(shape.type);
      writer.bytes(shape.bytes);
    } else if (shape.kind === 'date') writeNumber(writer, (value as Date).getTime());
    else writeStrings(writer, (value as RegExp).source, (value as RegExp).flags);
  }
}

function writeStrings(writer: ByteWriter, ...texts: unknown[]): void {
  for (const text of texts) writeString(writer, String(text));
}

export function writeString(writer: ByteWriter, text: string): void {
  const isShortAscii = text.length <= SHORT_STRING_LENGTH && !NOT_ASCII.test(text);
  const fitsUtf8 = isShortAscii || text.isWellFormed();
  writer.u8(fitsUtf8 ? TAG.utf8 : TAG.utf16);
  if (isShortAscii) writer.latin1(text);
  else writer.bytes(Buffer.from(text, fitsUtf8 ? 'utf8' : 'utf16le'));
}

function writeNumber(writer: ByteWriter, value: number): void {
  if (Number.isSafeInteger(value)) {
    writer.u8(value < 0 || Object.is(value, -0) ? TAG.negative : TAG.natural);
    writer.varint(Math.abs(value));
  } else {
    writer.u8(TAG.float);
    FLOAT.writeDoubleLE(value);
    writer.raw(FLOAT);
  }
}

interface OpenContainer {
  readonly tag: number;
  readonly value: object;
  itemsLeft: number;
  /** The key whose value comes next. */
  key: unknown;
}

export class ValueDecoder {
  private readonly root: unknown[] = [];
  /** The containers that lack items, innermost last. */
  private readonly open: OpenContainer[] = [
    { tag: TAG.array, value: this.root, itemsLeft: 1, key: undefined },
  ];
  /** By number. */
  private readonly objects: object[] = [];

  get value(): unknown {
    return this.root[0];
  }

  /** Takes a piece as the encoder made it. @returns whether the value is complete @throws MalformedBytes */
  write(piece: Uint8Array): boolean {
    const reader = new ByteReader(piece);
    while (reader.remaining > 0) {
      const container = this.open.at(-1);
      if (container === undefined) throw new MalformedBytes('bytes after the end of a value');
      if (--container.itemsLeft === 0) this.open.pop();
      const tag = reader.u8();
      if (tag === TAG.hole) (container.value as unknown[]).length++;
      else addItem(container, this.read(reader, tag));
    }
    return this.open.length === 0;
  }

  private read(reader: ByteReader, tag: number): unknown {
    if (tag < TAG.reference) return readPrimitive(reader, tag);
    if (tag === TAG.reference) return this.objects[reader.varint()];
    const value = readObject(reader, tag);
    this.objects.push(value);
    const itemsLeft = tag >= TAG.array ? reader.varint() : 0;
    if (itemsLeft > 0) this.open.push({ tag, value, itemsLeft, key: undefined });
    return value;
  }
}

function addItem(container: OpenContainer, item: unknown): void {
  const { tag, value, key, itemsLeft } = container;
  if (tag === TAG.array) (value as unknown[]).push(item);
  else if (tag === TAG.set) (value as Set<unknown>).add(item);
  else if (itemsLeft % 2 === 1) container.key = item;
  else if (tag === TAG.map) (value as Map<unknown, unknown>).set(key, item);
  // An assignment to `__proto__` would set the prototype, and an error's `name` would stay hidden.
  else if (key === '__proto__' || tag === TAG.error)
    Object.defineProperty(value, key as string, { ...FIELD, value: item, enumerable: true });
  else (value as Record<string, unknown>)[key as string] = item;
}

const FIELD = { writable: true, configurable: true } as const;
const CONSTANTS = [undefined, null, false, true] as const;

function readPrimitive(reader: ByteReader, tag: number): unknown {
  switch (tag) {
    case TAG.natural:
      return reader.varint();
    case TAG.negative:
      return -reader.varint();
    case TAG.float:
      return asBuffer(reader.raw(FLOAT.length)).readDoubleLE();
    case TAG.bigint:
      return BigInt(reader.latin1());
    case TAG.utf8:
    case TAG.utf16:
      return readString(reader, tag);
    default:
      return CONSTANTS[tag];
  }
}

export function readString(reader: ByteReader, tag: number = reader.u8()): string {
  const bytes = reader.bytes();
  if (tag === TAG.utf16) return asBuffer(bytes).toString('utf16le');
  let bits = bytes.length <= SHORT_STRING_LENGTH ? 0 : 0x80;
  for (let at = 0; at < bytes.length && bits < 0x80; at++) bits |= bytes[at]!;
  return bits < 0x80 ? latin1Decode(bytes) : asBuffer(bytes).toString();
}

/** A container is still empty. */
function readObject(reader: ByteReader, tag: number): object {
  switch (tag) {
    case TAG.object:
      return {};
    case TAG.array:
      return [];
    case TAG.map:
      return new Map();
    case TAG.set:
      return new Set();
    case TAG.objectWithoutPrototype:
      return Object.create(null);
    case TAG.date:
      return new Date(readPrimitive(reader, reader.u8()) as number);
    case TAG.regExp:
      return new RegExp(readString(reader), readString(reader));
    case TAG.binary:
      return binaryOf(reader.latin1(), reader.bytes());
    case TAG.error: {
      const name = readString(reader);
      const error = new (ERRORS.find((type) => type.name === name) ?? Error)(readString(reader));
      return Object.defineProperty(error, 'name', { ...FIELD, value: name });
    }
    default:
      throw new MalformedBytes(`a value with the tag ${tag}`);
  }
}

function binaryOf(type: string, bytes: Uint8Array): object {
  const { buffer } = new Uint8Array(bytes);
  if (type === 'ArrayBuffer') return buffer;
  if (type === 'Buffer') return Buffer.from(buffer);
  if (!VIEW_NAME.test(type) || !(type in globalThis)) throw new MalformedBytes(`a value of the type ${type}`);
  return new globalThis[type as 'DataView'](buffer);
}
