/** Records as bytes: a codec for each field, put together by the record's type. */
import { MalformedBytes } from './malformed.ts';
import type { ByteReader } from './reader.ts';
import type { ByteWriter } from './writer.ts';

export interface FieldCodec<Value> {
  write(writer: ByteWriter, value: Value): void;
  /** @throws MalformedBytes */
  read(reader: ByteReader): Value;
}

/** A safe integer from 0. */
export const COUNT: FieldCodec<number> = {
  write: (writer, value) => writer.varint(value),
  read: (reader) => reader.varint(),
};

export const FLAG: FieldCodec<boolean> = {
  write: (writer, value) => writer.u8(value ? 1 : 0),
  read: (reader) => reader.u8() === 1,
};

/** Reading gives a view of the reader's bytes. */
export const BYTES: FieldCodec<Uint8Array> = {
  write: (writer, value) => writer.bytes(value),
  read: (reader) => reader.bytes(),
};

/** A text with one character for each byte. */
export const LATIN1: FieldCodec<string> = {
  write: (writer, value) => writer.latin1(value),
  read: (reader) => reader.latin1(),
};

export function listOf<Item>(item: FieldCodec<Item>): FieldCodec<readonly Item[]> {
  return {
    write(writer, items) {
      writer.varint(items.length);
      for (const one of items) item.write(writer, one);
    },
    read(reader) {
      const items: Item[] = [];
      for (let count = reader.varint(); count > 0; count--) items.push(item.read(reader));
      return items;
    },
  };
}

export function optional<Value>(inner: FieldCodec<Value>): FieldCodec<Value | undefined> {
  return {
    write(writer, value) {
      writer.u8(value === undefined ? 0 : 1);
      if (value !== undefined) inner.write(writer, value);
    },
    read: (reader) => (reader.u8() === 0 ? undefined : inner.read(reader)),
  };
}

/** One of a few words, by its place in the list. Only append to the list. */
export function oneOf<Word extends string>(...words: readonly Word[]): FieldCodec<Word> {
  return {
    write: (writer, word) => writer.u8(words.indexOf(word)),
    read(reader) {
      const number = reader.u8();
      const word = words[number];
      if (word === undefined) throw new MalformedBytes(`${number} is none of ${words.join(', ')}`);
      return word;
    },
  };
}

/** A record whose fields are written in the order in which they stand here. */
export function fieldsOf<Fields extends object>(
  codecs: { readonly [Name in keyof Fields]-?: FieldCodec<Fields[Name]> },
): FieldCodec<Fields> {
  const fields = Object.entries(codecs) as [keyof Fields, FieldCodec<unknown>][];
  return {
    write(writer, value) {
      for (const [name, codec] of fields) codec.write(writer, value[name]);
    },
    read(reader) {
      const value = {} as Record<keyof Fields, unknown>;
      for (const [name, codec] of fields) value[name] = codec.read(reader);
      return value as Fields;
    },
  };
}
