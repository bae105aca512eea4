/** JSON is laid out without a change of its content. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonPieces } from '../src/text/json-text.ts';

const laidOut = (json: string) =>
  jsonPieces(json)
    ?.map(({ text }) => text)
    .join('');

test('JSON is indented, whatever its strings contain', () => {
  const value = { 'a"{': [1, null, { b: '\\", : ]' }], c: {}, d: [] };
  assert.equal(laidOut(JSON.stringify(value)), JSON.stringify(value, undefined, 2));
});

test('numbers keep their digits', () => {
  assert.equal(laidOut('[12345678901234567890,1.0]'), '[\n  12345678901234567890,\n  1.0\n]');
});

test('other text is not touched', () => {
  for (const text of ['', 'on', '12', '{"a":', '[1] [2]']) assert.equal(laidOut(text), undefined);
});
