/** ByteWriter and ByteReader together, and writers that share a block. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { MalformedBytes } from '../../src/bytes/malformed.ts';
import { ByteReader, latin1Of } from '../../src/bytes/reader.ts';
import { ByteWriter, roomToRefer } from '../../src/bytes/writer.ts';
import { freshModule } from '../harness/fresh-module.ts';

type Field =
  | { readonly kind: 'u8' | 'u32' | 'varint'; readonly value: number }
  | { readonly kind: 'bytes'; readonly value: Uint8Array }
  | { readonly kind: 'latin1'; readonly value: string };

const latin1Text = fc.uint8Array({ maxLength: 400 }).map((bytes) => String.fromCharCode(...bytes));
const anyField: fc.Arbitrary<Field> = fc.oneof(
  fc.record({ kind: fc.constant('u8' as const), value: fc.nat(0xff) }),
  fc.record({ kind: fc.constant('u32' as const), value: fc.nat(0xffff_ffff) }),
  fc.record({ kind: fc.constant('varint' as const), value: fc.maxSafeNat() }),
  fc.record({ kind: fc.constant('bytes' as const), value: fc.uint8Array({ maxLength: 3000 }) }),
  fc.record({ kind: fc.constant('latin1' as const), value: latin1Text }),
);

function write(writer: ByteWriter, field: Field): void {
  if (field.kind === 'bytes') writer.bytes(field.value);
  else if (field.kind === 'latin1') writer.latin1(field.value);
  else writer[field.kind](field.value);
}

function expectFields(bytes: Uint8Array, fields: readonly Field[]): void {
  const reader = new ByteReader(bytes);
  for (const { kind, value } of fields) assert.deepEqual(reader[kind](), value);
  reader.end();
}

test('readers return what writers wrote, also with several writers that grow in turns', () => {
  const anyWriter = fc.record({
    capacityBytes: fc.oneof(fc.nat(64), fc.nat(5000)),
    fields: fc.array(anyField, { maxLength: 20 }),
  });
  fc.assert(
    fc.property(fc.array(anyWriter, { minLength: 1, maxLength: 6 }), (writers) => {
      const open = writers.map(({ capacityBytes }) => new ByteWriter(capacityBytes));
      for (let turn = 0; turn < 20; turn++)
        for (const [at, { fields }] of writers.entries())
          if (turn < fields.length) write(open[at]!, fields[turn]!);
      const finished = open.map((writer) => writer.finish());
      for (const [at, { fields }] of writers.entries()) expectFields(finished[at]!, fields);
    }),
    { seed: 1, numRuns: 300 },
  );
});

test('four bytes can be overwritten, but only within what was written', () => {
  const neighbour = new ByteWriter(8);
  neighbour.u32(1);
  const writer = new ByteWriter(8);
  writer.u32(0);
  writer.u8(7);
  writer.patchU32(0, 0xfedc_ba98);
  assert.throws(() => writer.patchU32(2, 1));
  expectFields(writer.finish(), [
    { kind: 'u32', value: 0xfedc_ba98 },
    { kind: 'u8', value: 7 },
  ]);
  expectFields(neighbour.finish(), [{ kind: 'u32', value: 1 }]);
});

test('a writer that is reset starts again in the same buffer', () => {
  const writer = new ByteWriter(4);
  writer.bytes(new Uint8Array(100));
  writer.reset();
  assert.equal(writer.length, 0);
  writer.varint(300);
  expectFields(writer.finish(), [{ kind: 'varint', value: 300 }]);
});

test('a varint is a safe integer from 0, and a reader reports where its bytes end', () => {
  for (const value of [-1, 0.5, 2 ** 53, Number.NaN])
    assert.throws(() => new ByteWriter().varint(value), /safe integer/);
  assert.throws(() => new ByteReader(new Uint8Array(3)).u32(), MalformedBytes);
  assert.throws(() => new ByteReader(new Uint8Array(9).fill(0x80)).varint(), MalformedBytes);
  assert.throws(() => new ByteReader(new Uint8Array(8).fill(0x7f)).raw(9), MalformedBytes);
});

test('a varint that is no safe integer, or is padded beyond the longest one, is malformed', () => {
  const varintOf = (filler: number, count: number, last: number) => () =>
    new ByteReader(Uint8Array.of(...Array(count).fill(filler), last)).varint();
  assert.throws(varintOf(0xff, 7, 0x7f), /past 2\^53/);
  assert.throws(varintOf(0x80, 8, 0), /longer than eight bytes/);
});

test('small writers share memory, and one with enough room never moves', () => {
  const buffers = [1, 2, 3].map(() => new ByteWriter(8).finish().buffer);
  assert.ok(new Set(buffers).size < buffers.length);
  const writer = new ByteWriter(10_000);
  const { buffer } = writer.finish();
  writer.raw(new Uint8Array(5000));
  assert.equal(writer.finish().buffer, buffer);
});

test('a writer refers to large bytes without a copy, and gives the same result as with one', () => {
  const [small, large] = [new Uint8Array(10).fill(1), new Uint8Array(100_000).fill(2)];
  assert.deepEqual([roomToRefer(small), roomToRefer(large)], [small.length, 0]);
  const writer = new ByteWriter();
  writer.refer(small);
  writer.refer(large);
  const [, ...rest] = writer.pieces();
  assert.ok(rest.length === 1 && rest[0] === large);
  writer.u8(7);
  expectFields(writer.finish(), [
    { kind: 'bytes', value: small },
    { kind: 'bytes', value: large },
    { kind: 'u8', value: 7 },
  ]);
});

test('a text of any length is decoded, also from the middle of its buffer', () => {
  const bytes = Buffer.alloc(300_000, 'abc\xff\0', 'latin1');
  for (const to of [1, 9, 200, 10_000, bytes.length])
    for (const from of [0, 1]) assert.ok(latin1Of(bytes, from, to) === bytes.toString('latin1', from, to));
});

test('the decoder of the platform gets only long texts', async () => {
  const reader = await freshModule<typeof import('../../src/bytes/reader.ts')>('bytes/reader.ts');
  reader.useLatin1Decoder(({ length }) => `${length} bytes`);
  const bytes = Buffer.alloc(200, 'a');
  assert.deepEqual([reader.latin1Of(bytes, 1, 3), reader.latin1Of(bytes, 1, 101)], ['aa', '100 bytes']);
});
