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
