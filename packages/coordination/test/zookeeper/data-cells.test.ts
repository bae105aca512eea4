/** The data of znodes is independent of the bytes that it came in. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DataCells } from '../../src/tree/data-cells.ts';

for (const length of [1, 1_024, 1_025])
  test(`${length} bytes are copied from a buffer that the store uses again`, () => {
    const cells = new DataCells();
    const borrowed = Buffer.alloc(length, 1);
    const cell = cells.add(borrowed);
    borrowed.fill(2);
    assert.ok(cells.read(cell, length).every((byte) => byte === 1));
  });

test('a block is dropped with its last cell, although other blocks of its size are in use', () => {
  const cells = new DataCells();
  const added = Array.from({ length: 100 }, (_, at) => cells.add(Buffer.alloc(1_024, at)));
  const survivor = added.pop()!;
  const dropped = cells.read(added[0]!, 1_024).buffer;
  for (const cell of added) cells.remove(cell, 1_024);
  for (const at of added.keys()) {
    const read = cells.read(cells.add(Buffer.alloc(1_024, at)), 1_024);
    assert.ok(read.buffer !== dropped && read.every((byte) => byte === at));
  }
  assert.ok(cells.read(survivor, 1_024).every((byte) => byte === 99));
});
