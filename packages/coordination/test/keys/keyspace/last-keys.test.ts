/** A descending page skips the keys before it. It must equal the page of a read that sorts all keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type KeyRecord, key, putCommand, rangeQuery } from '@synod/coordination';
import { PageReader, rangeSteps } from '../../../src/recipes/range-reading.ts';
import { MachineUnderTest } from '../../machine/machine-under-test.ts';

const keyAt = (at: number) => key(`k${String(at).padStart(5, '0')}`);
const spanOf = (from: number, to: number) => ({ from: keyAt(from), to: keyAt(to) });

test('a descending page has the last keys, their count, and whether there are more, at every revision', () => {
  const subject = new MachineUnderTest();
  const { machine } = subject;
  const put = (from: number, step: number) => {
    const success = Array.from({ length: 1_500 }, (_, at) =>
      putCommand(keyAt(from + at * step), Uint8Array.of(1)),
    );
    subject.run({ module: 'keyspace', kind: 'transaction', compares: [], success, failure: [] });
  };
  const remove = (from: number, to: number) =>
    subject.run({ module: 'keyspace', kind: 'deleteRange', span: spanOf(from, to), previous: false });
  put(0, 2);
  remove(2_500, 2_990);
  put(1, 2);
  remove(100, 2_000);
  const source = {
    page: (query, _, { complete }) => complete(machine.page(query)),
  } satisfies ConstructorParameters<typeof PageReader>[0];
  for (let revision = 1; revision <= machine.revision; revision++)
    for (const span of [spanOf(0, 9_999), spanOf(77, 2_801), spanOf(150, 170)])
      for (const limit of [0, 1, 64, 500, 1_500]) {
        const query = rangeQuery(span, { revision, limit, sort: { target: 'key', order: 'descending' } });
        const steps = rangeSteps(new PageReader(source, revision, 2 ** 20), query);
        const records: KeyRecord[] = [];
        let step = steps.next();
        for (; step.done !== true; step = steps.next())
          if (typeof step.value === 'object') records.push(...step.value);
        const end = { ...step.value, records: [...records, ...step.value.records] };
        assert.deepEqual({ kind: 'range', revision: machine.revision, ...end }, machine.range(query));
      }
});
