/** The encoding and the fingerprint of an application's values, and the image that holds them. */
import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { MalformedBytes } from '@synod/consensus';
import { CLOCK } from '@synod/runtime/time/runtime.ts';
import fc from 'fast-check';
import { imageOf, openImage } from '../src/machine/images.ts';
import { decodeValue, encodeValue, ValueDecoder, ValueEncoder } from '../src/values/encoding.ts';
import { fingerprintOf } from '../src/values/fingerprint.ts';

const back = <Value>(value: Value) => decodeValue(encodeValue(value, assert.fail)) as Value;

test('RM7 any value comes back as it went in, in pieces of any size', () => {
  const values = fc.anything({
    withBigInt: true,
    withMap: true,
    withSet: true,
    withNullPrototype: true,

    withTypedArray: true,
    stringUnit: 'binary',
    maxDepth: 3,
  });
  fc.assert(
    fc.property(values, fc.integer({ min: 1, max: 50 }), (value, pieceBytes) => {
      const encoder = new ValueEncoder(value, assert.fail);
      const decoder = new ValueDecoder();
      while (!decoder.write(encoder.next(pieceBytes)!));
      assert.deepEqual(decoder.value, value);
      assert.equal(fingerprintOf(decoder.value), fingerprintOf(value));
    }),
    { seed: 1, numRuns: 200 },
  );
});

const UNLIKE_JSON = [
  -0,
  Number.NaN,
  2n ** 70n,
  undefined,
  '\ud800',
  '\ufeffé',
  new Date(5),
  /a/gi,
  Buffer.from('bytes'),
  new Map([[1, new Set([-1.5])]]),
  JSON.parse('{"__proto__":{"admin":true}}'),
  Object.assign(new RangeError('no'), { code: 7 }),
];

test('RM7 what JSON changes is kept, and so are shared objects, cycles and long chains', () => {
  assert.deepEqual(back(UNLIKE_JSON), UNLIKE_JSON);
  assert.deepEqual(back(runInNewContext('({ a: new Map([[1, [2]]]) })')), { a: new Map([[1, [2]]]) });
  const gaps = Object.assign(new Array(3), { 1: undefined });
  assert.deepEqual(back(gaps), gaps);
  const account = { owners: [] as object[] };
  account.owners.push(account);
  const { byId, byName } = back({ byId: account, byName: account });
  assert.ok(byId === byName && byId.owners[0] === byId);
  let chain: object = account;
  for (let length = 0; length < 30_000; length++) chain = { chain };
  assert.equal(fingerprintOf(back(chain)), fingerprintOf(chain));
});

test('the encoding and the fingerprint are stored formats', () => {
  assert.equal(
    Buffer.from(encodeValue(UNLIKE_JSON)).toString('base64'),
    'DwwFAAYAAAAAAAD4fwcWMTE4MDU5MTYyMDcxNzQxMTMwMzQyNAAJAgDYCAXvu7/DqQwEBQ0IAWEIAmdpDgZCdWZmZXIFYnl0ZXMRAgQBEAEGAAAAAAAA+L8SAggJX19wcm90b19fEgIIBWFkbWluAxQIClJhbmdlRXJyb3IIAm5vAggEY29kZQQH',
  );
  assert.equal(fingerprintOf([UNLIKE_JSON, 'long'.repeat(20), true]), 501444377);
});

test('an instance of a class is stored as JSON stored it, and the loss is told', () => {
  class Money {
    cents = 5;
  }
  const value = [new Money(), new URL('http://a/'), { run() {} }];
  const losses: string[] = [];
  assert.deepEqual(
    decodeValue(encodeValue(value, (what) => losses.push(what))),
    JSON.parse(JSON.stringify(value)),
  );
  assert.match(losses.join(), /Money.*URL.*function/);
});

test('a fingerprint tells content apart, but not what a correct `load` may change', () => {
  const values = [
    0,
    1,
    '1',
    1n,
    1.5,
    null,
    [],
    {},
    [1, 2],
    [2, 1],
    [[1], 2],
    { a: 1, b: 2 },
    { a: 2, b: 1 },
    new Set([1, 2]),
  ];
  assert.equal(new Set(values.map(fingerprintOf)).size, values.length);
  assert.equal(fingerprintOf({ toJSON: assert.fail }), 0);
  const shared = [1];
  assert.equal(
    fingerprintOf({ a: shared, b: shared, c: new Set([1, 2]), d: new Date(0), e: undefined }),
    fingerprintOf({ d: new Date(0).toJSON(), c: new Set([2, 1]), b: [1], a: [1] }),
  );
});

test('an image that is cut or changed anywhere is refused', async () => {
  const whole = await buffer(imageOf([encodeValue({ index: 1 })], [Buffer.from('state')]));
  const read = async (bytes: Uint8Array) => (await openImage([bytes], CLOCK)).finish();
  await read(whole);
  for (let at = 0; at < whole.length; at++) {
    await assert.rejects(read(whole.subarray(0, at)), MalformedBytes);
    await assert.rejects(
      read(whole.with(at, whole[at]! ^ 0x40)),
      at === 7 ? /newer release/ : MalformedBytes,
    );
  }
});
