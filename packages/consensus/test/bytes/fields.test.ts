/** Codecs of records, and of ids. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COUNT, type FieldCodec, FLAG, fieldsOf, listOf, oneOf, optional } from '../../src/bytes/fields.ts';
import { readHexId, writeHexId } from '../../src/bytes/hex-id.ts';
import { MalformedBytes } from '../../src/bytes/malformed.ts';
import { ByteReader } from '../../src/bytes/reader.ts';
import { ByteWriter } from '../../src/bytes/writer.ts';

const SIDE = oneOf('left', 'right');
const ID: FieldCodec<string> = { write: writeHexId, read: readHexId };

function expectRoundTrip<Value>(codec: FieldCodec<Value>, value: Value): void {
  const writer = new ByteWriter();
  codec.write(writer, value);
  const reader = new ByteReader(writer.finish());
  assert.deepEqual(codec.read(reader), value);
  reader.end();
}

test('records survive encoding, with and without their optional fields', () => {
  type Row = { flag: boolean; count: number | undefined; side: 'left' | 'right' };
  expectRoundTrip(listOf(fieldsOf<Row>({ flag: FLAG, count: optional(COUNT), side: SIDE })), [
    { flag: true, count: 300, side: 'right' },
    { flag: false, count: undefined, side: 'left' },
  ]);
});

test('a word that is not in the list is malformed', () => {
  assert.throws(() => SIDE.read(new ByteReader(Uint8Array.of(2))), MalformedBytes);
});

test('an id is not mistaken for the one before, with which it shares a half', () => {
  expectRoundTrip(listOf(ID), ['0123456789abcdef', 'ffffffff89abcdef', 'ffffffff00000000']);
});

test('an id with a character that is no lower-case hex digit is not written', () => {
  for (const end of ['0g', 'g0', '0A', '0/'])
    assert.throws(() => writeHexId(new ByteWriter(), end.padStart(16, '0')), /16 lower-case hex digits/);
});
