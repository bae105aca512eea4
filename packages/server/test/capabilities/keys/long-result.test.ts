/** Results that are encoded in parts have the same bytes as if encoded in one go, and no part is too large. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MESSAGES } from '@synod/client/etcd-messages.ts';
import { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import {
  type DeleteRangeResult,
  type KeyRecord,
  key,
  NO_LEASE,
  revision,
  type TransactionOperationResult,
  type TransactionResult,
} from '@synod/coordination';
import fc from 'fast-check';
import { EtcdContext } from '../../../src/capabilities/keys/calls/etcd-context.ts';
import { jsonPieces, protobufToJson } from '../../../src/capabilities/keys/gateway/protobuf-to-json.ts';
import { writeDeleteRangeBody } from '../../../src/capabilities/keys/messages/delete-range.ts';
import {
  isLong,
  longResultParts,
  recordBytesOf,
} from '../../../src/capabilities/keys/messages/long-result.ts';
import { writeTransactionBody } from '../../../src/capabilities/keys/messages/transaction.ts';

const PART_BYTES_MAX = 256 * 1024;
const LARGEST_VALUE_BYTES = 60_000;

const VALUES = [0, 5, 300, LARGEST_VALUE_BYTES].map((length) => new Uint8Array(length).fill(length & 127));

const records: fc.Arbitrary<KeyRecord[]> = fc.array(
  fc.record({
    key: fc.constantFrom('a', 'b'.repeat(200)).map(key),
    value: fc.constantFrom(...VALUES),
    createRevision: fc.constant(revision(2)),
    modRevision: fc.integer({ min: 2, max: 100_000 }).map(revision),
    version: fc.integer({ min: 1, max: 300 }),
    lease: fc.constant(NO_LEASE),
  }),
  { maxLength: 12, size: 'max' },
);
const at = fc.integer({ min: 2, max: 100_000 }).map(revision);

const deletion: fc.Arbitrary<DeleteRangeResult> = fc.record({
  kind: fc.constant('deleteRange' as const),
  revision: at,
  deleted: fc.nat({ max: 1_000 }),
  previous: records,
});

const { transaction } = fc.letrec<{
  operation: TransactionOperationResult;
  transaction: TransactionResult;
}>((tie) => ({
  operation: fc.oneof(
    { depthSize: 'small' },
    fc.record({
      kind: fc.constant('range' as const),
      revision: at,
      records,
      more: fc.boolean(),
      count: fc.nat({ max: 1_000 }),
    }),
    deletion,
    records.map(([previous]) => ({ kind: 'put' as const, revision: revision(7), previous })),
    tie('transaction'),
  ),
  transaction: fc.record({
    kind: fc.constant('transaction' as const),
    revision: at,
    succeeded: fc.boolean(),
    results: fc.array(tie('operation'), { maxLength: 5 }),
  }),
}));

const results: fc.Arbitrary<DeleteRangeResult | TransactionResult> = fc.oneof(deletion, transaction);

function inOneGo(result: DeleteRangeResult | TransactionResult): Buffer {
  const writer = new ProtobufWriter();
  if (result.kind === 'transaction') writeTransactionBody(writer, result);
  else writeDeleteRangeBody(writer, result);
  return writer.finish();
}

test('the parts joined are the whole message, and others may use the writer in between', () => {
  let long = 0;
  fc.assert(
    fc.property(results, (result) => {
      const writer = new ProtobufWriter();
      const making = longResultParts(writer, result);
      let step = making.next();
      while (step.done !== true) {
        assert.equal(writer.length, 0);
        writer.textElement(9, 'somebody else’s message');
        writer.finish();
        step = making.next();
      }
      const whole = inOneGo(result);
      assert.ok(Buffer.concat(step.value).equals(whole));
      for (const part of step.value) assert.ok(part.length <= 2 * PART_BYTES_MAX + LARGEST_VALUE_BYTES);
      // Lengths and headers are not counted.
      if (whole.length > PART_BYTES_MAX + 10_000) assert.ok(isLong(result));
      if (isLong(result)) {
        long++;
        assert.ok(whole.length > PART_BYTES_MAX);
      }
    }),
    { seed: 5, numRuns: 150 },
  );
  assert.ok(long > 15, `${long} were long`);
});

test('a long message becomes the same JSON in pieces as in one go', () => {
  const schema = MESSAGES.type('etcdserverpb.TxnResponse');
  let pieces = 0;
  fc.assert(
    fc.property(transaction, (result) => {
      const message = inOneGo(result);
      let text = '';
      const making = jsonPieces(schema, message);
      for (let piece = making.next(); ; piece = making.next()) {
        text += piece.value;
        if (piece.done === true) break;
        pieces++;
        assert.ok(piece.value.length < 64 * 1024 + 2 * LARGEST_VALUE_BYTES);
      }
      assert.equal(text, protobufToJson(schema, message));
    }),
    { seed: 6, numRuns: 80 },
  );
  assert.ok(pieces > 50, `${pieces} pieces`);
});

/** A transaction that has read so many values of 1 MiB, one with each operation. */
function largeReads(count: number): TransactionResult {
  const record = {
    ...fc.sample(
      records.filter(({ length }) => length > 0),
      1,
    )[0]![0]!,
    value: new Uint8Array(2 ** 20),
  };
  const range = { kind: 'range', revision: revision(2), records: [record], more: false, count: 1 } as const;
  return { kind: 'transaction', revision: revision(2), succeeded: true, results: Array(count).fill(range) };
}

test('the encoding pauses between large values, and not after the last', () => {
  for (const count of [1, 3])
    assert.equal([...longResultParts(new ProtobufWriter(), largeReads(count))].length, count - 1);
});

test('AD5 a result counts while its encoding waits for a turn', () => {
  const result = largeReads(2);
  const writer = new ProtobufWriter();
  const waiting: (() => void)[] = [];
  let [held, sent] = [0, 0];
  const work = { later: (job: () => void) => waiting.push(job), mayKeep: (bytes: number) => (held += bytes) };
  const call = { respondInParts: ({ bytes }: { bytes: number }) => (sent = bytes) };
  const context = { writer, writeHeader() {} };
  const parts = longResultParts(writer, result);
  EtcdContext.prototype.respondInSteps.call(
    context,
    call as never,
    work as never,
    2,
    parts,
    recordBytesOf(result),
  );
  assert.ok(held >= 2 * 2 ** 20 && sent === 0);
  waiting.pop()!();
  assert.equal(held, sent);
});
