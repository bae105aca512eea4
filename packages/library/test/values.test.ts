/** The encoding and the fingerprint of an application's values, and the image that holds them. */

import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { MalformedBytes } from '@synod/consensus';
import { CLOCK } from '@synod/runtime/time/runtime.ts';
import fc from 'fast-check';
import { imageOf, JSON_SIGNPOST, jsonImageOf, openImage } from '../src/machine/images.ts';
import { REMEMBERED_RESULT_BYTES_MAX } from '../src/machine/limits.ts';
import { RememberedIds } from '../src/machine/remembered-ids.ts';
import { classTableOf, hasPrivateState, NO_CLASSES } from '../src/values/classes.ts';
import { decodeValue, encodeValue, ValueDecoder, ValueEncoder } from '../src/values/encoding.ts';
import { fingerprintOf } from '../src/values/fingerprint.ts';
import { asJsonValue } from '../src/values/json-values.ts';
import type { ValueLoss } from '../src/values/shapes.ts';

const EXACT = { classes: NO_CLASSES, onLoss: ({ what }: ValueLoss) => assert.fail(what) };
const back = <Value>(value: Value) => decodeValue(encodeValue(value, EXACT)) as Value;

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
      const encoder = new ValueEncoder(value, EXACT);
      const decoder = new ValueDecoder(NO_CLASSES);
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
  let chain: object = {};
  for (let length = 0; length < 30_000; length++) chain = { chain };
  assert.equal(fingerprintOf(back(chain)), fingerprintOf(chain) || assert.fail());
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
    decodeValue(encodeValue(value, { ...EXACT, onLoss: ({ what }) => losses.push(what) })),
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
  assert.equal(new Set(values.map((value) => fingerprintOf(value))).size, values.length);
  assert.equal(fingerprintOf({ toJSON: assert.fail }), 0);
  const shared = [1];
  assert.equal(
    fingerprintOf({ a: shared, b: shared, c: new Set([1, 2]), d: new Date(0), e: undefined }),
    fingerprintOf({ d: new Date(0).toJSON(), c: new Set([2, 1]), b: [1], a: [1] }),
  );
});

test('private fields are found in the source of a class and of its bases, and other private members are not', () => {
  class Account {
    #cents = 0;
    pay = () => this.#cents++;
  }
  class Stateless {
    static #made = 0;
    colour = '#fff';
    #count() {
      return Stateless.#made++;
    }
    get #twice() {
      return this.#count() * 2;
    }
    show = () => this.#twice;
  }
  const compiled = runInNewContext(
    '(class { constructor() { _cents.set(this, 0); } pay() { __privateSet(this, _cents, 1); } })',
  );
  const types = [Account, class extends Account {}, compiled, Stateless, EventEmitter, Map];
  assert.deepEqual(
    types.map(({ prototype }) => hasPrivateState(prototype)),
    [true, true, true, false, false, false],
  );
  assert.throws(() => classTableOf({ Account }), /Account: \{ type: Account, save, load \}/);
  assert.throws(() => classTableOf([Stateless] as never), /under a name/);
});

test('an instance that only `load` can make is refused in a cycle, and so is a class that the reader lacks', () => {
  class Link {
    next: unknown;
  }
  const load = (next: unknown) => Object.assign(new Link(), { next });
  const classes = classTableOf({ Link: { type: Link, save: ({ next }: Link) => next, load } });
  const link = load(1);
  const bytes = encodeValue([link, link], { ...EXACT, classes });
  assert.deepEqual(decodeValue(bytes, classes), [link, link]);
  assert.throws(() => decodeValue(bytes), /instance of Link, and this machine lacks that class/);
  link.next = [link];
  assert.throws(() => encodeValue(link, { ...EXACT, classes }), /needs `create` and `fill`/);
});

test("JSON's values are given only where JSON can hold the whole", () => {
  assert.deepEqual(asJsonValue({ at: new Date(0), no: undefined }), { at: '1970-01-01T00:00:00.000Z' });
  let shared: unknown = [];
  for (let depth = 0; depth < 60; depth++) shared = [shared, shared];
  for (const value of [[new Map([[1, 2]])], [1n], shared]) assert.ok(asJsonValue(value) === value);
});

test('an image that is cut or changed anywhere is refused', async () => {
  const whole = await buffer(imageOf(false, [encodeValue({ index: 1 })], [Buffer.from('state')]));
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

test('an image of JSON opens, unless it is cut, changed or from a newer release', async () => {
  const whole = jsonImageOf({ index: 7, origins: [], members: [] } as never, { count: 1 });
  const image = await openImage([whole], CLOCK);
  assert.partialDeepStrictEqual(image.head, { index: 7, hasJsonValues: true });
  assert.deepEqual(await image.value(NO_CLASSES), { count: 1 });
  for (let at = 0; at < whole.length; at++)
    for (const bytes of [whole.subarray(0, at), whole.with(at, whole[at]! ^ 1)])
      await assert.rejects(openImage([bytes], CLOCK), MalformedBytes);
  await assert.rejects(openImage([JSON_SIGNPOST], CLOCK), /newer release/);
});

test('too many bytes of results drop the oldest results, and never an id', () => {
  const ids = new RememberedIds();
  const result = 'x'.repeat(REMEMBERED_RESULT_BYTES_MAX / 4);
  for (const id of 'abcde') {
    ids.add(id, 100);
    ids.complete(id, result);
  }
  assert.deepEqual(
    [...ids.outcomes].map(([id, packed]) => (packed === '' ? id : `${id}+`)),
    ['a', 'b+', 'c+', 'd+', 'e+'],
  );
  assert.deepEqual(ids.outcomeOf('a', NO_CLASSES), { kind: 'gone' });
});
