/** Questions between members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { question } from '@synod/coordination/control/questions.ts';
import { collectGarbage } from '../../src/base/runtime/memory-use.ts';
import { MemberCalls } from '../../src/host/member-calls.ts';

const SELF = '0000000000000001';
const PIECE = question<null, object>('piece', 600_000);

test('an answer does not stay in memory until its question would have timed out', async () => {
  const calls = new MemberCalls(SELF, { serve() {}, travelMs: () => 0 } as never);
  calls.serve(PIECE, () => ({}));
  const answer = await calls.ask(SELF, PIECE, null).then((piece) => new WeakRef(piece));
  await nextTurn();
  await collectGarbage('thorough');
  assert.equal(answer.deref(), undefined);
});
