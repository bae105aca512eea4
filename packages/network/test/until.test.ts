/** The waits of the other tests end with a result, or fail in time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, persistently, until, untilReading } from './until.ts';

const BRIEF = { withinMs: 20, everyMs: 1 };
const refusal = new Error('refused');
const refuse = (): never => {
  throw refusal;
};

test('a wait resolves with the first result that counts', async () => {
  let turn = 0;
  assert.equal(await until(() => ++turn > 2 && turn), 3);
  assert.equal(await eventually('five', () => (++turn < 5 ? refuse() : turn)), 5);
  assert.equal(await persistently(() => (++turn < 7 ? refuse() : 0)), 0);
  assert.equal(
    await untilReading(
      () => 9 - ++turn,
      (left) => left < 1,
    ),
    0,
  );
});

test('a wait that times out says for what, and only `until` ends at an error', async () => {
  await assert.rejects(
    until('a leader', () => false, BRIEF),
    { message: 'not within 20 ms: a leader' },
  );
  await assert.rejects(
    until(() => 1 > 2, BRIEF),
    /not within 20 ms: .*1 > 2/,
  );
  await assert.rejects(until(refuse), refusal);
  await assert.rejects(persistently(refuse, BRIEF), { cause: refusal });
});
