/** Which files of a former primary may be used again (docs/internals/spec/postgres.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import { planReuse } from '@synod/coordination/postgres/roles/former-primary.ts';

const timelines = [2, 3, 4].map((id) => ({ id, startLsn: 100 * id }));
const state = { database: { systemId: '7', timelines } } as unknown as WalLogState;
const mark = { systemId: '7', id: 2, startLsn: 200, pageCache: 'first boot' };

test('PG13 files are rewound to where the next timeline begins', () => {
  assert.deepEqual(planReuse(mark, 'first boot', state), { kind: 'rewind', forkLsn: 300 });
  assert.deepEqual(planReuse({ ...mark, id: 4, startLsn: 400 }, 'first boot', state), { kind: 'unreplaced' });
});

test('PG13 files that may have lost writes, or that have another history, are rebuilt', () => {
  assert.equal(planReuse(mark, 'second boot', state).kind, 'rebuild');
  assert.equal(planReuse({ ...mark, pageCache: undefined }, undefined, state).kind, 'rebuild');
  for (const other of [{ systemId: '8' }, { id: 5 }, { startLsn: 208 }])
    assert.equal(planReuse({ ...mark, ...other }, 'first boot', state).kind, 'rebuild');
});
