/**
 * The descriptions of messages and calls say exactly what the tables of etcd's wire facts say, and every message is written and
 * read as the tables' own codec does it.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import fc from 'fast-check';
import { ENUMS, MESSAGES } from '../src/etcd-messages.ts';
import { camelCase, type Field, type MessageType } from '../src/protobuf/message-type.ts';
import { ProtobufReader } from '../src/protobuf/reader.ts';
import { ProtobufWriter } from '../src/protobuf/writer.ts';
import { CALLS } from '../src/rpc.ts';
import { type TableMessage, tableDecode, tableEncode } from './wire/table-codec.ts';
import { resolveType, WIRE_ENUMS, WIRE_MESSAGES } from './wire/wire-tables.ts';

/** Messages of the tables that no call carries. */
const NOT_CARRIED = new Set([
  'etcdserverpb.LeaseCheckpoint',
  'etcdserverpb.LeaseCheckpointRequest',
  'etcdserverpb.LeaseCheckpointResponse',
  'etcdserverpb.DowngradeVersionTestRequest',
  'authpb.User',
  'authpb.Role',
]);

const TYPES: ReadonlyMap<string, MessageType> = new Map(
  MESSAGES.names.map((name) => [name, MESSAGES.type(name)]),
);

function wireRows(file: string): string[][] {
  return readFileSync(new URL(`wire/${file}`, import.meta.url), 'utf8')
    .split('\n')
    .slice(1)
    .filter((line) => line !== '')
    .map((line) => line.split('\t'));
}

/** The tables name a message without fields only where a field has its type, and then without its package. */
function typeInTables(message: string, type: string): string {
  if (!/[A-Z]/.test(type)) return type;
  const { name } = resolveType(message, type);
  return name === 'WatchProgressRequest' ? 'etcdserverpb.WatchProgressRequest' : name;
}

function describedType({ type }: Field): string {
  return type.kind === 'message' || type.kind === 'enum' ? type.of.name : type.kind;
}

test('every message has the fields of the tables', () => {
  for (const [name, wireFields] of WIRE_MESSAGES) {
    if (NOT_CARRIED.has(name)) continue;
    const fields = TYPES.get(name)?.fields.map((field) => [
      field.number,
      field.name,
      describedType(field),
      field.repeated,
    ]);
    const expected = [...wireFields]
      .sort((a, b) => a.number - b.number)
      .map((field) => [field.number, field.name, typeInTables(name, field.type), field.repeated]);
    assert.deepEqual(fields, expected, name);
  }
  for (const [name, { fields }] of TYPES)
    assert.ok(WIRE_MESSAGES.has(name) || fields.length === 0, `${name} is in no table`);
});

test('fields of a union name the union', () => {
  const rows = wireRows('etcd-v3-messages.tsv').filter(([, , , , union]) => (union ?? '') !== '');
  for (const [name, , field, , union] of rows)
    assert.equal(TYPES.get(name!)?.byName.get(field!)?.oneOf, union, `${name}.${field}`);
  const described = [...TYPES.values()].flatMap(({ fields }) => fields).filter((field) => field.oneOf);
  assert.equal(described.length, rows.length);
});

test('every enum has the values of the tables', () => {
  const described = new Map<string, readonly string[]>(Object.entries(ENUMS));
  for (const [name, values] of WIRE_ENUMS)
    assert.deepEqual(
      described.get(name)?.map((value, number) => [value, number]),
      [...values].sort(([, a], [, b]) => a - b),
      name,
    );
});

test('every call has the messages, kind and gateway paths of the tables', () => {
  const lines = CALLS.map((call) => {
    const [, service, method] = call.path.split('/');
    const home = service!.slice(0, service!.indexOf('.') + 1);
    const named = (streams: boolean, { name }: MessageType): string =>
      `${streams ? 'stream ' : ''}${name.slice(home.length)}`;
    return [
      service,
      method,
      named(call.kind === 'bothStream', call.request),
      named(call.kind !== 'unary', call.response),
      call.gatewayPaths.map((path) => `POST ${path}`).join(', '),
    ].join('\t');
  });
  assert.deepEqual(
    lines,
    wireRows('etcd-v3-rpcs.tsv').map((row) => row.join('\t')),
  );
});

