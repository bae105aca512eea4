/**
 * Records as bytes: a codec for each field, put together by the record's type. New fields go to the end of a record of a new row
 * version, because the bytes have no names.
 */
import { ByteReader, ByteWriter, MalformedBytes } from '@synod/consensus';
import { readText, writeText } from './text-codec.ts';

export interface FieldCodec<Value> {
  write(writer: ByteWriter, value: Value): void;
  /** @throws MalformedBytes */
  read(reader: ByteReader): Value;
}

export const TEXT: FieldCodec<string> = { write: writeText, read: readText };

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

export interface RowCodec<Value> {
  encode(value: Value): Uint8Array;
  /** @throws MalformedBytes */
  decode(row: Uint8Array): Value;
}

/** The value of a row, which begins with the version of its format. */
export function rowOf<Value>(version: number, codec: FieldCodec<Value>): RowCodec<Value> {
  return {
    encode(value) {
      const writer = new ByteWriter();
      writer.u8(version);
      codec.write(writer, value);
      return writer.finish();
    },
    decode(row) {
      const reader = new ByteReader(row);
      const found = reader.u8();
      if (found !== version) throw new MalformedBytes(`a row of version ${found}, not ${version}`);
      return codec.read(reader);
    },
  };
}
