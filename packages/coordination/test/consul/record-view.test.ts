/** A view of the catalogue's records shows one moment, whatever changes afterwards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { RecordTable, type RecordView } from '../../src/catalogue/record-table.ts';

const GROUPS = [undefined, '0', '1', '2'];

test('each view keeps the records and groups of its moment', () => {
  const change = fc.oneof(
    { weight: 8, arbitrary: fc.record({ key: fc.nat(5), group: fc.option(fc.nat(2), { nil: undefined }) }) },
    { weight: 2, arbitrary: fc.constant('view' as const) },
    { weight: 1, arbitrary: fc.constant('clear' as const) },
  );
  fc.assert(
    fc.property(fc.array(change, { maxLength: 40 }), (changes) => {
      const table = new RecordTable<number>((group) => [`${group}`]);
      const views: [RecordView<number>, unknown][] = [];
      for (const [row, one] of changes.entries())
        if (one === 'clear') table.replaceBy(new RecordTable((group) => [`${group}`]));
        else if (one === 'view')
          views.push([table.view(), GROUPS.map((group) => (group ? table.inGroup(group) : table.all()))]);
        else
          table.set(
            `${one.key}`,
            one.group === undefined ? undefined : { facts: one.group, createIndex: 1, modifyIndex: 1, row },
          );
      for (const [view, expected] of views)
        assert.deepEqual(
          GROUPS.map((group) => view.keys(group).sort().map(view.get)),
          expected,
        );
    }),
  );
});
