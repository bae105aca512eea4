/** Whom a change concerns: the table of docs/reference/zookeeper-compatibility.md, kind by kind. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type NodeEventKind,
  WATCH,
  WatchTable,
} from '../../../src/capabilities/zookeeper/watches/watch-table.ts';

const KINDS = ['created', 'dataChanged', 'deleted', 'childrenChanged'] as const;

/** For each kind of watch: the events that it hears at its own path, and whether it stays. */
const EXPECTED: readonly (readonly [
  watch: keyof typeof WATCH,
  hears: readonly NodeEventKind[],
  stays: boolean,
])[] = [
  ['data', ['created', 'dataChanged', 'deleted'], false],
  ['child', ['deleted', 'childrenChanged'], false],
  ['persistent', ['created', 'dataChanged', 'deleted', 'childrenChanged'], true],
  ['recursive', ['created', 'dataChanged', 'deleted'], true],
];

for (const [name, hears, stays] of EXPECTED)
  test(`a watch of the kind ${name} hears ${hears.join(', ')}${stays ? ' and stays' : ' once'}`, () => {
    for (const event of KINDS) {
      const table = new WatchTable<object>();
      const watcher = {};
      table.add('/a', watcher, WATCH[name]);
      const isConcerned = hears.includes(event);
      assert.deepEqual(table.fire('/a', event), isConcerned ? [watcher] : [], event);
      assert.equal(table.has('/a', watcher, WATCH[name]), stays || !isConcerned, `${event}, afterwards`);
      assert.equal(table.count, stays || !isConcerned ? 1 : 0);
    }
  });

test('only recursive watches hear of what happens below them', () => {
  const table = new WatchTable<string & object>();
  const watcher = (name: string): string & object => Object(name) as string & object;
  const [root, above, plain] = [watcher('root'), watcher('above'), watcher('plain')];
  table.add('/', root, WATCH.recursive);
  table.add('/a', above, WATCH.recursive);
  table.add('/a', plain, WATCH.persistent | WATCH.child);
  assert.deepEqual(new Set(table.fire('/a/b/c', 'created')), new Set([root, above]));
  assert.deepEqual(table.fire('/ab', 'created'), [root]);
  assert.deepEqual(table.fire('/a/b', 'childrenChanged'), []);
});

test('a watcher hears of an event once, whatever watches it has there', () => {
  const table = new WatchTable<object>();
  const watcher = {};
  table.add('/a', watcher, WATCH.data | WATCH.child);
  table.add('/a', watcher, WATCH.persistent);
  table.add('/', watcher, WATCH.recursive);
  assert.deepEqual(table.fire('/a', 'deleted'), [watcher]);
  assert.equal(table.has('/a', watcher, WATCH.data | WATCH.child), false);
  assert.equal(table.has('/a', watcher, WATCH.persistent), true);
});

test('removed watches, and those of a closed connection, are forgotten', () => {
  const table = new WatchTable<object>();
  const [one, other] = [{}, {}];
  table.add('/a', one, WATCH.data | WATCH.recursive);
  table.add('/b', one, WATCH.child);
  table.add('/a', other, WATCH.data);
  assert.equal(table.remove('/a', one, WATCH.recursive), true);
  assert.equal(table.remove('/a', one, WATCH.recursive), false);
  assert.equal(table.remove('/a', one, 'any'), true);
  assert.deepEqual(table.fire('/a', 'dataChanged'), [other]);
  table.removeAllOf(one);
  assert.deepEqual([table.count, table.pathCount, table.watcherCount], [0, 0, 0]);
  assert.deepEqual(table.fire('/b', 'deleted'), []);
});
