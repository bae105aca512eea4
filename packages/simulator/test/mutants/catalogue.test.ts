/** `synod sim --mutants` hunts the planted bugs of the worlds, so a bug that no world lists is never hunted. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { WORLDS } from '@synod/simulator';

const SOURCE = new URL('../../src/', import.meta.url);
const LISTED = Object.values(WORLDS).flatMap(({ mutants }) => mutants);

test('every planted bug is in the list of a world', async () => {
  const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' }).filter((file) =>
    /mutants.*\.ts$/.test(file),
  );
  const planted = new Set<unknown>();
  for (const file of files)
    for (const exported of Object.values(await import(new URL(file, SOURCE).href)).flat())
      if (typeof exported === 'object' && exported !== null && 'what' in exported) planted.add(exported);
  assert.deepEqual(
    [...planted].filter((bug) => !LISTED.some((listed) => listed === bug)),
    [],
  );
  assert.equal(planted.size, LISTED.length, 'every listed bug was found in the source');
});

test('the names of planted bugs are unique', () => {
  assert.equal(new Set(LISTED.map(({ name }) => name)).size, LISTED.length);
});
