/** Which rows of a large commit are written ahead: only those that have no effect without the rest. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TABLE, type Table } from '@synod/coordination';
import { commitParts } from '../../src/engine/storage/commit-parts.ts';
import { mergedScan } from '../../src/engine/storage/merged-scan.ts';
import { Overlay, REMOVED } from '../../src/engine/storage/overlay.ts';

const VALUE = new Uint8Array(1);

function partsOf(overlay: Overlay, rowsMax: number): string[] {
  const tables = Object.entries(TABLE);
  const nameOf = (table: Table): string => tables.find(([, number]) => number === table)![0];
  return [...commitParts(overlay, rowsMax)].map((part) =>
    Array.from(
      part,
      ({ table, key, value }) => `${value === REMOVED ? '-' : ''}${nameOf(table)}${key.charCodeAt(0)}`,
    ).join(' '),
  );
}

test('new revisions are written ahead and everything else together at the end; a small commit is one part', () => {
  const overlay = new Overlay();
  overlay.put(TABLE.meta, Uint8Array.of(0), VALUE);
  for (let i = 1; i <= 5; i++) overlay.put(TABLE.revisions, Uint8Array.of(i), VALUE);
  overlay.put(TABLE.leases, Uint8Array.of(7), REMOVED);
  overlay.put(TABLE.revisions, Uint8Array.of(2), REMOVED);
  overlay.put(TABLE.revisions, Uint8Array.of(9), REMOVED);
  assert.deepEqual(partsOf(overlay, 2), [
    'revisions1 revisions3',
    'revisions4 revisions5',
    '-revisions2 -revisions9 meta0 -leases7',
  ]);
  assert.deepEqual(partsOf(overlay, 3), [
    'revisions1 revisions3 revisions4',
    'revisions5 -revisions2 -revisions9 meta0 -leases7',
  ]);
  assert.deepEqual(partsOf(overlay, 8), [
    'revisions1 revisions3 revisions4 revisions5 -revisions2 -revisions9 meta0 -leases7',
  ]);
});

test('revisions that come late, twice or in no order are read and written once, and a copy keeps its rows', () => {
  const overlay = new Overlay();
  const put = (key: number, value: number) =>
    overlay.put(TABLE.revisions, Uint8Array.of(key), Uint8Array.of(value));
  const rowsOf = (one: Overlay) =>
    Array.from(
      mergedScan([], one.sequences(TABLE.revisions, {}), {}),
      ({ key, value }) => `${key}=${value}`,
    ).join(' ');
  for (const key of [1, 7, 3, 8, 5, 2]) put(key, 0);
  const copy = overlay.copy();
  for (const key of [7, 5, 2, 6, 9]) put(key, 1);
  assert.equal(rowsOf(overlay), '1=0 2=1 3=0 5=1 6=1 7=1 8=0 9=1');
  assert.equal(rowsOf(copy), '1=0 2=0 3=0 5=0 7=0 8=0');
  assert.deepEqual(overlay.get(TABLE.revisions, Uint8Array.of(5)), Uint8Array.of(1));
  assert.equal([...overlay.writesOf(TABLE.revisions)].length, 8);
});
