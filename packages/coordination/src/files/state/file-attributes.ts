/** The attributes of files and buckets: their bytes, their limit, and changes to them. */
import { type FieldCodec, fieldsOf, listOf } from '@synod/consensus/bytes/fields.ts';
import { TEXT } from '../../state/field-codec.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import type { AttributePatch, FileAttributes } from '../model/file-values.ts';
import { ATTRIBUTES_LENGTH_MAX } from '../model/limits.ts';

export function namedValues<Value>(codec: FieldCodec<Value>): FieldCodec<Readonly<Record<string, Value>>> {
  const pairs = listOf(fieldsOf<{ name: string; value: Value }>({ name: TEXT, value: codec }));
  return {
    write: (writer, values) =>
      pairs.write(
        writer,
        Object.entries(values).map(([name, value]) => ({ name, value })),
      ),
    read: (reader) => Object.fromEntries(pairs.read(reader).map(({ name, value }) => [name, value])),
  };
}

export const ATTRIBUTES: FieldCodec<FileAttributes> = namedValues(TEXT);

export function attributesLength(attributes: FileAttributes): number {
  return Object.entries(attributes).reduce((sum, [name, value]) => sum + name.length + value.length, 0);
}

/** Refuses a result that is too large. */
export function patched(attributes: FileAttributes, patch: AttributePatch = {}): FileAttributes {
  const entries = Object.entries({ ...attributes, ...patch });
  const result = Object.fromEntries(
    entries.filter((entry): entry is [string, string] => entry[1] !== undefined),
  );
  if (attributesLength(result) > ATTRIBUTES_LENGTH_MAX)
    throw new FileRefusal('tooLarge', 'more than 64 KiB of attributes');
  return result;
}
