/**
 * Encodes JavaScript values so that they come back as they went in. A large value is encoded and decoded in pieces, so it needs neither
 * one long string nor one long turn. docs/decisions/0003-libraries.md says why no library does this.
 */
import { ByteReader, ByteWriter, MalformedBytes } from '@synod/consensus';
import { InvalidError } from '@synod/sdk/errors.ts';
import { type ClassRules, type ClassTable, NO_CLASSES, setField } from './classes.ts';
import { isObject, ObjectNumbers, PLAIN_DATA, shapeOf, TAG, type ValueRules } from './shapes.ts';

/** A loop copies a shorter string faster than a call into Node. */
const SHORT_STRING_LENGTH = 48;
const NOT_ASCII = /[^\0-\x7f]/;
const ERRORS = [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];
const VIEW_NAME = /^(DataView|(Big)?(Int|Uint|Float)\d+(Clamped)?Array)$/;
const FIRST_BYTES = 64;
const FLOAT = Buffer.alloc(8);

/** The bytes name a class that the reader lacks. */
export class MissingClass extends InvalidError {
  constructor(name: string) {
    super(
      `The cluster has an instance of ${name}, and this machine lacks that class`,
      'Give it in `valueClasses`, under that name.',
    );
  }
}

export function encodeValue(value: unknown, rules = PLAIN_DATA): Uint8Array {
  if (isObject(value)) return new ValueEncoder(value, rules).next(Number.POSITIVE_INFINITY)!;
  const writer = new ByteWriter(FIRST_BYTES);
  writePrimitive(writer, value, rules);
  return writer.finish();
}

/** The value shares no memory with the bytes. @throws MalformedBytes or MissingClass */
export function decodeValue(bytes: Uint8Array, classes = NO_CLASSES): unknown {
  if (bytes[0]! < TAG.reference) {
    const reader = new ByteReader(bytes);
    const value = readPrimitive(reader, reader.u8());
    reader.end();
    return value;
  }
  const decoder = new ValueDecoder(classes);
  if (!decoder.write(bytes)) throw new MalformedBytes('a value that ends too early');
  return decoder.value;
}

