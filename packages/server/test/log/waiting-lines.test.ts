/** Lines that wait for a slow reader: in order, up to a limit, and with a notice where some are missing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WaitingLines } from '../../src/base/log/waiting-lines.ts';

const BATCH_BYTES = 1_000;

function waitingLines(bytesMax: number): WaitingLines {
  return new WaitingLines(bytesMax, (dropped) => `${dropped} missing\n`);
}

test('lines are taken whole and in order, as many as fit into a batch', () => {
  const waiting = waitingLines(100);
  assert.equal(waiting.isEmpty, true);
  for (const line of ['one\n', 'two\n', 'three\n']) waiting.add(line);
  assert.equal(waiting.take(8).toString(), 'one\ntwo\n');
  assert.equal(waiting.take(1).toString(), 'three\n');
  assert.equal(waiting.isEmpty, true);
});

test('the oldest lines are dropped and replaced by a notice', () => {
  const waiting = waitingLines(12);
  for (let at = 0; at < 100; at++) waiting.add(`${String(at).padStart(3, '0')}\n`);
  assert.equal(waiting.take(BATCH_BYTES).toString(), '97 missing\n097\n098\n099\n');
  waiting.add('more\n');
  assert.equal(waiting.take(BATCH_BYTES).toString(), 'more\n');
});

test('the newest line is kept, even if it exceeds the limit', () => {
  const waiting = waitingLines(5);
  waiting.add('before\n');
  waiting.add('the last words\n');
  assert.equal(waiting.take(BATCH_BYTES).toString(), '1 missing\nthe last words\n');
});

test('a batch that could not be written counts as missing, including the lines that its notice reported', () => {
  const waiting = waitingLines(8);
  for (const line of ['one\n', 'two\n', 'six\n']) waiting.add(line);
  assert.equal(waiting.take(BATCH_BYTES).toString(), '1 missing\ntwo\nsix\n');
  waiting.lostTaken();
  assert.equal(waiting.isEmpty, false);
  waiting.add('ten\n');
  assert.equal(waiting.take(BATCH_BYTES).toString(), '3 missing\nten\n');
});
