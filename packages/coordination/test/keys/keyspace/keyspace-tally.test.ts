/** The counts of a keyspace for metrics, which begin at each start. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Command,
  key,
  leaseId,
  NO_LEASE,
  type PutCommand,
  putCommand,
  revision,
} from '@synod/coordination';
import { MachineUnderTest } from '../../machine/machine-under-test.ts';
import { EVERYTHING } from './everything.ts';

function put(name: string, value: string, lease = NO_LEASE): PutCommand {
  return putCommand(key(name), new TextEncoder().encode(value), { lease });
}

const DELETE_ALL: Command = {
  module: 'keyspace',
  kind: 'deleteRange',
  span: EVERYTHING.span,
  previous: false,
};
const NOTHING = {
  ranges: 0,
  puts: 0,
  putBytes: 0,
  deletions: 0,
  transactions: 0,
  rowsCompacted: 0,
  runsCompacted: 0,
  compactions: 0,
};

function sweptUp(subject: MachineUnderTest): void {
  while (subject.machine.sweep(1));
}

test('puts, deletions and ranges are counted alone and in transactions; a transaction counts once', () => {
  const subject = new MachineUnderTest();
  subject.run(put('ab', 'xyz'));
  subject.run(put('c', ''));
  subject.run(put('nothing', 'comes of it', leaseId('0000000000000009')));
  subject.run(DELETE_ALL);
  subject.run(DELETE_ALL);
  subject.machine.range(EVERYTHING);
  subject.machine.page({ span: EVERYTHING.span, revision: 0, recordsMax: 1, bytesMax: 1, keysMax: 1 });
  const inner: Command = {
    module: 'keyspace',
    kind: 'transaction',
    compares: [],
    success: [put('e', '1')],
    failure: [],
  };
  subject.run({
    module: 'keyspace',
    kind: 'transaction',
    compares: [],
    success: [put('d', '12'), { module: 'keyspace', kind: 'range', query: EVERYTHING }, inner],
    failure: [put('never', 'run')],
  });
  assert.deepEqual(
    { ...subject.machine.tally },
    { ...NOTHING, ranges: 3, puts: 4, putBytes: 5 + 1 + 3 + 2, deletions: 2, transactions: 1 },
  );
});

test('each key of a lease that ends counts as a deletion', () => {
  const subject = new MachineUnderTest();
  const id = leaseId('0000000000000005');
  subject.run({ module: 'leases', kind: 'grant', id, ttlSeconds: 60 });
  subject.run(put('a', '1', id), put('b', '2', id));
  subject.run({ module: 'leases', kind: 'revoke', id, cause: 'asked' });
  assert.equal(subject.machine.tally.deletions, 2);
});

test('a compaction counts once all its rows are removed', () => {
  const subject = new MachineUnderTest();
  for (const value of ['1', '2', '3', '4']) subject.run(put('k', value));
  subject.run({ module: 'keyspace', kind: 'compact', revision: revision(4) });
  assert.equal(subject.machine.tally.compactions, 0);
  sweptUp(subject);
  assert.deepEqual([subject.machine.tally.compactions, subject.machine.tally.rowsCompacted], [1, 2]);
  sweptUp(subject);
  assert.equal(subject.machine.tally.compactions, 1);
});

test('after a start, only replayed commands are counted', () => {
  const subject = new MachineUnderTest();
  for (const value of ['1', '2', '3']) subject.run(put('k', value));
  subject.run({ module: 'keyspace', kind: 'compact', revision: revision(4) });
  sweptUp(subject);
  subject.machine.persist(() => {});
  subject.run(put('k', '4'));
  subject.crash();
  sweptUp(subject);
  assert.deepEqual({ ...subject.machine.tally }, { ...NOTHING, puts: 1, putBytes: 2 });
});

test('a compaction that continues after a start is counted', () => {
  const subject = new MachineUnderTest();
  for (const value of ['1', '2', '3']) subject.run(put('k', value));
  subject.run({ module: 'keyspace', kind: 'compact', revision: revision(4) });
  subject.machine.persist(() => {});
  subject.crash();
  sweptUp(subject);
  assert.deepEqual([subject.machine.tally.compactions, subject.machine.tally.rowsCompacted], [1, 2]);
});