test('JSON names are in camel case as protobuf makes it', () => {
  assert.equal(camelCase('min_mod_revision'), 'minModRevision');
  assert.equal(camelCase('raftTerm'), 'raftTerm');
  assert.equal(camelCase('remaining_TTL'), 'remaining_TTL');
});

/** Any message as the tables' codec sees it, without fields at their default and with numbers that programs can hold. */
function anyMessage({ fields }: MessageType, depth: number): fc.Arbitrary<TableMessage> {
  const arbitraries: Record<string, fc.Arbitrary<TableMessage[string]>> = {};
  for (const { name, type, repeated } of fields) {
    let one: fc.Arbitrary<TableMessage[string]>;
    if (type.kind === 'message') {
      if (depth === 0) continue;
      one = anyMessage(type.of, depth - 1);
    } else if (type.kind === 'enum') one = fc.nat({ max: type.of.values.length }).map((n) => BigInt(n + 1));
    else if (type.kind === 'bytes')
      one = fc.uint8Array({ minLength: 1, maxLength: 9 }).map((bytes) => Buffer.from(bytes));
    else if (type.kind === 'string') one = fc.string({ minLength: 1, maxLength: 9, unit: 'grapheme' });
    else if (type.kind === 'bool') one = fc.constant(true);
    else if (type.form === 'leaseId' || type.form === 'id') {
      const id = fc.bigInt({ min: 1n, max: 2n ** 64n - 1n });
      one = type.kind === 'int64' ? id.map((value) => BigInt.asIntN(64, value)) : id;
    } else one = fc.bigInt({ min: 1n, max: type.kind === 'uint32' ? 2n ** 32n - 1n : 2n ** 53n - 1n });
    arbitraries[name] = repeated ? fc.array(one, { minLength: 1, maxLength: 3 }) : one;
  }
  return fc
    .record(arbitraries, { requiredKeys: [], noNullPrototype: true })
    .map((message) => message as TableMessage);
}

test('every message that is read and written again has the same fields', () => {
  const reader = new ProtobufReader();
  const writer = new ProtobufWriter();
  for (const [name, type] of TYPES)
    fc.assert(
      fc.property(anyMessage(type, 3), (message) => {
        reader.open(tableEncode(name, message));
        type.encode(writer, type.decode(reader) as object);
        assert.deepEqual(tableDecode(name, writer.finish()), message, name);
      }),
      { seed: 1, numRuns: 30 },
    );
});

test('what is left out of a message is at its default, at any depth', () => {
  const writer = new ProtobufWriter();
  const type = MESSAGES.type('etcdserverpb.TxnRequest');
  type.encode(writer, { success: [{ request_put: { key: 'a' } }, {}] });
  const bytes = writer.finish();
  assert.deepEqual(tableDecode(type.name, bytes), {
    success: [{ request_put: { key: Buffer.from('a') } }, {}],
  });
  const reader = new ProtobufReader();
  reader.open(bytes);
  const [put, none] = type.decode(reader).success;
  assert.deepEqual(put?.request_put, {
    key: 'a',
    value: '',
    lease: '',
    prev_kv: false,
    ignore_value: false,
    ignore_lease: false,
  });
  assert.equal(none?.request_put, undefined);
});

test('a password with a byte order mark is read as earlier releases stored it', () => {
  const textReader = new ProtobufReader();
  textReader.open(Buffer.from('\x05\ufeffpw'));
  assert.equal(textReader.text(), 'pw');
});

for (const [values, bytes] of [
  [1, 2 ** 20],
  [130, 1_024],
] as const)
  test(`a message of ${values} × ${bytes} bytes keeps little more memory than its length`, () => {
    const writer = new ProtobufWriter();
    const messages = [1, 2, 3].map((filling) => {
      for (let left = values; left > 0; left--) writer.bytesField(1, Buffer.alloc(bytes, filling));
      writer.int64Field(2, filling);
      return writer.finish();
    });
    assert.deepEqual(
      messages.map((message) => [message[10], message.at(-1)]),
      [
        [1, 1],
        [2, 2],
        [3, 3],
      ],
    );
    for (const { buffer, length } of messages) assert.ok(buffer.byteLength < 1.15 * length);
  });
