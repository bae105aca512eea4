/** How many keys one transaction may examine: all keys once, but not so many that members are blocked. */
import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'node:test';
import {
  type Comparison,
  putCommand,
  type RangeQuery,
  rangeQuery,
  type TransactionCommand,
  type TransactionOperation,
} from '../../../src/keyspace/keyspace-commands.ts';
import { TRANSACTION_KEYS_MAX } from '../../../src/limits.ts';
import { ALL_AFTER, type KeySpan, key } from '../../../src/state/values.ts';
import { MachineUnderTest } from '../../machine/machine-under-test.ts';

const ALL: KeySpan = { from: key('\0'), to: ALL_AFTER };
const KEYS = 1_000;
/** How often a transaction may examine all keys. */
const TIMES = TRANSACTION_KEYS_MAX / KEYS;

const put = (name: string) => putCommand(key(name), new Uint8Array(1));

const range = (options: Partial<RangeQuery> = {}): TransactionOperation => ({
  module: 'keyspace',
  kind: 'range',
  query: rangeQuery(ALL, options),
});

const comparison = (span: KeySpan = ALL): Comparison => ({
  span,
  target: 'version',
  result: 'greater',
  number: 0,
});

const transaction = (
  success: readonly TransactionOperation[],
  compares: readonly Comparison[] = [],
): TransactionCommand => ({ module: 'keyspace', kind: 'transaction', compares, success, failure: [] });

const times = <Value>(count: number, value: Value): Value[] => Array.from({ length: count }, () => value);

let subject: MachineUnderTest;

function outcome(command: TransactionCommand): string {
  const [result] = subject.run(command);
  return result!.kind === 'failure' ? result!.reason.code : result!.kind;
}

describe('the keys that a transaction examines', () => {
  beforeEach(() => {
    subject = new MachineUnderTest();
    for (let at = 0; at < KEYS; at++) subject.run(put(`k${at}`));
  });

  describe('a transaction runs up to its limit and is refused above it', () => {
    const cases: Readonly<Record<string, (looks: number) => TransactionCommand>> = {
      ranges: (looks) => transaction(times(looks, range())),
      'sorted ranges, whatever their limit': (looks) =>
        transaction(times(looks, range({ limit: 1, sort: { target: 'value', order: 'ascending' } }))),
      'ranges with bounds, whatever their limit': (looks) =>
        transaction(times(looks, range({ limit: 1, minModRevision: 9_999 }))),
      comparisons: (looks) => transaction([], times(looks, comparison())),
      'inner transactions': (looks) =>
        transaction(times(looks, { ...transaction([], [comparison()]), kind: 'transaction' as const })),
    };
    for (const [name, command] of Object.entries(cases))
      test(name, () => {
        assert.equal(outcome(command(TIMES)), 'transaction');
        assert.equal(outcome(command(TIMES + 1)), 'transactionLooksAtTooMany');
      });
  });

  test('a refused transaction has changed nothing', () => {
    const { revision } = subject.machine;
    const operations = [{ ...put('new') }, ...times(TIMES + 1, range())] as TransactionOperation[];
    assert.equal(outcome(transaction(operations)), 'transactionLooksAtTooMany');
    assert.equal(subject.machine.revision, revision);
  });

  test('single keys, counts and limits in key order count as few keys', () => {
    const many = 10 * TIMES;
    assert.equal(outcome(transaction(times(many, range({ countOnly: true })))), 'transaction');
    assert.equal(outcome(transaction(times(many, range({ limit: 1 })))), 'transaction');
    const one: KeySpan = { from: key('k1'), to: undefined };
    assert.equal(outcome(transaction(times(many, range({ span: one })))), 'transaction');
    assert.equal(outcome(transaction([], times(many, comparison(one)))), 'transaction');
  });

  test('a few ranges of earlier revisions are allowed, whatever they find', () => {
    assert.equal(outcome(transaction(times(4, range({ revision: 2 })))), 'transaction');
    assert.equal(outcome(transaction(times(5, range({ revision: 2 })))), 'transactionLooksAtTooMany');
  });

  test('a transaction may always examine every key once', () => {
    for (let at = KEYS; at <= TRANSACTION_KEYS_MAX; at++) subject.run(put(`k${at}`));
    assert.equal(outcome(transaction([range()], [])), 'transaction');
    assert.equal(outcome(transaction([range()], [comparison()])), 'transactionLooksAtTooMany');
  });

  test('S4 only existing keys count, not compacted ones that are still stored', () => {
    subject.run({ module: 'keyspace', kind: 'deleteRange', span: ALL, previous: false });
    assert.equal(outcome(transaction(times(10 * TIMES, range()))), 'transaction');
  });
});
