/** The comparison of a store with the acknowledged writes finds each kind of loss, and allows only what it was told. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { itemsIn } from '../../harness/stores/fan-out.ts';
import { type AllowedLoss, Ledger } from '../../harness/stores/ledger.ts';
import type { Item } from '../../harness/stores/store.ts';

/** `a=1` writes, `a=` deletes, a trailing `?` leaves the outcome unknown, and a loss is allowed after `|`. */
async function problemsOf(writes: string, found: string, more: Partial<AllowedLoss> = {}): Promise<string> {
  const ledger = new Ledger();
  let loss: AllowedLoss | undefined;
  for (const write of writes.split(' ')) {
    const [name, value] = write.replace('?', '').split('=');
    const send = async () => assert.ok(!write.endsWith('?'));
    if (write === '|') loss = { sinceMs: performance.now(), ...more };
    else await ledger.record(name!, value || undefined, send).catch(() => {});
  }
  const items = (found.match(/\S+/g) ?? []).map((item) => item.split('=') as unknown as Item);
  return ledger.compare(items, loss).problems.join('; ');
}

const CASES: readonly [writes: string, found: string, problems: string, loss?: Partial<AllowedLoss>][] = [
  ['a=1 a=2 b=1 b=', 'a=2', ''],
  ['a=1', '', 'a is lost'],
  ['a=1 a=2', 'a=1', 'a has an old value'],
  ['a=1', 'a=9', 'a has a value that was not written'],
  ['a=1 a=', 'a=1', 'a was deleted, and is back'],
  ['a=1', 'a=1 a=1', 'a is there 2 times'],
  ['a=1', 'a=1 b=1', 'b was never written'],
  ['a=1 a=2? b=1 b=2? c=1 c=? d=1?', 'a=1 b=2', ''],
  ['a=1 a=2?', '', 'a is lost'],
  ['a=1 b=1 | a=2 b= c=1', 'a=1 b=1', '', { isEndOfLog: true }],
  ['a=1 | a=2', '', 'a is lost'],
  ['a=1 a= | b=1', 'a=1', 'a was deleted, and is back'],
  ['| a=1 b=1', 'b=1', ''],
  ['| a=1 b=1', 'b=1', 'a lost a write, although a later one to b is there', { isEndOfLog: true }],
  ['a=1 | b=1', 'a=1 a=1 b=1 b=1', 'a is there 2 times', { mayDouble: true }],
  ['| a=1 b=1', 'a=unreadable b=unreadable', 'b cannot be read', { isReported: (name) => name === 'a' }],
  ['a=1 | b=1', 'a=unreadable', 'a cannot be read', { isReported: () => true }],
  ['a=1?', 'a=partial', 'a has arrived in only some of its places'],
  ['| a=1', 'a=partial', 'a has arrived in only some of its places'],
  ['a=1 | b=1', 'a=partial b=partial', 'a has arrived in only some of its places', { mayBePartial: true }],
];

for (const [writes, found, problems, loss] of CASES)
  test(`after ${writes}, finding "${found}" is ${problems ? `wrong: ${problems}` : 'right'}`, async () => {
    assert.equal(await problemsOf(writes, found, loss), problems);
  });

test('TP1 an item is partial if one place lacks it, and doubled if one place has it twice', () => {
  const items = itemsIn(['a.1 b.1 c.1 mark-1'.split(' '), 'a.1 c.1 c.1 d.1'.split(' ')]);
  assert.equal(items.map((item) => item.join('=')).join(' '), 'a=1 b=partial c=1 c=1 d=partial');
});
