/** Compares the shelf with a map, with runs that are long enough to be packed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { EntryShelf } from '../../src/core/entry-shelf.ts';
import { type Entry, entryBytes, epoch, logIndex } from '../../src/index.ts';

const entryAt = (index: number, term = 1, kind: Entry['kind'] = 'command'): Entry => ({
  index: logIndex(index),
  epoch: epoch(term),
  kind,
  payload: new Uint8Array(index % 7).fill(index + term),
});

test('entries stay the same through packing, replacing, gaps, truncation and trims', () => {
  const step = fc.tuple(
    fc.constantFrom('append', 'append', 'command', 'noop', 'apply', 'truncate', 'trim'),
    fc.integer({ min: 1, max: 300 }),
  );
  fc.assert(
    fc.property(fc.array(step, { minLength: 20 }), (steps) => {
      let trimmed = 2 ** 33;
      const shelf = new EntryShelf(trimmed);
      const model = new Map<number, Entry>();
      const put = (entry: Entry): void => {
        shelf.put(entry);
        model.set(entry.index, entry);
      };
      for (const [action, count] of steps) {
        const index = trimmed + count;
        if (action === 'append') for (let left = count; left > 0; left--) put(entryAt(shelf.lastIndex + 1));
        else if (action === 'apply') shelf.applied(Math.min(index, shelf.lastIndex));
        else if (action === 'truncate') shelf.truncateFrom(index);
        else if (action === 'trim') {
          shelf.trim(index);
          trimmed = index;
        } else put(entryAt(index, 1 + (count % 2), action));
        for (const at of model.keys())
          if (at <= trimmed || (action === 'truncate' && at >= index)) model.delete(at);
        for (let at = trimmed - 1; at <= shelf.lastIndex + 1; at++)
          assert.deepEqual(shelf.at(at), model.get(at));
        assert.equal(
          shelf.bytes,
          [...model.values()].reduce((bytes, entry) => bytes + entryBytes(entry), 0),
        );
      }
    }),
    { seed: 1, numRuns: 40 },
  );
});

test('applied entries share their memory', () => {
  const shelf = new EntryShelf(0);
  for (let index = 1; index <= 200; index++) {
    shelf.put(entryAt(index));
    shelf.applied(index);
  }
  assert.equal(shelf.at(100)!.payload.buffer, shelf.at(101)!.payload.buffer);
});

test('large entries are not copied when they are applied', () => {
  const shelf = new EntryShelf(0);
  const payload = new Uint8Array(10_000);
  for (let index = 1; index <= 200; index++) shelf.put({ ...entryAt(index), payload });
  shelf.applied(200);
  assert.ok(shelf.at(100)!.payload === payload);
});

test('an entry that replaces one just after its gap was filled and applied is kept', () => {
  const shelf = new EntryShelf(0);
  for (let index = 1; index <= 200; index++) if (index !== 100) shelf.put(entryAt(index));
  shelf.applied(99);
  shelf.put(entryAt(100));
  shelf.applied(130);
  shelf.put(entryAt(100, 2));
  shelf.put(entryAt(201));
  assert.deepEqual(shelf.at(100), entryAt(100, 2));
});