export function asBuffer({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

/** The value must not change until its last piece is taken. */
export class ValueEncoder {
  private readonly rules: ValueRules;
  /** The containers that are being written, innermost last. */
  private readonly open: {
    readonly items: readonly unknown[];
    at: number;
    readonly unmade: object | undefined;
  }[];
  private readonly numbers = new ObjectNumbers();
  /** The open instances that a reader makes only when it has all their content. */
  private unmade: Set<object> | undefined;
  private readonly writer = new ByteWriter(FIRST_BYTES);

  constructor(value: unknown, rules: ValueRules) {
    this.rules = rules;
    this.open = [{ items: [value], at: 0, unmade: undefined }];
  }

  /** A piece of about this size, or undefined at the end. A piece ends between two items, and the next call overwrites it. */
  next(bytesMax: number): Uint8Array | undefined {
    const { open, writer } = this;
    if (open.length === 0) return undefined;
    writer.reset();
    while (open.length > 0 && writer.length < bytesMax) {
      const container = open.at(-1)!;
      const at = container.at++;
      if (at in container.items) this.write(writer, container.items[at]);
      else writer.u8(TAG.hole);
      for (let last = open.at(-1); last !== undefined && last.at >= last.items.length; last = open.at(-1)) {
        open.pop();
        if (last.unmade !== undefined) this.unmade!.delete(last.unmade);
      }
    }
    return writer.finish();
  }

  private write(writer: ByteWriter, value: unknown): void {
    if (isObject(value)) {
      const number = this.numbers.get(value);
      if (number === undefined) this.writeObject(writer, value);
      else this.writeReference(writer, value, number);
    } else writePrimitive(writer, value, this.rules);
  }

  private writeObject(writer: ByteWriter, value: object): void {
    const shape = shapeOf(value, this.rules);
    if (shape.kind === 'primitive') {
      this.write(writer, shape.value);
      return;
    }
    this.numbers.add(value);
    writer.u8(shape.kind === 'container' ? shape.tag : TAG[shape.kind]);
    if (shape.kind === 'container') {
      const { tag, items, error } = shape;
      if (error !== undefined) writeStrings(writer, error.name, error.message);
      writer.varint(items.length);
      const isUnmade =
        tag === TAG.instance && !('fill' in this.rules.classes.byName.get(items[0] as string)!);
      if (isUnmade) this.unmade = (this.unmade ?? new Set()).add(value);
      if (items.length > 0) this.open.push({ items, at: 0, unmade: isUnmade ? value : undefined });
    } else if (shape.kind === 'binary') {
      writer.latin1(shape.type);
      writer.bytes(shape.bytes);
    } else if (shape.kind === 'date') writeNumber(writer, shape.date.getTime());
    else writeStrings(writer, shape.regExp.source, shape.regExp.flags);
  }

  private writeReference(writer: ByteWriter, value: object, number: number): void {
    if (this.unmade?.has(value)) {
      const what = `an instance of ${value.constructor.name} in a cycle, which needs \`create\` and \`fill\` in the place of \`load\``;
      this.rules.onLoss({ kind: 'opaque', what });
      writer.u8(TAG.null);
    } else {
      writer.u8(TAG.reference);
      writer.varint(number);
    }
  }
}

function writePrimitive(writer: ByteWriter, value: unknown, rules: ValueRules): void {
  if (typeof value === 'string') writeString(writer, value);
  else if (typeof value === 'number') writeNumber(writer, value);
  else if (typeof value === 'boolean') writer.u8(value ? TAG.true : TAG.false);
  else if (value === undefined) writer.u8(TAG.undefined);
  else if (typeof value === 'bigint') {
    writer.u8(TAG.bigint);
    writer.latin1(String(value));
  } else {
    if (value !== null)
      rules.onLoss({ kind: 'changed', what: `a ${typeof value}, which comes back as null` });
    writer.u8(TAG.null);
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
  readonly number: number;
  /** An instance has none at first. */
  value: object | undefined;
  itemsLeft: number;
  /** The key whose value comes next. For an instance, its class. */
  key: unknown;
}

export class ValueDecoder {
  private readonly classes: ClassTable;
  private readonly root: unknown[] = [];
  /** The containers that lack items, innermost last. A container joins its parent when it is complete. */
  private readonly open: OpenContainer[] = [
    { tag: TAG.array, number: -1, value: this.root, itemsLeft: 1, key: undefined },
  ];
  /** By number. */
  private readonly objects: (object | undefined)[] = [];

  constructor(classes: ClassTable) {
    this.classes = classes;
  }

  get value(): unknown {
    return this.root[0];
  }

  /** Takes a piece as the encoder made it. @returns whether the value is complete @throws MalformedBytes or MissingClass */
  write(piece: Uint8Array): boolean {
    const reader = new ByteReader(piece);
    while (reader.remaining > 0) {
      if (this.open.length === 0) throw new MalformedBytes('bytes after the end of a value');
      const tag = reader.u8();
      if (tag < TAG.reference) this.add(readPrimitive(reader, tag));
      else if (tag === TAG.reference) this.add(this.objects[reader.varint()]);
      else if (tag === TAG.hole) this.add(HOLE);
      else {
        const value = tag === TAG.instance ? undefined : readObject(reader, tag);
        const number = this.objects.push(value) - 1;
        const itemsLeft = tag >= TAG.array ? reader.varint() : 0;
        if (itemsLeft === 0) this.add(value);
        else this.open.push({ tag, number, value, itemsLeft, key: undefined });
      }
    }
    return this.open.length === 0;
  }

  private add(first: unknown): void {
    const { open } = this;
    for (let item = first; open.length > 0; item = open.pop()!.value) {
      const container = open.at(-1)!;
      container.itemsLeft--;
      if (container.tag === TAG.instance) this.addToInstance(container, item);
      else addItem(container, item);
      if (container.itemsLeft > 0) return;
    }
  }

  private addToInstance(container: OpenContainer, item: unknown): void {
    const isName = container.itemsLeft > 0;
    if (isName) container.key = this.classes.byName.get(item as string);
    const rules = container.key as ClassRules | undefined;
    if (rules === undefined) throw new MissingClass(item as string);
    if ('fill' in rules && isName) container.value = rules.create();
    else if ('fill' in rules) rules.fill(container.value!, item);
    else if (!isName) container.value = rules.load(item);
    this.objects[container.number] = container.value;
  }
}

const HOLE = Symbol('hole');

function addItem(container: OpenContainer, item: unknown): void {
  const { tag, value, key, itemsLeft } = container;
  if (item === HOLE) (value as unknown[]).length++;
  else if (tag === TAG.array) (value as unknown[]).push(item);
  else if (tag === TAG.set) (value as Set<unknown>).add(item);
  else if (itemsLeft % 2 === 1) container.key = item;
  else if (tag === TAG.map) (value as Map<unknown, unknown>).set(key, item);
  else if (key === '__proto__' || tag === TAG.error) setField(value!, key as string, item);
  else (value as Record<string, unknown>)[key as string] = item;
}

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
  const { offset } = reader;
  if (tag === TAG.utf8 && reader.varint() <= SHORT_STRING_LENGTH) {
    reader.offset = offset;
    const text = reader.latin1();
    if (!NOT_ASCII.test(text)) return text;
  }
  reader.offset = offset;
  return asBuffer(reader.bytes()).toString(tag === TAG.utf8 ? 'utf8' : 'utf16le');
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
      setField(error, 'name', name, false);
      return error;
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
