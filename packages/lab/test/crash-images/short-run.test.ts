/** A short run of `npm run crash-images`, and proof that it can fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Violation } from '../../crash-images/round.ts';
import { checkRound, NEEDS_STRACE } from './checked-round.ts';

test('D2 a member survives a power cut during its first start', NEEDS_STRACE, () =>
  checkRound({ imagesPerCutMax: 4 }),
);

test('a journal that is not synced is found', NEEDS_STRACE, () =>
  assert.rejects(checkRound({ plant: 'journal-not-synced' }), Violation),
);
