/** The fields that the messages of all protocols share. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedBytes } from '../../src/bytes/malformed.ts';
import { ByteReader } from '../../src/bytes/reader.ts';
import { readCount, readEntryKind, readFlag } from '../../src/core/message-codec.ts';

const readerOf = (...bytes: number[]) => new ByteReader(Uint8Array.from(bytes));

test('a count of more items than the bytes can hold is malformed', () => {
  assert.equal(readCount(readerOf(2, 0, 0, 0, 0), 2), 2);
  assert.throws(() => readCount(readerOf(100, 0, 0, 0, 0), 2), MalformedBytes);
});

test('an unknown flag or kind of entry is malformed', () => {
  assert.throws(() => readFlag(readerOf(2)), MalformedBytes);
  assert.throws(() => readEntryKind(readerOf(99)), MalformedBytes);
});
