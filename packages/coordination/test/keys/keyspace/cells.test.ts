/** Runs keep their content while pages move, and freed pages leave no gaps in the slabs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cells, cellOf } from '../../../src/keyspace/cells.ts';

const MIB = 2 ** 20;

for (const runCells of [128, 1_280, 3_072])
  test(`a few runs of ${runCells} cells that survive a deletion keep their content, and little memory`, () => {
    const cells = new Cells();
    const runAt = (address: number) =>
      cells.pageOf(address).numbers.subarray(cellOf(address), cellOf(address) + runCells);
    const fill = () =>
      Array.from({ length: Math.floor((32 * MIB) / 8 / runCells) }, () => {
        const address = cells.allocate(runCells);
        runAt(address).fill(address);
        return address;
      });
    const buffersOf = (addresses: number[]) => [...new Set(addresses.map((one) => runAt(one).buffer))];
    const first = fill();
    assert.ok(buffersOf(first.slice(first.length / 4)).every(({ byteLength }) => byteLength >= 2 * MIB));

    const survives = (at: number) => at % Math.floor(first.length / 50) === 0;
    for (const [at, address] of first.entries()) if (!survives(at)) cells.free(address);
    const survivors = first.filter((_, at) => survives(at));
    assert.ok(buffersOf(survivors).reduce((sum, { byteLength }) => sum + byteLength, 0) < 2 * MIB);

    for (const address of [...survivors, ...fill()])
      assert.ok(runAt(address).every((number) => number === address));
  });
