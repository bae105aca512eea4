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
