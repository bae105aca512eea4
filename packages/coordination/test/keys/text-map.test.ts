/** Texts that V8 would hash by their length alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ChangeWaiters } from '../../src/state/change-waiters.ts';
import { TextMap } from '../../src/state/text-map.ts';
import { key } from '../../src/state/values.ts';
import { PathIndex } from '../../src/tree/znode-table.ts';
import { WatcherIndex } from '../../src/watches/watcher-index.ts';

const long = (end: number): string => String(end).padStart(17_000, 'k');

test('a TextMap behaves as a Map, and keeps the order of short and long keys', () => {
  const map = new TextMap<string, number>();
  const model = new Map<string, number>();
  for (let step = 0; step < 500; step++) {
    const number = (step * step + 7 * step) % 23;
    const text = number % 4 === 0 ? String(number) : long(number);
    assert.equal(map.get(text), model.get(text));
    assert.equal(map.has(text), model.has(text));
    if (step % 3 === 0) assert.equal(map.delete(text), model.delete(text));
    else for (const one of [map, model]) one.set(text, step);
  }
  assert.deepEqual([...map], [...model]);
  assert.deepEqual([...map.keys()], [...model.keys()]);
});

test('AD13 no long text of a client becomes the key of a Map', (t) => {
  const set = t.mock.method(Map.prototype, 'set');
  new WatcherIndex<{ span: { from: ReturnType<typeof key>; to: undefined } }>().add({
    span: { from: key(long(1)), to: undefined },
  });
  new ChangeWaiters().wait([long(2)], () => {});
  new PathIndex().add(long(3), 0);
  set.mock.restore();
  assert.ok(
    set.mock.calls.every(({ arguments: [text] }) => typeof text !== 'string' || text.length < 17_000),
  );
});
