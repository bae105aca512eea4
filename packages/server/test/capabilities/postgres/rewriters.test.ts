/** At the floor of free disk, its errors and a driver's BEGIN are replaced, and nothing else is. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { message, report, SqlFailure } from '../../../src/capabilities/postgres/wire/messages.ts';
import { beginRewriter, errorRewriter } from '../../../src/capabilities/postgres/wire/rewriters.ts';

const READ_ONLY = report('ERROR', '25006', 'read-only');
const FULL = report('ERROR', '53100', 'the disk is full');
const rewriter = () =>
  errorRewriter(({ code }) => (code === '25006' ? new SqlFailure('53100', 'the disk is full') : undefined));

test('errors are replaced among other answers, but not inside a row', () => {
  const others = [
    message('D', READ_ONLY),
    report('ERROR', '42601', 'syntax'),
    report('FATAL', '25006', 'end'),
  ];
  assert.deepEqual(
    rewriter()(Buffer.concat([READ_ONLY, ...others, READ_ONLY])),
    Buffer.concat([FULL, ...others, FULL]),
  );
});

test('an error that is split between chunks passes whole', () => {
  for (let at = 1; at < READ_ONLY.length; at++) {
    const rewrite = rewriter();
    const chunks = [READ_ONLY.subarray(0, at), Buffer.concat([READ_ONLY.subarray(at), READ_ONLY])];
    assert.deepEqual(Buffer.concat(chunks.map(rewrite)), Buffer.concat([READ_ONLY, FULL]));
  }
});

test("a driver's wish to write is left out while the disk is short, but not a user's, and not inside data", () => {
  let isShort = false;
  const rewrite = beginRewriter(() => isShort);
  const query = (text: string) => message('Q', text);
  const begin = query('BEGIN READ WRITE');
  assert.deepEqual(rewrite(begin), begin);
  isShort = true;
  assert.deepEqual(rewrite(begin), query('BEGIN'));
  const serializable = 'begin isolation level serializable';
  assert.deepEqual(rewrite(query(`${serializable} read write`)), query(serializable));
  const copyData = message('d', begin);
  for (const chunk of [query('BEGIN READ WRITE;'), copyData.subarray(0, 5), copyData.subarray(5)])
    assert.deepEqual(rewrite(chunk), chunk);
});
