/**
 * ZooKeeper's encoding of records ("jute"): big-endian numbers, and texts, buffers and vectors behind their length. A `Format` reads
 * and writes one kind of value, so that each record needs a single description. Texts are latin1 strings with one character for each
 * byte of their UTF-8 form, as in the replicated state.
 */
import { NO_SESSION, type ZkSessionId, zkSessionId } from '@synod/coordination/tree/znode.ts';

/** The bytes are not the record that they should be. Clients get MARSHALLINGERROR. */
export class UndecodableRecord extends Error {}

const TWO_32 = 2 ** 32;
const FIRST_CAPACITY_BYTES = 1024;

/** Reads untrusted bytes: throws `UndecodableRecord` instead of reading past the end. */
export class JuteReader {
  private readonly bytes: Buffer;
  private at: number;
  private readonly end: number;

  constructor(bytes: Buffer, at = 0, end = bytes.length) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  get remaining(): number {
    return this.end - this.at;
  }

  /** The position of the next `count` bytes, which it passes over. */
  private take(count: number): number {
    if (count > this.end - this.at)
      throw new UndecodableRecord(`${count} bytes expected, ${this.remaining} left`);
    const { at } = this;
    this.at += count;
    return at;
  }

  byte(): number {
    return this.bytes[this.take(1)]!;
  }

  int(): number {
    return this.bytes.readInt32BE(this.take(4));
  }

  /** Exact up to 2^53. */
  long(): number {
    const at = this.take(8);
    return this.bytes.readInt32BE(at) * TWO_32 + this.bytes.readUInt32BE(at + 4);
  }

  hex64(): string {
    const at = this.take(8);
    return this.bytes.toString('hex', at, at + 8);
  }

  /** The length of what follows. */
  length(): number | null {
    const length = this.int();
    if (length === -1) return null;
    if (length < 0 || length > this.remaining) throw new UndecodableRecord(`a length of ${length}`);
    return length;
  }

  text(): string | null {
    const length = this.length();
    if (length === null) return null;
    const at = this.take(length);
    return this.bytes.toString('latin1', at, at + length);
  }

  /** A view of the bytes that are read. */
  buffer(): Buffer | null {
    const length = this.length();
    if (length === null) return null;
    const at = this.take(length);
    return this.bytes.subarray(at, at + length);
  }
}

/** Writes into a buffer that grows. It can be used again after `truncate`. */
export class JuteWriter {
  private bytes = Buffer.allocUnsafeSlow(FIRST_CAPACITY_BYTES);
  private numbers = new DataView(this.bytes.buffer);
  length = 0;

  /** The position of `count` new bytes. */
  private reserve(count: number): number {
    const at = this.length;
    this.length += count;
    if (this.length > this.bytes.length) this.grow(at);
    return at;
  }

  private grow(keptBytes: number): void {
    // With room to spare, the stat behind large data does not double the buffer.
    const grown = Buffer.allocUnsafeSlow(Math.max(this.length + FIRST_CAPACITY_BYTES, 2 * this.bytes.length));
    this.bytes.copy(grown, 0, 0, keptBytes);
    this.bytes = grown;
    this.numbers = new DataView(grown.buffer);
  }

