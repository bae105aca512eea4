/** Two processes with one member's id are noticed, and a member that restarts or moves is not taken for two. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CloneWatch } from '../../src/transport/clone-watch.ts';

/** Each word is the origin of a new link: a letter for its place, and a digit for its life. */
function clonesAfter(words: string, askedMs = 0): unknown {
  const watch = new CloneWatch();
  for (const [place, life] of words.split(' '))
    watch.connected('m', { place: place!, life: Number(life) }, 0);
  return watch.clones(askedMs).get('m');
}

test('links that take turns show a clone, until one process has stopped', () => {
  assert.deepEqual(clonesAfter('a1 b1 a1'), ['a', 'b']);
  assert.deepEqual(clonesAfter('a1 a2 a1 a2'), ['a']);
  assert.equal(clonesAfter('a1 b1 a1', 60_000), undefined);
});

test('new connections, restarts and moves show none', () => {
  for (const words of ['a1 a1 a1', 'a1 a2 a3', 'a1 b2 a3'])
    assert.equal(clonesAfter(words), undefined, words);
});
