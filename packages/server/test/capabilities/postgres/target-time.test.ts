/** The times that `synod postgres restore --to-time` takes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { microsecondsOf } from '../../../src/capabilities/postgres/commands/target-time.ts';

test('a time is read as PostgreSQL and other programs print it', () => {
  const minute = Date.UTC(2027, 0, 4, 9, 30) * 1000;
  for (const [text, microseconds] of Object.entries({
    '2027-01-04T09:30Z': 0,
    '2027-01-04 09:30:01.255014+00': 1_255_014,
    '2027-01-04 09:30:01.25 UTC': 1_250_000,
    '2027-01-04 15:00:01.000001999 +0530': 1_000_001,
    '2027-01-03T23:30:00-10:00': 0,
  }))
    assert.equal(microsecondsOf(text), minute + microseconds, text);
});

test('a time that is ambiguous or does not exist is refused', () => {
  for (const text of ['2027-01-04 09:30:00', '2027-01-04 09:30:00 IST', '2027-01-04T25:00Z', 'yesterday'])
    assert.throws(() => microsecondsOf(text), /must be a time with a zone/, text);
  assert.throws(() => microsecondsOf('2027-02-30T09:30Z'), /no day 2027-02-30/);
});