  byte(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  int(value: number): void {
    const at = this.reserve(4);
    this.numbers.setInt32(at, value);
  }

  long(value: number): void {
    const at = this.reserve(8);
    const high = Math.floor(value / TWO_32);
    this.numbers.setInt32(at, high);
    this.numbers.setUint32(at + 4, value - high * TWO_32);
  }

  hex64(value: string): void {
    const at = this.reserve(8);
    this.bytes.write(value, at, 8, 'hex');
  }

  text(value: string | null): void {
    if (value === null) {
      this.int(-1);
      return;
    }
    const at = this.reserve(4 + value.length);
    this.numbers.setInt32(at, value.length);
    this.bytes.write(value, at + 4, 'latin1');
  }

  buffer(value: Uint8Array | null): void {
    if (value === null) {
      this.int(-1);
      return;
    }
    const at = this.reserve(4 + value.length);
    this.numbers.setInt32(at, value.length);
    this.bytes.set(value, at + 4);
  }

  /** Bytes that are encoded already. */
  raw(value: Uint8Array): void {
    const at = this.reserve(value.length);
    this.bytes.set(value, at);
  }

  /** Overwrites an `int` written before, for lengths known only at the end. */
  patchInt(at: number, value: number): void {
    this.numbers.setInt32(at, value);
  }

  /** Forgets what was written from this position on. */
  truncate(length: number): void {
    this.length = length;
  }

  /** A copy of what was written. */
  copy(): Buffer {
    const copy = Buffer.allocUnsafe(this.length);
    this.bytes.copy(copy, 0, 0, this.length);
    return copy;
  }

  get capacityBytes(): number {
    return this.bytes.length;
  }
}

const scratch = new JuteWriter();

/** What `write` writes, behind its length. */
export function framed(write: (writer: JuteWriter) => void): Buffer {
  scratch.truncate(0);
  scratch.int(0);
  write(scratch);
  scratch.patchInt(0, scratch.length - 4);
  return scratch.copy();
}

/** How one kind of value is read and written. */
export interface Format<Value> {
  /** @throws UndecodableRecord */
  read(reader: JuteReader): Value;
  write(writer: JuteWriter, value: Value): void;
}

export type ValueOf<Kind> = Kind extends Format<infer Value> ? Value : never;

export const int: Format<number> = {
  read: (reader) => reader.int(),
  write: (writer, value) => writer.int(value),
};

/** For zxids and times, which stay below 2^53. */
export const long: Format<number> = {
  read: (reader) => reader.long(),
  write: (writer, value) => writer.long(value),
};

const ZERO_ID = '0'.repeat(16);

export const sessionId: Format<ZkSessionId> = {
  read(reader) {
    const id = reader.hex64();
    return id === ZERO_ID ? NO_SESSION : zkSessionId(id);
  },
  write(writer, value) {
    if (value === NO_SESSION) writer.long(0);
    else writer.hex64(value);
  },
};

export const boolean: Format<boolean> = {
  read: (reader) => reader.byte() !== 0,
  write: (writer, value) => writer.byte(value ? 1 : 0),
};

/** A last field that older clients leave out. */
export const trailingBoolean: Format<boolean | undefined> = {
  read: (reader) => (reader.remaining > 0 ? reader.byte() !== 0 : undefined),
  write(writer, value) {
    if (value !== undefined) writer.byte(value ? 1 : 0);
  },
};

export const nullableText: Format<string | null> = {
  read: (reader) => reader.text(),
  write: (writer, value) => writer.text(value),
};

export const text: Format<string> = {
  read: (reader) => present(reader.text()),
  write: (writer, value) => writer.text(value),
};

/** Some clients send null for an empty text. */
export const textOrNull: Format<string> = {
  read: (reader) => reader.text() ?? '',
  write: (writer, value) => writer.text(value),
};

/** Null is not the same as empty. */
export const buffer: Format<Uint8Array | null> = {
  read: (reader) => reader.buffer(),
  write: (writer, value) => writer.buffer(value),
};

export function nullableVector<Value>(format: Format<Value>): Format<readonly Value[] | null> {
  return {
    read(reader) {
      // No value is shorter than a byte, so a count above the bytes that are left is wrong.
      const count = reader.length();
      if (count === null) return null;
      const values: Value[] = [];
      for (let at = 0; at < count; at++) values.push(format.read(reader));
      return values;
    },
    write(writer, values) {
      writer.int(values?.length ?? -1);
      for (const value of values ?? []) format.write(writer, value);
    },
  };
}

/** Reads null as empty. */
export function vector<Value>(format: Format<Value>): Format<readonly Value[]> {
  const nullable = nullableVector(format);
  return {
    read: (reader) => nullable.read(reader) ?? [],
    write: (writer, values) => nullable.write(writer, values),
  };
}

type Fields = Readonly<Record<string, Format<unknown>>>;
type ValuesOf<Described extends Fields> = { readonly [Name in keyof Described]: ValueOf<Described[Name]> };

/**
 * A record: its fields one after the other, in the order of their description.
 * @param spelledOut the same as straight code, for records of the most frequent requests. The loops here see every shape, so V8 cannot
 * optimise them
 */
export function record<Described extends Fields>(
  fields: Described,
  spelledOut: Partial<Format<ValuesOf<NoInfer<Described>>>> = {},
): Format<ValuesOf<Described>> {
  const entries: readonly (readonly [keyof Described, Format<unknown>])[] = Object.entries(fields);
  return {
    read(reader) {
      const value: Partial<Record<keyof Described, unknown>> = {};
      for (const [name, format] of entries) value[name] = format.read(reader);
      return value as ValuesOf<Described>;
    },
    write(writer, value) {
      for (const [name, format] of entries) format.write(writer, value[name]);
    },
    ...spelledOut,
  };
}

function present<Value>(value: Value | null): Value {
  if (value === null) throw new UndecodableRecord('null where a value must be');
  return value;
}
