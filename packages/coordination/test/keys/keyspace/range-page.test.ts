/** All pages of a range together are the range, at any revision, for any limits and with any writes in between. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import {
  type PageQuery,
  putCommand,
  type RangeQuery,
  rangeQuery,
} from '../../../src/keyspace/keyspace-commands.ts';
import { ALL_AFTER, type Key, type KeySpan, key } from '../../../src/state/values.ts';
import { MachineUnderTest } from '../../machine/machine-under-test.ts';

const put = (name: string, length: number) => putCommand(key(name), new Uint8Array(length));
const remove = (name: string) =>
  ({
    module: 'keyspace',
    kind: 'deleteRange',
    span: { from: key(name), to: undefined },
    previous: false,
  }) as const;

const everything = (span: KeySpan, revision: number): RangeQuery => rangeQuery(span, { revision });

const change = fc.record({
  name: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'g'),
  length: fc.nat({ max: 40 }),
  removes: fc.boolean(),
});

test('C6 all pages together are the range at their revision, and each is within its limits', () => {
  fc.assert(
    fc.property(
      fc.array(change, { minLength: 1, maxLength: 30 }),
      fc.array(change, { maxLength: 5 }),
      fc.record({
        recordsMax: fc.integer({ min: 1, max: 4 }),
        bytesMax: fc.integer({ min: 1, max: 60 }),
        keysMax: fc.integer({ min: 1, max: 4 }),
      }),
      fc.constantFrom<Key | undefined>(undefined, ALL_AFTER, key('e')),
      (before, meanwhile, limits, to) => {
        const subject = new MachineUnderTest();
        for (const { name, length, removes } of before)
          subject.run(removes ? remove(name) : put(name, length));
        const { machine } = subject;
        const { revision } = machine;
        const from = key('b');
        const expected = machine.range(everything({ from, to }, revision));
        assert.ok(expected.kind === 'range');
        const found: unknown[] = [];
        let next: Key | undefined = from;
        for (let pages = 0; next !== undefined; pages++) {
          assert.ok(pages < 30, 'every page gets on');
          const query: PageQuery = { span: { from: next, to }, revision, ...limits };
          const page = machine.page(query);
          assert.ok(page.kind === 'page');
          assert.ok(page.records.length <= Math.min(limits.recordsMax, limits.keysMax));
          const bytes = page.records.map((record) => record.key.length + record.value.length);
          assert.ok(bytes.slice(0, -1).reduce((sum, one) => sum + one, 0) < limits.bytesMax);
          found.push(...page.records);
          next = page.next;
          const written = meanwhile[pages];
          if (written !== undefined)
            subject.run(written.removes ? remove(written.name) : put(written.name, written.length));
        }
        assert.deepEqual(found, expected.records);
      },
    ),
    { seed: 1, numRuns: 200 },
  );
});

test('C6 a page of a compacted or future revision is refused', () => {
  const subject = new MachineUnderTest();
  subject.run(put('a', 1));
  subject.run(put('a', 2));
  subject.run({ module: 'keyspace', kind: 'compact', revision: subject.machine.revision });
  const page = (revision: number): string => {
    const span = { from: key('a'), to: ALL_AFTER };
    const result = subject.machine.page({ span, revision, recordsMax: 1, bytesMax: 1, keysMax: 1 });
    return result.kind === 'failure' ? result.reason.code : result.kind;
  };
  assert.deepEqual([page(2), page(3), page(4)], ['revisionCompacted', 'page', 'revisionInFuture']);
});
