/** The limit on the values of a request's JSON. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseJsonInput } from '../../src/host/json-input.ts';

test('values count outside of texts only, whatever the texts escape', () => {
  for (const start of ['', '"', '\\', '\\"', '"\\\\']) {
    const few = { start, text: start + ',[{'.repeat(40_000) };
    assert.deepEqual(parseJsonInput(JSON.stringify(few)), few);
    assert.equal(parseJsonInput(JSON.stringify({ start, list: Array(40_000).fill(0) })), undefined);
  }
  assert.equal(parseJsonInput(`{"unfinished${' '.repeat(80_000)}`), undefined);
});
