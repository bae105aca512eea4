/** Records as rows. New fields go to the end of a record of a new row version, because the bytes have no names. */
import { ByteReader, ByteWriter, MalformedBytes } from '@synod/consensus';
import type { FieldCodec } from '@synod/consensus/bytes/fields.ts';
import { readText, writeText } from './text-codec.ts';

export const TEXT: FieldCodec<string> = { write: writeText, read: readText };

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

/** The key of a row, from numbers that are not negative. Their doubles sort as they do. */
export function numbersKey(...numbers: readonly number[]): Uint8Array {
  const key = new Uint8Array(8 * numbers.length);
  for (let at = 0; at < numbers.length; at++) {
    DOUBLE.setFloat64(0, numbers[at]!);
    key.set(DOUBLE_BYTES, 8 * at);
  }
  return key;
}

const DOUBLE_BYTES = new Uint8Array(8);
const DOUBLE = new DataView(DOUBLE_BYTES.buffer);
